//! What all guards share: their end, and the notices about them.

use std::future::{Future, IntoFuture};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll};
use std::thread;
use std::time::Duration;

use crate::call::{Call, Item};
use crate::client::Client;
use crate::dispatch::{Dispatcher, Notices};
use crate::error::{Error, Result};
use crate::ffi;
use crate::pending::Pending;
use crate::request::nothing;
use crate::signal::{Listener, Signal};

/// Owns the item of a grant or a lease.
#[derive(Debug)]
pub(crate) struct Hold {
    pub client: Client,
    pub item: Item,
    is_kept: bool,
    has_ended: bool,
    notices: OnceLock<Arc<Signal<Notices>>>,
    /// The lease that must not end before this hold.
    lease: Option<Arc<Hold>>,
}

impl Hold {
    #[inline]
    pub fn new(client: &Client, item: Item, is_kept: bool, lease: Option<Arc<Hold>>) -> Self {
        Self {
            client: client.clone(),
            item,
            is_kept,
            has_ended: false,
            notices: OnceLock::new(),
            lease,
        }
    }

    /// A hold that ends this lease, although locks may still share it.
    pub fn ending(lease: &Arc<Self>) -> Self {
        let mut hold = Self::new(&lease.client, lease.item, false, Some(Arc::clone(lease)));
        hold.notices = lease.notices.clone();
        hold
    }

    #[inline]
    pub fn check(&self) -> Result<()> {
        self.client.agent().check(self.item)
    }

    /// The first call adds the route, or takes over the one that the acquire has added.
    pub fn notices(&self) -> &Arc<Signal<Notices>> {
        self.notices.get_or_init(|| {
            let mut routes = self.client.dispatcher().routes();
            let notices = Arc::clone(routes.holds.entry(self.item).or_default());
            drop(routes);
            if let Err(earlier_loss) = self.check() {
                notices.update(|notices| notices.conclude(Err(earlier_loss)));
            }
            notices
        })
    }

    #[inline]
    fn end(&mut self) -> Result<()> {
        let agent = self.client.agent();
        if self.is_kept && thread::panicking() {
            agent.give_back(self.item);
        }
        let result = agent.end(self.item);
        self.leave(|_| result.clone());
        result
    }

    /// Gives up the item, and tells those who wait for a notice how it has ended.
    #[inline]
    fn leave(&mut self, how: impl FnOnce(&Self) -> Result<()>) {
        self.has_ended = true;
        if let Some(notices) = self.notices.get() {
            let end = how(self);
            self.client.dispatcher().routes().holds.remove(&self.item);
            notices.update(|notices| notices.conclude(end));
        }
    }

    fn leave_by_call(&mut self) -> Call<'static> {
        self.leave(Self::check);
        Call::about(ffi::CONCLAVE_AGENT_RELEASE, self.item)
    }
}

impl Drop for Hold {
    #[inline]
    fn drop(&mut self) {
        if !self.has_ended {
            let _ = self.end();
        }
    }
}

/// The request to release a lock, leadership or lease: [`run`](Self::run) or `.await` it.
///
/// It fails with [`LockLost`](crate::ErrorKind::LockLost) after a loss. Whatever the result is, and
/// also if you drop the request or its future, you no longer hold anything.
#[derive(Debug)]
#[must_use = "only `.run()` or `.await` reports a loss; otherwise just drop the guard"]
pub struct Release(pub(crate) Hold);

impl Release {
    /// Blocks until the cluster has answered. A kept lock needs no answer.
    #[inline]
    pub fn run(mut self) -> Result<()> {
        if self.0.is_kept {
            return self.0.end();
        }
        let call = self.0.leave_by_call();
        self.0.client.run(&call, nothing())
    }
}

impl IntoFuture for Release {
    type Output = Result<()>;
    type IntoFuture = Pending<()>;

    fn into_future(mut self) -> Pending<()> {
        if self.0.is_kept {
            return Pending::ready(self.0.end());
        }
        let call = self.0.leave_by_call();
        let lease = self.0.lease.take();
        let finish = move |client: &_, item, reply| {
            drop(lease); // any earlier, its end could overtake the release
            nothing()(client, item, reply)
        };
        self.0.client.launch(&call, finish)
    }
}

/// Waits for the loss of a lock, leadership or lease: `.await` it, or [`wait`](Self::wait).
///
/// The result is the reason of the loss, or `None` once the guard was released or dropped without
/// one. It does not borrow the guard, so it can move to another thread or task.
#[derive(Debug)]
#[must_use = "it does nothing without `.wait()` or `.await`"]
pub struct Lost {
    listener: Listener<Notices>,
    dispatcher: Arc<Dispatcher>, // unlike a client, it keeps nothing open
    item: Item,
}

impl Lost {
    pub(crate) fn of(hold: &Hold) -> Self {
        Self {
            listener: Listener::new(Arc::clone(hold.notices())),
            dispatcher: Arc::clone(hold.client.dispatcher()),
            item: hold.item,
        }
    }

    /// After a pause of the process, the program can run before the notice has arrived.
    fn ask_clock(&self) {
        match self.dispatcher.agent.check(self.item) {
            // That status means a release, which the guard reports itself.
            Err(loss) if loss.status() != "not_holder" => {
                let signal = &self.listener.signal;
                signal.update(|notices| notices.conclude(Err(loss)));
            }
            _ => {}
        }
    }

    /// Blocks until the loss or the release.
    pub fn wait(&self) -> Option<Error> {
        self.ask_clock();
        self.listener.signal.wait(loss)
    }

    /// The same, but it returns `Pending` when the time is over. With zero, it only looks.
    pub fn wait_timeout(&self, timeout: Duration) -> Poll<Option<Error>> {
        self.ask_clock();
        self.listener.signal.wait_timeout(timeout, loss)
    }
}

impl Future for Lost {
    type Output = Option<Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Error>> {
        self.ask_clock();
        self.listener.poll(context, loss)
    }
}

fn loss(notices: &mut Notices) -> Option<Option<Error>> {
    notices.end.clone().map(Result::err)
}

/// Waits until another client or thread wants a lock: `.await` it, or [`wait`](Self::wait).
///
/// The result is `true` if the lock is wanted, and `false` if it has ended before that. It does not
/// borrow the guard, so it can move to another thread or task.
#[derive(Debug)]
#[must_use = "it does nothing without `.wait()` or `.await`"]
pub struct Wanted(Listener<Notices>);

impl Wanted {
    pub(crate) fn of(hold: &Hold) -> Self {
        Self(Listener::new(Arc::clone(hold.notices())))
    }

    /// Blocks until the lock is wanted or has ended.
    pub fn wait(&self) -> bool {
        self.0.signal.wait(wanted)
    }

    /// The same, but it returns `Pending` when the time is over. With zero, it only looks.
    pub fn wait_timeout(&self, timeout: Duration) -> Poll<bool> {
        self.0.signal.wait_timeout(timeout, wanted)
    }
}

impl Future for Wanted {
    type Output = bool;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<bool> {
        self.0.poll(context, wanted)
    }
}

fn wanted(notices: &mut Notices) -> Option<bool> {
    (notices.wanted || notices.end.is_some()).then_some(notices.wanted)
}
