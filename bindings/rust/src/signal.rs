//! A value whose changes threads and tasks can wait for.
//!
//! Cloning, waking and dropping a waker run code of the program, so they happen without the mutex.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

/// No code of the program runs under the crate's mutexes, so no panic leaves a change half done.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[derive(Debug, Default)]
pub(crate) struct Signal<T> {
    state: Mutex<State<T>>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct State<T> {
    value: T,
    sleepers: usize,
    listeners_made: u64,
    wakers: BTreeMap<u64, Waker>,
}

impl<T> State<T> {
    fn take_waker(&mut self, listener: Option<u64>) -> Option<Waker> {
        self.wakers.remove(&listener?)
    }
}

impl<T> Signal<T> {
    pub fn new(value: T) -> Self {
        let state = State {
            value,
            sleepers: 0,
            listeners_made: 0,
            wakers: BTreeMap::new(),
        };
        Self {
            state: Mutex::new(state),
            changed: Condvar::new(),
        }
    }

    pub fn update(&self, change: impl FnOnce(&mut T)) {
        if self.set(change) {
            self.wake_tasks();
        }
    }

    /// Wakes only threads, and so runs no code of the program. Returns whether tasks wait too.
    #[must_use]
    pub fn set(&self, change: impl FnOnce(&mut T)) -> bool {
        let mut state = lock(&self.state);
        change(&mut state.value);
        let (sleepers, has_tasks) = (state.sleepers, !state.wakers.is_empty());
        drop(state);
        if sleepers > 0 {
            self.changed.notify_all();
        }
        has_tasks
    }

    /// Blocks until `ready` returns something.
    pub fn wait<R>(&self, mut ready: impl FnMut(&mut T) -> Option<R>) -> R {
        let mut state = lock(&self.state);
        loop {
            if let Some(result) = ready(&mut state.value) {
                return result;
            }
            state.sleepers += 1;
            state = self
                .changed
                .wait(state)
                .unwrap_or_else(PoisonError::into_inner);
            state.sleepers -= 1;
        }
    }

    pub fn wait_timeout<R>(
        &self,
        timeout: Duration,
        mut ready: impl FnMut(&mut T) -> Option<R>,
    ) -> Poll<R> {
        let Some(end) = Instant::now().checked_add(timeout) else {
            return Poll::Ready(self.wait(ready));
        };
        let mut state = lock(&self.state);
        loop {
            let result = ready(&mut state.value);
            let left = end.saturating_duration_since(Instant::now());
            if result.is_some() || left.is_zero() {
                return result.map_or(Poll::Pending, Poll::Ready);
            }
            state.sleepers += 1;
            let woken = self.changed.wait_timeout(state, left);
            state = woken.unwrap_or_else(PoisonError::into_inner).0;
            state.sleepers -= 1;
        }
    }
}

/// A signal of any type.
pub(crate) trait WakeTasks {
    fn wake_tasks(&self);
}

impl<T> WakeTasks for Signal<T> {
    /// Takes one waker at a time, so that another thread can wake the rest if this one blocks.
    fn wake_tasks(&self) {
        let mut state = lock(&self.state);
        let last = state.listeners_made; // a waker may poll its task, which then waits again
        while let Some(first) = state.wakers.first_entry().filter(|e| *e.key() <= last) {
            let waker = first.remove();
            drop(state);
            // The panic hook has reported it, and all other tasks still need this thread.
            let _ = catch_unwind(AssertUnwindSafe(|| waker.wake()));
            state = lock(&self.state);
        }
    }
}

/// The place of one future among those that wait for a signal.
#[derive(Debug)]
pub(crate) struct Listener<T> {
    pub signal: Arc<Signal<T>>,
    id: Option<u64>,
}

impl<T> Listener<T> {
    pub fn new(signal: Arc<Signal<T>>) -> Self {
        Self { signal, id: None }
    }

    pub fn poll<R>(
        &mut self,
        context: &mut Context<'_>,
        ready: impl FnOnce(&mut T) -> Option<R>,
    ) -> Poll<R> {
        let waker = context.waker().clone();
        let mut state = lock(&self.signal.state);
        let earlier = state.take_waker(self.id);
        let result = ready(&mut state.value);
        self.id = result.is_none().then(|| {
            state.listeners_made += 1;
            state.listeners_made
        });
        if let Some(id) = self.id {
            state.wakers.insert(id, waker);
        }
        drop(state);
        drop(earlier);
        result.map_or(Poll::Pending, Poll::Ready)
    }
}

impl<T> Drop for Listener<T> {
    fn drop(&mut self) {
        if self.id.is_some() {
            let waker = lock(&self.signal.state).take_waker(self.id);
            drop(waker);
        }
    }
}
