//! The store: the journal and the states of a node on its own disk, in one redb file.
//!
//! It executes the replica's writes ([`grapevine_replication::Write`]) and returns their content at start
//! ([`grapevine_replication::StoredState`]). It decides nothing about zones. It never deletes or replaces a file that it
//! cannot read: only a user may move that file.

mod backup;
mod commit;
mod commit_pace;
mod database;
mod error;
mod history;
mod home;
mod load;
mod migrate;
mod name_sets;
mod peer_record;
mod room;
mod rows;
mod writer;

#[cfg(test)]
mod tests;

pub use backup::{Backup, BackupError, BackupHead, BackupZone, StoreSnapshot};
pub use database::Store;
pub use error::StoreError;
pub use history::Retention;
pub use peer_record::{KnownCluster, PeerRecord};
pub use writer::{SnapshotReply, WriteResult, Writer};
