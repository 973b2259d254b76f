//! The beginning of a file, by which its kind is known.

use std::io::Read;
use std::path::Path;

use grapevine_dns::text::into_text;
use rustix::fs::OFlags;

use super::access::open_regular;

/// The part of a file that shows whether it is a master file, and for which zone.
const HEAD: u64 = 16 << 10;

/// The beginning of a file, in UTF-8 however it was saved. `None` if it is no file, or cannot be read.
pub(super) fn head(path: &Path) -> Option<Vec<u8>> {
    let mut head = Vec::with_capacity(HEAD as usize + 1);
    open_regular(path, OFlags::empty()).ok()?.0.take(HEAD).read_to_end(&mut head).ok()?;
    Some(into_text(head).into_bytes())
}
