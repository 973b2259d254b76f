//! The configuration as TXT records of the metazone: one RRset for each kind, with one text for each row.
//!
//! These records are never copied into cells. They are translated whenever they are read, later changes override single fields
//! of them, and only the removal of the row removes them. So a row keeps the dots of its record: the revocation of a token applies
//! however late it arrives, also from a node that was removed from the cluster before the upgrade.

mod authors;
mod forms;
mod read;
mod setting_log;
#[cfg(test)]
mod tests;

pub(crate) use authors::{author_notes, author_of, is_author_note, with_notes};
pub(crate) use forms::{Form, lacks_instances, plain, resealed};
pub(crate) use read::{cells, places};
pub(super) use read::{old_cell, row_cells};
