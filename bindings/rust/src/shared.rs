//! The shared form of a client, and how it starts calls.

use std::ffi::c_void;
use std::panic::{catch_unwind, AssertUnwindSafe};
use std::sync::Arc;
use std::{fmt, process};

use crate::agent::Agent;
use crate::answer::{Answer, Reply};
use crate::call::{Call, Item, Steps};
use crate::client::Client;
use crate::dispatch::{Dispatcher, Routes, Slot};
use crate::error::Result;
use crate::ffi;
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

    /// The names and values of the library's counters: packets, retries, drops and so on.
    pub fn counters(&self) -> impl Iterator<Item = (&'static str, u64)> + '_ {
        (0..).map_while(|index| self.agent().counter(index))
    }

    pub(crate) fn open(options: &Options) -> Result<Self> {
        let form = Shared(Arc::new(Owner(Dispatcher::start(options)?)));
        Ok(Self { form })
    }

    #[inline]
    pub(crate) fn dispatcher(&self) -> &Dispatcher {
        &self.form.0 .0
    }

    #[inline]
    pub(crate) fn agent(&self) -> &Agent {
        &self.dispatcher().agent
    }

    /// Blocks until the library's thread hands the result over. The dispatcher has no part in that.
    pub(crate) fn run<T>(&self, call: &Call<'_>, finish: impl Finish<T>) -> Result<T> {
        let slot = Arc::new(Signal::<Slot>::default());
        let routes = call.tells_wanted().then(|| self.dispatcher().routes());
        let item = self.start_blocking(call, &slot)?;
        if let Some(mut routes) = routes {
            listen_if_wanted(&mut routes, call, item);
        }
        finish(self, item, slot.wait(Option::take))
    }

    fn start_blocking(&self, call: &Call<'_>, slot: &Arc<Signal<Slot>>) -> Result<Item> {
        let context = Arc::into_raw(Arc::clone(slot));
        let (agent, steps) = (self.agent(), &mut Steps::new());
        // SAFETY: The context is what `wake_blocked` expects, and owns a reference for it.
        unsafe { agent.start_with(call, steps, context.cast_mut().cast(), Some(wake_blocked)) }
            // SAFETY: `wake_blocked` does not run after a refusal, so the reference is still ours.
            .inspect_err(|_| drop(unsafe { Arc::from_raw(context) }))
    }

    /// Starts the call now, so the future borrows none of its arguments.
    pub(crate) fn launch<T>(&self, call: &Call<'_>, finish: impl Finish<T>) -> Pending<T> {
        let slot = Arc::new(Signal::<Slot>::default());
        let mut routes = self.dispatcher().routes();
        let item = match self.agent().start(call, &mut Steps::new(), 0) {
            Ok(item) => item,
            Err(refusal) => return Pending::ready(Err(refusal)),
        };
        routes.calls.insert(item, Arc::clone(&slot));
        listen_if_wanted(&mut routes, call, item);
        Pending::of_call(self.clone(), item, slot, finish)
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
            listen_if_wanted(&mut routes, call, item);
        }
        Some((item, token))
    }
}

/// The agent remembers a loss until the guard asks for it, but not that a lock is wanted.
fn listen_if_wanted(routes: &mut Routes, call: &Call<'_>, item: Item) {
    if call.tells_wanted() {
        routes.holds.insert(item, Arc::default());
    }
}

/// # Safety
///
/// The context must own a reference to a `Signal<Slot>`, and the completion must be a result.
unsafe extern "C" fn wake_blocked(context: *mut c_void, done: *const ffi::conclave_completion) {
    let wake = || {
        // SAFETY: The caller vouches for the context.
        let slot = unsafe { Arc::from_raw(context.cast_const().cast::<Signal<Slot>>()) };
        // SAFETY: The result is valid until this function returns.
        let reply = unsafe { Answer::of(&*(*done).result) }.map(Reply::of);
        slot.update(|slot| *slot = Some(reply));
    };
    // No code of the program runs here, so only a bug of this crate could panic.
    if catch_unwind(AssertUnwindSafe(wake)).is_err() {
        process::abort();
    }
}
