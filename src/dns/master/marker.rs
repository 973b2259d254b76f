//! The comment that names the version of a zone in a file: `; grapevine: <24 letters> <8 letters>`.
//!
//! The first word stands for the serial and the hash of the version, and the second for the node that wrote the file. Scripts
//! rewrite numbers and dates, and sometimes words, in a whole file, so the comment has none: no digits, no vowels, and none of
//! the letters of common record types.
//!
//! The marker of a private zone ends with `[private]`, so that a zone that is made from the file is private too. An export has
//! that word in a line without a version, which the first marker replaces.
//!
//! Earlier releases wrote only the first word, or `; grapevine: <serial> <16 hexadecimal digits>`. Both stay valid. In the
//! latter the serial counts for nothing, because raising the serial of a zone with `sed` changes it too.

use std::fmt;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use super::lexer::{BOM, line_end};

/// The word that begins the comment.
const KEYWORD: &str = "grapevine:";
/// The word for a private zone. Users write remarks in its place, so it is no plain word.
const PRIVATE: &str = "[private]";
/// The line that makes a zone private, in a text without a marker.
pub const PRIVATE_LINE: &str = "; grapevine: [private]";
/// The letters that stand for the hexadecimal digits, from 0 to f.
const LETTERS: &[u8; 16] = b"BCDFGHJKLMPQRVYZ";

/// The version of the zone that a file was written from. With it an edit of an older text can be merged, and does not
/// revert newer edits. Markers are equal if they name the same version.
#[derive(Clone, Copy, Eq, Debug, Serialize, Deserialize)]
pub struct Marker {
    /// The SOA serial of that version. A user may have changed it in a marker of an earlier release.
    pub serial: u32,
    /// The short hash of its version vector.
    pub version: [u8; 8],
    /// The short hash of the name of the node that wrote the file.
    pub writer: Option<[u8; 4]>,
    /// Whether the zone was private.
    #[serde(skip)]
    pub is_private: bool,
}

impl PartialEq for Marker {
    fn eq(&self, other: &Marker) -> bool {
        self.version == other.version
    }
}

impl fmt::Display for Marker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "; {KEYWORD} {}{}", encode(&self.serial.to_be_bytes()), encode(&self.version))?;
        self.writer.map_or(Ok(()), |writer| write!(f, " {}", encode(&writer)))?;
        if self.is_private { write!(f, " {PRIVATE}") } else { Ok(()) }
    }
}

impl Marker {
    /// The marker of a version, without a writer.
    pub fn new(serial: u32, version: [u8; 8]) -> Marker {
        Marker { serial, version, writer: None, is_private: false }
    }

    /// The same marker as this node writes it.
    pub fn written_by(self, node: &str) -> Marker {
        Marker { writer: blake3::hash(node.as_bytes()).as_bytes().first_chunk().copied(), ..self }
    }

    /// Whether two different nodes have written the markers.
    pub fn has_other_writer(self, other: Marker) -> bool {
        self.writer.zip(other.writer).is_some_and(|(own, other)| own != other)
    }

    /// Identifies the file that a text was copied from: one version on one node. It is stored.
    pub fn copy_id(&self) -> [u8; 8] {
        (u64::from_be_bytes(self.version) ^ u64::from(self.writer.map_or(0, u32::from_be_bytes))).to_be_bytes()
    }

    /// A text with this marker, in place of its own or else as its first line.
    pub fn put_into(self, text: &[u8]) -> Vec<u8> {
        let (range, line) = self.placed(text, Marker::find(text).map(|(_, range)| range));
        [&text[..range.start], line.as_bytes(), &text[range.end..]].concat()
    }

    /// The part of a text to replace, and its replacement. `old` is the position of the text's marker.
    pub(super) fn placed(self, text: &[u8], old: Option<Range<usize>>) -> (Range<usize>, String) {
        let start = if text.starts_with(BOM) { BOM.len() } else { 0 };
        let old = old.or_else(|| private_line(text));
        old.map_or_else(|| (start..start, format!("{self}{}", line_end(text))), |range| (range, self.to_string()))
    }

    /// Reads one line without its end; `None` if it is no marker.
    pub fn parse(line: &[u8]) -> Option<Marker> {
        Marker::read(line).map(|(marker, _)| marker)
    }

    /// The marker at the start of a line, and the rest of the line.
    fn read(line: &[u8]) -> Option<(Marker, &str)> {
        let text = after_keyword(line)?;
        let (first, after_first) = split_word(text);
        let (second, after_second) = split_word(after_first);
        if let Some([a, b, c, d, version @ ..]) = decode::<12>(first) {
            let (serial, writer) = (u32::from_be_bytes([a, b, c, d]), decode(second));
            let rest = if writer.is_some() { after_second } else { after_first };
            let after_private = rest.trim_start().strip_prefix(PRIVATE);
            let marker = Marker { serial, version, writer, is_private: after_private.is_some() };
            return Some((marker, after_private.unwrap_or(rest)));
        }
        let version = data_encoding::HEXLOWER_PERMISSIVE.decode(second.as_bytes()).ok()?;
        Some((Marker::new(first.parse::<u64>().ok()? as u32, version.try_into().ok()?), after_second))
    }

    /// The first marker of a text and its position, without the remark that a user wrote behind it.
    pub fn find(text: &[u8]) -> Option<(Marker, Range<usize>)> {
        find_line(text, Marker::read)
    }
}

/// Whether a text says that its zone is private, in its marker or in a line of its own.
pub(super) fn is_marked_private(text: &[u8]) -> bool {
    Marker::find(text).is_some_and(|(marker, _)| marker.is_private) || private_line(text).is_some()
}

/// The position of [`PRIVATE_LINE`].
fn private_line(text: &[u8]) -> Option<Range<usize>> {
    // Users type this line, so it counts without the brackets too, and in any case.
    let found = find_line(text, |line| {
        let (word, rest) = split_word(after_keyword(line)?);
        word.trim_matches(['[', ']']).eq_ignore_ascii_case("private").then_some(((), rest))
    });
    found.map(|((), range)| range)
}

/// The first line with the keyword that `read` accepts, and its position without the rest that `read` returns.
fn find_line<T>(text: &[u8], read: fn(&[u8]) -> Option<(T, &str)>) -> Option<(T, Range<usize>)> {
    let mut start = if text.starts_with(BOM) { BOM.len() } else { 0 };
    while let Some(keyword) = memchr::memmem::find(&text[start..], KEYWORD.as_bytes()) {
        start += memchr::memrchr(b'\n', &text[start..][..keyword]).map_or(0, |end| end + 1);
        let whole = text[start..].split(|&byte| byte == b'\n').next()?;
        let line = whole.trim_suffix(b"\r");
        if let Some((found, rest)) = read(line) {
            return Some((found, start..start + line.len() - rest.len()));
        }
        start += whole.len();
    }
    None
}

/// The rest of a comment that begins with the keyword.
fn after_keyword(line: &[u8]) -> Option<&str> {
    // Programs that tidy comments double the semicolon, and users write their own remarks behind the marker.
    let text = std::str::from_utf8(line).ok()?.trim_start_matches([' ', '\t']).strip_prefix(';')?;
    text.trim_start_matches([';', ' ', '\t']).strip_prefix(KEYWORD)
}

/// The first word of a text, and the rest.
fn split_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_at(text.find(char::is_whitespace).unwrap_or(text.len()))
}

fn encode(bytes: &[u8]) -> String {
    bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]).map(|digit| char::from(LETTERS[usize::from(digit)])).collect()
}

fn decode<const N: usize>(word: &str) -> Option<[u8; N]> {
    let digit = |letter: &u8| LETTERS.iter().position(|known| known.eq_ignore_ascii_case(letter));
    let bytes = word.as_bytes().chunks(2).map(|pair| Some((digit(&pair[0])? << 4 | digit(pair.get(1)?)?) as u8));
    bytes.collect::<Option<Vec<u8>>>()?.try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_marker_is_read_back_and_near_misses_are_not() {
        let marker = Marker::new(7, [0xab; 8]);
        let text = format!("$TTL 60\r\n{marker}\r\n");
        let (found, range) = Marker::find(text.as_bytes()).expect("there is one");
        assert_eq!((found.serial, found.version, range), (7, marker.version, 9..46));
        assert_eq!(Marker::find(format!("\t{}", marker.to_string().to_lowercase()).as_bytes()), Some((marker, 0..38)));
        for line in
            [format!("  ;;{marker}"), format!("{marker}   managed by Ansible"), marker.to_string().replace(": ", ":")]
        {
            assert_eq!(Marker::parse(line.as_bytes()), Some(marker), "{line}");
            let remark = line.len() - line.find("   managed").unwrap_or(line.len());
            assert_eq!(Marker::find(line.as_bytes()), Some((marker, 0..line.len() - remark)), "{line}");
        }
        for line in [
            "; grapevine: 7",
            "; grapevine: x abababababababab",
            "; grapevine: 7 abab",
            "; grapevine: BCDF",
            "x ; grapevine",
        ] {
            assert_eq!(Marker::find(line.as_bytes()), None, "{line}");
        }
        assert_eq!(Marker::find(&marker.to_string().as_bytes()[..36]), None, "a letter is missing");
    }

    #[test]
    fn the_marker_of_a_private_zone_replaces_the_line_of_an_export_and_keeps_remarks() {
        let public = Marker::new(7, [0xab; 8]).written_by("ns1");
        let private = Marker { is_private: true, ..public };
        let export = format!("$TTL 60\r\n{PRIVATE_LINE} ask Ann\r\n");
        let written = private.put_into(export.as_bytes());
        assert_eq!(written, format!("$TTL 60\r\n{public} [private] ask Ann\r\n").as_bytes());
        let opened = public.put_into(&written);
        assert_eq!(opened, format!("$TTL 60\r\n{public} ask Ann\r\n").as_bytes());
        let remark = format!("{public} private notes");
        let texts = [export.as_bytes(), &written, &opened, remark.as_bytes(), b";grapevine: Private"];
        assert_eq!(texts.map(is_marked_private), [true, true, false, false, true]);
    }

    #[test]
    fn no_script_that_raises_a_serial_changes_the_version() {
        let new = Marker::new(2_026_010_100, [0x12; 8]);
        assert!(!new.to_string().bytes().any(|byte| byte.is_ascii_digit()));
        let old = "; grapevine: 2026010100 1212121212121212";
        for line in [old, "; grapevine: 2026010101 1212121212121212", "; grapevine: 202601010101 1212121212121212"] {
            assert_eq!(Marker::parse(line.as_bytes()), Some(new), "{line}");
        }
    }

    #[test]
    fn the_golden_marker() {
        let marker = Marker::new(2_026_010_100, [0xab; 8]);
        let mut golden = crate::codec::golden::Golden::lasting("markers");
        // Files that earlier releases wrote have this form.
        let old = "; grapevine: 2026010100 abababababababab";
        assert_eq!(
            Marker::parse(old.as_bytes()).map(|old| (old.serial, old.version)),
            Some((marker.serial, marker.version))
        );
        golden.text("Marker", old);
        golden.text("Marker in letters", &marker.to_string());
        let written = marker.written_by("ns1");
        golden.text("Marker with its writer", &written.to_string());
        golden.bytes("Its copy id", &written.copy_id());
        let read = |line: String| Marker::parse(line.as_bytes()).map(|read| read.copy_id());
        assert_eq!(read(format!("{written} remark")), Some(written.copy_id()));
        assert_eq!(read(format!("{marker} remarked")), Some(marker.version));
        golden.check();
    }
}
