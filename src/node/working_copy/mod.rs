//! The working copy decides what a saved zone file means.
//!
//! The zone directory is to Grapevine what a checkout is to Git: users edit it, and edits made elsewhere arrive in it.
//! This module only decides: it reads and writes no file and uses no clock. [`WorkingCopy`] has one state for each zone
//! file. It takes events ([`FileEvent`]) and returns actions ([`FileEffect`]). The daemon executes them in
//! the module `files`, the simulator on files that exist in memory only.
//!
//! | state of the file | result |
//! |---|---|
//! | saved with the marker of a version | its differences from that version are merged with all later edits |
//! | saved with a marker that no member knows | held, and the version is looked up again later |
//! | changed back to an older version | held, or a revert if the directory's link was switched |
//! | saved without a marker | a declaration, see [`crate::node::Declare`] |
//! | saved, and other zones have the same file | its differences from its previous text are merged into each of them; it is never written |
//! | missing, or with errors | held: the zone does not change |

mod answers;
mod baseline;
mod cause;
mod declared;
mod file;
mod includes;
mod kept;
mod machine;
mod merge;
mod origin;
mod published;
mod shared;
#[cfg(test)]
mod tests;
mod text;
mod version;

pub use baseline::accepted_baseline;
pub use cause::{Hold, HoldReason, WriteObstacle};
pub use includes::{BaseOffset, IncludeBases, UnknownBase};
pub use machine::{DirectoryKind, FileEffect, FileEvent, WorkingCopy};
pub use origin::unlikely;
pub use published::replicated_zones;
pub use shared::SharedFile;
pub use text::{Arrival, SavedText, Text, TextHash};
use version::soa_signature;
pub use version::{is_replicated, marker_of};
