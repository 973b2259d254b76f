//! Decodes text files in common encodings, and detects binary files.

use std::borrow::Cow;

/// The byte order of UTF-16 text. `None` for other encodings.
fn wide(text: &[u8]) -> Option<fn([u8; 2]) -> u16> {
    match *text {
        [0xff, 0xfe, ..] => Some(u16::from_le_bytes),
        [0xfe, 0xff, ..] => Some(u16::from_be_bytes),
        // Without a mark, every second byte of plain text is zero.
        [a, 0, b, 0, ..] if a != 0 && b != 0 => Some(u16::from_le_bytes),
        [0, a, 0, b, ..] if a != 0 && b != 0 => Some(u16::from_be_bytes),
        _ => None,
    }
}

/// Whether a text is in UTF-16, as some editors and PowerShell save it.
pub fn is_utf16(text: &[u8]) -> bool {
    wide(text).is_some()
}

/// Whether all lines of a text end in carriage returns alone, as on old Macs.
pub fn has_only_returns(text: &[u8]) -> bool {
    text.contains(&b'\r') && !text.contains(&b'\n')
}

/// Converts text to an ASCII-compatible encoding, usually UTF-8, with line feeds. It may be truncated.
pub fn legible(text: &[u8]) -> Cow<'_, [u8]> {
    if let Some(read) = wide(text) {
        let units = text.as_chunks().0.iter().copied().map(read);
        let decoded: String =
            char::decode_utf16(units).map(|unit| unit.unwrap_or(char::REPLACEMENT_CHARACTER)).collect();
        return Cow::Owned(legible(decoded.trim_start_matches('\u{feff}').as_bytes()).into_owned());
    }
    if has_only_returns(text) {
        return Cow::Owned(text.iter().map(|&byte| if byte == b'\r' { b'\n' } else { byte }).collect());
    }
    Cow::Borrowed(text)
}

/// The text of a file in which only comments have non-ASCII characters, so that their encoding does not matter.
pub fn text_of(bytes: &[u8]) -> String {
    into_text(bytes.to_vec())
}

/// The same without a copy, if the bytes are UTF-8 already.
pub fn into_text(bytes: Vec<u8>) -> String {
    let converted = match legible(&bytes) {
        Cow::Owned(converted) => Some(converted),
        Cow::Borrowed(_) => None,
    };
    let text = String::from_utf8(converted.unwrap_or(bytes));
    let mut text = text.unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
    text.drain(..text.len() - text.trim_start_matches('\u{feff}').len());
    text
}

/// The magic numbers of compressed files and archives, with their names.
const PACKED: [(&[u8], &str); 10] = [
    (b"\x1f\x8b", "gzip"),
    (b"\x1f\x9d", "compress"),
    (b"\xfd7zXZ\0", "xz"),
    (b"\x28\xb5\x2f\xfd", "zstd"),
    (b"\x04\x22\x4d\x18", "lz4"),
    (b"BZh", "bzip2"),
    (b"PK\x03\x04", "zip"),
    (b"PK\x05\x06", "zip"),
    (b"7z\xbc\xaf\x27\x1c", "7-Zip"),
    (b"Rar!\x1a\x07", "RAR"),
];
/// The offset of `ustar` in a tar archive.
const TAR: usize = 257;

/// The program that packed a file, if it is compressed or an archive.
pub fn packed_with(bytes: &[u8]) -> Option<&'static str> {
    let is_tar = || bytes.get(TAR..).is_some_and(|rest| rest.starts_with(b"ustar"));
    let packed = PACKED.iter().find(|(start, _)| bytes.starts_with(start)).map(|(_, name)| *name);
    packed.or_else(|| is_tar().then_some("tar"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_legible_however_it_was_saved() {
        let text = "; gr\u{fc}n\n@ SOA\n";
        let wide = |text: &str, bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            for text in [text.to_owned(), format!("\u{feff}{text}"), text.replace('\n', "\r")] {
                let saved = wide(&text, bytes);
                assert_eq!(*legible(&saved), *"; gr\u{fc}n\n@ SOA\n".as_bytes());
                assert!(is_utf16(&saved));
            }
        }
        assert_eq!(*legible(text.replace('\n', "\r").as_bytes()), *text.as_bytes());
        assert!(matches!(legible(text.as_bytes()), Cow::Borrowed(_)) && !is_utf16(text.as_bytes()));
        assert_eq!(text_of(format!("\u{feff}{text}").as_bytes()), text);
        assert!(text_of(b"key \"a\" { }; # gr\xfcn").starts_with("key \"a\" { }; # gr"));
    }

    #[test]
    fn packed_files_are_told_from_texts() {
        let mut tar = b"games/domains".to_vec();
        tar.resize(TAR, 0);
        tar.extend_from_slice(b"ustar\x0000");
        for (bytes, program) in [(&tar[..], "tar"), (b"PK\x03\x04\x14", "zip"), (b"\x1f\x8b\x08\0", "gzip")] {
            assert_eq!(packed_with(bytes), Some(program));
        }
        assert!(packed_with(b"# a list\nads.example\n").is_none() && packed_with(b"").is_none());
    }
}
