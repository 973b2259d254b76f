//! The forms in which release 135870b stores the configuration: one TXT RRset for each kind, with one text for each row.
//!
//! No other module knows them. An old form is never copied into cells. It is translated whenever it is read, later changes
//! override single fields of it, and only the removal of the row removes it. So the row keeps the dots of its old record: a
//! removal by an old node applies however late it arrives, and there is no conversion that a crash could interrupt.
//!
//! The blocking configuration has other old forms and rules: see [`policy`].

mod authors;
mod forms;
pub(super) mod policy;
mod read;
mod setting_log;

pub(super) use authors::{author_notes, author_of, is_author_note, with_notes};
pub(super) use forms::{lacks_instances, plain, resealed, schema_at};
pub(super) use read::{cells, places};

#[cfg(test)]
pub(super) mod tests;
