//! Health checks: probes the addresses of names with CHECK records, and records which ones are dead. [`crate::checks::logic`] decides.

mod certificate;
mod commands;
mod ended_probes;
mod feature;
mod handlers;
pub mod logic;
mod maintenance;
mod monitoring;
mod probe;
mod probing;
mod report;
mod state;
mod upkeep;
mod votes;

pub(crate) use commands::list::render_check;
pub use report::{AddressHealth, CheckReport, CheckedAddress, ProbeResult};
pub use state::{ChecksFeature, ProbeSockets};
