//! How long to wait before a changed file is read.

use std::time::Duration;

/// The delay after a file was closed or renamed. The other steps of an editor's save can follow in this time.
pub(super) const QUIET: Duration = Duration::from_millis(20);

/// The delay after a file with a single text was renamed to its place, which is the last step of a save. A tool may
/// rename other files with it.
pub(super) const PLACED: Duration = Duration::from_millis(5);

/// The delay after a write to a file that is still open. A program that prints a zone line by line may pause for
/// seconds, and half a zone must not be taken for a whole one. Closing the file ends the delay.
pub(super) const UNDERWAY: Duration = Duration::from_secs(5);

/// The delay after a change was found without a notification from the system. The writer can finish in this time.
pub(super) const UNSEEN: Duration = Duration::from_millis(500);

/// The delay after a file changed while it was read.
pub(super) const MOVING: Duration = Duration::from_millis(400);
