//! The forms in which earlier releases store the configuration. The catalog has one TXT RRset for each kind, with one text for each row.
//!
//! No other module knows them. An old form is never copied into cells. It is translated whenever it is read, later changes
//! override single fields of it, and only the removal of the row removes it. So the row keeps the dots of its old record: a
//! removal by an old node applies however late it arrives, and there is no conversion that a crash could interrupt.
//!
//! The old forms of blocking ([`policy`]) and of local names (`imported`) are in zones that users edit. Those are converted,
//! and `screen` keeps new ones out.

mod authors;
mod forms;
mod imported;
pub(super) mod policy;
mod read;
mod screen;
mod setting_log;

pub(super) use authors::{author_notes, author_of, is_author_note, with_notes};
pub(super) use forms::{lacks_instances, plain, resealed, schema_at};
pub use imported::{imported_names, is_local_data};
pub(super) use read::{cells, places};
pub use screen::{has_old_forms, screen_changes, screen_zone, with_old_forms_of};

#[cfg(test)]
pub(super) mod tests;
