//! Backup and restore of a node's store.

pub(crate) mod commands;
mod feature;
mod restore_job;

pub(crate) use feature::BackupFeature;
pub(crate) use restore_job::RESTORE_FILE;
