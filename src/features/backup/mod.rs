//! Backup and restore of a node's store.

pub(crate) mod commands;
mod feature;
mod restore_job;

pub use feature::BackupFeature;
pub use restore_job::RESTORE_FILE;
