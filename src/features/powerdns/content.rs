//! Rdata as PowerDNS parses and prints it. Terraform compares the strings.

use grapevine_dns::master::{RdataTextError, parse_rdata, rdata_to_text};
use grapevine_dns::zone::rdata::{Field, shape};
use grapevine_dns::zone::{Name, Rdata, RecordType};

/// The maximum length of a character-string (RFC 1035 §3.3).
const MAX_STRING: usize = 255;

/// Why the content of a record is invalid, in the words of PowerDNS where it has any.
#[derive(Debug, thiserror::Error)]
pub(super) enum ContentError {
    #[error("{}", .0.message)]
    Syntax(RdataTextError),
    #[error("Not in expected format (a name lacks the dot at its end)")]
    RelativeName,
    #[error("Data field in DNS should start with quote (\") at position 0")]
    Unquoted,
    #[error("it ends with a backslash")]
    TrailingBackslash,
}

/// The rdata as PowerDNS prints it. It differs from zone file syntax only in spelling.
pub(super) fn content_text(rtype: RecordType, rdata: &[u8]) -> String {
    let text = rdata_to_text(rtype, rdata);
    if text.starts_with(r"\#") {
        return text;
    }
    let is_hex = |field: &Field| matches!(field, Field::Hex | Field::Groups64);
    match rtype {
        RecordType::SVCB | RecordType::HTTPS => without_quotes(text, " alpn=\""),
        // The salt. The hash after it is in capitals there too.
        RecordType::NSEC3 | RecordType::NSEC3PARAM => each_word(&text, |index, word| match index {
            3 => word.to_ascii_lowercase(),
            _ => word.to_owned(),
        }),
        RecordType::LOC => each_word(&text, |_, word| match word.strip_suffix('m') {
            Some(metres) if !metres.contains('.') => format!("{metres}.00m"),
            _ => word.to_owned(),
        }),
        RecordType::CERT => each_word(&text, |index, word| match (index, rdata) {
            (0, [high, low, ..]) => u16::from_be_bytes([*high, *low]).to_string(),
            _ => word.to_owned(),
        }),
        RecordType::NID | RecordType::L64 => text.to_ascii_uppercase(),
        // The other fields of these types are numbers.
        _ if shape(rtype).iter().any(is_hex) => text.to_ascii_lowercase(),
        _ => text,
    }
}

/// Removes the quotes around the value after `key` if it needs none.
fn without_quotes(text: String, key: &str) -> String {
    let value = text.split_once(key).and_then(|(before, rest)| Some((before, rest.split_once('"')?)));
    match value {
        Some((before, (value, after))) if !value.contains([' ', '\\', ';', '(', ')']) => {
            format!("{before}{}{value}{after}", key.trim_end_matches('"'))
        }
        _ => text,
    }
}

fn each_word(text: &str, change: impl Fn(usize, &str) -> String) -> String {
    text.split(' ').enumerate().map(|(index, word)| change(index, word)).collect::<Vec<_>>().join(" ")
}

/// Parses rdata in which all names are fully qualified.
pub(super) fn read_content(rtype: RecordType, content: &str) -> Result<Rdata, ContentError> {
    let mut text = with_short_strings(rtype, content)?;
    // A zone file would split unquoted text at spaces and parentheses, and clients would join the parts without them.
    if is_text(rtype)
        && content.contains([' ', '\t', '(', ')'])
        && !content.starts_with('"')
        && !content.starts_with("\\#")
    {
        text = with_short_strings(rtype, &format!("\"{}\"", content.replace("\\\"", "\"").replace('"', "\\\"")))?;
    }
    let read = |origin: Name| parse_rdata(rtype, &text, &origin).map_err(ContentError::Syntax);
    let rdata = read(Name::root())?;
    // A relative name depends on the origin.
    match read("elsewhere.".parse().expect("a name")) {
        Ok(other) if other == rdata => Ok(rdata),
        _ => Err(ContentError::RelativeName),
    }
}

fn is_text(rtype: RecordType) -> bool {
    matches!(rtype, RecordType::TXT | RecordType::SPF)
}

/// Splits quoted strings that are too long for one, as PowerDNS does: DKIM keys are sent unsplit. In a zone file, a
/// semicolon outside a string would begin a comment.
pub(super) fn with_short_strings(rtype: RecordType, content: &str) -> Result<String, ContentError> {
    let (mut text, mut bytes, mut is_quoted) = (String::new(), 0, false);
    let mut rest = content.chars();
    while let Some(char) = rest.next() {
        match char {
            '"' => (is_quoted, bytes) = (!is_quoted, 0),
            ';' if !is_quoted => return Err(ContentError::Unquoted),
            _ => {
                bytes += char.len_utf8();
                if is_quoted && bytes > MAX_STRING && is_text(rtype) {
                    text.push_str("\" \"");
                    bytes = char.len_utf8();
                }
            }
        }
        text.push(char);
        if char == '\\' {
            // `\"`, or `\` and three digits.
            let next = rest.next().ok_or(ContentError::TrailingBackslash)?;
            text.push(next);
            if next.is_ascii_digit() {
                text.extend(rest.by_ref().take(2));
            }
        }
    }
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_data_of_a_record_is_one_record_with_whole_names() {
        let read = |rtype, content: &str| {
            read_content(rtype, content).map(|rdata| rdata_to_text(rtype, rdata.as_wire())).map_err(|_| ())
        };
        let long = "\\\"x".repeat(200);
        let split = format!("\"{}\\\"\" \"{}\"", &long[..3 * 127], &long[3 * 127 + 2..]);
        for (rtype, content, expected) in [
            (RecordType::A, "192.0.2.9", Ok("192.0.2.9")),
            (RecordType::A, "192.0.2.9\nevil.example. 300 IN A 192.0.2.66", Err(())),
            (RecordType::CNAME, "mail.example.net.", Ok("mail.example.net.")),
            (RecordType::CNAME, "mail.example.net", Err(())),
            (RecordType::TXT, "\"v=spf1 ; -all\"", Ok("\"v=spf1 ; -all\"")),
            (RecordType::TXT, "v=spf1 ; -all", Err(())),
            (RecordType::TXT, "v=spf1 -all", Ok("\"v=spf1 -all\"")),
            (RecordType::TXT, r#"say "hi" now"#, Ok(r#""say \"hi\" now""#)),
            (RecordType::TXT, "a(b)", Ok("\"a(b)\"")),
            (RecordType::SPF, &format!("\"{long}\""), Ok(split.as_str())),
            (RecordType::TXT, &format!("\"{long}\""), Ok(split.as_str())),
            (RecordType::TXT, "\"x\\", Err(())),
        ] {
            assert_eq!(read(rtype, content), expected.map(ToOwned::to_owned), "{content}");
        }
    }

    #[test]
    fn data_is_printed_as_powerdns_prints_it() {
        for (rtype, text) in [
            (RecordType::DS, "12345 13 2 aabbccddeeff00112233445566778899aabbccddeeff00112233445566778899"),
            (RecordType::TLSA, "3 1 1 aabbccddeeff00112233445566778899aabbccddeeff00112233445566778899"),
            (RecordType::SSHFP, "4 2 aabbccddeeff00112233445566778899aabbccddeeff00112233445566778899"),
            (RecordType::HTTPS, "1 . alpn=h3,h2 port=8443 ipv4hint=192.0.2.1,192.0.2.2"),
            (RecordType::HTTPS, "1 . alpn=h2"),
            (RecordType::SVCB, "0 www.example.net."),
            (RecordType::LOC, "51 56 0.123 N 5 54 0.000 E 4.00m 1.00m 10000.00m 10.00m"),
            (RecordType::CAA, "0 issue \"ca.example.net\""),
            (RecordType::CERT, "1 0 0 AQID"),
            (RecordType::NID, "10 0014:4FFF:FF20:EE64"),
            (RecordType::NSEC3PARAM, "1 0 0 ab"),
            (RecordType::MX, "10 mail.example.net."),
        ] {
            let rdata = read_content(rtype, text).unwrap_or_else(|why| panic!("{rtype} {text}: {why}"));
            assert_eq!(content_text(rtype, rdata.as_wire()), text, "{rtype}");
        }
    }
}
