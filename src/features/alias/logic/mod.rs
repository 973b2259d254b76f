//! ALIAS records: decides which addresses to observe for an alias. [`grapevine_dns::observation`] derives the answers from them.

mod choice;
mod follower;
mod target;

pub use choice::TargetLookup;
pub use follower::{AliasFollower, AliasStep, FORMER_ADDRESS_TIME, stale_alias_observations};
pub use target::{AliasEnd, alias_end, is_of_other_view};
