//! Failed writes to the store, classified so that other members can report the cause.

use std::io;

use serde::{Deserialize, Serialize};

/// Why a disk refuses writes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum DiskFault {
    /// It has no space left.
    Full,
    /// Its file system is read-only.
    ReadOnly,
}

impl DiskFault {
    /// The fault that an I/O error indicates, if any.
    pub fn of(kind: io::ErrorKind) -> Option<DiskFault> {
        match kind {
            io::ErrorKind::StorageFull => Some(DiskFault::Full),
            io::ErrorKind::ReadOnlyFilesystem => Some(DiskFault::ReadOnly),
            _ => None,
        }
    }
}

/// A transaction that the store did not commit. Later ones may succeed.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{reason}")]
pub struct WriteFailure {
    /// The cause, if it is a known fault of the disk.
    pub fault: Option<DiskFault>,
    /// The store's error message.
    pub reason: String,
}

#[cfg(any(test, feature = "testing"))]
impl WriteFailure {
    /// A failure because the disk is full.
    pub fn disk_full(reason: &str) -> WriteFailure {
        WriteFailure { fault: Some(DiskFault::Full), reason: reason.to_owned() }
    }
}
