//! Files that are not master files in text form, but are often mistaken for them.
//!
//! A text in UTF-16 is refused too, because Grapevine would have to write it back in a form that other programs cannot read.
//! Its zone is recognised anyway, so that the refusal has a name.

use crate::text::is_utf16;

/// The beginning of a zone in the formats `raw` and `map` of BIND: the number of the format, then that of its version.
const BINARY: [&[u8]; 2] = [b"\0\0\0\x02\0\0\0", b"\0\0\0\x03\0\0\0"];

/// Whether BIND wrote this zone in a format of its own. It does so for secondaries, unless it is configured otherwise.
pub fn is_binary_zone(text: &[u8]) -> bool {
    BINARY.iter().any(|start| text.starts_with(start))
}

/// Why no line of this text can be read as one of a master file.
pub(super) fn foreign_form(text: &[u8]) -> Option<String> {
    let message = if is_binary_zone(text) {
        "the file is in the raw format of BIND; to write it as text: `named-compilezone -f raw -F text -o NEWFILE ORIGIN FILE`"
    } else if is_utf16(text) {
        "the file is in UTF-16 (\"Unicode\" in some programs); save it as UTF-8"
    } else {
        return None;
    };
    Some(message.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_is_no_text_is_refused_with_its_kind() {
        let raw = b"\0\0\0\x02\0\0\0\x01k(\xcdA\0\0\0\0\0\0\0\0\0\0\0Q\0\x01\0\x06\0\0\0\0\x0e\r";
        for (text, kind) in [(&raw[..], "raw format"), (b"\xff\xfe@\0 \0", "UTF-16")] {
            assert!(foreign_form(text).is_some_and(|why| why.contains(kind)), "{kind}");
        }
        assert_eq!(foreign_form("; gr\u{fc}n\n@ SOA\n".as_bytes()), None);
    }
}
