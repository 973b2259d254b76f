//! The cluster's configuration as typed, replicated tables.
//!
//! A [`Kind`] is one type that declares a table. Storage, merging, sealing, history and undo follow from that declaration.
//! To add a kind, write its file in its feature's module, and list it in `crate::registry`. `docs/internals/tables.md` has the design.
//!
//! ```text
//! kind         the declaration of a table
//! registry     the kinds that a program knows, as a value
//! cell         one value of one field, and the key under which it replicates
//! merge        the rows that concurrent cells stand for
//! slot         everything that is stored under one key
//! store        all tables in one version
//! draft        a series of changes of rows
//! slot_edit    the change of one row, as changes of cells
//! order        positions of list elements
//! ordered_set  a list during a series of changes
//! undo         the inverse of a change in the history
//! listing      the rows of any table, without secrets
//! ```

pub(crate) mod cell;
mod changed_rows;
mod draft;
pub(crate) mod kind;
mod listing;
pub(crate) mod merge;
pub(crate) mod order;
mod ordered_set;
mod registry;
pub(crate) mod slot;
mod slot_edit;
mod store;
mod undo;

pub use cell::Author;
pub use changed_rows::{ChangedRow, RowVerb};
pub use draft::{RowChange, TableDraft, TableError};
pub use kind::{Field, InvalidRow, Kind, Permission, Role, Schema};
pub use listing::ListedRow;
pub use merge::Overruled;
pub(crate) use order::longest_sorted;
pub use ordered_set::OrderedSet;
pub(crate) use registry::OldForms;
pub use registry::Registry;
pub use slot::{CredentialId, Row, Trouble};
pub use store::{RowId, Tables};
pub use undo::{Reversal, RowDelta};

#[cfg(test)]
pub(crate) mod tests;
