//! Substring search in names and records, of which there can be millions.

use grapevine_dns::master::rdata_to_text;
use grapevine_dns::zone::{NameEntry, RecordType};

/// A substring of a name or of rdata, in lower case.
pub(crate) struct TextSearch {
    text: String,
    /// The longest label in it, which a name must have in its wire form. Empty if that could differ from the text.
    label: String,
}

impl TextSearch {
    /// Ignores case and a trailing dot.
    pub(crate) fn new(text: &str) -> TextSearch {
        let text = text.trim().trim_end_matches('.').to_lowercase();
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_*".contains(&byte);
        let longest = text.split('.').max_by_key(|label| label.len()).unwrap_or_default();
        let label = if longest.bytes().all(is_plain) { longest.to_owned() } else { String::new() };
        TextSearch { text, label }
    }

    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.text.is_empty()
    }

    /// Whether a name contains the string.
    pub(crate) fn is_in_name(&self, entry: NameEntry<'_>) -> bool {
        let label = self.label.as_bytes();
        let may_have = label.is_empty() || entry.owner().windows(label.len()).any(|part| part == label);
        may_have && entry.name().to_string().contains(&self.text)
    }

    /// Whether a record's rdata contains it.
    pub(super) fn is_in_data(&self, rtype: RecordType, rdata: &[u8]) -> bool {
        let letters: &[u8] = match rtype {
            RecordType::A => b"0123456789.",
            RecordType::AAAA => b"0123456789abcdef:.",
            _ => &[],
        };
        let may_have = letters.is_empty() || self.text.bytes().all(|byte| letters.contains(&byte));
        may_have && rdata_to_text(rtype, rdata).to_lowercase().contains(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Rdata, Soa, ZoneBuilder};

    use super::*;

    #[test]
    fn a_text_is_found_wherever_users_see_it() {
        let root = Rdata::new([0_u8].as_slice());
        let soa =
            Soa { ttl: 60, mname: root.clone(), rname: root, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut builder = ZoneBuilder::default();
        builder.add(b"\x07a b.www\x07example\0", RecordType::A, 60, &[192, 0, 2, 10]);
        builder.add(b"\x07a b.www\x07example\0", RecordType::AAAA, 60, &[0xfd; 16]);
        let zone = builder.finish("example.".parse().expect("a name"), soa);
        let entry = zone.get(b"\x07a b.www\x07example\0").expect("it is there");
        let name = entry.name().to_string();
        for (text, is_found) in [
            ("WWW", true),
            ("www.example.", true),
            ("ww.exam", true),
            ("b\\.www", true),
            ("\\032b", true),
            ("a b", false),
            ("wwx", false),
            ("example.www", false),
        ] {
            assert_eq!(TextSearch::new(text).is_in_name(entry), is_found, "{text} in {name}");
        }
        for (text, rtype, is_found) in [
            ("0.2.10", RecordType::A, true),
            ("0.2.11", RecordType::A, false),
            ("fd", RecordType::A, false),
            ("FDFD:", RecordType::AAAA, true),
            ("www", RecordType::AAAA, false),
        ] {
            let rdata = entry.get(rtype).and_then(|rrset| rrset.rdatas().next()).expect("a record");
            assert_eq!(TextSearch::new(text).is_in_data(rtype, rdata), is_found, "{text}");
        }
    }
}
