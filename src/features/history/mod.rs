//! The change history: log, diff, blame, conflicts, atomic change sets, rollback and undo.

pub(crate) mod change_set;
pub mod commands;
pub(crate) mod conflicts;
mod feature;
mod kept_edits;
mod listing;
pub(crate) mod log;
mod reports;
mod state;
pub(crate) mod tables;
pub(crate) mod undo;
mod undone;

pub use change_set::{COMMIT_SET, ChangeSet, DeclareOne, EditOne, NamesFor, OneChange};
pub(crate) use commands::blame::origin_of;
pub use conflicts::CONFLICTS;
pub use log::{SHOW, ZONE_LOG};
pub(crate) use reports::CHANGES;
pub use reports::{ConflictsReport, DiffReport, Dropped, LogReport, RollbackReport, VersionReport, ZoneChange};
pub use state::HistoryFeature;
pub use undo::routes::{UndoRequest, UndoneChange};
pub(crate) use undone::UndoneChanges;
