//! Zone files: watches, reads and writes the directories that people and programs edit.
//!
//! This module does the I/O. [`crate::working_copy`] decides what to do with a saved file, [`crate::master`] reads the
//! format (RFC 1035 §5), and the node carries out the edits.
//!
//! One file never delays another. The task in `run` only decides who works on what. Everything that can take long is
//! done by workers, each with the state of one zone, see `work`. When many files wait, a worker takes a `batch`.
//!
//! Where to change what:
//! - Which files are zone files: `origin` and `scan`.
//! - How they are written: `write_back`.

mod access;
mod batch;
mod cache;
mod cache_log;
mod caught;
mod checksum;
mod compose;
mod copies;
mod directory;
mod dispatch;
mod effort;
mod entries;
mod entry;
mod error;
mod file_head;
mod first_zones;
mod held;
mod kept_text;
mod link;
mod lock;
mod look;
mod naming;
mod old_texts;
mod open_writer;
mod origin;
mod perform;
mod read;
mod remarks;
mod restore;
mod rewrite;
mod run;
mod scan;
mod schedule;
mod settle;
mod sharing;
mod short_name;
mod staged_write;
mod survey;
mod tasks;
mod to_node;
mod watcher;
mod work;
mod workers;
mod write;
mod write_back;
mod write_pace;

#[cfg(test)]
mod tests;

pub use directory::{DirectoryOptions, ZoneFiles};
pub use error::FilesError;
pub use naming::OriginError;
pub use old_texts::OldTexts;
pub use origin::{file_name, origin_of, stated_origin};
pub use read::{MAX_FILE_BYTES, read_text};
pub use scan::{Listing, has_soa, list, view_of_directory};
