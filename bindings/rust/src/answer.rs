//! Safe views of what the library delivers.

use std::ffi::{CStr, c_void};
use std::{fmt, slice};

use crate::agent::optional_text;
use crate::call::Item;
use crate::error::{Error, Result, Text, step_of};
use crate::ffi;
use crate::txn::ActionResult;
use crate::values::{Entry, Event, What};

/// What a polled client reports. It borrows from the library, so it can't leave the handler.
#[derive(Debug)]
#[non_exhaustive]
pub struct Completion<'a> {
    /// The number that you have passed to `submit`.
    pub tag: usize,
    /// What `submit` has returned.
    pub item: Item,
    /// What has happened.
    pub report: Report<'a>,
}

/// The content of a [`Completion`].
#[derive(Debug)]
#[non_exhaustive]
pub enum Report<'a> {
    /// The result of a call. Each call but a watch has exactly one, unless you cancel it.
    Done(Result<Answer<'a>>),
    /// A lock, leadership or lease is lost. Stop the work that it protects.
    Lost(Error),
    /// Another client wants a lock that was taken with
    /// [`tell_wanted`](crate::request::Acquire::tell_wanted).
    Wanted,
    /// An event of a watch.
    Event(Event<&'a [u8]>),
    /// A watch has ended by itself.
    Ended(Error),
}

impl<'a> Completion<'a> {
    /// `None` for a kind that belongs to no item.
    ///
    /// # Safety
    ///
    /// The completion must come from an agent, and be valid for `'a` with all that it points to.
    #[inline]
    pub(crate) unsafe fn of(raw: &'a ffi::conclave_completion) -> Option<Self> {
        let report = match raw.kind {
            // SAFETY: This kind has a result, and the caller vouches for it.
            ffi::CONCLAVE_COMPLETION_DONE => Report::Done(unsafe { Answer::of(&*raw.result) }),
            // SAFETY: This kind has an event, and the caller vouches for it.
            ffi::CONCLAVE_COMPLETION_EVENT => Report::Event(unsafe { event_of(&*raw.event) }),
            ffi::CONCLAVE_COMPLETION_GRANT_LOST | ffi::CONCLAVE_COMPLETION_LEASE_LOST => {
                Report::Lost(Error::new(raw.status))
            }
            ffi::CONCLAVE_COMPLETION_WANTED => Report::Wanted,
            ffi::CONCLAVE_COMPLETION_END => Report::Ended(Error {
                revision: raw.revision,
                ..Error::new(raw.status)
            }),
            _ => return None,
        };
        Some(Self {
            tag: raw.context as usize,
            item: Item(raw.item),
            report,
        })
    }
}

/// The answer to a call of a polled client. Each method names the calls for which it has a meaning.
#[derive(Clone, Copy)]
pub struct Answer<'a>(&'a ffi::conclave_result);

impl<'a> Answer<'a> {
    /// # Safety
    ///
    /// All that the result points to must be valid for `'a`.
    #[inline]
    pub(crate) unsafe fn of(raw: &'a ffi::conclave_result) -> Result<Self> {
        if raw.status == ffi::CONCLAVE_OK {
            return Ok(Self(raw));
        }
        // SAFETY: The caller vouches for it. It is copied before another call can replace it.
        let reason = unsafe { optional_text(raw.reason) };
        Err(Error {
            status: raw.status,
            step: raw.step,
            version: raw.version,
            revision: raw.revision,
            text: reason.map_or(Text::FixedReason(None), |text| Text::Reason(text.into())),
        })
    }

    /// `lock`, `elect`, `upgrade`, `leader`: the fencing token.
    pub fn token(self) -> u64 {
        self.0.token
    }

    /// All writes, `decide` and `decided`: the revision of the change.
    pub fn revision(self) -> u64 {
        self.0.revision
    }

    /// `put`: the key's new version. `delete`: its last one.
    pub fn version(self) -> u64 {
        self.0.version
    }

    /// `add`: the new value.
    pub fn sum(self) -> i64 {
        self.0.sum
    }

    /// `put_sequential`: the name of the new key, up to its first zero byte. The whole name is the
    /// prefix and the [revision](Self::revision) in 20 digits.
    pub fn name(self) -> &'a [u8] {
        // SAFETY: The result is valid for 'a.
        unsafe { optional_text(self.0.name) }.map_or(b"", CStr::to_bytes)
    }

    /// `leader`, `decide`, `decided`: the value.
    pub fn value(self) -> &'a [u8] {
        // SAFETY: The result is valid for 'a.
        unsafe { bytes(self.0.value, self.0.value_length) }
    }

    /// `decide`: whether this call has made the decision.
    pub fn ours(self) -> bool {
        self.0.ours
    }

    /// `get`: the key. `keys`, `scan`: one page.
    pub fn entries(self) -> impl ExactSizeIterator<Item = Entry<&'a [u8]>> {
        // SAFETY: The result is valid for 'a.
        let entries = unsafe { array(self.0.entries, self.0.listed) };
        entries.iter().map(|entry| Entry {
            // SAFETY: The result is valid for 'a.
            name: unsafe { bytes(entry.name.cast(), entry.name_length) },
            // SAFETY: The result is valid for 'a.
            value: unsafe { bytes(entry.value, entry.value_length) },
            version: entry.version,
            created: entry.created,
            modified: entry.modified,
            lease: entry.lease,
        })
    }

    /// `keys`, `scan`: whether to ask for the page [after](crate::request::List::after) this one.
    pub fn more(self) -> bool {
        self.0.more != 0
    }

    /// `keys`, `scan`: the revision at which this page was read.
    pub fn read_at(self) -> u64 {
        self.0.index
    }

    /// `keys`: the number of all keys with the prefix. `scan`: those from this page on.
    /// `transaction`, `commit`: the keys that have changed.
    pub fn count(self) -> u64 {
        self.0.count
    }

    /// `transaction`: whether all conditions were true.
    pub fn succeeded(self) -> bool {
        self.0.succeeded
    }

    /// `transaction`: the position of a false condition.
    pub fn failed(self) -> Option<usize> {
        step_of(self.0.step).filter(|_| !self.0.succeeded)
    }

    /// `transaction`: a result for each action that was executed.
    pub fn results(self) -> impl ExactSizeIterator<Item = ActionResult<&'a [u8]>> {
        // SAFETY: The result is valid for 'a.
        let results = unsafe { array(self.0.results, self.0.listed) };
        results.iter().map(|result| ActionResult {
            status: result.status,
            revision: result.revision,
            version: result.version,
            sum: result.sum,
            // SAFETY: The result is valid for 'a.
            value: unsafe { bytes(result.value, result.value_length) },
        })
    }
}

impl fmt::Debug for Answer<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Answer")
            .field("token", &self.token())
            .field("revision", &self.revision())
            .finish_non_exhaustive()
    }
}

/// The copy of an answer that a shared client passes to the thread that waits for it.
#[derive(Debug)]
pub(crate) struct Reply {
    pub token: u64,
    pub revision: u64,
    pub version: u64,
    pub sum: i64,
    pub read_at: u64,
    pub count: u64,
    pub ours: bool,
    pub more: bool,
    pub succeeded: bool,
    pub failed: Option<usize>,
    pub value: Vec<u8>,
    pub entries: Vec<Entry>,
    pub results: Vec<ActionResult>,
}

impl Reply {
    pub fn of(answer: Answer<'_>) -> Self {
        Self {
            token: answer.token(),
            revision: answer.revision(),
            version: answer.version(),
            sum: answer.sum(),
            read_at: answer.read_at(),
            count: answer.count(),
            ours: answer.ours(),
            more: answer.more(),
            succeeded: answer.succeeded(),
            failed: answer.failed(),
            value: answer.value().to_vec(),
            entries: answer.entries().map(Entry::into_owned).collect(),
            results: answer.results().map(ActionResult::into_owned).collect(),
        }
    }
}

/// # Safety
///
/// The name and the value must live as long as the event.
unsafe fn event_of(raw: &ffi::conclave_event) -> Event<&[u8]> {
    Event {
        what: What::of(raw.what),
        // SAFETY: The caller vouches for it.
        name: unsafe { bytes(raw.name.cast(), raw.name_length) },
        // SAFETY: The caller vouches for it.
        value: unsafe { bytes(raw.value, raw.value_length) },
        revision: raw.revision,
        token: raw.token,
        version: raw.version,
        lease: raw.lease,
    }
}

/// # Safety
///
/// As for [`array`].
unsafe fn bytes<'a>(first: *const c_void, length: u32) -> &'a [u8] {
    // SAFETY: The caller vouches for it.
    unsafe { array(first.cast(), length) }
}

/// # Safety
///
/// The pointer must be null, or have `count` elements that stay unchanged for `'a`.
unsafe fn array<'a, T>(first: *const T, count: u32) -> &'a [T] {
    if first.is_null() {
        return &[];
    }
    // SAFETY: It is not null, and the caller vouches for the rest.
    unsafe { slice::from_raw_parts(first, count as usize) }
}
