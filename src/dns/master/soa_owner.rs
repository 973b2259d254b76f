//! Finds the name of a zone in its file, without knowing it already.

use super::header::header;
use super::lexer::Lexer;
use crate::zone::{Name, RecordType};

/// A sign in a file that its zone has another name than the file's own name says.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Contradiction {
    /// Its records are in this zone.
    Elsewhere(Name),
    /// Its records are those of a reverse zone.
    Reverse,
}

/// Why a zone with this name would not have the records that a file's author means. The text may be cut off.
pub fn contradiction(text: &[u8], zone: &Name) -> Option<Contradiction> {
    let (mut lexer, mut tokens, mut is_reverse) = (Lexer::new(text), Vec::new(), false);
    while let Some(entry) = lexer.next_entry(&mut tokens) {
        let Ok(extent) = entry else { continue };
        let first = &tokens[0];
        if !extent.indented && first.text.eq_ignore_ascii_case(b"$ORIGIN") {
            let origin = tokens.get(1).filter(|name| name.text.ends_with(b"."));
            let origin = origin.and_then(|name| Name::parse(name.text, None).ok());
            match origin.filter(|origin| !origin.is_root() && !origin.is_at_or_below(zone)) {
                Some(origin) => return Some(Contradiction::Elsewhere(origin)),
                None => continue,
            }
        }
        let rest = if extent.indented { &tokens[..] } else { &tokens[1..] };
        match header(rest, &tokens).map(|header| header.rtype) {
            // The addresses of machines have numbers as names. Services have PTR records in any zone (RFC 6763 §4.1).
            Ok(RecordType::PTR) => {
                is_reverse |= first.text.iter().all(|byte| byte.is_ascii_hexdigit() || *byte == b'.')
            }
            Ok(RecordType::SOA | RecordType::NS | RecordType::TXT | RecordType::RP | RecordType::HINFO) | Err(_) => {}
            Ok(_) => return None,
        }
    }
    let is_named_so = zone.labels().last() == Some(b"arpa");
    (is_reverse && !is_named_so).then_some(Contradiction::Reverse)
}

/// The owner of the SOA record near the beginning of a file, as a whole name: written so, or completed by `$ORIGIN`. `None`
/// if it depends on the name that the server gives to the zone, or if there is none. The text may be cut off.
pub fn soa_owner(text: &[u8]) -> Option<Name> {
    let (mut lexer, mut tokens, mut origin) = (Lexer::new(text), Vec::new(), None);
    let mut owner: Option<Name> = None;
    while let Some(entry) = lexer.next_entry(&mut tokens) {
        let Ok(extent) = entry else { continue };
        let first = &tokens[0];
        if !extent.indented && first.text.starts_with(b"$") {
            if first.text.eq_ignore_ascii_case(b"$ORIGIN") {
                origin = Name::parse(tokens.get(1)?.text, origin.as_ref()).ok();
            }
            continue;
        }
        let rest = if extent.indented { &tokens[..] } else { &tokens[1..] };
        if !extent.indented {
            owner = match first.text {
                b"@" => origin.clone(),
                name => Name::parse(name, origin.as_ref()).ok(),
            };
        }
        if header(rest, &tokens).is_ok_and(|header| header.rtype == RecordType::SOA) {
            return owner;
        }
    }
    None
}
