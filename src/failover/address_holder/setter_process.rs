//! The node's end of the process that sets addresses.

use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use rustix::thread::{self, CapabilitySet, CapabilitySets};

use super::orders::{OrderOutcome, Orders};

/// The argument that makes this program that process.
pub(crate) const COMMAND: &str = "hold-addresses";
/// This program, also after another one has replaced its file.
pub(super) const PROGRAM: &str = "/proc/self/exe";
/// To set addresses, and to announce them.
pub(super) const NEEDED: CapabilitySet = CapabilitySet::NET_ADMIN.union(CapabilitySet::NET_RAW);
/// How long the process may take to read orders. They wait in the socket.
const WRITE_TIME: Duration = Duration::from_millis(100);

/// How this node can set addresses.
#[derive(Debug)]
pub enum AddressPermission {
    /// The process runs already, and this one has given up the permission.
    Given(AddressSetter),
    /// The process can be started at any time.
    OnDemand,
    /// The node may not do it.
    Missing,
}

/// Why the process that sets addresses did not get its orders.
#[derive(Debug, thiserror::Error)]
pub(super) enum OrderError {
    /// The node may not set addresses.
    #[error("{NO_PERMISSION}")]
    NoPermission,
    /// It could not be started.
    #[error("the process that sets addresses does not start: {0}")]
    Start(io::Error),
    /// It has ended.
    #[error("the process that sets addresses has ended: {0}")]
    Ended(io::Error),
}

impl AddressPermission {
    /// Starts the process if that is only possible now. The node must not have started a thread.
    pub fn take() -> AddressPermission {
        let Ok(own) = thread::capabilities(None) else { return AddressPermission::Missing };
        if !own.permitted.contains(NEEDED) {
            return AddressPermission::Missing;
        }
        if rustix::process::geteuid().is_root() {
            return AddressPermission::OnDemand;
        }
        let started = AddressSetter::start();
        let rest = |set: CapabilitySet| set.difference(NEEDED);
        let rest = CapabilitySets {
            effective: rest(own.effective),
            permitted: rest(own.permitted),
            inheritable: rest(own.inheritable),
        };
        match started.and_then(|started| thread::set_capabilities(None, rest).map(|()| started).map_err(Into::into)) {
            Ok(started) => AddressPermission::Given(started),
            Err(_) => AddressPermission::Missing,
        }
    }

    /// Passes on orders, and starts the process if it does not run yet. An error says why nothing is set.
    pub(super) fn order(&mut self, orders: &Orders) -> Result<(), OrderError> {
        if matches!(self, AddressPermission::OnDemand) && !orders.hold.is_empty() {
            let started = AddressSetter::start();
            *self = AddressPermission::Given(started.map_err(OrderError::Start)?);
        }
        let setter = match self {
            AddressPermission::Given(setter) => setter,
            AddressPermission::Missing if !orders.hold.is_empty() => return Err(OrderError::NoPermission),
            _ => return Ok(()),
        };
        if let Err(error) = setter.order(orders) {
            let is_root = rustix::process::geteuid().is_root();
            *self = if is_root { AddressPermission::OnDemand } else { AddressPermission::Missing };
            return Err(OrderError::Ended(error));
        }
        Ok(())
    }

    /// The next change in the results of the orders, if the process has reported one.
    pub(super) fn outcome(&mut self) -> Option<OrderOutcome> {
        let AddressPermission::Given(setter) = self else { return None };
        setter.outcome()
    }
}

/// The way out if the node may not set addresses.
pub(super) const NO_PERMISSION: &str =
    "it may not set addresses; `sudo grapevine service permit` on that machine allows it";

/// The running process. It removes all addresses when this is dropped.
#[derive(Debug)]
pub struct AddressSetter {
    socket: BufReader<UnixStream>,
    line: String,
    child: Child,
}

impl AddressSetter {
    pub(super) fn start() -> io::Result<AddressSetter> {
        let (socket, other) = UnixStream::pair()?;
        let mut command = Command::new(PROGRAM);
        // Signals of a terminal are for the node.
        command.arg(COMMAND).process_group(0).stdin(Stdio::from(OwnedFd::from(other)));
        let child = command.spawn()?;
        socket.set_write_timeout(Some(WRITE_TIME))?;
        Ok(AddressSetter { socket: BufReader::new(socket), line: String::new(), child })
    }

    /// Passes on what the node holds now. Fails if the process has ended.
    pub(super) fn order(&mut self, orders: &Orders) -> io::Result<()> {
        let line = serde_json::to_string(orders).map_err(io::Error::other)?;
        writeln!(self.socket.get_mut(), "{line}")
    }

    /// The results of the orders, if they have changed.
    pub(super) fn outcome(&mut self) -> Option<OrderOutcome> {
        self.socket.get_ref().set_nonblocking(true).ok()?;
        let read = self.socket.read_line(&mut self.line);
        self.socket.get_ref().set_nonblocking(false).ok()?;
        read.ok().filter(|length| *length > 0)?;
        let outcome = serde_json::from_str(&self.line).ok();
        self.line.clear();
        outcome
    }
}

impl Drop for AddressSetter {
    fn drop(&mut self) {
        // It ends when the socket is closed.
        let _ = self.socket.get_ref().shutdown(std::net::Shutdown::Both);
        let _ = self.child.wait();
    }
}
