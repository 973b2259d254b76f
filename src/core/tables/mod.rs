//! The cluster's configuration as typed, replicated tables.
//!
//! A [`Kind`] is one type that declares a table. Storage, merging, sealing, history and undo follow from that declaration.
//! To add a kind, write its file in its feature's module, and list it in `registry`. `docs/internals/tables.md` has the design.
//!
//! ```text
//! kind         the declaration of a table
//! registry     the list of all kinds
//! cell         one value of one field, and the key under which it replicates
//! merge        the rows that concurrent cells stand for
//! slot         everything that is stored under one key
//! store        all tables in one version
//! draft        a series of changes of rows
//! slot_edit    the change of one row, as changes of cells
//! set          the change of a setting
//! order        positions of list elements
//! ordered_set  a list during a series of changes
//! undo         the inverse of a change in the history
//! listing      the rows of any table, without secrets
//! migration    the forms of earlier releases: records of the catalog, and of the zones `rpz` and `imported`
//! ```

mod cell;
mod changed_rows;
mod draft;
mod kind;
mod kinds;
mod listing;
mod merge;
mod migration;
mod order;
mod ordered_set;
mod set;
mod slot;
mod slot_edit;
mod store;
mod undo;

pub use cell::{Author, is_logged, is_policy_cell, row_counts};
pub use changed_rows::{ChangedRow, RowVerb};
pub use draft::{RowChange, TableDraft, TableError};
pub use kind::{Field, InvalidRow, Kind, Permission, Role, Schema};
pub use kinds::{ClusterLevel, DeletedZone, Deletion, Irreversible, MissedChange, Recreation};

pub use listing::ListedRow;
pub use merge::Overruled;
pub use migration::policy::{IgnoredRecord, PolicyKind, PolicyRecord, PolicyRecords, PolicyRows, PolicyWriter};
pub use migration::{has_old_forms, imported_names, is_local_data, screen_changes, screen_zone, with_old_forms_of};
pub(crate) use order::longest_sorted;
pub use ordered_set::OrderedSet;
pub use refusal::ChangeRefused;
pub use slot::{Row, Trouble};
pub use store::{RowId, Tables};
pub use undo::{Reversal, RowDelta};

mod refusal;
mod registry;
#[cfg(test)]
mod tests;
