//! The parts of a [transaction](crate::Client::transaction) or a [commit](crate::Client::commit).
//!
//! ```
//! use conclave_client::txn::{self, Relation};
//! # let client = conclave_client::Client::connect()?;
//!
//! client.put("{shop}/apples", "10").run()?;
//! let outcome = client
//!     .transaction(&[txn::value("{shop}/apples", Relation::Equal, "10")])
//!     .success(&[txn::add("{shop}/apples", -3), txn::add("{shop}/sold", 3)])
//!     .failure(&[txn::get("{shop}/apples")])
//!     .run()?;
//! assert!(outcome.succeeded);
//! assert_eq!(outcome.results[0].sum()?, 7);
//! # Ok::<(), conclave_client::Error>(())
//! ```
//!
//! A range goes from `start` up to, but not including, `end`. An empty bound means no bound. One
//! list of actions can change each name only once.

use std::time::Duration;

use crate::call::{AsLease, Fence, Mistake, Step, millis};
use crate::error::{Error, Result};
use crate::ffi;

/// Something that the cluster tests.
#[derive(Clone, Copy, Debug)]
#[must_use = "pass it to a transaction or a commit"]
pub struct Condition<'a>(pub(crate) Step<'a>);

/// Something that the cluster does.
#[derive(Clone, Copy, Debug)]
#[must_use = "pass it to a transaction or a commit"]
pub struct Action<'a>(pub(crate) Step<'a>);

/// How the present version, revision or value must compare with the given one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u32)]
pub enum Relation {
    /// `==`
    Equal = ffi::CONCLAVE_EQUAL,
    /// `!=`
    NotEqual = ffi::CONCLAVE_NOT_EQUAL,
    /// `<`
    Less = ffi::CONCLAVE_LESS,
    /// `>`
    Greater = ffi::CONCLAVE_GREATER,
}

fn step<'a>(kind: u32, name: &'a [u8], value: &'a [u8]) -> Step<'a> {
    Step {
        kind,
        name,
        value,
        ..Step::default()
    }
}

fn compare(step: Step<'_>, relation: Relation, number: u64) -> Condition<'_> {
    Condition(Step {
        relation: relation as u32,
        number,
        ..step
    })
}

fn has_token(kind: u32, name: &str, token: u64) -> Condition<'_> {
    Condition(Step {
        number: token,
        ..step(kind, name.as_bytes(), b"")
    })
}

/// Compares the version of a key. A missing key has version 0.
pub fn version(key: &(impl AsRef<[u8]> + ?Sized), is: Relation, version: u64) -> Condition<'_> {
    let step = step(ffi::CONCLAVE_IF_VERSION, key.as_ref(), b"");
    compare(step, is, version)
}

/// Compares the revision of a key's last change. A missing key has revision 0.
pub fn revision(key: &(impl AsRef<[u8]> + ?Sized), is: Relation, revision: u64) -> Condition<'_> {
    let step = step(ffi::CONCLAVE_IF_MODIFIED, key.as_ref(), b"");
    compare(step, is, revision)
}

/// Compares the value of a key, byte by byte. For a missing key, every comparison is false.
pub fn value<'a>(
    key: &'a (impl AsRef<[u8]> + ?Sized),
    is: Relation,
    value: &'a (impl AsRef<[u8]> + ?Sized),
) -> Condition<'a> {
    let step = step(ffi::CONCLAVE_IF_VALUE, key.as_ref(), value.as_ref());
    compare(step, is, 0)
}

/// True if the range has `count` keys, and none is newer than `revision`.
pub fn unchanged<'a>(
    start: &'a (impl AsRef<[u8]> + ?Sized),
    end: &'a (impl AsRef<[u8]> + ?Sized),
    count: u64,
    revision: u64,
) -> Condition<'a> {
    Condition(Step {
        number: revision,
        amount: count.try_into().unwrap_or(i64::MAX),
        ..step(ffi::CONCLAVE_IF_RANGE, start.as_ref(), end.as_ref())
    })
}

/// True while this lock or leadership of the same client is held.
pub fn held<'a>(fence: &impl Fence) -> Condition<'a> {
    has_token(ffi::CONCLAVE_IF_GRANT, "", fence.fence().0)
}

/// True while the token, which may be that of another client, holds the lock.
pub fn holds(name: &str, token: u64) -> Condition<'_> {
    has_token(ffi::CONCLAVE_IF_LOCK, name, token)
}

/// True while the token holds the lock exclusively, which it does not after a downgrade.
pub fn holds_exclusively(name: &str, token: u64) -> Condition<'_> {
    has_token(ffi::CONCLAVE_IF_EXCLUSIVE, name, token)
}

/// True while the token, which may be that of another client, leads the election.
pub fn leads(name: &str, token: u64) -> Condition<'_> {
    has_token(ffi::CONCLAVE_IF_LEADER, name, token)
}

/// Reads a key, as the actions before it have left it.
pub fn get(key: &(impl AsRef<[u8]> + ?Sized)) -> Action<'_> {
    Action(step(ffi::CONCLAVE_DO_GET, key.as_ref(), b""))
}

/// Writes a key.
pub fn put<'a>(
    key: &'a (impl AsRef<[u8]> + ?Sized),
    value: &'a (impl AsRef<[u8]> + ?Sized),
) -> Action<'a> {
    Action(step(ffi::CONCLAVE_DO_PUT, key.as_ref(), value.as_ref()))
}

/// Writes a key that ends with the lease.
pub fn put_with_lease<'a>(
    key: &'a (impl AsRef<[u8]> + ?Sized),
    value: &'a (impl AsRef<[u8]> + ?Sized),
    lease: &impl AsLease,
) -> Action<'a> {
    Action(Step {
        number: lease.as_lease().0,
        ..put(key, value).0
    })
}

/// Writes a key that the cluster deletes after this time, which must be more than zero.
pub fn put_with_ttl<'a>(
    key: &'a (impl AsRef<[u8]> + ?Sized),
    value: &'a (impl AsRef<[u8]> + ?Sized),
    ttl: Duration,
) -> Action<'a> {
    Action(Step {
        amount: millis(ttl).try_into().unwrap_or(i64::MAX),
        mistake: ttl.is_zero().then_some(Mistake::ZeroKeyTtl),
        ..put(key, value).0
    })
}

/// Adds to a counter, as [`Client::add`](crate::Client::add) does.
pub fn add(key: &(impl AsRef<[u8]> + ?Sized), addend: i64) -> Action<'_> {
    Action(Step {
        amount: addend,
        ..step(ffi::CONCLAVE_DO_ADD, key.as_ref(), b"")
    })
}

/// Deletes a key. A missing key is no error.
pub fn delete(key: &(impl AsRef<[u8]> + ?Sized)) -> Action<'_> {
    Action(step(ffi::CONCLAVE_DO_DELETE, key.as_ref(), b""))
}

/// Deletes the keys of a range, except for those that other actions change. Only one of its ends
/// may be empty.
pub fn delete_range<'a>(
    start: &'a (impl AsRef<[u8]> + ?Sized),
    end: &'a (impl AsRef<[u8]> + ?Sized),
) -> Action<'a> {
    let (start, end) = (start.as_ref(), end.as_ref());
    Action(step(ffi::CONCLAVE_DO_DELETE_RANGE, start, end))
}

/// Deletes the keys with a prefix, except for those that other actions change. The prefix must not
/// be empty.
pub fn delete_prefix(prefix: &(impl AsRef<[u8]> + ?Sized)) -> Action<'_> {
    Action(step(ffi::CONCLAVE_DO_DELETE_PREFIX, prefix.as_ref(), b""))
}

/// Deletes all keys, except for those that other actions change.
pub fn delete_all() -> Action<'static> {
    Action(step(ffi::CONCLAVE_DO_DELETE_ALL, b"", b""))
}

/// The result of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Outcome {
    /// Whether all conditions were true.
    pub succeeded: bool,
    /// The position of a false condition.
    pub failed: Option<usize>,
    /// A result for each action that was executed.
    pub results: Vec<ActionResult>,
    /// The revision of the changes.
    pub revision: u64,
    /// How many keys have changed.
    pub changed: u64,
}

/// The result of one action. A polled client lends its bytes, as `ActionResult<&[u8]>`.
///
/// Rarely, a transaction has run, but its long answer could not be read in time. The methods that
/// would return a missing part then fail with [`UnknownOutcome`](crate::ErrorKind::UnknownOutcome).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ActionResult<B = Vec<u8>> {
    pub(crate) status: u32,
    pub(crate) revision: u64,
    pub(crate) version: u64,
    pub(crate) sum: i64,
    pub(crate) value: B,
}

impl<B: AsRef<[u8]>> ActionResult<B> {
    /// Whether a get or delete has found its key.
    pub fn found(&self) -> Result<bool> {
        self.unless(
            ffi::CONCLAVE_UNKNOWN,
            self.status != ffi::CONCLAVE_NOT_FOUND,
        )
    }

    /// What a get has read, or `None` if the key is missing.
    pub fn value(&self) -> Result<Option<&[u8]>> {
        let value = self.found()?.then_some(self.value.as_ref());
        self.unless(ffi::CONCLAVE_TOO_LARGE, value)
    }

    /// The new value after an add, or the number of keys that a range or prefix has deleted.
    pub fn sum(&self) -> Result<i64> {
        self.unless(ffi::CONCLAVE_UNKNOWN, self.sum)
    }

    /// The key's version after a get or put, or its last one after a delete. 0: it is not known.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The revision of the key's last change. 0: it is not known.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    fn unless<T>(&self, status: u32, part: T) -> Result<T> {
        if self.status != status {
            return Ok(part);
        }
        Err(Error::with_message(
            ffi::CONCLAVE_UNKNOWN,
            "The transaction was executed, but this part of its answer could not be read in time: \
             read fewer keys in one transaction, or raise the timeout.",
        ))
    }
}

impl ActionResult<&[u8]> {
    /// Copies the value.
    pub fn into_owned(self) -> ActionResult {
        ActionResult {
            status: self.status,
            revision: self.revision,
            version: self.version,
            sum: self.sum,
            value: self.value.to_vec(),
        }
    }
}
