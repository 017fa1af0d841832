//! Owns a `conclave_agent_t`. Those of its functions that both forms of a client use are safe here.

use std::ffi::{CStr, c_char, c_void};
use std::ptr;
use std::time::Duration;

use crate::call::{Call, Item, Steps};
use crate::error::{Error, Result, Text, explained, result_of};
use crate::ffi;

pub(crate) type Callback = unsafe extern "C" fn(*mut c_void, *const ffi::conclave_completion);

/// The pointer is valid until the drop, also after a close. It makes this type neither `Send` nor
/// `Sync`. C checks the numbers of items, so no function depends on their state.
#[derive(Debug)]
pub(crate) struct Agent(*mut ffi::conclave_agent);

const NO_RECEIPT: ffi::conclave_receipt = ffi::conclave_receipt {
    item: 0,
    token: 0,
    reason: ptr::null(),
};

impl Agent {
    /// # Safety
    ///
    /// The strings of the options must be valid during the call. `deliver` with its context, and
    /// the port, must be usable until the agent is dropped.
    pub unsafe fn open(options: &ffi::conclave_agent_options, watchdog_ms: u64) -> Result<Self> {
        let mut agent = ptr::null_mut();
        // SAFETY: The caller vouches for the options, and the buffer has the required size.
        explained(|error| unsafe { ffi::conclave_agent_open(options, &mut agent, error) })?;
        let agent = Self(agent);
        // SAFETY: The agent is valid, and nothing has taken a completion yet.
        match unsafe { ffi::conclave_agent_use_watchdog(agent.0, watchdog_ms) } {
            ffi::CONCLAVE_OK => Ok(agent),
            status => Err(Error::with_message(
                status,
                "The watchdog's limit is 10 ms to 24 hours.",
            )),
        }
    }

    #[inline]
    pub fn alive(&self) {
        // SAFETY: The agent is valid.
        unsafe { ffi::conclave_agent_alive(self.0) }
    }

    pub fn as_ptr(&self) -> *mut ffi::conclave_agent {
        self.0
    }

    /// The tag becomes the context of the completions.
    #[inline]
    pub fn start(&self, call: &Call<'_>, steps: &mut Steps, tag: usize) -> Result<Item> {
        // SAFETY: Without `done`, nothing uses the context as a pointer.
        unsafe { self.start_with(call, steps, tag as *mut c_void, None, false) }
    }

    /// If it `blocks`, the thread may receive the answer and call `done` before this returns.
    ///
    /// # Safety
    ///
    /// Unless this fails, it must be safe to call `done` once with the context, on any thread.
    #[inline]
    pub unsafe fn start_with(
        &self,
        call: &Call<'_>,
        steps: &mut Steps,
        context: *mut c_void,
        done: Option<Callback>,
        blocks: bool,
    ) -> Result<Item> {
        call.check()?;
        let mut receipt = NO_RECEIPT;
        let status = call.with_raw(steps, |raw| {
            (raw.context, raw.done) = (context, done);
            if blocks {
                // SAFETY: As below. A null pointer for the result is allowed.
                unsafe {
                    ffi::conclave_agent_run(self.0, raw, u32::MAX, &mut receipt, ptr::null_mut())
                }
            } else {
                // SAFETY: C copies what the call points to, and the caller vouches for `done`.
                unsafe { ffi::conclave_agent_start(self.0, raw, &mut receipt) }
            }
        });
        if status == ffi::CONCLAVE_OK {
            return Ok(Item(receipt.item));
        }
        // SAFETY: The reason of a receipt is null, or valid for ever.
        let reason = unsafe { optional_text(receipt.reason) };
        Err(Error {
            text: Text::FixedReason(reason),
            ..Error::new(status)
        })
    }

    /// The item and the token, if the lock of this acquire was kept.
    #[inline]
    pub fn reuse(&self, call: &Call<'_>, tag: usize) -> Option<(Item, u64)> {
        let mut receipt = NO_RECEIPT;
        let status = call.with_raw(&mut Steps::new(), |raw| {
            raw.context = tag as *mut c_void;
            // SAFETY: C copies what the call points to.
            unsafe { ffi::conclave_agent_reuse(self.0, raw, &mut receipt) }
        });
        (status == ffi::CONCLAVE_OK).then_some((Item(receipt.item), receipt.token))
    }

    #[inline]
    pub fn end(&self, item: Item) -> Result<()> {
        // SAFETY: The agent is valid, and checks the item.
        result_of(unsafe { ffi::conclave_agent_end(self.0, item.0) })
    }

    #[inline]
    pub fn check(&self, item: Item) -> Result<()> {
        // SAFETY: The agent is valid, and checks the item.
        result_of(unsafe { ffi::conclave_agent_check(self.0, item.0) })
    }

    pub fn token(&self, item: Item) -> Option<u64> {
        // SAFETY: The agent is valid, and checks the item.
        Some(unsafe { ffi::conclave_agent_token(self.0, item.0) }).filter(|&token| token != 0)
    }

    pub fn remaining(&self, item: Item) -> Duration {
        // SAFETY: The agent is valid, and checks the item.
        Duration::from_millis(unsafe { ffi::conclave_agent_remaining_ms(self.0, item.0) })
    }

    pub fn give_back(&self, item: Item) {
        // SAFETY: The agent is valid, and checks the item.
        unsafe { ffi::conclave_agent_give_back(self.0, item.0) }
    }

    pub fn read(&self, watch: Item, bytes: usize) {
        // SAFETY: The agent is valid, and checks the item.
        unsafe { ffi::conclave_agent_read(self.0, watch.0, bytes) }
    }

    pub fn counter(&self, index: u32) -> Option<(&'static str, u64)> {
        // SAFETY: The agent is valid. Both functions take any index, and a name is a literal.
        unsafe {
            let name = ffi::conclave_client_counter_name(index);
            (!name.is_null()).then(|| (literal(name), ffi::conclave_agent_counter(self.0, index)))
        }
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        // SAFETY: Every call borrows the agent, so none runs or follows.
        unsafe { ffi::conclave_agent_free(self.0) }
    }
}

/// # Safety
///
/// The pointer must be null, or a C string that stays unchanged for `'a`.
pub(crate) unsafe fn optional_text<'a>(text: *const c_char) -> Option<&'a CStr> {
    // SAFETY: It is not null, and the caller vouches for the rest.
    (!text.is_null()).then(|| unsafe { CStr::from_ptr(text) })
}

/// # Safety
///
/// The pointer must be a C string that is valid for ever.
pub(crate) unsafe fn literal(text: *const c_char) -> &'static str {
    // SAFETY: The caller vouches for it.
    unsafe { CStr::from_ptr(text) }.to_str().unwrap_or_default()
}
