//! Decodes text files: UTF-8, or UTF-16 with a byte order mark, as PowerShell saves it.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};

/// Whether a text is in UTF-16.
pub fn is_utf16(bytes: &[u8]) -> bool {
    Encoding::for_bom(bytes).is_some_and(|(encoding, _)| encoding != UTF_8)
}

/// The text of a file, and whether invalid bytes were replaced by U+FFFD.
pub fn decoded(bytes: &[u8]) -> (Cow<'_, str>, bool) {
    let (text, _, is_lossy) = UTF_8.decode(bytes);
    (text, is_lossy)
}

/// The text of a file in which only comments have non-ASCII characters, so that their encoding does not matter.
pub fn text_of(bytes: &[u8]) -> String {
    decoded(bytes).0.into_owned()
}

/// The same without a copy of a large file, if it is in UTF-8 without a byte order mark.
pub fn into_text(bytes: Vec<u8>) -> String {
    match decoded(&bytes).0 {
        Cow::Borrowed(text) if text.len() == bytes.len() => String::from_utf8_lossy_owned(bytes),
        text => text.into_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_the_same_in_each_encoding() {
        let (text, marked) = ("; gr\u{fc}n\n@ SOA\n", "\u{feff}; gr\u{fc}n\n@ SOA\n");
        let wide =
            [u16::to_le_bytes, u16::to_be_bytes].map(|bytes| Vec::from_iter(marked.encode_utf16().flat_map(bytes)));
        assert!(wide.iter().all(|saved| is_utf16(saved)) && !is_utf16(marked.as_bytes()));
        for saved in wide.into_iter().chain([text.into(), marked.into()]) {
            assert_eq!([text_of(&saved), into_text(saved)], [text; 2]);
        }
        assert_eq!(decoded(b"# gr\xfcn"), ("# gr\u{fffd}n".into(), true));
    }
}
