//! The guards of a shared client.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use crate::call::{AsLease, Call, Fence, Item};
use crate::client::Client;
use crate::error::Result;
use crate::ffi;
use crate::hold::{Hold, Lost, Release, Wanted};
use crate::request::{Change, Upgrade};

/// One or several locks, or a permit. Dropping the guard releases it without waiting.
///
/// A thread of the library keeps it alive. You can still lose it, if the cluster is unreachable or
/// an operator takes it, and nothing interrupts your code then. So [`check`](Self::check) it before
/// each piece of work, or wait until it is [`lost`](Self::lost), and fence your writes.
///
/// A kept lock that is dropped by a panic is [given back](Self::give_back). To the guard, a `?` or
/// a cancelled task looks like a normal end, so the lock stays kept and its token is used again.
///
/// Give the guard a name. The compiler warns of one that you ignore, but not of `let _ =` or of
/// `if request.run().is_ok() { work() }`, which also release before the work. This lint finds the
/// first:
///
/// ```compile_fail
/// #![deny(let_underscore_drop)]
/// # let client = conclave_client::Client::connect().unwrap();
/// let _ = client.lock("job").run().unwrap();
/// ```
///
/// After [`mem::forget`](std::mem::forget), a lock stays held until the client is closed or the
/// process ends, and then until its TTL is over.
#[derive(Debug)]
#[must_use = "the lock is released at once, also with `let _ =`: write `let _guard = ...`"]
pub struct Lock {
    hold: Hold,
    token: AtomicU64,
    may_be_upgraded: AtomicBool,
}

/// The leadership of an election. Dropping the guard resigns without waiting.
///
/// It can be lost as a [`Lock`] can, and also by [preemption](crate::Policy::Preempt).
#[derive(Debug)]
#[must_use = "the leader resigns at once, also with `let _ =`: write `let _guard = ...`"]
pub struct Leadership {
    pub(crate) hold: Hold,
    pub(crate) token: u64,
}

/// A lease that the library renews. It ends with its keys when you have dropped this guard, and the
/// guards of all its locks and leaderships. [`release`](Self::release) ends all of them at once.
#[derive(Debug)]
#[must_use = "the lease ends at once, also with `let _ =`: write `let _guard = ...`"]
pub struct Lease {
    hold: Arc<Hold>,
}

macro_rules! guard_methods {
    ($($guard:ident),*) => {$(
        impl $guard {
            /// Whether it is certainly still yours, by the clock. It asks no node.
            #[inline]
            pub fn held(&self) -> bool {
                self.hold.check().is_ok()
            }

            /// Like [`held`](Self::held), but it fails with the reason of the loss.
            #[inline]
            pub fn check(&self) -> Result<()> {
                self.hold.check()
            }

            /// For how long it stays yours if no further renewal succeeds. Zero after a loss.
            pub fn remaining(&self) -> Duration {
                self.hold.client.agent().remaining(self.hold.item)
            }

            /// Something to wait for a loss with. It also reports one that has happened before.
            pub fn lost(&self) -> Lost {
                Lost::of(&self.hold)
            }

            /// Releases it. Unlike a drop, this waits for the cluster, and reports a loss.
            #[inline]
            pub fn release(self) -> Release {
                Release(self.into_hold())
            }
        }
    )*};
}

guard_methods!(Lock, Leadership, Lease);

impl Lease {
    pub(crate) fn new(client: &Client, item: Item) -> Self {
        let hold = Arc::new(Hold::new(client, item, false, None));
        let leases = &mut client.dispatcher().routes().leases;
        leases.insert(item, Arc::downgrade(&hold));
        Self { hold }
    }

    fn into_hold(self) -> Hold {
        Hold::ending(&self.hold)
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        let leases = &mut self.hold.client.dispatcher().routes().leases;
        leases.remove(&self.hold.item);
    }
}

impl Lock {
    #[inline]
    pub(crate) fn new(hold: Hold, token: u64) -> Self {
        Self {
            hold,
            token: AtomicU64::new(token),
            may_be_upgraded: AtomicBool::new(false),
        }
    }

    #[inline]
    fn into_hold(self) -> Hold {
        self.hold
    }

    /// The fencing token. Send it with your writes, and let the resource refuse lower ones.
    ///
    /// An upgrade raises it. After a loss, it keeps the value that it had when you last asked.
    #[inline]
    pub fn token(&self) -> u64 {
        if self.may_be_upgraded.load(Relaxed) {
            let present = self.hold.client.agent().token(self.hold.item);
            self.token.fetch_max(present.unwrap_or(0), Relaxed);
        }
        self.token.load(Relaxed)
    }

    /// Something to wait with until another client or thread wants the lock. It needs
    /// [`tell_wanted`](crate::request::Acquire::tell_wanted). Nothing is taken from you.
    pub fn wanted(&self) -> Wanted {
        Wanted::of(&self.hold)
    }

    /// Stops [keeping](crate::request::Acquire::keep) the lock: it goes back after its release, and
    /// the next acquire gets a new token. Call it if a write under this token may still be open.
    pub fn give_back(&self) {
        self.hold.client.agent().give_back(self.hold.item);
    }

    /// Makes a shared lock exclusive, with no other writer in between. The result is the new token.
    pub fn upgrade(&self) -> Upgrade<'_> {
        self.may_be_upgraded.store(true, Relaxed);
        let call = Call::about(ffi::CONCLAVE_AGENT_UPGRADE, self.hold.item);
        Upgrade::new(&self.hold.client, call.waiting_for_ever())
    }

    /// Makes an exclusive lock shared. Once the call has started, you may only read.
    pub fn downgrade(&self) -> Change<'_> {
        let call = Call::about(ffi::CONCLAVE_AGENT_DOWNGRADE, self.hold.item);
        Change::new(&self.hold.client, call)
    }
}

impl Leadership {
    fn into_hold(self) -> Hold {
        self.hold
    }

    /// The fencing token. Send it with your writes, and let the resource refuse lower ones.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Changes the value that other clients read.
    pub fn proclaim<'a>(&'a self, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Change<'a> {
        let call = Call::about(ffi::CONCLAVE_AGENT_PROCLAIM, self.hold.item);
        Change::new(&self.hold.client, call.with_value(value.as_ref()))
    }
}

impl Fence for Lock {
    fn fence(&self) -> Item {
        self.hold.item
    }
}

impl Fence for Leadership {
    fn fence(&self) -> Item {
        self.hold.item
    }
}

impl AsLease for Lease {
    fn as_lease(&self) -> Item {
        self.hold.item
    }
}
