//! The requests that both forms of a client have.

use std::time::Duration;

use crate::call::Call;
use crate::ffi;
use crate::request::{
    Acquire, Add, CheckToken, Commit, Decide, Decided, Delete, Elect, Get, GetLeader, List,
    Observe, OpenLease, OpenWatch, Put, PutSequential, Transaction,
};
use crate::shared::Shared;
use crate::txn::{Action, Condition};

/// A connection to a cluster. Its methods return [requests](crate::request).
///
/// A plain `Client` is *shared*. It is `Send` and `Sync`, and its clones are the same client. A
/// thread of the library renews its leases, and two more wake what waits. It closes when
/// its last clone, guard, future and watch are dropped. That drop blocks while releases are on
/// their way. If the cluster is silent, it gives up after 250 ms for each group.
///
/// A `Client<Polled>` belongs to one thread: see [`polled`](crate::polled).
///
/// Names have 1 to 255 bytes. Keys and values may have any bytes, so pass a reference to a string,
/// slice, array or vector. In a cluster with several groups, the names of one call need the same
/// part in braces, as in `{job7}/lock` and `{job7}/state`.
#[derive(Clone, Debug)]
pub struct Client<F = Shared> {
    pub(crate) form: F,
}

/// # Locks, elections and leases
impl<F> Client<F> {
    /// Acquires a [`Lock`](crate::Lock). By default it is exclusive, and the call waits for ever.
    ///
    /// Locks are not re-entrant, and the threads of one client exclude each other too.
    pub fn lock<'a>(&'a self, name: &'a str) -> Acquire<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_ACQUIRE, name.as_bytes());
        Acquire::new(self, call.waiting_for_ever())
    }

    /// Like [`lock`](Self::lock), but it fails with [`Busy`](crate::ErrorKind::Busy) instead of
    /// waiting for another holder.
    pub fn try_lock<'a>(&'a self, name: &'a str) -> Acquire<'a, F> {
        self.lock(name).wait(Duration::ZERO)
    }

    /// Acquires up to 16 exclusive locks at the same moment and with one token, so their order
    /// can't cause a deadlock. The guard counts as lost as soon as one of them is.
    pub fn lock_all<'a>(&'a self, names: &'a [&'a str]) -> Acquire<'a, F> {
        let (first, more_names) = names.split_first().unwrap_or((&"", &[]));
        let call = Call {
            more_names,
            ..Call::new(ffi::CONCLAVE_AGENT_ACQUIRE, first.as_bytes())
        };
        Acquire::new(self, call.waiting_for_ever())
    }

    /// Waits for the [`Leadership`](crate::Leadership) of an election. Other clients can then read
    /// the value, which has at most 1,024 bytes.
    pub fn elect<'a>(
        &'a self,
        name: &'a str,
        value: &'a (impl AsRef<[u8]> + ?Sized),
    ) -> Elect<'a, F> {
        let call = Call {
            kind: ffi::CONCLAVE_LEADERSHIP,
            ..Call::new(ffi::CONCLAVE_AGENT_ACQUIRE, name.as_bytes())
        };
        Elect::new(self, call.with_value(value.as_ref()).waiting_for_ever())
    }

    /// Reads the present [`Leader`](crate::Leader) of an election, or `None`.
    pub fn leader<'a>(&'a self, name: &'a str) -> GetLeader<'a, F> {
        GetLeader::new(self, Call::new(ffi::CONCLAVE_AGENT_LEADER, name.as_bytes()))
    }

    /// Opens an [`Observer`](crate::Observer), which follows the leader of an election.
    pub fn observe<'a>(&'a self, name: &'a str) -> Observe<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_OBSERVE, name.as_bytes());
        Observe::new(self, call)
    }

    /// Opens a [`Lease`](crate::Lease) for keys and locks. The name only selects the group.
    pub fn lease<'a>(&'a self, name: &'a str) -> OpenLease<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_OPEN_LEASE, name.as_bytes());
        OpenLease::new(self, call)
    }

    /// Asks the cluster whether a token, which may be that of another client, holds a lock.
    pub fn check_token<'a>(&'a self, name: &'a str, token: u64) -> CheckToken<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_CHECK, name.as_bytes());
        CheckToken::new(self, Call { token, ..call })
    }
}

/// # Keys, decisions and watches
impl<F> Client<F> {
    /// Reads the [`Entry`](crate::Entry) of a key, or `None`.
    pub fn get<'a>(&'a self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Get<'a, F> {
        Get::new(self, Call::new(ffi::CONCLAVE_AGENT_GET, key.as_ref()))
    }

    /// Reads the [`Keys`](crate::Keys) with a prefix.
    pub fn keys<'a>(&'a self, prefix: &'a (impl AsRef<[u8]> + ?Sized)) -> List<'a, F> {
        List::new(self, Call::new(ffi::CONCLAVE_AGENT_LIST, prefix.as_ref()))
    }

    /// Reads the [`Keys`](crate::Keys) from `start` up to, but not including, `end`. An empty bound
    /// means no bound.
    pub fn scan<'a>(
        &'a self,
        start: &'a (impl AsRef<[u8]> + ?Sized),
        end: &'a (impl AsRef<[u8]> + ?Sized),
    ) -> List<'a, F> {
        let call = Call {
            flags: ffi::CONCLAVE_AGENT_RANGE,
            ..Call::new(ffi::CONCLAVE_AGENT_LIST, start.as_ref())
        };
        List::new(self, call.with_value(end.as_ref()))
    }

    /// Writes a key. The value has at most 1.5 MiB.
    pub fn put<'a>(
        &'a self,
        key: &'a (impl AsRef<[u8]> + ?Sized),
        value: &'a (impl AsRef<[u8]> + ?Sized),
    ) -> Put<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_PUT, key.as_ref());
        Put::new(self, call.with_value(value.as_ref()))
    }

    /// Creates a key whose name ends with its revision in 20 digits, so that such names sort by
    /// age. The result is that name. The value has at most 1,024 bytes.
    pub fn put_sequential<'a>(
        &'a self,
        prefix: &'a (impl AsRef<[u8]> + ?Sized),
        value: &'a (impl AsRef<[u8]> + ?Sized),
    ) -> PutSequential<'a, F> {
        let call = Call {
            flags: ffi::CONCLAVE_AGENT_SEQUENTIAL,
            ..Call::new(ffi::CONCLAVE_AGENT_PUT, prefix.as_ref())
        };
        PutSequential::new(self, call.with_value(value.as_ref()))
    }

    /// Deletes a key. The result says whether it existed.
    pub fn delete<'a>(&'a self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Delete<'a, F> {
        Delete::new(self, Call::new(ffi::CONCLAVE_AGENT_DELETE, key.as_ref()))
    }

    /// Adds to a key whose value is a decimal number, and yields the sum. A missing key counts as
    /// zero.
    pub fn add<'a>(&'a self, key: &'a (impl AsRef<[u8]> + ?Sized), addend: i64) -> Add<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_ADD, key.as_ref());
        Add::new(self, Call { addend, ..call })
    }

    /// Executes the actions of [`success`](Transaction::success) if all conditions hold, and
    /// otherwise those of [`failure`](Transaction::failure), in one revision. See
    /// [`txn`](crate::txn).
    pub fn transaction<'a>(&'a self, conditions: &'a [Condition<'a>]) -> Transaction<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_TRANSACT, b"");
        Transaction::new(self, Call { conditions, ..call })
    }

    /// A transaction that fails if a condition does not hold: with
    /// [`LockLost`](crate::ErrorKind::LockLost) for a lock or token, and otherwise with
    /// [`Conflict`](crate::ErrorKind::Conflict).
    pub fn commit<'a>(
        &'a self,
        conditions: &'a [Condition<'a>],
        actions: &'a [Action<'a>],
    ) -> Commit<'a, F> {
        let call = Call {
            conditions,
            success: actions,
            ..Call::new(ffi::CONCLAVE_AGENT_COMMIT, b"")
        };
        Commit::new(self, call)
    }

    /// Proposes a value of at most 1,024 bytes. The [`Decision`](crate::Decision) is the first
    /// value that anybody has proposed for this name, and never changes.
    pub fn decide<'a>(
        &'a self,
        name: &'a str,
        value: &'a (impl AsRef<[u8]> + ?Sized),
    ) -> Decide<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_DECIDE, name.as_bytes());
        Decide::new(self, call.with_value(value.as_ref()))
    }

    /// Reads a [`Decision`](crate::Decision) without proposing a value, or `None`.
    pub fn decided<'a>(&'a self, name: &'a str) -> Decided<'a, F> {
        let call = Call::new(ffi::CONCLAVE_AGENT_DECIDED, name.as_bytes());
        Decided::new(self, call)
    }

    /// Opens a [`Watch`](crate::Watch). By default, it follows the later changes of one key.
    pub fn watch<'a>(&'a self, name: &'a (impl AsRef<[u8]> + ?Sized)) -> OpenWatch<'a, F> {
        let call = Call {
            space: ffi::CONCLAVE_SPACE_KEY,
            ..Call::new(ffi::CONCLAVE_AGENT_WATCH, name.as_ref())
        };
        OpenWatch::new(self, call)
    }
}
