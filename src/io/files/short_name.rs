//! File names of limited length. A zone's name can have 253 characters, and up to three times as many in a file name,
//! where special bytes are escaped. Linux allows 255 bytes, extensions and the additions of editors included.
//!
//! In a name that is too long, a hash of the whole name replaces the middle: `START~HASH~END`. Users recognise the zone
//! by both ends, and every node gives its file the same name.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

/// The most bytes of a file name (`NAME_MAX`).
pub(super) const MAX_BYTES: usize = 255;

/// How many bytes of each end stay. The result leaves room for what editors and tools add to it.
const KEPT: usize = 90;

/// The number of hexadecimal digits of the hash.
const HASH: usize = 16;

/// The name, or its short form if it has more than `most` bytes.
pub(super) fn fitting(name: String, most: usize) -> String {
    if name.len() <= most {
        return name;
    }
    let (start, end) = (name.floor_char_boundary(KEPT), name.ceil_char_boundary(name.len() - KEPT));
    let hash = blake3::hash(name.as_bytes()).to_hex();
    format!("{}~{}~{}", &name[..start], &hash[..HASH], &name[end..])
}

/// Whether a name looks like a short form of an ASCII name.
pub(super) fn is_short(name: &str) -> bool {
    let Some((start, rest)) = name.split_at_checked(KEPT) else { return false };
    let hash = rest.strip_prefix('~').and_then(|rest| rest.split_at_checked(HASH));
    let Some((hash, end)) = hash else { return false };
    start.is_ascii()
        && hash.bytes().all(|digit| digit.is_ascii_hexdigit())
        && end.starts_with('~')
        && end.len() == 1 + KEPT
}

/// The path of another file that belongs to this one: in the same directory, with additions to the name.
pub(super) fn beside(path: &Path, before: &str, after: &str) -> PathBuf {
    let name = path.file_name().unwrap_or_default();
    let room = MAX_BYTES - before.len() - after.len();
    let mut new = OsString::from(before);
    match name.len() <= room {
        true => new.push(name),
        false => new.push(fitting(name.to_string_lossy().into_owned(), room)),
    }
    new.push(after);
    path.with_file_name(new)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_names_keep_both_ends_and_differ_by_their_middle() {
        let name = |middle: &str| format!("{}{middle}{}", "start.".repeat(20), ".end".repeat(30));
        let (one, two) = (fitting(name("one"), 234), fitting(name("two"), 234));
        assert!(one != two && one.starts_with("start.start.") && one.ends_with(".end.end"), "{one}");
        assert!(one.len() == 198 && is_short(&one) && is_short(&two));
        assert_eq!(fitting(name("one"), 243), name("one"), "it fits");
        assert!(!is_short(&name("one")) && !is_short("example.org") && !is_short(&one.replace('~', "-")));
    }

    #[test]
    fn every_file_name_has_room_for_its_companions() {
        for name in ["a.zone".to_owned(), "a".repeat(239), "a".repeat(255), "ä".repeat(127)] {
            let path = Path::new("zones").join(&name);
            let other = beside(&path, ".", ".grapevine-swap");
            let other_name = other.file_name().expect("a name").to_str().expect("UTF-8");
            assert!(other_name.len() <= MAX_BYTES && other_name.ends_with(".grapevine-swap"), "{other_name}");
            assert_eq!(other_name.contains(&name), name.len() <= 239, "{name}");
        }
    }
}
