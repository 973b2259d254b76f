//! The errors between a node and its disk, with messages that say what to do.

use std::io;
use std::path::{Path, PathBuf};

use grapevine_membership::report::{DiskFault, WriteFailure};
use grapevine_replication::STORE_FORMAT;

/// How a node continues without its store.
const START_AGAIN: &str = "start again. If the cluster has other nodes, name one with --join (gossip.join); this node then gets \
    every zone from it. A node that never had peers imports its zone files";

/// The reason why the store could not be opened or written. Earlier writes are always kept.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    /// The data directory or a file in it cannot be used. Nothing was changed.
    #[error("cannot {action} {}: {source}; give this node a data directory of its own that it may write to \
        (--data)", path.display())]
    Directory {
        /// The action that failed.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// Another process uses the directory. Nothing was changed.
    #[error("data directory {} is in use by another grapevine{holder}: stop that one, or give this node its own \
        directory (--data)", path.display())]
    InUse {
        /// The data directory.
        path: PathBuf,
        /// ` (process N)`, if that process has written its number.
        holder: String,
    },
    /// The file is not a redb database, or belongs to another program. Nothing was changed.
    #[error("{} is not a grapevine store: move it away and {START_AGAIN}", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// The file was written by a newer version. Nothing was changed.
    #[error("{} was written by a newer grapevine (format {found}, this binary reads {STORE_FORMAT}): upgrade this \
        node", path.display())]
    Newer {
        /// The file.
        path: PathBuf,
        /// Its format.
        found: u32,
    },
    /// The file was written before the first release. Nothing was changed.
    #[error("{} was written by a grapevine from before its first release (format {found}), which no release can read: \
        move the file away and {START_AGAIN}", path.display())]
    Older {
        /// The file.
        path: PathBuf,
        /// Its format.
        found: u32,
    },
    /// The file was written by an earlier release, and the disk did not accept it in the present form. Nothing was
    /// changed.
    #[error("cannot convert {}, which an earlier release wrote: {source}; it was not changed, so start this node again \
        once that is solved", path.display())]
    Unconverted {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: Box<redb::Error>,
    },
    /// An earlier release has stored a zone whose name now stands for a view. Nothing was changed.
    #[error("cannot convert {}: it has the zone {zone}, and a last label that begins with @ now names a view. Start the earlier \
        release, save the zone with `grapevine zone show`, add it under another name, delete it there, and upgrade again",
        path.display())]
    ReservedName {
        /// The file.
        path: PathBuf,
        /// The zone.
        zone: grapevine_dns::zone::Name,
    },
    /// The content of the file has changed since it was written, by a failing disk or by another program. Nothing was
    /// changed.
    #[error("{} is damaged ({what}): check the disk, move the file away and {START_AGAIN}", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The damage.
        what: String,
    },
    /// Another file has replaced the one that is open. Nothing was changed.
    #[error("{} was replaced while this node was running, so edits are refused: restart the node to use the new \
        file", path.display())]
    Replaced {
        /// The file.
        path: PathBuf,
    },
    /// The disk did not accept a write. Nothing of the transaction was kept. Later writes may succeed.
    #[error("cannot write to {}: {}", path.display(), describe(source))]
    Write {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: Box<redb::Error>,
    },
}

impl StoreError {
    /// For `map_err`: the action that failed, and its file or directory.
    pub(super) fn directory(action: &'static str, path: &Path) -> impl Fn(io::Error) -> StoreError {
        move |source| StoreError::Directory { action, path: path.to_owned(), source }
    }
}

impl From<StoreError> for WriteFailure {
    fn from(error: StoreError) -> WriteFailure {
        let kind = match &error {
            StoreError::Directory { source, .. } => Some(source.kind()),
            StoreError::Write { source, .. } | StoreError::Unconverted { source, .. } => match &**source {
                redb::Error::Io(source) => Some(source.kind()),
                _ => None,
            },
            _ => None,
        };
        WriteFailure { fault: kind.and_then(DiskFault::of), reason: error.to_string() }
    }
}

/// Adds advice to the description of a write error.
fn describe(error: &redb::Error) -> String {
    match error {
        redb::Error::Io(error) if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => {
            format!("{error}; free some space, a restart is not needed")
        }
        error => error.to_string(),
    }
}
