//! Polled clients on a DPDK port instead of a socket. This needs the feature `dpdk`.
//!
//! ```no_run
//! use conclave_client::{dpdk::PortOptions, Options};
//!
//! let port = PortOptions::new("10.0.0.9", "--in-memory -a 0000:01:00.0").start()?;
//! let client = Options::new().endpoints("10.0.0.1:7100").connect_on(&port)?;
//! # Ok::<(), conclave_client::Error>(())
//! ```
//!
//! A poll of such a client never sleeps. `docs/guides/dpdk-client.md` describes the devices.

use std::rc::Rc;
use std::sync::Mutex;
use std::{mem, ptr};

use crate::client::Client;
use crate::error::{Error, OptionalText, Result, explained};
use crate::ffi;
use crate::options::Options;
use crate::polled::Polled;
use crate::signal::lock;

/// The devices of each port that runs. DPDK would let two threads use one device, and its functions
/// that start and stop devices are not thread-safe. So they run under this mutex.
static IN_USE: Mutex<Vec<Devices>> = Mutex::new(Vec::new());

/// Names as the option has them. `None` is the only device, whatever its name is.
#[derive(Clone, Debug, PartialEq)]
struct Devices(Option<String>);

impl Devices {
    fn overlap(&self, other: &Self) -> bool {
        fn names(list: &str) -> impl Iterator<Item = &str> {
            list.split([',', ' ', '\t']).filter(|name| !name.is_empty())
        }
        match (&self.0, &other.0) {
            (Some(own), Some(other)) => names(own).any(|a| names(other).any(|b| a == b)),
            _ => true,
        }
    }
}

/// The settings of a [`Port`].
#[derive(Clone, Debug)]
#[must_use = "options do nothing until you start a port with them"]
pub struct PortOptions {
    address: String,
    eal: String,
    devices: Devices,
    gateway: Option<String>,
    handles: u32,
    yields: bool,
    vlan: u16,
    dscp: u8,
    take_over: bool,
    rx_descriptors: u32,
}

impl PortOptions {
    /// Takes the client's own IPv4 address, as `ADDRESS[/BITS][:PORT]`, and DPDK's arguments,
    /// separated by spaces. All ports of a process need the same arguments.
    pub fn new(address: impl Into<String>, eal: impl Into<String>) -> Self {
        Self {
            address: address.into(),
            eal: eal.into(),
            devices: Devices(None),
            gateway: None,
            handles: 0,
            yields: false,
            vlan: 0,
            dscp: 0,
            take_over: false,
            rx_descriptors: 0,
        }
    }

    /// The names of the devices, separated by commas. The default is the only device.
    pub fn device(mut self, names: impl Into<String>) -> Self {
        self.devices = Devices(Some(names.into()));
        self
    }

    /// The router, for nodes in another subnet. The address then needs its `/BITS`.
    pub fn gateway(mut self, address: impl Into<String>) -> Self {
        self.gateway = Some(address.into());
        self
    }

    /// The limit of handles: 16 by default. Each client takes one for each group of the cluster.
    pub fn handles(mut self, limit: u32) -> Self {
        self.handles = limit;
        self
    }

    /// Lets other threads run after an empty poll, for CPUs that are shared.
    pub fn yields(mut self, yields: bool) -> Self {
        self.yields = yields;
        self
    }

    /// Tags all frames with this VLAN, 1 to 4,094, and accepts only such frames.
    pub fn vlan(mut self, vlan: u16) -> Self {
        self.vlan = vlan;
        self
    }

    /// Marks all packets with this DSCP, 0 to 63.
    pub fn dscp(mut self, dscp: u8) -> Self {
        self.dscp = dscp;
        self
    }

    /// Also uses a ConnectX port that the host uses, and so cuts the host off.
    pub fn take_over(mut self, take_over: bool) -> Self {
        self.take_over = take_over;
        self
    }

    /// The length of the receive queue: a power of two from 64 to 32,768, and 512 by default.
    pub fn rx_descriptors(mut self, count: u32) -> Self {
        self.rx_descriptors = count;
        self
    }

    /// Starts DPDK and the devices, and waits up to 10 s for their links.
    pub fn start(&self) -> Result<Port> {
        let mut in_use = lock(&IN_USE);
        if in_use.iter().any(|other| other.overlap(&self.devices)) {
            let message = "Another port uses this DPDK device: give each port its own devices.";
            return Err(Error::with_message(ffi::CONCLAVE_BAD_REQUEST, message));
        }
        let (raw, devices) = (self.start_raw()?, self.devices.clone());
        in_use.push(devices.clone());
        Ok(Port(Rc::new(Running { raw, devices })))
    }

    fn start_raw(&self) -> Result<*mut ffi::conclave_dpdk> {
        let address = OptionalText::new("address", Some(&self.address))?;
        let eal = OptionalText::new("eal", Some(&self.eal))?;
        let device = OptionalText::new("device", self.devices.0.as_ref())?;
        let gateway = OptionalText::new("gateway", self.gateway.as_ref())?;
        let options = ffi::conclave_dpdk_options {
            address: address.as_ptr(),
            gateway: gateway.as_ptr(),
            handles: self.handles,
            r#yield: self.yields,
            eal: eal.as_ptr(),
            device: device.as_ptr(),
            queue: ptr::null(),
            size: mem::size_of::<ffi::conclave_dpdk_options>(),
            vlan: self.vlan,
            dscp: self.dscp,
            take_over: self.take_over,
            rx_descriptors: self.rx_descriptors,
        };
        let mut raw = ptr::null_mut();
        // SAFETY: The strings outlive the call, and the buffer has the required size.
        explained(|error| unsafe { ffi::conclave_dpdk_start(&options, &mut raw, error) })?;
        Ok(raw)
    }
}

/// Network devices that the library drives. It stays with its thread, as its clients do.
///
/// The devices close when the last clone and the last client are dropped. The process can't start
/// them again.
#[derive(Clone, Debug)]
pub struct Port(Rc<Running>);

#[derive(Debug)]
struct Running {
    raw: *mut ffi::conclave_dpdk,
    devices: Devices,
}

impl Drop for Running {
    fn drop(&mut self) {
        let mut in_use = lock(&IN_USE);
        // SAFETY: The port is valid, and its clients are gone, because each has a reference.
        unsafe { ffi::conclave_dpdk_stop(self.raw) };
        in_use.retain(|devices| *devices != self.devices);
    }
}

impl Options {
    /// Like [`connect_polled`](Self::connect_polled), but on a DPDK port.
    pub fn connect_on(&self, port: &Port) -> Result<Client<Polled>> {
        let mut client = self.with_raw(|mut raw| {
            raw.port = port.0.raw;
            raw.open_on_port = Some(ffi::conclave_dpdk_handles_open);
            // SAFETY: The client gets a reference to the port below, and neither can be sent.
            unsafe { Client::open_polled(raw, self.watchdog_ms) }
        })?;
        client.form.port = Some(port.clone());
        Ok(client)
    }
}
