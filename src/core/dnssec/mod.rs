//! Signs zones on every node alike. The signed zone is a function of the zone, the plan and the keys, so nodes never exchange
//! signatures, and each makes them when they are needed.
//!
//! ```text
//! plan ───── with which keys a zone is signed, and for how long; each version of the zone has its plan
//! upkeep ─── the next plan, when it is time for it; rollover changes the keys, after what the parent zone says about them
//! signed version ───── the zone with its chain of NSEC or NSEC3 records, and the records of the keys
//! providers  keys of others that sign the same zone
//! signer ─── RRSIG records that are always the same for the same records, remembered
//! ```

mod chain;
#[cfg(test)]
mod cluster_tests;
mod key;
mod key_file;
mod key_stage;
mod parent;
mod parent_answer;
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
pub use key::{Algorithm, ZoneKey, key_tag};
pub use key_file::{public_key, read_key};
pub use key_stage::{KeyStage, is_revoked};
pub use parent::{Departure, ParentNote, ParentRecords};
pub use parent_answer::ParentAnswer;
pub use period::{PARTS, Period};
pub use plan::{KeyUse, PlanId, PlannedKey, SigningPlan};
pub use providers::Unserved;
pub use rollover::{Memory, RolloverStep, begin, end, finish, wanted_keys};
pub use signer::{ClosedPlan, PlanSource, Preparation, Signer, Unsealer};
pub use table::SigningKeys;
pub use upkeep::{Situation, new_keys, next_plan, next_step};
