//! Backup and restore of a node's store.

pub(crate) mod commands;
pub(crate) mod handlers;
