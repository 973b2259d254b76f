//! The beginning of a file, by which its kind is known.

use std::fs::{self, File, Metadata};
use std::io::Read;
use std::path::Path;

use crate::text::legible;

/// The part of a file that shows whether it is a master file, and for which zone.
const HEAD: u64 = 16 << 10;

/// The beginning of a file, in UTF-8 and with line ends however it was saved. `None` if it is no file, or cannot be read.
pub(super) fn head(path: &Path) -> Option<Vec<u8>> {
    // Opening a pipe would wait for a writer.
    let length = fs::metadata(path).ok().filter(Metadata::is_file)?.len();
    let mut head = Vec::with_capacity(length.min(HEAD) as usize + 1);
    File::open(path).ok()?.take(HEAD).read_to_end(&mut head).ok()?;
    Some(legible(&head).into_owned())
}
