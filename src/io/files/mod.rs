//! Zone files: watches, reads and writes the directories that users and programs edit.
//!
//! This module does the I/O. [`grapevine_node::working_copy`] decides what to do with a saved file, [`grapevine_dns::master`] reads the
//! format (RFC 1035 §5), and the node executes the edits.
//!
//! One file never delays another. The task in `event_loop` only assigns the work. Everything that can take long is
//! done by workers, each with the state of one zone, see `work`. When many files wait, a worker takes a `batch`.
//!
//! Where to change what:
//! - Which files are zone files: `origin` and `listing`. Which of them a zone may open: `access`.
//! - When they are read: `watcher`, `rescan` and `reload`.
//! - Whether they are written: `write_back`, with `sharing`, `editor_lock` and `open_writer`.
//! - How they are written: `compose`, then `staged_write` with `write_journal` and `atomic_write`.

mod access;
mod atomic_write;
mod batch;
mod cache;
mod cache_log;
mod checksum;
mod compose;
mod compressed_text;
mod copies;
mod delays;
mod directory;
mod dispatch;
mod editor_lock;
mod effects;
mod error;
mod event_loop;
mod file_head;
mod file_index;
mod file_system;
mod format_3;
mod held;
mod initial_zones;
mod link;
mod listing;
mod naming;
mod node_requests;
mod open_writer;
mod origin;
mod permissions;
mod racing_saves;
mod read;
mod reject;
mod reload;
mod rescan;
mod save_barrier;
mod schedule;
mod sharing;
mod short_name;
mod staged_write;
mod tasks;
mod tracked_file;
mod warnings;
mod watcher;
mod work;
mod work_budget;
mod workers;
mod write_back;
mod write_journal;
mod write_pace;

#[cfg(test)]
mod tests;

pub use directory::{DirectoryOptions, ZoneFiles};
pub use error::FilesError;
pub use format_3::OldTexts;
pub use link::DeclaredPaths;
pub use listing::{Listing, has_soa, list, view_of_directory};
pub use naming::OriginError;
pub use origin::{file_name, origin_of, stated_origin};
pub use read::{MAX_FILE_BYTES, read_text};
