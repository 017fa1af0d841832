//! Requests about keys, transactions, decisions and watches.

use std::future::IntoFuture;
use std::time::Duration;

use super::{plain, unless};
use crate::answer::Reply;
use crate::call::{AsLease, Fence, Mistake, millis};
use crate::error::Result;
use crate::ffi::{self, CONCLAVE_NOT_FOUND};
use crate::pending::{Finish, Pending};
use crate::txn::{Action, Outcome};
use crate::values::{Committed, Decision, Entry, Space, Written};
use crate::watch::Watch;
#[cfg(doc)]
use crate::{Client, ErrorKind};

request! {
    /// The request of [`Client::get`]. A polled client reports a missing key as
    /// [`ErrorKind::NotFound`].
    Get
}

request! {
    /// The request of [`Client::put`].
    Put
}

request! {
    /// The request of [`Client::put_sequential`].
    PutSequential
}

request! {
    /// The request of [`Client::delete`]. A polled client reports a missing key as
    /// [`ErrorKind::NotFound`].
    Delete
}

request! {
    /// The request of [`Client::add`].
    Add
}

request! {
    /// The request of [`Client::transaction`].
    Transaction
}

request! {
    /// The request of [`Client::commit`].
    Commit
}

request! {
    /// The request of [`Client::decide`].
    Decide
}

request! {
    /// The request of [`Client::decided`]. A polled client reports "no decision" as
    /// [`ErrorKind::NotFound`].
    Decided
}

request! {
    /// The request of [`Client::watch`].
    OpenWatch
}

macro_rules! fence_option {
    ($($name:ident),*) => {$(
        impl<F> $name<'_, F> {
            /// The cluster accepts the write only while this lock or leadership of the same client
            /// is held. Otherwise it fails with [`ErrorKind::LockLost`].
            ///
            /// A write takes one fence. With a second one, it fails with
            /// [`ErrorKind::InvalidArgument`]: use [`Client::commit`] for several.
            pub fn if_token(mut self, fence: &impl Fence) -> Self {
                if self.call.item != 0 {
                    self.call.mistake = Some(Mistake::SecondFence);
                }
                self.call.item = fence.fence().0;
                self
            }
        }
    )*};
}

fence_option!(Put, Delete, Add);

impl<F> Put<'_, F> {
    /// Compare and swap: fails with [`ErrorKind::Conflict`] unless the key's last change has this
    /// revision, such as [`Entry::modified`](crate::Entry::modified). With 0, it must be new.
    pub fn if_revision(mut self, revision: u64) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_IF_REVISION;
        self.call.revision = revision;
        self
    }

    /// The same for the key's version, which comes again after a deletion or a restore.
    pub fn if_version(mut self, version: u64) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_IF_VERSION;
        self.call.version = version;
        self
    }

    /// The cluster deletes the key when this lease ends.
    pub fn lease(mut self, lease: &impl AsLease) -> Self {
        self.call.lease = lease.as_lease().0;
        self
    }

    /// The cluster deletes the key after this time, which must be more than zero. A key has either
    /// a lease or a TTL.
    pub fn ttl(mut self, ttl: Duration) -> Self {
        if ttl.is_zero() {
            self.call.mistake = Some(Mistake::ZeroKeyTtl);
        }
        self.call.ttl_ms = millis(ttl);
        self
    }
}

impl<F> PutSequential<'_, F> {
    /// The cluster deletes the key when this lease ends.
    pub fn lease(mut self, lease: &impl AsLease) -> Self {
        self.call.lease = lease.as_lease().0;
        self
    }
}

impl<F> Delete<'_, F> {
    /// Fails with [`ErrorKind::Conflict`] if the key's last change has another revision.
    pub fn if_revision(mut self, revision: u64) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_IF_REVISION;
        self.call.revision = revision;
        self
    }

    /// The same for the key's version, which comes again after a deletion or a restore.
    pub fn if_version(mut self, version: u64) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_IF_VERSION;
        self.call.version = version;
        self
    }
}

impl<'a, F> Transaction<'a, F> {
    /// The actions to execute if all conditions hold.
    pub fn success(mut self, actions: &'a [Action<'a>]) -> Self {
        self.call.success = actions;
        self
    }

    /// The actions to execute if a condition does not hold.
    pub fn failure(mut self, actions: &'a [Action<'a>]) -> Self {
        self.call.failure = actions;
        self
    }
}

impl<F> OpenWatch<'_, F> {
    /// Follows all names that begin with the given one.
    pub fn prefix(mut self) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_PREFIX;
        self
    }

    /// Begins with a put for each key that exists, in the order of their names.
    pub fn present(mut self) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_PRESENT;
        self
    }

    /// Begins with the changes of this revision. To resume a watch, pass the revision of your last
    /// event, and skip the events that you have seen.
    pub fn start(mut self, revision: u64) -> Self {
        self.call.revision = revision;
        self
    }

    /// Ends the watch with [`Unavailable`](crate::ErrorKind::Unavailable) if the majority of the
    /// cluster is silent for the client's timeout. Otherwise that looks like a name that is quiet.
    pub fn require_quorum(mut self) -> Self {
        self.call.flags |= ffi::CONCLAVE_AGENT_REQUIRE_QUORUM;
        self
    }

    /// Follows locks, elections or decisions instead of keys.
    pub fn space(mut self, space: Space) -> Self {
        self.call.space = space as u32;
        self
    }
}

impl OpenWatch<'_> {
    /// Opens the watch. This never waits for the cluster.
    pub fn run(self) -> Result<Watch> {
        Watch::open(self.client, &self.call, |event| event)
    }
}

impl IntoFuture for OpenWatch<'_> {
    type Output = Result<Watch>;
    type IntoFuture = Pending<Watch>;

    fn into_future(self) -> Pending<Watch> {
        Pending::ready(self.run())
    }
}

fn written(reply: Reply) -> Written {
    Written {
        version: reply.version,
        revision: reply.revision,
    }
}

/// The name in the result of C would end at a zero byte of the prefix.
fn sequential_name(request: &PutSequential<'_>) -> impl Finish<Vec<u8>> + use<> {
    let mut name = request.call.name.to_vec();
    plain(move |reply| {
        let digits = ffi::CONCLAVE_SEQUENTIAL_DIGITS;
        name.extend(format!("{:0digits$}", reply.revision).bytes());
        name
    })
}

fn outcome(reply: Reply) -> Outcome {
    Outcome {
        succeeded: reply.succeeded,
        failed: reply.failed,
        results: reply.results,
        revision: reply.revision,
        changed: reply.count,
    }
}

fn committed(reply: Reply) -> Committed {
    Committed {
        revision: reply.revision,
        changed: reply.count,
    }
}

fn decision(reply: Reply) -> Decision {
    Decision {
        value: reply.value,
        revision: reply.revision,
        ours: reply.ours,
    }
}

one_call!(Get -> Option<Entry>, |_| unless(CONCLAVE_NOT_FOUND, |reply| reply?.entries.pop()));
one_call!(Put -> Written, |_| plain(written));
one_call!(PutSequential -> Vec<u8>, sequential_name);
one_call!(Delete -> bool, |_| unless(CONCLAVE_NOT_FOUND, |reply| reply.is_some()));
one_call!(Add -> i64, |_| plain(|reply| reply.sum));
one_call!(Transaction -> Outcome, |_| plain(outcome));
one_call!(Commit -> Committed, |_| plain(committed));
one_call!(Decide -> Decision, |_| plain(decision));
one_call!(Decided -> Option<Decision>, |_| unless(CONCLAVE_NOT_FOUND, |reply| reply.map(decision)));
