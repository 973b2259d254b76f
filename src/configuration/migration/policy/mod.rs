//! The blocking configuration as earlier releases store it: TXT records in the zone `rpz`.
//!
//! They are read together with the tables, and add to a row with the same key. A command that changes a row moves it into its
//! table, and deletes its records. Once all members are upgraded and in sync, one of them does that for all rows.

mod late;
mod read;
mod record;
mod sealed_sources;
mod undo;
mod write;

pub(crate) use late::{has_late_cells, is_moved, marker};
pub use read::{IgnoredRecord, PolicyRecords, PolicyRows};
pub use record::PolicyRecord;
pub use sealed_sources::{
    has_locked_url, seal_lists, seal_restored, without_list_secret, without_list_secrets, without_secret_in,
};
pub use undo::moved_rows;
pub use write::{PolicyKind, PolicyWriter};
