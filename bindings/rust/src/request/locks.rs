//! Requests about locks, elections and leases.

use std::future::IntoFuture;
use std::time::Duration;

use super::{nothing, plain, unless};
use crate::answer::Reply;
use crate::call::{AsLease, Item, millis, positive_millis};
use crate::client::Client;
use crate::error::Result;
use crate::ffi;
use crate::guards::{Leadership, Lease, Lock};
use crate::hold::Hold;
use crate::pending::{Finish, Pending};
use crate::polled::Polled;
use crate::values::{Event, Leader, Policy};
use crate::watch::Observer;

request! {
    /// The request of [`Client::lock`], [`Client::try_lock`] and [`Client::lock_all`].
    Acquire
}

request! {
    /// The request of [`Client::elect`].
    Elect
}

request! {
    /// The request of [`Client::lease`].
    OpenLease
}

request! {
    /// The request of [`Lock::upgrade`]. It waits until the other holders have released the lock.
    ///
    /// If another holder is upgrading too, it fails with [`Conflict`](crate::ErrorKind::Conflict):
    /// release the lock, acquire it again, and read again.
    Upgrade
}

request! {
    /// A request without options and without a result, such as [`Lock::downgrade`].
    Change
}

request! {
    /// The request of [`Client::leader`]. A polled client reports "no leader" as
    /// [`NotFound`](crate::ErrorKind::NotFound).
    GetLeader
}

request! {
    /// The request of [`Client::observe`]. A polled client gets an event with the token and the
    /// value of each leader. The token 0 means that nobody leads, or that the leader is
    /// [unknown](crate::What::LeaderUnknown).
    Observe
}

request! {
    /// The request of [`Client::check_token`]. A polled client reports "no" as
    /// [`LockLost`](crate::ErrorKind::LockLost).
    CheckToken
}

macro_rules! wait_option {
    ($($name:ident),*) => {$(
        impl<F> $name<'_, F> {
            /// Fails with [`Busy`](crate::ErrorKind::Busy) if it is not granted within this time,
            /// which is at most 24 hours. The default, `Duration::MAX`, waits for ever.
            pub fn wait(mut self, wait: Duration) -> Self {
                self.call.wait_ms = millis(wait);
                self
            }
        }
    )*};
}

macro_rules! lease_options {
    ($($name:ident),*) => {$(
        impl<'a, F> $name<'a, F> {
            /// If this process dies, the cluster ends it after this time: 10 ms to 24 hours, and
            /// 5 s by default.
            pub fn ttl(mut self, ttl: Duration) -> Self {
                self.call.ttl_ms = positive_millis(ttl);
                self
            }

            /// Without renewals, it counts as lost this long before the cluster ends it. At most
            /// half the TTL. The default, zero, selects a twentieth of the TTL, but at most 1 s.
            pub fn margin(mut self, margin: Duration) -> Self {
                self.call.margin_ms = millis(margin);
                self
            }

            /// After a loss, keeps other clients out for this much longer: at most one minute. Use
            /// it if the protected resource can't check tokens.
            pub fn delay(mut self, delay: Duration) -> Self {
                self.call.delay_ms = millis(delay);
                self
            }

            /// What `conclave locks` shows beside host, process and user: at most 255 bytes.
            pub fn note(mut self, note: &'a str) -> Self {
                self.call.note = note.as_bytes();
                self
            }
        }
    )*};
}

wait_option!(Acquire, Elect, Upgrade);
lease_options!(Acquire, Elect, OpenLease);

impl<F> Acquire<'_, F> {
    /// Holds the lock together with other shared holders.
    pub fn shared(mut self) -> Self {
        self.call.kind = ffi::CONCLAVE_SHARED;
        self
    }

    /// Treats the name as a semaphore with so many permits, 1 to 65,535, and takes one of them.
    pub fn permits(mut self, permits: u32) -> Self {
        // After `shared`, the agent must see both options, and refuse them.
        if self.call.kind == ffi::CONCLAVE_EXCLUSIVE {
            self.call.kind = ffi::CONCLAVE_PERMIT;
        }
        self.call.permits = permits;
        self
    }

    /// Keeps the lock for this time after its release, or until another client wants it. The next
    /// acquire then needs no packet, and gets the same token. At most 24 hours, or `Duration::MAX`.
    pub fn keep(mut self, keep: Duration) -> Self {
        self.call.keep_ms = millis(keep);
        self
    }

    /// Asks to be told when another client or thread waits for the lock, or has tried it. See
    /// [`Lock::wanted`] and [`Report::Wanted`](crate::polled::Report::Wanted).
    pub fn tell_wanted(mut self) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_TELL_WANTED;
        self
    }

    /// Takes the lock under this lease, which then decides its TTL, margin, delay and note. The
    /// guard keeps the lease alive.
    pub fn lease(mut self, lease: &impl AsLease) -> Self {
        self.call.lease = lease.as_lease().0;
        self
    }
}

impl Acquire<'_> {
    /// Blocks until the result is there.
    #[inline]
    pub fn run(self) -> Result<Lock> {
        match self.client.reuse(&self.call) {
            Some((item, token)) => self.guard()(self.client, item, Ok(token)),
            None => self.client.run(&self.call, self.finish()),
        }
    }
}

impl IntoFuture for Acquire<'_> {
    type Output = Result<Lock>;
    type IntoFuture = Pending<Lock>;

    fn into_future(self) -> Pending<Lock> {
        match self.client.reuse(&self.call) {
            Some((item, token)) => Pending::ready(self.guard()(self.client, item, Ok(token))),
            None => self.client.launch(&self.call, self.finish()),
        }
    }
}

impl Acquire<'_, Polled> {
    /// Try this before you submit a request with [`keep`](Self::keep). If the client has kept the
    /// lock, you hold it now, and get its item and token without a completion.
    #[inline]
    pub fn reuse(&self, tag: usize) -> Option<(Item, u64)> {
        self.client.form.agent.reuse(&self.call, tag)
    }
}

impl Acquire<'_> {
    #[inline]
    fn guard(&self) -> impl FnOnce(&Client, Item, Result<u64>) -> Result<Lock> + use<> {
        let (is_kept, tells_wanted) = (self.call.keep_ms != 0, self.call.tells_wanted());
        let lease = self.client.lease_of(&self.call);
        move |client, item, token| {
            // Also after a failure: dropping the hold then removes the route of its notices.
            let hold = Hold::new(client, item, is_kept, lease);
            if tells_wanted {
                hold.notices();
            }
            Ok(Lock::new(hold, token?))
        }
    }

    fn finish(&self) -> impl Finish<Lock> + use<> {
        let guard = self.guard();
        |client: &_, item, reply: Result<Reply>| guard(client, item, reply.map(|reply| reply.token))
    }
}

impl<F> Elect<'_, F> {
    /// Selects the next leader. All candidates must use the same policy.
    pub fn policy(mut self, policy: Policy) -> Self {
        self.call.policy = policy as u32;
        self
    }

    /// The priority of this candidate, unless the policy is `Fifo`. A higher number wins.
    pub fn priority(mut self, priority: u32) -> Self {
        self.call.priority = priority;
        self
    }

    /// Leads under this lease, which then decides the TTL, margin, delay and note. The guard keeps
    /// the lease alive.
    pub fn lease(mut self, lease: &impl AsLease) -> Self {
        self.call.lease = lease.as_lease().0;
        self
    }
}

impl<F> Observe<'_, F> {
    /// As [`OpenWatch::require_quorum`](super::OpenWatch::require_quorum).
    pub fn require_quorum(mut self) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_REQUIRE_QUORUM;
        self
    }
}

impl Observe<'_> {
    /// Opens the observer. This never waits for the cluster.
    pub fn run(self) -> Result<Observer> {
        Observer::open(self.client, &self.call, |Event { value, token, .. }| {
            (token != 0).then_some(Leader { value, token })
        })
    }
}

impl IntoFuture for Observe<'_> {
    type Output = Result<Observer>;
    type IntoFuture = Pending<Observer>;

    fn into_future(self) -> Pending<Observer> {
        Pending::ready(self.run())
    }
}

impl<F> CheckToken<'_, F> {
    /// Asks instead whether the token leads the election of this name.
    pub fn election(mut self) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_ELECTION;
        self
    }
}

fn leadership(request: &Elect<'_>) -> impl Finish<Leadership> + use<> {
    let lease = request.client.lease_of(&request.call);
    |client: &_, item, reply: Result<Reply>| {
        let token = reply?.token;
        let hold = Hold::new(client, item, false, lease);
        Ok(Leadership { hold, token })
    }
}

fn lease(client: &Client, item: Item, reply: Result<Reply>) -> Result<Lease> {
    reply.map(|_| Lease::new(client, item))
}

fn leader(reply: Option<Reply>) -> Option<Leader> {
    reply.map(|Reply { value, token, .. }| Leader { value, token })
}

one_call!(Elect -> Leadership, leadership);
one_call!(OpenLease -> Lease, |_| lease);
one_call!(Upgrade -> u64, |_| plain(|reply| reply.token));
one_call!(Change -> (), |_| nothing());
one_call!(GetLeader -> Option<Leader>, |_| unless(ffi::CONCLAVE_NOT_FOUND, leader));
one_call!(CheckToken -> bool, |_| unless(ffi::CONCLAVE_STALE_TOKEN, |reply| reply.is_some()));
