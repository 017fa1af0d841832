//! Guards, their notices, the lifetime of a shared client, and the conversion of arguments.

use std::future::IntoFuture;
use std::net::UdpSocket;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::task::Poll;
use std::time::Duration;
use std::{fs, thread};

use conclave_client::{ErrorKind, Fence, Lost, Options, Policy, Result, What, txn};

use crate::{HOUR, WAIT_LIMIT, assert_gets_free, connect, eventually};

fn library_threads() -> usize {
    let tasks = fs::read_dir("/proc/self/task").unwrap().flatten();
    let names = tasks.flat_map(|task| fs::read_to_string(task.path().join("comm")));
    names.filter(|name| name.starts_with("conclave")).count()
}

fn status_of_loss(lost: &Lost, timeout: Duration) -> Poll<&'static str> {
    let end = lost.wait_timeout(timeout);
    end.map(|loss| loss.unwrap().status())
}

#[test]
fn a_drop_releases_also_just_before_the_client_ends() -> Result<()> {
    let client = connect();
    drop(client.lock("dropped").ttl(HOUR).run()?);
    assert_gets_free("dropped");
    drop(client.lock("dropped").ttl(HOUR).run()?.release());
    assert_gets_free("dropped");

    let last = client.lock("dropped").ttl(HOUR).run()?;
    drop(client);
    last.check()?;
    drop(last);
    assert_gets_free("dropped");
    Ok(())
}

#[test]
fn locks_keep_their_lease_alive_until_it_is_released() -> Result<()> {
    let client = connect();
    let open = || client.lease("alive").ttl(HOUR).run();
    let has_key = || client.get("alive").run().unwrap().is_some();
    let lease = open()?;
    client.put("alive", "").lease(&lease).run()?;
    let lock = client.lock("alive").lease(&lease).run()?;
    let campaign = client.elect("alive", "").lease(&lease).into_future();
    drop(lease);
    lock.release().run()?;
    let leadership = futures_lite::future::block_on(campaign)?;
    assert!(leadership.held() && has_key());
    futures_lite::future::block_on(leadership.release().into_future())?;
    eventually("the end of the lease", || !has_key());

    let under_a_temporary = client.lock("temporary").lease(&open()?).run()?;
    assert!(under_a_temporary.held());
    let lease = open()?;
    let (lock, lost) = (client.lock("alive").lease(&lease).run()?, lease.lost());
    drop(lease.release());
    assert!(!lock.held());
    assert_eq!(lost.wait_timeout(WAIT_LIMIT), Poll::Ready(None));
    Ok(())
}

#[test]
fn the_last_user_of_a_client_ends_its_threads() -> Result<()> {
    eventually("earlier clients to end", || library_threads() == 0);
    let client = connect();
    eventually("three threads", || library_threads() == 3);
    let lock = client.lock("threads").ttl(HOUR).run()?;
    let (lost, watch) = (lock.lost(), client.watch("threads").run()?);
    let waiting = client.lock("threads").into_future();
    drop((client, waiting, lock, watch));
    eventually("the threads to end", || library_threads() == 0);
    assert_eq!(lost.wait(), None);
    Ok(())
}

#[test]
fn a_loss_is_reported_early_late_and_by_the_release() -> Result<()> {
    let client = connect();
    let campaign = |priority| {
        let request = client.elect("preempted", "").ttl(HOUR);
        request.policy(Policy::Preempt).priority(priority).run()
    };
    let first = campaign(1)?;
    let lost = first.lost();
    assert!(lost.wait_timeout(Duration::from_millis(1)).is_pending());
    assert!(first.remaining() > HOUR / 2);
    let second = campaign(2)?;
    assert_eq!(status_of_loss(&lost, WAIT_LIMIT), Poll::Ready("preempted"));
    assert_eq!(first.remaining(), Duration::ZERO);
    assert_eq!(first.release().run().unwrap_err().status(), "preempted");

    let _third = campaign(3)?;
    eventually("the loss", || !second.held());
    futures_lite::future::block_on(client.get("behind the notice").into_future())?;
    let late = status_of_loss(&second.lost(), Duration::ZERO);
    assert_eq!(late, Poll::Ready("preempted"));
    Ok(())
}

#[test]
fn a_release_ends_the_waits_for_notices() -> Result<()> {
    let client = connect();
    for keep in [Duration::ZERO, Duration::MAX] {
        let lock = client.lock("notices").ttl(HOUR).keep(keep).run()?;
        let (lost, wanted) = (lock.lost(), lock.wanted());
        let waiter = thread::spawn(move || (lost.wait(), wanted.wait()));
        let (lost, wanted) = (lock.lost(), lock.wanted());
        let look = |time| (lost.wait_timeout(time), wanted.wait_timeout(time));
        assert_eq!(look(Duration::ZERO), (Poll::Pending, Poll::Pending));
        lock.release().run()?;
        assert_eq!(waiter.join().unwrap(), (None, false));
        assert_eq!(look(WAIT_LIMIT), (Poll::Ready(None), Poll::Ready(false)));
    }
    Ok(())
}

#[test]
fn a_guard_remembers_that_it_was_wanted_before_it_has_asked() -> Result<()> {
    let client = connect();
    let request = || client.lock("wanted").ttl(HOUR).keep(HOUR);
    let token = request().run()?.token();
    for is_reused in [true, false] {
        let lock = request().tell_wanted().run()?;
        assert_eq!(lock.token() == token, is_reused);
        let waiting = request().into_future();
        futures_lite::future::block_on(client.get("behind the notice").into_future())?;
        assert_eq!(lock.wanted().wait_timeout(WAIT_LIMIT), Poll::Ready(true));
        lock.give_back();
        drop((waiting, lock));
    }
    Ok(())
}

#[test]
fn a_close_ends_an_acquire_that_blocks() -> Result<()> {
    let client = connect();
    let holder = client.lock("blocked").ttl(HOUR).tell_wanted().run()?;
    let other = client.clone();
    let blocked = thread::spawn(move || other.lock("blocked").ttl(HOUR).run());
    assert_eq!(holder.wanted().wait_timeout(WAIT_LIMIT), Poll::Ready(true));
    client.close();
    eventually("the acquire to end", || blocked.is_finished());
    let refusal = blocked.join().unwrap().unwrap_err();
    assert_eq!(refusal.kind(), ErrorKind::Closed);
    Ok(())
}

#[test]
fn a_panic_gives_a_kept_lock_back() -> Result<()> {
    let client = connect();
    let lock = || client.lock("kept").ttl(HOUR).keep(Duration::MAX).run();
    let token = lock()?.token();
    assert_eq!(lock()?.token(), token);
    let _ = catch_unwind(AssertUnwindSafe(|| {
        let _guard = lock();
        resume_unwind(Box::new(()))
    }));
    assert!(lock()?.token() > token);
    Ok(())
}

#[test]
fn the_token_follows_an_upgrade() -> Result<()> {
    let client = connect();
    let lock = client.lock("upgraded").ttl(HOUR).shared().run()?;
    let (shared, exclusive) = (lock.token(), lock.upgrade().run()?);
    assert!(exclusive > shared);
    assert_eq!(lock.token(), exclusive);
    let is_exclusive = [txn::holds_exclusively("upgraded", exclusive)];
    assert!(client.transaction(&is_exclusive).run()?.succeeded);
    lock.downgrade().run()?;
    assert_eq!(client.transaction(&is_exclusive).run()?.failed, Some(0));
    client.close();
    assert_eq!(lock.token(), exclusive);
    Ok(())
}

#[test]
fn a_call_that_waits_for_a_slot_borrows_nothing() -> Result<()> {
    let client = crate::options().operations(1).connect()?;
    let lock = client.lock("copied").ttl(HOUR).run()?;
    let (fence, mut value) = (lock.fence(), vec![7; 100_000]);
    let puts = ["ahead/put", "copied"].map(|key| {
        let request = client.put(key, &value).if_token(&fence);
        request.into_future()
    });
    value.fill(0);
    drop(value);
    for put in puts {
        futures_lite::future::block_on(put)?;
    }
    assert!(client.get("copied").run()?.unwrap().value == [7; 100_000]);
    Ok(())
}

#[test]
fn a_watch_is_an_iterator_that_ends_with_one_error() -> Result<()> {
    let client = connect();
    let start = client.put("iterated", "1").run()?.revision;
    let mut watch = client.watch("iterated").start(start).run()?;
    assert_eq!(watch.next().unwrap()?.value, b"1");
    assert_eq!(watch.recv_timeout(Duration::from_millis(1))?, None);
    client.delete("iterated").run()?;
    assert_eq!(
        watch.recv_timeout(Duration::MAX)?.unwrap().what,
        What::Deleted
    );
    client.close();
    let ends: Vec<_> = watch.by_ref().map(|end| end.unwrap_err().kind()).collect();
    assert_eq!(ends, [ErrorKind::Closed]);
    assert!(watch.next().is_none() && watch.recv_timeout(WAIT_LIMIT).is_err());
    Ok(())
}

#[test]
fn arguments_never_wrap_or_turn_into_defaults() -> Result<()> {
    let client = connect();
    let lock = || client.lock("arguments");
    let names = ["a"; 1000];
    for request in [
        lock().ttl(Duration::ZERO),
        lock().ttl(Duration::MAX),
        lock().wait(Duration::from_secs(1 << 32)),
        lock().shared().permits(2),
        lock().permits(2).shared(),
        lock().permits(0),
        client.lock_all(&names),
    ] {
        let refusal = request.run().unwrap_err();
        assert_eq!(refusal.kind(), ErrorKind::InvalidArgument, "{refusal}");
    }

    for limit in [Duration::ZERO, Duration::MAX] {
        let options = crate::options().watchdog(limit);
        for refusal in [options.connect().err(), options.connect_polled().err()] {
            assert_eq!(refusal.unwrap().kind(), ErrorKind::InvalidArgument);
        }
    }

    let held = lock().ttl(HOUR).run()?;
    let other = connect();
    let briefly = other
        .lock("arguments")
        .ttl(HOUR)
        .wait(Duration::from_nanos(1));
    assert_eq!(briefly.run().unwrap_err().status(), "wait_timeout");
    let foreign = other
        .put("arguments", "")
        .if_token(&held)
        .run()
        .unwrap_err();
    assert!(foreign.to_string().contains("one of this client"));

    let zero = [txn::put_with_ttl("brief", "", Duration::ZERO)];
    for refusal in [
        client.put("brief", "").ttl(Duration::ZERO).run().err(),
        client.commit(&[], &zero).run().err(),
        client.transaction(&[]).failure(&zero).run().err(),
    ] {
        assert!(refusal.unwrap().to_string().contains("more than zero"));
    }
    client.put("brief", "").ttl(Duration::from_nanos(1)).run()?;
    eventually("the TTL", || client.get("brief").run() == Ok(None));
    Ok(())
}

#[test]
fn a_second_fence_is_refused() -> Result<()> {
    let (client, key) = (connect(), "fences");
    let lost = client.lock("fences/lost").ttl(HOUR).run()?.fence();
    let held = client.lock(key).ttl(HOUR).run()?;
    client.put(key, "1").run()?;
    let put = || client.put(key, "2").if_token(&lost).if_token(&held);
    let add = client.add(key, 1).if_token(&lost).if_token(&held);
    let delete = client.delete(key).if_token(&lost).if_token(&held);
    for refusal in [
        put().run().err(),
        futures_lite::future::block_on(put().into_future()).err(),
        add.run().err(),
        delete.run().err(),
    ] {
        assert_eq!(refusal.unwrap().kind(), ErrorKind::InvalidArgument);
    }
    assert_eq!(client.get(key).run()?.unwrap().value, b"1");
    Ok(())
}

#[test]
fn errors_have_their_details() -> Result<()> {
    let client = connect();
    let written = client.put("details", "").run()?;
    let conflict = client.put("details", "").if_version(0).run().unwrap_err();
    assert_eq!(
        (conflict.version(), conflict.revision()),
        (1, written.revision)
    );
    let conditions = [1, 2].map(|version| txn::version("details", txn::Relation::Equal, version));
    let commit = client.commit(&conditions, &[]).run().unwrap_err();
    assert_eq!(
        (commit.kind(), commit.step()),
        (ErrorKind::Conflict, Some(1))
    );

    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    let silent = Options::new()
        .endpoints(socket.local_addr().unwrap().to_string())
        .timeout(Duration::ZERO);
    let error: Box<dyn std::error::Error + Send + Sync> = silent.connect().unwrap_err().into();
    assert!(format!("{error:?}").contains("Unavailable"), "{error:?}");
    assert!(client.counters().any(|(_, value)| value > 0));
    assert_eq!(conclave_client::version().split('.').count(), 3);
    Ok(())
}
