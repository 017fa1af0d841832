//! The threads of a shared client. The dispatcher passes notices and events to guards and watches.
//!
//! A waker is code of the program, and may block. So wakers run on the wake thread, and those for a
//! loss on a thread of their own.

use std::collections::{HashMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, Weak, mpsc};
use std::thread;
use std::time::Duration;

use crate::agent::Agent;
use crate::answer::{Completion, Reply, Report};
use crate::call::Item;
use crate::error::{Error, Result};
use crate::ffi;
use crate::hold::Hold;
use crate::options::Options;
use crate::signal::{Signal, WakeTasks, lock};
use crate::values::Event;

/// The queue of the wake thread. `None` ends that thread.
pub(crate) type WakeQueue = mpsc::Sender<Option<Arc<dyn WakeTasks + Send + Sync>>>;

/// Where the library's thread puts the result of a call.
#[derive(Debug)]
pub(crate) struct Slot {
    pub reply: Option<Result<Reply>>,
    /// Only a future needs it.
    pub wake_queue: Option<WakeQueue>,
}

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
    pub holds: HashMap<Item, Arc<Signal<Notices>>>,
    pub watches: HashMap<Item, Arc<Signal<Inbox>>>,
    /// For acquires, which know only the item of their lease.
    pub leases: HashMap<Item, Weak<Hold>>,
}

/// What the program and the thread share. The last of them frees the agent.
#[derive(Debug)]
pub(crate) struct Dispatcher {
    pub agent: Agent,
    pub wake_queue: WakeQueue,
    routes: Mutex<Routes>,
}

// SAFETY: The agent is not polled, so any thread may use and free it.
unsafe impl Send for Dispatcher {}
// SAFETY: Threads may use such an agent at the same time, also while one of them closes it.
unsafe impl Sync for Dispatcher {}

impl Dispatcher {
    /// The threads run until [`close`](Self::close).
    pub fn start(options: &Options) -> Result<Arc<Self>> {
        // SAFETY: These options have neither `deliver` nor a port.
        let agent = options.with_raw(|raw| unsafe { Agent::open(&raw, options.watchdog_ms) })?;
        let (wake_queue, signals) = mpsc::channel();
        let dispatcher = Arc::new(Self {
            agent,
            wake_queue,
            routes: Mutex::default(),
        });
        spawn("conclave-wake", move || {
            while let Ok(Some(signal)) = signals.recv() {
                signal.wake_tasks();
            }
        })?;
        let own = Arc::clone(&dispatcher);
        spawn("conclave-take", move || own.run())?;
        Ok(dispatcher)
    }

    /// It joins no thread, because a waker may wait for the caller.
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
            let Some(raw) = taken else { continue }; // a signal or the watchdog has ended the wait
            if raw.kind == ffi::CONCLAVE_COMPLETION_POST && raw.status == ffi::CONCLAVE_CLOSED {
                let _ = self.wake_queue.send(None);
                return;
            }
            // SAFETY: It is valid until the next take.
            if let Some(completion) = unsafe { Completion::of(raw) } {
                self.pass_on(completion, raw.bytes);
            }
        }
    }

    fn pass_on(&self, Completion { item, report, .. }: Completion<'_>, bytes: usize) {
        let hold = || self.routes().holds.get(&item).cloned();
        let watch = || self.routes().watches.get(&item).cloned();
        match report {
            Report::Done(_) => {} // each call has a slot
            Report::Lost(reason) => tell_loss(hold(), reason),
            Report::Wanted => self.tell(hold(), |notices| notices.wanted = true),
            Report::Event(event) => {
                let event = event.into_owned();
                self.tell(watch(), |inbox| inbox.events.push_back((event, bytes)));
            }
            Report::Ended(reason) => self.tell(watch(), |inbox| inbox.end = Some(reason)),
        }
    }

    fn tell<T: Send + 'static>(&self, to: Option<Arc<Signal<T>>>, change: impl FnOnce(&mut T)) {
        if let Some(signal) = to.filter(|signal| signal.set(change)) {
            let _ = self.wake_queue.send(Some(signal));
        }
    }
}

fn tell_loss(to: Option<Arc<Signal<Notices>>>, reason: Error) {
    let Some(signal) = to.filter(|to| to.set(|notices| notices.conclude(Err(reason)))) else {
        return;
    };
    loop {
        let signal = Arc::clone(&signal);
        if spawn("conclave-lost", move || signal.wake_tasks()).is_ok() {
            return;
        }
        thread::sleep(Duration::from_millis(10)); // until the system has room for a thread
    }
}

pub(crate) fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> Result<()> {
    let thread = thread::Builder::new().name(name.into());
    thread.spawn(work).map(drop).map_err(Error::no_thread)
}
