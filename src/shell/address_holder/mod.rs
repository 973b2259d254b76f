//! Holds the service addresses on this machine: the shell around [`crate::service_address`], which decides.
//!
//! ```text
//! holder ── heartbeats ── the nodes of each network
//!        ── orders ────── setter: a process that sets, renews, announces and removes addresses, notices other machines that
//!                         have them, and may do nothing else
//! ```

mod announce;
mod condition;
mod holder_state;
mod holder_thread;
mod orders;
mod others;
mod own_answer;
mod setter;
mod setter_process;
mod trial;
mod watch;

pub use condition::NodeCondition;
pub use holder_state::HolderState;
pub use holder_thread::{HolderPorts, HolderThread};
pub use own_answer::ask_itself;
pub use setter::run;
pub use setter_process::{AddressPermission, AddressSetter, LoopbackAddresses};
pub use trial::refusal;
