//! Health checks: which members probe an address, when, and what they conclude. The probes themselves are I/O of the feature.
//!
//! The conclusions are observations, from which [`grapevine_dns::observation`] derives the answers.
//!
//! Where to change what:
//! - The syntax of a CHECK record: `zone::check` and `zone::probe`.
//! - The addresses that may be probed: `networks`.
//! - The members that probe an address: `probers`.
//! - The quorum, and the damping of flapping addresses: `verdict`.
//! - The schedule of probes: `monitor`.
//! - The targets of MX and SRV records, and outdated verdicts: `upkeep`.

mod monitor;
mod networks;
mod probers;
mod target;
mod upkeep;
mod verdict;

pub use monitor::{CheckMonitor, Conclusions};
pub use networks::{NotProbed, ProbeNetworks};
pub use probers::Probers;
pub use target::{CheckedName, ProbeTarget, TargetId, probed_zones};
pub use upkeep::CheckUpkeep;
pub use verdict::Vote;

#[cfg(test)]
mod tests;
