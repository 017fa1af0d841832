//! Locks, elections, keys and watches of a Conclave cluster.
//!
//! A method of [`Client`] returns a [request]. Set its options, and then either block with `run()`
//! or `.await` it:
//!
//! ```
//! use conclave_client::{Client, Result};
//! use std::time::Duration;
//!
//! fn blocking(client: &Client) -> Result<()> {
//!     let lock = client.lock("{job}").wait(Duration::from_secs(10)).run()?;
//!     client.put("{job}/state", "done").if_token(&lock).run()?;
//!     lock.release().run()
//! }
//!
//! async fn not_blocking(client: &Client) -> Result<()> {
//!     let lock = client.lock("{job}").wait(Duration::from_secs(10)).await?;
//!     client.put("{job}/state", "done").if_token(&lock).await?;
//!     lock.release().await
//! }
//! # let client = Client::connect()?;
//! # blocking(&client)?;
//! # Ok::<(), conclave_client::Error>(())
//! ```
//!
//! The futures are `Send` and `'static`, and work with any runtime. Dropping one cancels its call.
//! The [`polled`] form has the same requests, but no threads.
//!
//! Durations are rounded up to milliseconds. In the repository, `docs/guides/rust.md` shows the
//! usual cases, and `docs/reference/clients.md` has the rules and limits.
//!
//! # Building
//!
//! The crate needs Linux, and Rust 1.100 or later.
//!
//! | Setting | The C library is |
//! |---|---|
//! | none | compiled and linked statically. This needs GCC 16 or clang 22, and OpenSSL's headers |
//! | the feature `link-openssl` | the same, and contains OpenSSL. Otherwise it loads the system's for credentials, which a static program cannot do. This also needs `pkg-config` and `libssl.a` |
//! | the variable `CONCLAVE_LIB_DIR` | `libconclave.so` in that folder |
//! | the feature `dpdk` | `libconclave.so` and `libconclave-dpdk.so`, in `CONCLAVE_LIB_DIR` or else where the linker finds them |
//!
//! A shared library must be of this release or a later one, and the program needs it at run time.

mod agent;
mod answer;
mod call;
mod client;
mod dispatch;
#[cfg(feature = "dpdk")]
pub mod dpdk;
mod error;
#[rustfmt::skip]
mod ffi;
mod guards;
mod hold;
mod options;
mod pending;
pub mod polled;
pub mod request;
mod shared;
mod signal;
pub mod txn;
mod values;
mod watch;

pub use call::{AsLease, Fence, Item};
pub use client::Client;
pub use error::{Error, ErrorKind, Result};
pub use guards::{Leadership, Lease, Lock};
pub use hold::{Lost, Release, Wanted};
pub use options::Options;
pub use pending::Pending;
pub use polled::Polled;
pub use shared::Shared;
pub use values::{Committed, Decision, Entry, Event, Keys, Leader, Policy, Space, What, Written};
pub use watch::{Observer, Watch};

/// The release of the C library, such as `"0.8.0"`.
pub fn version() -> &'static str {
    // SAFETY: The function returns a string literal.
    unsafe { agent::literal(ffi::conclave_version()) }
}
