//! Converts between the origin of a zone and the name of its file.
//!
//! `example.org.` is in `example.org.zone` and the root in `root.zone`, as with Knot. Classless reverse zones have a
//! slash in their name (RFC 2317), which no file name can contain: `0/25.2.0.192.in-addr.arpa.` is in
//! `0_25.2.0.192.in-addr.arpa.zone`, also as with Knot. Any other byte that could cause problems is written as `%` and
//! two hexadecimal digits. When file names are read, this form is accepted for every byte.
//!
//! If a name would be too long for a file, its middle is replaced by a hash, see [`super::short_name`]. The zone of such a
//! file is in the file itself: in its `$ORIGIN`, or as the owner of the SOA record.

use std::fmt::Write;
use std::path::Path;

use grapevine_dns::master::soa_owner;
use grapevine_dns::zone::Name;

use super::atomic_write::SWAPPING;
use super::copies::is_other_version;
use super::file_head::head;
use super::naming::{OriginError, zone_of_file};
use super::short_name;

/// The extension of zone files.
pub(super) const EXTENSION: &str = ".zone";

/// The file name of the root zone, whose own name is empty.
const ROOT: &str = "root";

/// The path of a zone's file in the zone directory. That of an overlay is in its view's subdirectory.
pub fn file_name(origin: &Name) -> String {
    origin.view().map_or_default(|view| format!("{view}/")) + &stem(&origin.without_view()) + EXTENSION
}

/// The longest name without its extension for which the file can be written.
const MAX_STEM: usize = short_name::MAX_BYTES - ".".len() - EXTENSION.len() - SWAPPING.len();

/// The name of the file without its extension. Different zones have different ones.
pub(super) fn stem(origin: &Name) -> String {
    short_name::fitting(whole_stem(origin), MAX_STEM)
}

/// Whether the name of the file is a short form.
pub(super) fn is_too_long(origin: &Name) -> bool {
    // Each byte takes up to three characters.
    origin.as_wire().len() > MAX_STEM / 3 && whole_stem(origin).len() > MAX_STEM
}

fn whole_stem(origin: &Name) -> String {
    if origin.is_root() {
        return ROOT.to_owned();
    }
    let reverse = is_reverse(origin);
    let mut text = String::new();
    for label in origin.labels() {
        if !text.is_empty() {
            text.push('.');
        }
        let slash = classless(label, b'/').filter(|_| reverse);
        let underscore = classless(label, b'_').filter(|_| reverse);
        for (index, &byte) in label.iter().enumerate() {
            if Some(index) == slash {
                text.push('_');
            } else if Some(index) != underscore && (byte.is_ascii_alphanumeric() || b"-_*".contains(&byte)) {
                text.push(char::from(byte));
            } else {
                let _ = write!(text, "%{byte:02x}");
            }
        }
    }
    if text == ROOT { format!("%{:02x}{}", ROOT.as_bytes()[0], &ROOT[1..]) } else { text }
}

/// The kind of a file name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum FileNameKind {
    /// `ORIGIN.zone`: always a zone file.
    Usual,
    /// `ORIGIN.db`, `db.ORIGIN`, `ORIGIN` and the like: a zone file if it contains a SOA record.
    Named,
    /// A file name without a zone's name. The file may contain a zone anyway.
    Unnamed,
    /// Hidden, or a copy that an editor, a tool or this node made.
    Other,
}

/// Endings of the names of copies and of other files that appear beside zone files.
const OTHERS: [&str; 17] = [
    "orig", "deleted", "rejected", "bak", "old", "save", "tmp", "swp", "jnl", "jbk", "key", "private", "state", "rej",
    "md", "gz", "log",
];

/// The kind of a file name.
pub(super) fn form_of(path: &Path) -> FileNameKind {
    let Some(name) = path.file_name().map(|name| name.to_string_lossy()) else { return FileNameKind::Other };
    let is_hidden = name.starts_with(['.', '#']) || name.ends_with(['~', '#']) || *name == *EXTENSION;
    if is_hidden || is_other_version(&name) {
        return FileNameKind::Other;
    }
    if name.ends_with(EXTENSION) {
        return FileNameKind::Usual;
    }
    // `a.zone.orig` and `a.zone.orig.2`.
    let plain = name.trim_end_matches(|last: char| last.is_ascii_digit()).trim_end_matches('.');
    if OTHERS.iter().any(|end| plain.rsplit('.').next() == Some(end)) {
        return FileNameKind::Other;
    }
    let is_named = name.strip_prefix("db.").or(name.strip_suffix(".db")).is_some();
    let is_name =
        name.contains('.') && (!name.contains(EXTENSION) || name.ends_with(".signed")) && !name.ends_with(".txt");
    if is_named || is_name { FileNameKind::Named } else { FileNameKind::Unnamed }
}

/// The zone of a file, according to its content and its name. `None` if it has no name that zone files have.
pub fn origin_of(path: &Path) -> Option<Result<Name, OriginError>> {
    let name = path.file_name()?;
    let Some(name) = name.to_str() else {
        let shown = name.to_string_lossy();
        return shown.ends_with(EXTENSION).then(|| Err(OriginError::NotUtf8(shown.to_string())));
    };
    if is_short(path) {
        return Some(named_inside(path, name).ok_or_else(|| OriginError::ShortName(name.to_owned())));
    }
    if matches!(form_of(path), FileNameKind::Unnamed | FileNameKind::Other) {
        return None;
    }
    Some(zone_of_file(name, &head(path).unwrap_or_default(), of_stem))
}

/// The zone that a file itself names, whatever it is called.
pub fn stated_origin(path: &Path) -> Option<Name> {
    head(path).and_then(|head| soa_owner(&head))
}

/// The zone that earlier releases made of a file, from its name alone.
pub(super) fn origin_before(path: &Path) -> Option<Name> {
    let name = path.file_name()?.to_str()?;
    match form_of(path) {
        FileNameKind::Usual if !is_short(path) => of_stem(name.strip_suffix(EXTENSION)?),
        FileNameKind::Named => of_stem(name.strip_prefix("db.").or(name.strip_suffix(".db")).unwrap_or(name)),
        _ => None,
    }
}

/// The zone whose file has this name without its extension.
pub(super) fn of_stem(stem: &str) -> Option<Name> {
    if stem == ROOT {
        return Some(Name::root());
    }
    let mut name = Name::root();
    for written in stem.trim_suffix('.').rsplit('.') {
        let mut label = unescape(written)?;
        // An underscore that was written as %5f stays one.
        if let Some(at) = classless(&label, b'_').filter(|_| is_reverse(&name) && written.contains('_')) {
            label[at] = b'/';
        }
        name = name.child(&label).ok()?;
    }
    Some(name)
}

/// Whether the name of a zone file is a short form, which does not contain the zone's whole name.
pub(super) fn is_short(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str());
    name.and_then(|name| name.strip_suffix(EXTENSION)).is_some_and(short_name::is_short)
}

/// The zone with this short form, if its name is at the beginning of one of the first lines, or in `$ORIGIN` there.
fn named_inside(path: &Path, name: &str) -> Option<Name> {
    let (head, mut origin) = (head(path)?, None);
    let mut lines = head.split(|byte| *byte == b'\n');
    lines.find_map(|line| {
        let mut words = line.split(u8::is_ascii_whitespace);
        let first = words.next().filter(|word| !word.is_empty())?;
        let is_origin = first.eq_ignore_ascii_case(b"$ORIGIN");
        let word = if is_origin { words.find(|word| !word.is_empty())? } else { first };
        let zone = Name::parse(word, origin.as_ref()).ok()?;
        if is_origin {
            origin = Some(zone.clone());
        }
        (file_name(&zone) == name).then_some(zone)
    })
}

/// The position of the separator, if a label consists of digits, that separator, and digits: `0/25` or `0_25`.
fn classless(label: &[u8], separator: u8) -> Option<usize> {
    let digits = |part: &[u8]| !part.is_empty() && part.iter().all(u8::is_ascii_digit);
    label.iter().position(|&byte| byte == separator).filter(|&at| digits(&label[..at]) && digits(&label[at + 1..]))
}

fn is_reverse(name: &Name) -> bool {
    let labels: Vec<&[u8]> = name.labels().collect();
    matches!(labels[..], [.., b"in-addr" | b"ip6", b"arpa"])
}

fn unescape(label: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::with_capacity(label.len());
    let mut rest = label.as_bytes();
    while let Some((&first, tail)) = rest.split_first() {
        rest = tail;
        if first == b'%' {
            let (digits, tail) = rest.split_at_checked(2)?;
            bytes.push(u8::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()?);
            rest = tail;
        } else {
            bytes.push(first);
        }
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn origin(file: &str) -> Option<Option<String>> {
        origin_of(Path::new(file)).map(|origin| origin.ok().map(|name| name.to_string()))
    }

    #[test]
    fn names_and_files_stand_for_each_other() {
        for (name, file) in [
            ("example.org.", "example.org.zone"),
            (".", "root.zone"),
            ("root.", "%72oot.zone"),
            ("0/25.2.0.192.in-addr.arpa.", "0_25.2.0.192.in-addr.arpa.zone"),
            ("0_25.2.0.192.in-addr.arpa.", "0%5f25.2.0.192.in-addr.arpa.zone"),
            ("0-25.2.0.192.in-addr.arpa.", "0-25.2.0.192.in-addr.arpa.zone"),
            ("_tcp.example.", "_tcp.example.zone"),
            ("0/1.example.", "0%2f1.example.zone"),
            ("a\\.b.example.", "a%2eb.example.zone"),
            ("\\195\\164.example.", "%c3%a4.example.zone"),
        ] {
            let parsed: Name = name.parse().expect("a name");
            assert_eq!(file_name(&parsed), file);
            assert_eq!(origin_of(Path::new(file)), Some(Ok(parsed)), "{file}");
        }
    }

    #[test]
    fn case_and_a_final_dot_do_not_matter() {
        assert_eq!(origin("zones/Example.ORG.zone"), Some(Some("example.org.".to_owned())));
        assert_eq!(origin("example.org..zone"), Some(Some("example.org.".to_owned())));
    }

    #[test]
    fn the_names_that_other_servers_files_have_are_understood() {
        for file in
            ["corp.example.db", "db.corp.example", "corp.example", "corp.example.zone", "corp.example.zone.signed"]
        {
            assert_eq!(origin(file), Some(Some("corp.example.".to_owned())), "{file}");
        }
        for file in ["README", "Makefile", "corp-zone.txt"] {
            assert_eq!((origin(file), form_of(Path::new(file))), (None, FileNameKind::Unnamed), "{file}");
        }
    }

    #[test]
    fn copies_of_editors_and_tools_are_no_zone_files() {
        for file in [
            "a.zone~",
            ".a.zone.swp",
            ".#a.zone",
            "#a.zone#",
            ".a.zone.Xyz123",
            "4913",
            "sedAbCdEf",
            ".zone",
            "a.zone.orig",
        ] {
            assert_eq!(origin(file), None, "{file}");
        }
        for file in ["a..b.zone", "a%2.zone", "a%zz.zone"] {
            assert_eq!(origin(file), Some(None), "{file}");
        }
    }
}
