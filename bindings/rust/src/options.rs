//! The settings of a client.

use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{future, mem, ptr};

use crate::call::positive_millis;
use crate::client::Client;
use crate::dispatch::spawn;
use crate::error::{OptionalText, Result};
use crate::ffi;
use crate::pending::Pending;
use crate::polled::Polled;
use crate::signal::{Listener, Signal};

/// The settings of a [`Client`].
///
/// ```no_run
/// let client = conclave_client::Options::new()
///     .endpoints("10.0.0.1:7100,10.0.0.2:7100")
///     .credentials("app.pem")
///     .connect()?;
/// # Ok::<(), conclave_client::Error>(())
/// ```
///
/// The limits count for each group of the cluster, and 0 selects their default. Operations, waits
/// and watches may be 4,000 together.
#[derive(Clone, Debug, Default)]
#[must_use = "options do nothing until you connect with them"]
pub struct Options {
    endpoints: Option<String>,
    credentials: Option<PathBuf>,
    cluster: u64,
    timeout_ms: u32,
    accept_open: bool,
    revoke_on_exit: bool,
    pub(crate) watchdog_ms: u64,
    operations: u32,
    waits: u32,
    locks: u32,
    watches: u32,
}

impl Options {
    /// The defaults.
    pub fn new() -> Self {
        Self::default()
    }

    /// Nodes of the cluster, as `HOST:PORT,HOST:PORT`. The default is the variable
    /// `CONCLAVE_ENDPOINTS`, or else the nodes of `conclave dev`.
    pub fn endpoints(mut self, endpoints: impl Into<String>) -> Self {
        self.endpoints = Some(endpoints.into());
        self
    }

    /// The file with the credentials for a secure cluster. The default is the variable
    /// `CONCLAVE_CREDENTIALS`, and an empty path means none.
    pub fn credentials(mut self, path: impl Into<PathBuf>) -> Self {
        self.credentials = Some(path.into());
        self
    }

    /// The id of the cluster. By default, the client takes that of the first node that answers.
    pub fn cluster(mut self, id: u64) -> Self {
        self.cluster = id;
        self
    }

    /// The time for connecting, and for each call with its retries: 5 s by default. The time that a
    /// call waits for a lock is added.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout_ms = positive_millis(timeout).try_into().unwrap_or(u32::MAX);
        self
    }

    /// Also talks to nodes that are not secure, although the client has credentials. This gives no
    /// protection, so use it only while you secure an open cluster.
    pub fn accept_open(mut self, accept: bool) -> Self {
        self.accept_open = accept;
        self
    }

    /// If this process dies, others get its locks at once instead of after their TTL. A small
    /// process waits for that.
    pub fn revoke_on_exit(mut self, revoke: bool) -> Self {
        self.revoke_on_exit = revoke;
        self
    }

    /// Stops renewing leases while the program has not called [`alive`](Client::alive) for this
    /// long: 10 ms to 24 hours. The watchdog begins with the first such call. Without one, a
    /// program that is stuck keeps its locks.
    pub fn watchdog(mut self, limit: Duration) -> Self {
        self.watchdog_ms = positive_millis(limit);
        self
    }

    /// The limit of calls in flight, other than acquires: 512 by default. A shared client lets
    /// further calls wait, and a polled one refuses them with [`Full`](crate::ErrorKind::Full).
    pub fn operations(mut self, limit: u32) -> Self {
        self.operations = limit;
        self
    }

    /// As [`operations`](Self::operations), for acquires and upgrades: 1,024 by default.
    pub fn waits(mut self, limit: u32) -> Self {
        self.waits = limit;
        self
    }

    /// The limit of locks that are held or asked for: 8,192 by default.
    pub fn locks(mut self, limit: u32) -> Self {
        self.locks = limit;
        self
    }

    /// The limit of watches: 1,024 by default.
    pub fn watches(mut self, limit: u32) -> Self {
        self.watches = limit;
        self
    }

    /// Opens a shared client. It blocks until the cluster answers, for at most the timeout.
    pub fn connect(&self) -> Result<Client> {
        Client::open(self)
    }

    /// Like [`connect`](Self::connect), but another thread waits for the cluster.
    pub fn connect_async(&self) -> Pending<Client> {
        let signal = Arc::new(Signal::default());
        let mut listener = Listener::new(Arc::clone(&signal));
        let options = self.clone();
        let connect = move || {
            let connected = options.connect();
            signal.update(|slot| *slot = Some(connected));
        };
        let wait = future::poll_fn(move |context| listener.poll(context, Option::take));
        match spawn("conclave-open", connect) {
            Ok(()) => Pending::composed(wait),
            Err(error) => Pending::ready(Err(error)),
        }
    }

    /// Opens a [polled](crate::polled) client for this thread. It blocks as `connect` does.
    pub fn connect_polled(&self) -> Result<Client<Polled>> {
        // SAFETY: These options have no port.
        self.with_raw(|raw| unsafe { Client::open_polled(raw, self.watchdog_ms) })
    }

    /// The strings of the struct that `open` gets are valid until it returns.
    pub(crate) fn with_raw<T>(
        &self,
        open: impl FnOnce(ffi::conclave_agent_options) -> Result<T>,
    ) -> Result<T> {
        let path = self.credentials.as_ref().map(|path| path.as_os_str());
        let credentials = OptionalText::new("credentials", path.map(OsStrExt::as_bytes))?;
        let endpoints = OptionalText::new("endpoints", self.endpoints.as_ref())?;
        open(ffi::conclave_agent_options {
            size: mem::size_of::<ffi::conclave_agent_options>(),
            endpoints: endpoints.as_ptr(),
            credentials: credentials.as_ptr(),
            cluster: self.cluster,
            timeout_ms: self.timeout_ms,
            accept_open: self.accept_open.into(),
            operations: self.operations,
            waits: self.waits,
            locks: self.locks,
            watches: self.watches,
            polled: 0,
            revoke_on_exit: self.revoke_on_exit.into(),
            deliver: None,
            context: ptr::null_mut(),
            port: ptr::null_mut(),
            open_on_port: None,
        })
    }
}
