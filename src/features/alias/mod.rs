//! ALIAS records: one member resolves each target, and records its addresses as an observation.

mod feature;
mod jobs;
mod legacy;
mod notices;
mod state;
mod target;

pub(crate) use notices::{alias_addresses, alias_comments, all_foreign_aliases, foreign_aliases};
pub(crate) use state::AliasFeature;
