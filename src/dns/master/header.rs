//! The TTL, class and type between the owner and the data of a record (RFC 1035 §5.1).

use std::net::IpAddr;

use super::lexer::Token;
use super::rdata::TextError;
use super::ttl::parse_ttl;
use crate::zone::RecordType;

/// TTL, class and type in any order that RFC 1035 §5.1 permits, and the number of their tokens.
pub(super) struct RecordHeader {
    pub(super) ttl: Option<u32>,
    pub(super) rtype: RecordType,
    pub(super) used: usize,
}

/// Reads TTL, class and type after the owner. `all` is the position for the error if the type is missing.
pub(super) fn header(rest: &[Token<'_>], all: &[Token<'_>]) -> Result<RecordHeader, TextError> {
    let (mut ttl, mut class) = (None, false);
    for (index, token) in rest.iter().enumerate() {
        let fail = |message: String| Err(TextError::new(message).or_at(token.at));
        token.unquoted()?;
        if index == 0 && is_age(token) {
            continue;
        }
        let starts_with_digit = token.text.first().is_some_and(u8::is_ascii_digit);
        if starts_with_digit && ttl.is_none() {
            let Some(value) = parse_ttl(token.text) else {
                return fail(
                    missing_type(token).unwrap_or_else(|| "a TTL is a number of seconds, or like 1h30m".to_owned()),
                );
            };
            ttl = Some(value);
        } else if let Some(number) = class_number(token.text).filter(|_| !class) {
            if number != 1 {
                return fail("only class IN is served".to_owned());
            }
            class = true;
        } else {
            let text = std::str::from_utf8(token.text).unwrap_or("\u{fffd}");
            return match text.parse::<RecordType>() {
                Ok(rtype) if rtype.is_meta() || rtype == RecordType::RESERVED => {
                    fail(format!("{rtype} is not a type for zones"))
                }
                Ok(rtype) => Ok(RecordHeader { ttl, rtype, used: index + 1 }),
                Err(_) if text.eq_ignore_ascii_case("LUA") => fail(
                    "PowerDNS's LUA records are not supported; a CHECK record replaces ifurlup and ifportup".to_owned(),
                ),
                Err(error) => fail(missing_type(token).unwrap_or_else(|| error.to_string())),
            };
        }
    }
    let at = all.last().map_or(0, Token::end);
    Err(TextError::new("the record type is missing").or_at(at))
}

/// Whether the DNS server of Windows notes here when a client last confirmed the record, such as `[AGE:3712345]`.
pub(super) fn is_age(token: &Token<'_>) -> bool {
    token.text.starts_with(b"[AGE:")
}

/// The message if the data of a record stands where its type belongs.
fn missing_type(token: &Token<'_>) -> Option<String> {
    let text = std::str::from_utf8(token.text).ok()?;
    let rtype = match text.parse() {
        Ok(IpAddr::V4(_)) => "A",
        Ok(IpAddr::V6(_)) => "AAAA",
        Err(_) if text.trim_end_matches('.').contains('.') => "its type, such as CNAME,",
        Err(_) => return None,
    };
    Some(format!("the record type is missing: write {rtype} before {text}"))
}

/// The number of a class by mnemonic or as `CLASSnnn` (RFC 3597 §5).
pub(super) fn class_number(text: &[u8]) -> Option<u16> {
    let known: [(&[u8], u16); 6] = [(b"IN", 1), (b"CS", 2), (b"CH", 3), (b"CHAOS", 3), (b"HS", 4), (b"HESIOD", 4)];
    let named = known.iter().find(|entry| entry.0.eq_ignore_ascii_case(text)).map(|entry| entry.1);
    let numbered = || {
        let (_, digits) = text.split_at_checked(5).filter(|(prefix, _)| prefix.eq_ignore_ascii_case(b"CLASS"))?;
        std::str::from_utf8(digits).ok()?.parse().ok()
    };
    named.or_else(numbered)
}
