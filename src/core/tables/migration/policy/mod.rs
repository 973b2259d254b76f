//! The blocking configuration of release 135870b: TXT records in the zone `rpz`.
//!
//! Users can still write these records, so they are read together with the tables, and add to a row with the same key. A
//! command that changes a row moves it into its table, and deletes its records. [`PolicyWriter`] has the exception.
//! `render` shows rows as such records, for clients of that release.

mod late;
mod read;
mod record;
mod render;
mod write;

pub(in crate::tables) use late::{has_late_cells, is_moved, marker};
pub use read::{IgnoredRecord, PolicyRecords, PolicyRows};
pub use record::PolicyRecord;
pub use write::{PolicyKind, PolicyWriter};
