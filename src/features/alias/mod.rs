//! ALIAS records: one member resolves each target, and writes its addresses into the zone.

mod jobs;
mod notices;
mod target;

pub(crate) use jobs::{AliasCleanupJob, AliasJob};
pub(crate) use notices::{alias_comments, all_foreign_aliases, foreign_aliases};
