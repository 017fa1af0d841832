//! The thread that passes the completions of a shared client to futures, guards and watches.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;

use crate::agent::Agent;
use crate::answer::{Completion, Reply, Report};
use crate::call::Item;
use crate::error::{Error, Result};
use crate::ffi;
use crate::options::Options;
use crate::signal::{lock, Signal};
use crate::values::Event;

pub(crate) type Slot = Option<Result<Reply>>;

/// What has happened to a lock, leadership or lease.
#[derive(Debug, Default)]
pub(crate) struct Notices {
    pub wanted: bool,
    /// `Ok` after a release.
    pub end: Option<Result<()>>,
}

impl Notices {
    pub fn conclude(&mut self, end: Result<()>) {
        self.end.get_or_insert(end);
    }
}

/// The unread events of a watch, each with the bytes that the agent counts for it.
#[derive(Debug, Default)]
pub(crate) struct Inbox {
    pub events: VecDeque<(Event, usize)>,
    pub end: Option<Error>,
}

/// Who listens to which item. A completion without a listener is dropped. So a thread that needs
/// all completions of an item holds the mutex from before its start until it has added the route.
#[derive(Debug, Default)]
pub(crate) struct Routes {
    pub calls: HashMap<Item, Arc<Signal<Slot>>>,
    pub holds: HashMap<Item, Arc<Signal<Notices>>>,
    pub watches: HashMap<Item, Arc<Signal<Inbox>>>,
}

/// What the program and the thread share. The last of them frees the agent.
#[derive(Debug)]
pub(crate) struct Dispatcher {
    pub agent: Agent,
    routes: Mutex<Routes>,
}

// SAFETY: The agent is not polled, so any thread may use and free it.
unsafe impl Send for Dispatcher {}
// SAFETY: Threads may use such an agent at the same time, also while one of them closes it.
unsafe impl Sync for Dispatcher {}

impl Dispatcher {
    /// The thread runs until [`close`](Self::close).
    pub fn start(options: &Options) -> Result<Arc<Self>> {
        // SAFETY: These options have neither `deliver` nor a port.
        let agent = options.with_raw(|raw| unsafe { Agent::open(&raw) })?;
        let routes = Mutex::default();
        let dispatcher = Arc::new(Self { agent, routes });
        let own = Arc::clone(&dispatcher);
        let thread = thread::Builder::new().name("conclave-wake".into());
        thread.spawn(move || own.run()).map_err(Error::no_thread)?;
        Ok(dispatcher)
    }

    /// It does not join the thread, which may be in a waker that waits for the caller.
    pub fn close(&self) {
        // SAFETY: The agent is valid, and stays so.
        unsafe { ffi::conclave_agent_close(self.agent.as_ptr()) }
    }

    pub fn routes(&self) -> MutexGuard<'_, Routes> {
        lock(&self.routes)
    }

    fn run(&self) {
        loop {
            // SAFETY: Only this thread takes completions, and it is done with one before the next.
            let taken = unsafe {
                ffi::conclave_agent_take(self.agent.as_ptr(), ffi::CONCLAVE_WAIT_FOREVER).as_ref()
            };
            let Some(raw) = taken else { continue }; // a signal has ended the wait
            if raw.kind == ffi::CONCLAVE_COMPLETION_POST && raw.status == ffi::CONCLAVE_CLOSED {
                return;
            }
            // SAFETY: It is valid until the next take.
            if let Some(completion) = unsafe { Completion::of(raw) } {
                self.pass_on(completion, raw.bytes);
            }
        }
    }

    fn pass_on(&self, Completion { item, report, .. }: Completion<'_>, bytes: usize) {
        // In these functions, the mutex is free again before a waker runs.
        let call = || self.routes().calls.remove(&item);
        let hold = || self.routes().holds.get(&item).cloned();
        let watch = || self.routes().watches.get(&item).cloned();
        match report {
            Report::Done(answer) => tell(call(), |slot| *slot = Some(answer.map(Reply::of))),
            Report::Lost(reason) => tell(hold(), |notices| notices.conclude(Err(reason))),
            Report::Wanted => tell(hold(), |notices| notices.wanted = true),
            Report::Event(event) => {
                let event = event.into_owned();
                tell(watch(), |inbox| inbox.events.push_back((event, bytes)));
            }
            Report::Ended(reason) => tell(watch(), |inbox| inbox.end = Some(reason)),
        }
    }
}

fn tell<T>(signal: Option<Arc<Signal<T>>>, change: impl FnOnce(&mut T)) {
    if let Some(signal) = signal {
        signal.update(change);
    }
}
