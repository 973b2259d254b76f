//! ALIAS records: one member resolves each target, and writes its addresses into the zone.

mod feature;
mod jobs;
mod notices;
mod state;
mod target;

pub(crate) use notices::{alias_comments, all_foreign_aliases, foreign_aliases};
pub(crate) use state::AliasFeature;
