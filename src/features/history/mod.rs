//! The change history: log, diff, blame, conflicts, atomic change sets, rollback and undo.

pub(crate) mod change_set;
pub(crate) mod commands;
pub(crate) mod conflicts;
mod feature;
pub(crate) mod log;
mod policy_log;
mod reports;
mod state;
mod table_conflicts;
pub(crate) mod tables;
pub(crate) mod undo;

pub(crate) use change_set::CHANGE_TOGETHER;
pub use change_set::{ChangeSet, ChangedSet, DeclareOne, NamesFor, OneChange};
pub(crate) use commands::blame::origin_of;
pub use conflicts::CONFLICTS;
pub(crate) use log::SHOW;
pub use log::{BLAME, ZONE_LOG};
pub use reports::{
    BlameReport, BlamedRecord, ConflictsReport, ContestedReport, DiffReport, Dropped, LogEntry, LogReport,
    RollbackReport, StatedValue, VersionReport,
};
pub(crate) use state::HistoryFeature;
pub(crate) use table_conflicts::TableConflicts;
pub(crate) use undo::change::refused;
pub use undo::routes::{RestoredZone, UndoDecision, UndoRequest, UndoneChange};
