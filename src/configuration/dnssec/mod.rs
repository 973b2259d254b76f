//! Deterministic DNSSEC signing. The signed zone is a function of the zone, the plan and the keys, so nodes never
//! exchange signatures, and each generates them on demand.
//!
//! ```text
//! plan ───── the keys of a zone and the signature validity periods; each version of the zone has its plan
//! upkeep ─── the next plan, when it is due; rollover changes the keys, according to the parent's DS records
//! signed version ───── the zone with its NSEC or NSEC3 chain and its key records
//! merge ──── the result of concurrent plans
//! providers  the keys of other providers (multi-signer)
//! signer ─── deterministic RRSIG records, cached
//! ```

mod chain;
mod change_timer;
#[cfg(test)]
mod cluster_tests;
mod key;
mod key_file;
mod key_stage;
mod merge;
#[cfg(test)]
mod merge_tests;
mod parent;
mod period;
mod plan;
mod providers;
mod rollover;
mod signed_zone;
mod signer;
mod table;
#[cfg(test)]
mod tests;
mod upkeep;
mod zone_signer;

pub use chain::Denial;
pub use change_timer::ChangeTimer;
pub use key::{Algorithm, UnknownAlgorithm, ZoneKey};
pub use key_file::{KeyFileError, public_key, read_key};
pub use key_stage::{KeyStage, LeavingReason, is_revoked};
pub use parent::{Departure, ParentAnswer, ParentFact, ParentRecords};
pub use period::{PARTS, Period};
pub use plan::{KeyUse, PlanId, PlannedKey, SigningPlan};
pub use providers::Unserved;
pub use rollover::{Memory, RolloverStep, begin, end, finish, wanted_keys};
pub use signer::{ClosedPlan, Preparation, SignedVersion, Signer};
pub use table::SigningKeys;
pub use upkeep::{Situation, new_keys, next_plan, next_step};
