//! The arguments of a call, and their form for C.

use std::time::Duration;
use std::{mem, ptr};

use crate::error::{Error, Result};
use crate::ffi;
use crate::txn::{Action, Condition};

/// The number of a call, or of the lock, leadership, lease or watch that the call has become.
///
/// It belongs to one client, and stays harmless after its end: a write that it fences is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Item(pub(crate) u64);

/// A lock or leadership, which can fence a write.
pub trait Fence {
    /// Its number. Unlike a guard, the number can be copied to other threads.
    fn fence(&self) -> Item;
}

/// A lease, under which locks and keys can live.
pub trait AsLease {
    /// Its number. Unlike a guard, the number can be copied to other threads.
    fn as_lease(&self) -> Item;
}

impl Fence for Item {
    fn fence(&self) -> Item {
        *self
    }
}

impl AsLease for Item {
    fn as_lease(&self) -> Item {
        *self
    }
}

/// Rounds up. A duration that does not fit becomes the number for "for ever".
#[inline]
pub(crate) fn millis(duration: Duration) -> u64 {
    let rest = duration.subsec_nanos().div_ceil(1_000_000);
    let whole = duration.as_secs().saturating_mul(1000);
    whole.saturating_add(rest.into())
}

/// For a field in which 0 would select a default.
#[inline]
pub(crate) fn positive_millis(duration: Duration) -> u64 {
    millis(duration).max(1)
}

/// A mistake in the arguments that C can't see.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Mistake {
    SecondFence,
    ZeroKeyTtl,
}

impl Mistake {
    #[cold]
    fn error(self) -> Error {
        let message = match self {
            Self::SecondFence => "A write takes one `if_token`: use `commit` for several.",
            Self::ZeroKeyTtl => "The TTL of a key must be more than zero.",
        };
        Error::with_message(ffi::CONCLAVE_BAD_REQUEST, message)
    }
}

/// `struct conclave_agent_call` with references instead of pointers.
#[derive(Clone, Debug, Default)]
pub(crate) struct Call<'a> {
    pub operation: u32,
    pub flags: u32,
    pub name: &'a [u8],
    pub value: &'a [u8],
    pub after: &'a [u8],
    pub note: &'a [u8],
    pub item: u64,
    pub lease: u64,
    pub token: u64,
    pub version: u64,
    pub revision: u64,
    pub addend: i64,
    pub ttl_ms: u64,
    pub margin_ms: u64,
    pub delay_ms: u64,
    pub wait_ms: u64,
    pub keep_ms: u64,
    pub kind: u32,
    pub policy: u32,
    pub permits: u32,
    pub priority: u32,
    pub space: u32,
    pub more_names: &'a [&'a str],
    pub conditions: &'a [Condition<'a>],
    pub success: &'a [Action<'a>],
    pub failure: &'a [Action<'a>],
    /// The most keys of all pages of a list. C gets that of the first page as `permits`.
    pub limit: Option<usize>,
    pub mistake: Option<Mistake>,
}

/// Room for the steps of a transaction. A polled client reuses it.
pub(crate) type Steps = Vec<ffi::conclave_agent_step>;

impl<'a> Call<'a> {
    #[inline]
    pub fn new(operation: u32, name: &'a [u8]) -> Self {
        Self {
            operation,
            name,
            ..Self::default()
        }
    }

    #[inline]
    pub fn about(operation: u32, item: Item) -> Self {
        Self {
            item: item.0,
            ..Self::new(operation, b"")
        }
    }

    #[inline]
    pub fn with_value(self, value: &'a [u8]) -> Self {
        Self { value, ..self }
    }

    #[inline]
    pub fn waiting_for_ever(self) -> Self {
        Self {
            wait_ms: ffi::CONCLAVE_WAIT_FOREVER,
            ..self
        }
    }

    #[inline]
    pub fn tells_wanted(&self) -> bool {
        self.flags & ffi::CONCLAVE_AGENT_TELL_WANTED != 0
    }

    /// Fails if the call or one of its actions has a [`Mistake`].
    #[inline]
    pub fn check(&self) -> Result<()> {
        let mut actions = self.success.iter().chain(self.failure);
        let mistake = self.mistake.or_else(|| actions.find_map(|a| a.0.mistake));
        mistake.map_or(Ok(()), |mistake| Err(mistake.error()))
    }

    /// All pointers of the struct that `function` gets are valid until it returns.
    #[inline]
    pub fn with_raw<T>(
        &self,
        steps: &mut Steps,
        function: impl FnOnce(&mut ffi::conclave_agent_call) -> T,
    ) -> T {
        let mut raw = self.raw_without_lists();
        let more_names: [_; ffi::CONCLAVE_ALL_MAX];
        if !self.more_names.is_empty() {
            let name_at = |i| self.more_names.get(i).map_or("", |name: &&str| *name);
            more_names = std::array::from_fn(|i| raw_bytes(name_at(i).as_bytes()));
            raw.more_names = more_names.as_ptr();
            // With `name`, a full array is one too many, so C refuses a list that is cut off.
            raw.more_count = self.more_names.len().min(more_names.len());
        }
        if self.conditions.len() + self.success.len() + self.failure.len() > 0 {
            self.write_steps(steps);
            raw.steps = steps.as_ptr();
            raw.step_count = steps.len();
        }
        function(&mut raw)
    }

    fn write_steps(&self, steps: &mut Steps) {
        let otherwise = ffi::CONCLAVE_STEP_ELSE;
        steps.clear();
        steps.extend(self.conditions.iter().map(|step| step.0.raw(0)));
        steps.extend(self.success.iter().map(|step| step.0.raw(0)));
        steps.extend(self.failure.iter().map(|step| step.0.raw(otherwise)));
    }

    #[inline]
    fn raw_without_lists(&self) -> ffi::conclave_agent_call {
        ffi::conclave_agent_call {
            size: mem::size_of::<ffi::conclave_agent_call>(),
            operation: self.operation,
            flags: self.flags,
            context: ptr::null_mut(),
            done: None,
            name: raw_bytes(self.name),
            value: raw_bytes(self.value),
            after: raw_bytes(self.after),
            note: raw_bytes(self.note),
            item: self.item,
            lease: self.lease,
            token: self.token,
            version: self.version,
            revision: self.revision,
            addend: self.addend,
            ttl_ms: self.ttl_ms,
            margin_ms: self.margin_ms,
            delay_ms: self.delay_ms,
            wait_ms: self.wait_ms,
            keep_ms: self.keep_ms,
            kind: self.kind,
            policy: self.policy,
            permits: self.permits,
            priority: self.priority,
            space: self.space,
            reserved: 0,
            more_names: ptr::null(),
            more_count: 0,
            steps: ptr::null(),
            step_count: 0,
        }
    }
}

/// `struct conclave_agent_step` with references instead of pointers.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Step<'a> {
    pub kind: u32,
    pub relation: u32,
    pub name: &'a [u8],
    pub value: &'a [u8],
    pub number: u64,
    pub amount: i64,
    pub mistake: Option<Mistake>,
}

impl Step<'_> {
    fn raw(&self, flags: u8) -> ffi::conclave_agent_step {
        ffi::conclave_agent_step {
            kind: self.kind as u8,
            flags,
            relation: self.relation as u8,
            reserved: Default::default(),
            name: raw_bytes(self.name),
            value: raw_bytes(self.value),
            number: self.number,
            amount: self.amount,
        }
    }
}

/// An empty slice may have a dangling pointer, which C must not pass to `memcpy`.
#[inline]
fn raw_bytes(bytes: &[u8]) -> ffi::conclave_bytes {
    ffi::conclave_bytes {
        data: bytes.first().map_or(ptr::null(), |_| bytes.as_ptr().cast()),
        length: bytes.len(),
    }
}
