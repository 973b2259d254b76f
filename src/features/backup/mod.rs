//! Backup and restore of a node's store.

pub(crate) mod commands;
mod feature;

pub(crate) use feature::BackupFeature;
