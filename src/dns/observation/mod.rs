//! Observations, and the zones that are derived from them.
//!
//! A served zone is a pure function of its written records and of its observations. An observation is a fact that the cluster
//! found out, such as the addresses of an alias's target. It replicates as a mark in the zone's version, so all nodes derive
//! the same zone under the same serial. Files, the API, the history and undo see only the written zone.
//!
//! The records of a name depend only on that name's written records and observations. An observation that no longer fits the
//! written records is ignored until a job removes it, so edits need not know about observations.
//!
//! Where to change what:
//! - A kind of observation and its encoding: `mark`.
//! - The addresses that a name is answered with: `addresses`.
//! - The derived zone: `derive`.

mod addresses;
mod derive;
mod mark;
mod own_name;

pub use addresses::NameAddresses;
pub use derive::{DerivedZones, derive, has_wrong_digest, without_targets};
pub use mark::{AliasObservation, AliasTarget, Observation, ProbeFailure, Verdict, replace_observations};
pub use own_name::{MAX_HOPS, OwnName, checked_end, next_name};

#[cfg(test)]
mod tests;
