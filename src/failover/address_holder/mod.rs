//! Sets the service addresses on this machine: the shell around [`crate::election`], which decides.
//!
//! ```text
//! holder ── heartbeats ── the nodes of each LAN
//!        ── orders ────── setter: the only process with CAP_NET_ADMIN and CAP_NET_RAW. It sets and removes addresses, sends
//!                         ARP and ND messages and route probes, and detects address conflicts
//! ```

mod announce;
mod anycast;
mod arp_ignore;
mod holder_state;
mod holder_thread;
mod orders;
mod others;
mod own_answer;
mod route_probe;
mod setter;
mod setter_process;
mod state_files;
mod trial;
mod watch;

pub use anycast::{AnycastHandle, AnycastOrders, LoopbackAddresses};
pub use holder_state::{DrainError, HolderState};
pub use holder_thread::{HolderPorts, HolderThread};
pub use orders::RouteProbe;
pub use own_answer::{SelfCheckError, ask_itself, is_answered};
pub use setter::run;
pub use setter_process::{AddressPermission, AddressSetter};
pub use state_files::StateFiles;
pub use trial::{UnusableAddress, refusal};
