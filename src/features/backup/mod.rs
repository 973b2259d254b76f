//! Backup and restore of a node's store.

pub(crate) mod commands;
mod feature;
pub(crate) mod handlers;
mod state;

pub(crate) use state::BackupFeature;
