//! Runs a future on this thread, until it is ready or another thread stops it.

use std::future::{Future, IntoFuture};
use std::pin::pin;
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

struct Unpark(Thread);

impl Wake for Unpark {
    fn wake(self: Arc<Self>) {
        self.0.unpark();
    }
}

/// A waker that reports its call, and then sleeps.
pub struct Sleep(pub mpsc::Sender<()>, pub Duration);

impl Wake for Sleep {
    fn wake(self: Arc<Self>) {
        self.0.send(()).unwrap();
        thread::sleep(self.1);
    }
}

/// Whether it is stopped, and who waits.
#[derive(Default)]
pub struct Stop(Mutex<(bool, Option<Thread>)>);

impl Stop {
    pub fn stop(&self) {
        let mut state = self.0.lock().unwrap();
        state.0 = true;
        state.1.iter().for_each(Thread::unpark);
    }

    /// After `None`, the future is dropped.
    pub fn block_on<F: IntoFuture>(&self, future: F, limit: Duration) -> Option<F::Output> {
        let (began, mut future) = (Instant::now(), pin!(future.into_future()));
        let waker = Waker::from(Arc::new(Unpark(thread::current())));
        self.0.lock().unwrap().1 = Some(thread::current());
        while !self.0.lock().unwrap().0 {
            if let Poll::Ready(output) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                return Some(output);
            }
            thread::park_timeout(limit.checked_sub(began.elapsed())?);
        }
        None
    }
}
