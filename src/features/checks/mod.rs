//! Health checks: probes the addresses of names with CHECK records, and records which ones are dead. [`crate::checks`] decides.

mod certificate;
mod feature;
mod probe;
mod probing;
mod state;
mod upkeep;

pub(crate) use state::ChecksFeature;
pub use state::ProbeSockets;
