//! The async forms.

use std::future::{Future, IntoFuture};
use std::panic::resume_unwind;
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Wake, Waker};
use std::thread;
use std::time::Instant;

use conclave_client::{Client, ErrorKind, Lock, Lost, Pending, Result, Wanted, Watch, txn};
use futures_lite::StreamExt;
use futures_lite::future::{block_on, poll_once};

use crate::{HOUR, WAIT_LIMIT, assert_gets_free, connect, eventually, options};

/// A waker that runs a function of the test on the thread that wakes it.
struct Once(Mutex<Option<Box<dyn FnOnce() + Send>>>);

impl Wake for Once {
    fn wake(self: Arc<Self>) {
        let function = self.0.lock().unwrap().take();
        function.unwrap()();
    }
}

fn on_wake(future: &mut (impl Future + Unpin), function: impl FnOnce() + Send + 'static) {
    let waker = Waker::from(Arc::new(Once(Mutex::new(Some(Box::new(function))))));
    let polled = Pin::new(future).poll(&mut Context::from_waker(&waker));
    assert!(polled.is_pending());
}

/// Returns after the wake thread has run all earlier wakers.
fn drain(client: &Client) {
    block_on(client.put("drain", "").into_future()).unwrap();
}

#[test]
fn a_task_that_uses_everything_can_move_to_another_thread() {
    fn shareable<T: Send + Sync + Unpin + 'static>() {}
    shareable::<(Client, Lock, Lost, Wanted, Watch, Pending<Lock>)>();

    let task = async {
        let client = options().connect_async().await?;
        let lease = client.lease("task").ttl(HOUR).await?;
        let lock = client.lock("task").lease(&lease).await?;
        let name = client.put_sequential("task/\0", "1").lease(&lease).await?;
        let mut watch = client.watch("task/").prefix().present().await?;
        assert_eq!(watch.recv().await?.name, name);
        let actions = [txn::add(&name, 2)];
        let committed = client.commit(&[txn::held(&lock)], &actions).await?;
        assert_eq!(committed.changed, 1);
        let mut events = watch.into_stream();
        assert_eq!(events.next().await.unwrap()?.value, b"3");
        lease.release().await?;
        assert_eq!(lock.lost().await.unwrap().kind(), ErrorKind::LockLost);
        assert_eq!(
            lock.release().await.unwrap_err().kind(),
            ErrorKind::LockLost
        );
        Result::<()>::Ok(())
    };
    thread::spawn(|| block_on(task)).join().unwrap().unwrap();
}

#[test]
fn calls_beyond_the_limit_wait_and_lists_have_all_pages() -> Result<()> {
    let client = options().operations(4).connect()?;
    let name = |number| format!("pages/{number:03}");
    let put = |number| client.put(&name(number), &[1; 100]).into_future();
    for put in (0..200).map(put).collect::<Vec<_>>() {
        block_on(put)?;
    }
    let keys = block_on(client.keys("pages/").into_future())?;
    assert_eq!((keys.len(), keys.total), (200, 200));
    assert_eq!(keys.entries, client.keys("pages/").run()?.entries);

    let scan = client.scan("pages/010", "pages/190").after("pages/020");
    let some = block_on(scan.names_only().limit(150).into_future())?;
    assert!(some.iter().all(|entry| entry.value.is_empty()));
    let names = some.into_iter().map(|entry| entry.name);
    assert!(names.eq((21..171).map(|number| name(number).into_bytes())));
    Ok(())
}

#[test]
fn a_dropped_acquire_holds_nothing_whether_it_waited_or_was_granted() -> Result<()> {
    let client = connect();
    let holder = client.lock("cancelled").ttl(HOUR).run()?;
    let mut waiting = client.lock("cancelled").ttl(HOUR).into_future();
    assert!(block_on(poll_once(&mut waiting)).is_none());
    drop((waiting, holder));
    assert_gets_free("cancelled");

    let holder = client.lock("cancelled").ttl(HOUR).run()?;
    let mut granted = client.lock("cancelled").ttl(HOUR).into_future();
    let (tell, told) = mpsc::channel();
    on_wake(&mut granted, move || tell.send(()).unwrap());
    drop(holder);
    told.recv_timeout(WAIT_LIMIT).unwrap();
    drop(granted);
    assert_gets_free("cancelled");
    Ok(())
}

#[test]
fn a_dropped_release_still_releases() -> Result<()> {
    let client = options().operations(1).connect()?;
    let lock = client.lock("released").ttl(HOUR).run()?;
    let ahead: Vec<_> = (0..50)
        .map(|_| client.add("ahead", 1).into_future())
        .collect();
    drop((lock.release().into_future(), ahead));
    assert_gets_free("released");
    Ok(())
}

#[test]
fn only_the_last_waker_of_a_future_is_kept() -> Result<()> {
    let client = connect();
    let lock = client.lock("wakers").ttl(HOUR).run()?;
    let (mut lost, wakers) = (lock.lost(), Arc::new(()));
    for _ in 0..3 {
        let (replaced, dropped) = (Arc::clone(&wakers), Arc::clone(&wakers));
        on_wake(&mut lost, move || drop(replaced));
        on_wake(&mut lock.lost(), move || drop(dropped));
    }
    assert_eq!(Arc::strong_count(&wakers), 2);
    Ok(())
}

/// If each task searched among the others, this would take many minutes instead of a second.
#[test]
fn many_tasks_can_wait_for_one_loss() -> Result<()> {
    struct Count(AtomicUsize);
    impl Wake for Count {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Relaxed);
        }
    }

    let lock = connect().lock("crowd").ttl(HOUR).run()?;
    let (began, woken) = (Instant::now(), Arc::new(Count(0.into())));
    let waker = Waker::from(Arc::clone(&woken));
    let mut tasks: Vec<_> = (0..200_000).map(|_| lock.lost()).collect();
    for task in &mut tasks {
        let polled = Pin::new(task).poll(&mut Context::from_waker(&waker));
        assert!(polled.is_pending() && began.elapsed() < WAIT_LIMIT);
    }
    tasks.truncate(199_000);
    drop(lock);
    assert_eq!(woken.0.load(Relaxed), tasks.len());
    Ok(())
}

#[test]
fn a_waker_that_blocks_or_panics_harms_no_other_call() -> Result<()> {
    let client = connect();
    let holder = client.lock("slow").ttl(HOUR).run()?;
    let mut waiting = client.lock("slow").ttl(HOUR).into_future();
    let ((enter, entered), (leave, left)) = (mpsc::channel(), mpsc::channel());
    on_wake(&mut waiting, move || {
        enter.send(()).unwrap();
        left.recv().unwrap();
        resume_unwind(Box::new(()))
    });
    drop(holder);
    entered.recv_timeout(WAIT_LIMIT).unwrap();
    client.lock("beside").ttl(HOUR).run()?.release().run()?;
    leave.send(()).unwrap();
    drain(&client);
    block_on(waiting)?.check()
}

#[test]
fn no_waker_that_blocks_delays_a_loss() -> Result<()> {
    let (client, gate) = (connect(), Arc::new(Mutex::new(())));
    let shut = gate.lock().unwrap();
    let (enter, entered) = mpsc::channel();
    let blocks = |name: &'static str| {
        let (enter, gate) = (enter.clone(), Arc::clone(&gate));
        move || drop((enter.send(name), gate.lock()))
    };
    let lease = client.lease("blocking").ttl(HOUR).run()?;
    let first = client.lock("blocking/1").lease(&lease).run()?;
    let second = client.lock("blocking/2").ttl(HOUR).tell_wanted().run()?;
    let (mut wanted, mut losses) = (second.wanted(), [first.lost(), second.lost()]);
    on_wake(&mut wanted, blocks("wanted"));
    on_wake(&mut losses[0], blocks("first"));
    on_wake(&mut losses[1], blocks("second"));
    assert!(connect().try_lock("blocking/2").run().is_err());
    assert_eq!(entered.recv_timeout(WAIT_LIMIT), Ok("wanted"));
    lease.release().run()?;
    assert_eq!(entered.recv_timeout(WAIT_LIMIT), Ok("first"));
    client.close();
    assert_eq!(entered.recv_timeout(WAIT_LIMIT), Ok("second"));
    drop(shut);
    Ok(())
}

#[test]
fn a_waker_may_use_close_and_drop_the_client() -> Result<()> {
    let client = connect();
    let holder = client.lock("inside").ttl(HOUR).run()?;
    let mut waiting = client.lock("inside").ttl(HOUR).into_future();
    let mut open = client.lock("inside").ttl(HOUR).into_future();
    on_wake(&mut waiting, move || {
        client.put("inside", "").run().unwrap();
        client.close();
    });
    drop(holder);
    let mut result = None;
    eventually("the close", || {
        result = block_on(poll_once(&mut open));
        result.is_some()
    });
    assert_eq!(result.unwrap().unwrap_err().kind(), ErrorKind::Closed);
    assert!(connect().get("inside").run()?.is_some());
    Ok(())
}
