//! Plain results and choices.

use std::{fmt, ops, slice, vec};

use crate::{agent, ffi};

/// A key as it was read. A polled client lends its bytes, as `Entry<&[u8]>`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Entry<B = Vec<u8>> {
    /// The name.
    pub name: B,
    /// The value.
    pub value: B,
    /// It is 1 after the creation, and each change adds 1.
    pub version: u64,
    /// The revision that has created the key.
    pub created: u64,
    /// The revision of the last change.
    pub modified: u64,
    /// The cluster's number of the lease with which the key ends, or 0.
    pub lease: u64,
}

impl Entry<&[u8]> {
    /// Copies the name and the value.
    pub fn into_owned(self) -> Entry {
        Entry {
            name: self.name.to_vec(),
            value: self.value.to_vec(),
            version: self.version,
            created: self.created,
            modified: self.modified,
            lease: self.lease,
        }
    }
}

/// A list of keys, sorted by name. It works as a slice of its entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Keys {
    /// The keys.
    pub entries: Vec<Entry>,
    /// The keys are the state of this revision. Below feature level 15, a long list is read in
    /// pages, and this is the revision of the first. A watch that
    /// [starts](crate::request::OpenWatch::start) at the next revision reports all that it lacks.
    pub revision: u64,
    /// How many keys the prefix or the rest of the range had at that revision, whatever the limit.
    pub total: u64,
}

impl ops::Deref for Keys {
    type Target = [Entry];

    fn deref(&self) -> &[Entry] {
        &self.entries
    }
}

impl IntoIterator for Keys {
    type Item = Entry;
    type IntoIter = vec::IntoIter<Entry>;

    fn into_iter(self) -> Self::IntoIter {
        self.entries.into_iter()
    }
}

impl<'a> IntoIterator for &'a Keys {
    type Item = &'a Entry;
    type IntoIter = slice::Iter<'a, Entry>;

    fn into_iter(self) -> Self::IntoIter {
        self.entries.iter()
    }
}

/// The result of a put.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Written {
    /// The key's new version. It is 0 in the rare case that the cluster could not tell it.
    pub version: u64,
    /// The revision of the change.
    pub revision: u64,
}

/// The result of a commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Committed {
    /// The revision of the changes.
    pub revision: u64,
    /// How many keys have changed.
    pub changed: u64,
}

/// A value that was decided.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Decision {
    /// The first value that anybody has proposed.
    pub value: Vec<u8>,
    /// The revision of the decision.
    pub revision: u64,
    /// Whether this call has made the decision.
    pub ours: bool,
}

/// The present leader of an election.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Leader {
    /// The value that it has published.
    pub value: Vec<u8>,
    /// Its fencing token.
    pub token: u64,
}

/// A change that a watch reports. A polled client lends its bytes, as `Event<&[u8]>`.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Event<B = Vec<u8>> {
    /// What has happened.
    pub what: What,
    /// The name of the key, lock, election or decision.
    pub name: B,
    /// The value of a key, leader or decision.
    pub value: B,
    /// The revision of the change. The events of one transaction share it.
    pub revision: u64,
    /// The token of a lock or leader.
    pub token: u64,
    /// The version of a key.
    pub version: u64,
    /// The cluster's number of the lease of the key or holder, or 0.
    pub lease: u64,
}

impl Event<&[u8]> {
    /// Copies the name and the value.
    pub fn into_owned(self) -> Event {
        Event {
            what: self.what,
            name: self.name.to_vec(),
            value: self.value.to_vec(),
            revision: self.revision,
            token: self.token,
            version: self.version,
            lease: self.lease,
        }
    }
}

/// The kind of an [`Event`]. It is displayed as on the command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[repr(u32)]
pub enum What {
    /// Something that only a later release of this crate knows.
    Unknown = 0,
    /// A client has acquired the lock, or was elected.
    Granted = ffi::CONCLAVE_GRANTED,
    /// The holder has released the lock, or the leader has resigned.
    Released = ffi::CONCLAVE_RELEASED,
    /// The lease of the holder or key has ended, or the key's TTL is over.
    Ended = ffi::CONCLAVE_ENDED,
    /// An operator has released it by force.
    Forced = ffi::CONCLAVE_WAS_FORCED,
    /// A candidate with a higher priority has replaced the leader.
    Preempted = ffi::CONCLAVE_WAS_PREEMPTED,
    /// The leader has changed its value.
    Proclaimed = ffi::CONCLAVE_PROCLAIMED,
    /// The key was written.
    Put = ffi::CONCLAVE_PUT,
    /// The key got a large value that the cluster no longer has. A later event reports the change.
    PutUnread = ffi::CONCLAVE_PUT_UNREAD,
    /// The key was deleted.
    Deleted = ffi::CONCLAVE_DELETED,
    /// The decision was made.
    Decided = ffi::CONCLAVE_DECIDED,
    /// Only for the observer of a polled client: the cluster has been silent for the timeout.
    LeaderUnknown = ffi::CONCLAVE_LEADER_UNKNOWN,
}

impl What {
    pub(crate) fn of(number: u32) -> Self {
        match number {
            ffi::CONCLAVE_GRANTED => Self::Granted,
            ffi::CONCLAVE_RELEASED => Self::Released,
            ffi::CONCLAVE_ENDED => Self::Ended,
            ffi::CONCLAVE_WAS_FORCED => Self::Forced,
            ffi::CONCLAVE_WAS_PREEMPTED => Self::Preempted,
            ffi::CONCLAVE_PROCLAIMED => Self::Proclaimed,
            ffi::CONCLAVE_PUT => Self::Put,
            ffi::CONCLAVE_PUT_UNREAD => Self::PutUnread,
            ffi::CONCLAVE_DELETED => Self::Deleted,
            ffi::CONCLAVE_DECIDED => Self::Decided,
            ffi::CONCLAVE_LEADER_UNKNOWN => Self::LeaderUnknown,
            _ => Self::Unknown,
        }
    }
}

impl fmt::Display for What {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // SAFETY: The function takes any number, and returns a string literal.
        f.pad(unsafe { agent::literal(ffi::conclave_what_name(*self as u32)) })
    }
}

/// What a watch follows. The same name means something else in each space.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[repr(u32)]
pub enum Space {
    /// Keys.
    #[default]
    Key = ffi::CONCLAVE_SPACE_KEY,
    /// Locks and semaphores.
    Lock = ffi::CONCLAVE_SPACE_LOCK,
    /// Elections.
    Election = ffi::CONCLAVE_SPACE_ELECTION,
    /// Decisions.
    Decision = ffi::CONCLAVE_SPACE_DECISION,
}

/// Which candidate of an election leads next. All candidates must use the same policy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[repr(u32)]
pub enum Policy {
    /// The one that has waited longest.
    #[default]
    Fifo = ffi::CONCLAVE_FIFO,
    /// The one with the highest priority.
    Priority = ffi::CONCLAVE_PRIORITY,
    /// The same, and a higher priority replaces the leader at once.
    Preempt = ffi::CONCLAVE_PREEMPT,
}
