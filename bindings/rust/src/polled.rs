//! A client without threads, for programs that have a loop of their own.
//!
//! A `Client<Polled>` has the same [requests](crate::request) as a shared client. You `submit` them
//! with a tag, and [`poll`](Client::poll) passes their results to your handler:
//!
//! ```
//! use conclave_client::polled::Report;
//! use std::time::Duration;
//!
//! let client = conclave_client::Options::new().connect_polled()?;
//! client.add("visits", 1).submit(7)?;
//! let mut sum = None;
//! while sum.is_none() {
//!     client.poll(Duration::from_millis(100), |completion| {
//!         if let (7, Report::Done(result)) = (completion.tag, completion.report) {
//!             sum = Some(result.map(|answer| answer.sum()));
//!         }
//!     })?;
//! }
//! # assert!(sum.unwrap()? > 0);
//! # Ok::<(), conclave_client::Error>(())
//! ```
//!
//! **Only `poll` renews leases.** Without a poll for two thirds of a TTL, you lose your locks.
//!
//! There are no guards. The [`Item`] of an acquire or a lease stands for what it has got, until you
//! [`release`](Client::release) or [`end`](Client::end) it. Dropping the client closes it. What it
//! still holds then ends with its TTL.
//!
//! A request allocates no memory, unless its value or transaction does not fit into one packet, or
//! it fails with an explanation that must be copied, as after a timeout. Results borrow from the
//! library, so you must copy what you need later:
//!
//! ```compile_fail,E0521
//! # let client = conclave_client::Options::new().connect_polled().unwrap();
//! let mut all = Vec::new();
//! let _ = client.poll(std::time::Duration::ZERO, |completion| all.push(completion));
//! ```
//!
//! The client stays with the thread that has opened it:
//!
//! ```compile_fail,E0277
//! let client = conclave_client::Options::new().connect_polled().unwrap();
//! std::thread::spawn(move || drop(client));
//! ```

use std::any::Any;
use std::cell::{Cell, RefCell};
use std::ffi::c_void;
use std::os::fd::BorrowedFd;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::ptr::NonNull;
use std::rc::Rc;
use std::time::Duration;
use std::{fmt, mem};

use crate::agent::Agent;
pub use crate::answer::{Answer, Completion, Report};
use crate::call::{Call, Item, Steps, millis};
use crate::client::Client;
use crate::error::{Error, Result, result_of};
use crate::ffi;
use crate::request::{Change, Upgrade};

type Handler<'a> = dyn FnMut(&ffi::conclave_completion) + 'a;

/// The handler of the poll that runs. It is set only while it is alive and not running.
type HandlerCell = Cell<Option<NonNull<Handler<'static>>>>;

/// The form of a [`Client`] that belongs to one thread. See the [module](self).
pub struct Polled {
    // The agent uses the handler's cell and the port until its drop, so it must come first.
    pub(crate) agent: Agent,
    handler: Rc<HandlerCell>,
    #[cfg(feature = "dpdk")]
    pub(crate) port: Option<crate::dpdk::Port>,
    is_polling: Cell<bool>,
    steps: RefCell<Steps>,
}

impl fmt::Debug for Polled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Polled").finish_non_exhaustive()
    }
}

/// # Only in the polled form
impl Client<Polled> {
    /// # Safety
    ///
    /// The strings must be valid during the call, and a port must outlive the client.
    pub(crate) unsafe fn open_polled(
        mut options: ffi::conclave_agent_options,
        watchdog_ms: u64,
    ) -> Result<Self> {
        let handler = Rc::new(HandlerCell::new(None));
        options.polled = 1;
        options.deliver = Some(deliver);
        options.context = Rc::as_ptr(&handler).cast_mut().cast();
        let form = Polled {
            // SAFETY: The cell outlives the agent, and the caller vouches for the rest.
            agent: unsafe { Agent::open(&options, watchdog_ms) }?,
            handler,
            #[cfg(feature = "dpdk")]
            port: None,
            is_polling: Cell::new(false),
            steps: RefCell::new(Steps::with_capacity(ffi::CONCLAVE_LONG_STEPS_MAX)),
        };
        Ok(Self { form })
    }

    #[inline]
    pub(crate) fn submit(&self, call: &Call<'_>, tag: usize) -> Result<Item> {
        let steps = &mut self.form.steps.borrow_mut();
        self.form.agent.start(call, steps, tag)
    }

    /// Receives packets, retries calls, renews leases, and passes each completion to the handler.
    /// If nothing is due, it first sleeps until a packet arrives, for at most `wait`.
    ///
    /// The handler may use the client, but a poll inside it fails. Its requests are sent together.
    ///
    /// # Panics
    ///
    /// If the handler panics, it still gets the other completions of this poll, so that none is
    /// lost. The first panic continues after that, and the client stays usable.
    pub fn poll(&self, wait: Duration, mut handler: impl FnMut(Completion<'_>)) -> Result<()> {
        let mut first_panic = None;
        let result = self.drive(wait, &mut |raw| {
            // SAFETY: It is valid until `deliver` returns, and the handler can't keep it.
            let handle = || unsafe { Completion::of(raw) }.map(&mut handler);
            match catch_unwind(AssertUnwindSafe(handle)) {
                Ok(_) => {}
                Err(panic) if first_panic.is_none() => first_panic = Some(panic),
                Err(panic) => discard(panic),
            }
        });
        first_panic.map_or(result, |panic| resume_unwind(panic))
    }

    /// The handler must not unwind.
    fn drive(&self, wait: Duration, handler: &mut Handler<'_>) -> Result<()> {
        if self.form.is_polling.replace(true) {
            let message = "A handler must not poll its own client: return from it first.";
            return Err(Error::with_message(ffi::CONCLAVE_BAD_REQUEST, message));
        }
        // SAFETY: This changes only the lifetime, and the cell is emptied before that ends.
        let handler = unsafe {
            mem::transmute::<NonNull<Handler<'_>>, NonNull<Handler<'static>>>(handler.into())
        };
        self.form.handler.set(Some(handler));
        let wait_ms = millis(wait).try_into().unwrap_or(u32::MAX);
        // SAFETY: The agent is valid, and this is no call from its `deliver`.
        let status = unsafe { ffi::conclave_agent_poll(self.form.agent.as_ptr(), wait_ms) };
        self.form.handler.set(None);
        self.form.is_polling.set(false);
        result_of(status)
    }

    /// Sends the requests that `submit` makes together, which costs much less. Don't nest batches.
    pub fn batch<T>(&self, submit: impl FnOnce() -> T) -> T {
        // SAFETY: The agent is valid. After a panic, the next poll ends the batch.
        let mark = |begins| unsafe { ffi::conclave_agent_batch(self.form.agent.as_ptr(), begins) };
        mark(true);
        let result = submit();
        mark(false);
        result
    }

    /// The socket of each group, for an event loop. Poll when one is readable, or when the
    /// [`timeout`](Self::timeout) is over. Don't read or write them. A DPDK port has none.
    pub fn descriptors(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        (0..).map_while(|group| {
            // SAFETY: The agent is valid, and checks the group.
            let fd = unsafe { ffi::conclave_agent_fd(self.form.agent.as_ptr(), group) };
            // SAFETY: The socket stays open until the client is dropped.
            (fd >= 0).then(|| unsafe { BorrowedFd::borrow_raw(fd) })
        })
    }

    /// The time until the next poll is due even without a packet, or `None` if nothing is due. Ask
    /// again after each use of the client.
    pub fn timeout(&self) -> Option<Duration> {
        // SAFETY: The agent is valid.
        let ms = unsafe { ffi::conclave_agent_timeout_ms(self.form.agent.as_ptr()) };
        ms.try_into().ok().map(Duration::from_millis)
    }

    /// Ends an item in any state, without waiting and without a completion. It cancels a call,
    /// releases a lock, or closes a lease or a watch. Use it to release a kept lock.
    ///
    /// It fails with [`Cancelled`](crate::ErrorKind::Cancelled) if the call was still open, and
    /// with [`LockLost`](crate::ErrorKind::LockLost) if the item was lost or had ended.
    #[inline]
    pub fn end(&self, item: Item) -> Result<()> {
        self.form.agent.end(item)
    }

    /// Releases a lock, leadership or lease, and reports the cluster's answer or an earlier loss.
    #[inline]
    pub fn release(&self, item: Item) -> Change<'_, Polled> {
        Change::new(self, Call::about(ffi::CONCLAVE_AGENT_RELEASE, item))
    }

    /// As [`Lock::upgrade`](crate::Lock::upgrade).
    pub fn upgrade(&self, lock: Item) -> Upgrade<'_, Polled> {
        let call = Call::about(ffi::CONCLAVE_AGENT_UPGRADE, lock);
        Upgrade::new(self, call.waiting_for_ever())
    }

    /// As [`Lock::downgrade`](crate::Lock::downgrade).
    pub fn downgrade(&self, lock: Item) -> Change<'_, Polled> {
        Change::new(self, Call::about(ffi::CONCLAVE_AGENT_DOWNGRADE, lock))
    }

    /// As [`Leadership::proclaim`](crate::Leadership::proclaim).
    pub fn proclaim<'a>(
        &'a self,
        leadership: Item,
        value: &'a (impl AsRef<[u8]> + ?Sized),
    ) -> Change<'a, Polled> {
        let call = Call::about(ffi::CONCLAVE_AGENT_PROCLAIM, leadership);
        Change::new(self, call.with_value(value.as_ref()))
    }

    /// Whether a lock, leadership or lease is certainly still yours, by the clock.
    #[inline]
    pub fn held(&self, item: Item) -> bool {
        self.check(item).is_ok()
    }

    /// Like [`held`](Self::held), but it fails with the reason of the loss.
    #[inline]
    pub fn check(&self, item: Item) -> Result<()> {
        self.form.agent.check(item)
    }

    /// The present token of a lock or leadership, or `None` if it is not held.
    pub fn token(&self, item: Item) -> Option<u64> {
        self.form.agent.token(item)
    }

    /// As [`Lock::remaining`](crate::Lock::remaining).
    pub fn remaining(&self, item: Item) -> Duration {
        self.form.agent.remaining(item)
    }

    /// As [`Lock::give_back`](crate::Lock::give_back).
    pub fn give_back(&self, lock: Item) {
        self.form.agent.give_back(lock);
    }

    /// Gives the [watchdog](crate::Options::watchdog) a liveness signal.
    pub fn alive(&self) {
        self.form.agent.alive();
    }

    /// The names and values of the library's counters: packets, retries, drops and so on.
    pub fn counters(&self) -> impl Iterator<Item = (&'static str, u64)> + '_ {
        (0..).map_while(|index| self.form.agent.counter(index))
    }
}

/// Dropping what a panic carries can panic too.
fn discard(panic: Box<dyn Any + Send>) {
    mem::forget(catch_unwind(AssertUnwindSafe(|| drop(panic))));
}

/// The completions of the close find no handler, and are dropped.
///
/// # Safety
///
/// The context must be a `HandlerCell` of this thread, and the completion must be valid.
unsafe extern "C" fn deliver(context: *mut c_void, completion: *const ffi::conclave_completion) {
    // SAFETY: The caller vouches for both.
    let (cell, completion) = unsafe { (&*context.cast::<HandlerCell>(), &*completion) };
    if let Some(mut handler) = cell.take() {
        // SAFETY: The handler is alive while it is set, and the empty cell makes this its only use.
        (unsafe { handler.as_mut() })(completion);
        cell.set(Some(handler));
    }
}
