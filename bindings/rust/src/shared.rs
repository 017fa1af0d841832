//! The shared form of a client, and how it starts calls.

use std::ffi::c_void;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::{fmt, process};

use crate::agent::Agent;
use crate::answer::{Answer, Reply};
use crate::call::{Call, Item, Steps};
use crate::client::Client;
use crate::dispatch::{Dispatcher, Slot, WakeQueue};
use crate::error::Result;
use crate::ffi;
use crate::hold::Hold;
use crate::options::Options;
use crate::pending::{Finish, Pending};
use crate::signal::Signal;

/// The usual form of a [`Client`]: any number of threads and tasks can share it.
#[derive(Clone)]
pub struct Shared(Arc<Owner>);

/// The dispatcher's thread has none, so the client closes when the program drops the last one.
struct Owner(Arc<Dispatcher>);

impl Drop for Owner {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared").finish_non_exhaustive()
    }
}

/// # Only in the shared form
impl Client {
    /// Connects with the default [`Options`]. It blocks until the cluster answers, for at most 5 s.
    pub fn connect() -> Result<Self> {
        Options::new().connect()
    }

    /// Closes this client and all its clones.
    ///
    /// Open and later calls fail with [`Closed`](crate::ErrorKind::Closed), and held locks count as
    /// lost. The cluster frees those only after their TTL, so release them first.
    pub fn close(&self) {
        self.dispatcher().close();
    }

    /// Gives the [watchdog](Options::watchdog) a liveness signal. Call it from the loop that does
    /// the work. It never waits.
    pub fn alive(&self) {
        self.agent().alive();
    }

    /// The names and values of the library's counters: packets, retries, drops and so on.
    pub fn counters(&self) -> impl Iterator<Item = (&'static str, u64)> + '_ {
        (0..).map_while(|index| self.agent().counter(index))
    }

    pub(crate) fn open(options: &Options) -> Result<Self> {
        let form = Shared(Arc::new(Owner(Dispatcher::start(options)?)));
        Ok(Self { form })
    }

    #[inline]
    pub(crate) fn dispatcher(&self) -> &Arc<Dispatcher> {
        &self.form.0.0
    }

    #[inline]
    pub(crate) fn agent(&self) -> &Agent {
        &self.dispatcher().agent
    }

    /// Blocks until this thread has received the result, or another thread hands it over.
    pub(crate) fn run<T>(&self, call: &Call<'_>, finish: impl Finish<T>) -> Result<T> {
        let (item, slot) = self.start(call, None)?;
        finish(self, item, slot.wait(|slot| slot.reply.take()))
    }

    /// Starts the call now, so the future borrows none of its arguments.
    pub(crate) fn launch<T>(&self, call: &Call<'_>, finish: impl Finish<T>) -> Pending<T> {
        match self.start(call, Some(self.dispatcher().wake_queue.clone())) {
            Ok((item, slot)) => Pending::of_call(self.clone(), item, slot, finish),
            Err(refusal) => Pending::ready(Err(refusal)),
        }
    }

    /// The call owns a reference to the slot, until its result or its cancellation.
    fn start(
        &self,
        call: &Call<'_>,
        wake_queue: Option<WakeQueue>,
    ) -> Result<(Item, Arc<Signal<Slot>>)> {
        // The mutex of the routes must not be held during a wait.
        let blocks = wake_queue.is_none() && !call.tells_wanted();
        let slot = Arc::new(Signal::new(Slot {
            reply: None,
            wake_queue,
        }));
        let routes = call.tells_wanted().then(|| self.dispatcher().routes());
        let context = Arc::into_raw(Arc::clone(&slot));
        let (agent, steps, raw) = (self.agent(), &mut Steps::new(), context.cast_mut().cast());
        // SAFETY: The context is what `fill_slot` expects, and owns a reference for it.
        let item = unsafe { agent.start_with(call, steps, raw, Some(fill_slot), blocks) }
            // SAFETY: `fill_slot` does not run after a refusal, so the reference is still ours.
            .inspect_err(|_| drop(unsafe { Arc::from_raw(context) }))?;
        if let Some(mut routes) = routes {
            // The agent remembers a loss until the guard asks, but not that a lock is wanted.
            routes.holds.insert(item, Arc::default());
        }
        Ok((item, slot))
    }

    /// The lease that the call names, if its guard exists.
    #[inline]
    pub(crate) fn lease_of(&self, call: &Call<'_>) -> Option<Arc<Hold>> {
        if call.lease == 0 {
            return None;
        }
        let routes = self.dispatcher().routes();
        routes.leases.get(&Item(call.lease))?.upgrade()
    }

    /// The item and the token, if the lock of this acquire was kept.
    #[inline]
    pub(crate) fn reuse(&self, call: &Call<'_>) -> Option<(Item, u64)> {
        if call.keep_ms == 0 {
            return None;
        }
        let routes = call.tells_wanted().then(|| self.dispatcher().routes());
        let (item, token) = self.agent().reuse(call, 0)?;
        if let Some(mut routes) = routes {
            routes.holds.insert(item, Arc::default());
        }
        Some((item, token))
    }
}

/// # Safety
///
/// The context must own a reference to a `Signal<Slot>`, and the completion must be a result.
unsafe extern "C" fn fill_slot(context: *mut c_void, done: *const ffi::conclave_completion) {
    let wake = || {
        // SAFETY: The caller vouches for the context.
        let slot = unsafe { Arc::from_raw(context.cast_const().cast::<Signal<Slot>>()) };
        // SAFETY: The result is valid until this function returns.
        let reply = unsafe { Answer::of(&*(*done).result) }.map(Reply::of);
        let mut queue = None;
        let has_task = slot.set(|slot| (slot.reply, queue) = (Some(reply), slot.wake_queue.take()));
        if let Some(queue) = queue.filter(|_| has_task) {
            let _ = queue.send(Some(slot));
        }
    };
    // No code of the program runs here, so only a bug of this crate could panic.
    if catch_unwind(AssertUnwindSafe(wake)).is_err() {
        process::abort();
    }
}
