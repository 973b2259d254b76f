//! `$GENERATE start-stop[/step] owner [TTL] [class] type rdata`, as in BIND.
//!
//! In owner and rdata, `$` is the number, and `${offset,width,base}` is the number plus an offset, padded with zeros to
//! a width, in base `d`, `o`, `x` or `X`, or with base `n` or `N` as hexadecimal digits from the lowest, joined by
//! dots. `$$` is a dollar sign.

use std::borrow::Cow;

use super::entry::{EntryKind, GenerateEntry};
use super::header::header;
use super::lexer::{Extent, Lexer, Token};
use super::parser::{Parser, ReadState, read_owner};
use super::rdata::{self, TextError, number};
use crate::zone::{Name, Rdata, RecordType, is_wire_at_or_below};

/// The most records that all `$GENERATE` lines of a zone may create: one for each address of a network such as
/// `10.0.0.0/8`. It protects against a typing error in the range.
pub(super) const MAX_GENERATED: usize = 1 << 24;

/// The most bytes that their owners and data may have as text: as long as a file may be.
pub(super) const MAX_GENERATED_BYTES: usize = 1 << 30;

/// The widest padding. No name is longer.
const MAX_WIDTH: usize = 255;

struct Range {
    start: u32,
    stop: u32,
    step: u32,
}

impl Parser<'_> {
    pub(super) fn generate(
        &mut self,
        place: &mut ReadState,
        extent: Extent,
        tokens: &[Token<'_>],
    ) -> Result<(), TextError> {
        let [_, range_token, owner, rest @ ..] = tokens else {
            return Err(TextError::new("$GENERATE takes a range, an owner, a type and data").or_at(tokens[0].end()));
        };
        owner.unquoted()?;
        let range = range(range_token.text).map_err(|error| error.or_at(range_token.at))?;
        let header = header(rest, tokens)?;
        if header.rtype == RecordType::SOA {
            return Err(TextError::new("$GENERATE makes no SOA").or_at(rest[header.used - 1].at));
        }
        let ([first, .., last] | [first @ last]) = &rest[header.used..] else {
            return Err(TextError::new("the data of the records is missing").or_at(rest[header.used - 1].end()));
        };
        let count = ((range.stop - range.start) / range.step) as usize + 1;
        self.generated += count;
        if self.generated > MAX_GENERATED {
            let message = format!("$GENERATE makes more than {MAX_GENERATED} records");
            return Err(TextError::new(message).or_at(range_token.at));
        }
        if first.at != last.at {
            let message = "the data is one word here; put data of several in quotes, like \"10 mail$\"";
            return Err(TextError::new(message).or_at(first.at));
        }
        let ttl = self.ttl_of(&header, None, place, extent, rest[header.used - 1].at);
        let values = without_quotes(first);
        let owner_parts = parts(owner.text).map_err(|error| error.or_at(owner.at))?;
        let value_parts = parts(&values).map_err(|error| error.or_at(first.at))?;
        // The numbers are longest at one end of the range.
        let length = |value| {
            owner_parts
                .iter()
                .chain(&value_parts)
                .map(|part| expand(std::slice::from_ref(part), value).len())
                .sum::<usize>()
        };
        self.generated_bytes =
            count.saturating_mul(length(range.start).max(length(range.stop))).saturating_add(self.generated_bytes);
        if self.generated_bytes > self.max_generated_bytes {
            let message = format!("$GENERATE makes more than {} bytes of text", self.max_generated_bytes);
            return Err(TextError::new(message).or_at(range_token.at));
        }
        let (mut records, mut repeats, mut excluded) = (Vec::new(), Vec::new(), Vec::new());
        let (mut name, mut data) = (Vec::new(), Vec::new());
        let mut next = Some(range.start);
        while let Some(value) = next.filter(|&value| value <= range.stop && self.count()) {
            next = value.checked_add(range.step);
            let text = expand(&owner_parts, value);
            read_owner(&Token { text: &text, at: owner.at, quoted: false }, &place.origin, &mut name)?;
            if !is_wire_at_or_below(&name, self.origin.as_wire()) {
                self.report_out_of_zone(place, (extent.start, extent.line), owner.at, &Name::from_valid_wire(&name));
                continue;
            }
            let text = expand(&value_parts, value);
            rdata::read_into(header.rtype, &Lexer::again(&text, 0), &place.origin, &mut data).map_err(|error| {
                let message = format!("for {value}, {:?}: {}", String::from_utf8_lossy(&text), error.message);
                TextError::new(message).or_at(first.at)
            })?;
            if self.excludes(place, extent, &name, header.rtype, &data) {
                excluded.push((Name::from_valid_wire(&name), Rdata::new(&data[..])));
                continue;
            }
            let repeated = self.add(place, (extent.start, extent.line), owner.at, &name, (header.rtype, ttl), &data);
            // The entry is only needed to change the line. It takes far more memory than the records in the zone.
            if self.entries.is_some() {
                let record = |data: Rdata| (Name::from_valid_wire(&name), data);
                match repeated {
                    None => records.push(record(Rdata::new(&data[..]))),
                    Some(known) => repeats.push(record(known)),
                }
            }
        }
        let ttl_stated = header.ttl.is_some();
        let generate = GenerateEntry { rtype: header.rtype, ttl, ttl_stated, records, repeats, excluded };
        self.push(place, extent, || EntryKind::Generate(Box::new(generate)));
        Ok(())
    }
}

/// The data as the lines that it makes contain it. In quotes, an escaped quotation mark stands for one in the line:
/// `\"\\"rack $\\"\"` makes TXT records of one string.
fn without_quotes<'a>(token: &Token<'a>) -> Cow<'a, [u8]> {
    if !token.quoted || !token.text.windows(2).any(|pair| pair == br#"\""#) {
        return Cow::Borrowed(token.text);
    }
    let (mut out, mut rest) = (Vec::with_capacity(token.text.len()), token.text.iter());
    while let Some(&byte) = rest.next() {
        match (byte, rest.as_slice().first()) {
            (b'\\', Some(b'"')) => {}
            // Other escapes stay, with the byte that they are for.
            (b'\\', Some(&next)) => {
                out.extend([byte, next]);
                rest.next();
            }
            _ => out.push(byte),
        }
    }
    Cow::Owned(out)
}

fn range(text: &[u8]) -> Result<Range, TextError> {
    let wrong = || TextError::new("a range is start-stop or start-stop/step, the start not above the stop");
    let (ends, step) = match text.iter().position(|&byte| byte == b'/') {
        Some(slash) => (&text[..slash], &text[slash + 1..]),
        None => (text, &b"1"[..]),
    };
    let dash = ends.iter().position(|&byte| byte == b'-').ok_or_else(wrong)?;
    let read = |text: &[u8]| number(text, "a range", i32::MAX as u32).map_err(|_| wrong());
    let range = Range { start: read(&ends[..dash])?, stop: read(&ends[dash + 1..])?, step: read(step)? };
    if range.start > range.stop || range.step == 0 { Err(wrong()) } else { Ok(range) }
}

/// A piece of a template.
enum Part<'a> {
    Text(&'a [u8]),
    Number { offset: i64, width: usize, base: u8 },
}

fn parts(text: &[u8]) -> Result<Vec<Part<'_>>, TextError> {
    let (mut found, mut from, mut at) = (Vec::new(), 0, 0);
    while at < text.len() {
        let (part, length) = match &text[at..] {
            [b'$', b'$', ..] => (Some(Part::Text(b"\\$")), 2),
            [b'$', b'{', tail @ ..] => {
                let close = tail.iter().position(|&byte| byte == b'}');
                let close = close.ok_or_else(|| TextError::new("${ without a closing }"))?;
                (Some(modifiers(&tail[..close])?), close + 3)
            }
            [b'$', ..] => (Some(Part::Number { offset: 0, width: 0, base: b'd' }), 1),
            // Escapes are copied, so `\$` remains a dollar sign in the name.
            [b'\\', ..] => (None, 2),
            _ => (None, 1),
        };
        if let Some(part) = part {
            found.extend([Part::Text(&text[from..at]), part]);
            from = at + length;
        }
        at += length;
    }
    found.push(Part::Text(&text[from..]));
    Ok(found)
}

/// The text between the braces: `offset[,width[,base]]`.
fn modifiers(text: &[u8]) -> Result<Part<'_>, TextError> {
    let wrong = || {
        TextError::new("a modifier is ${offset}, ${offset,width} or ${offset,width,base} with base d, o, x, X, n or N")
    };
    let mut fields = text.split(|&byte| byte == b',');
    let offset_text = fields.next().unwrap_or_default();
    let (sign, digits) = match offset_text.split_first() {
        Some((b'-', digits)) => (-1, digits),
        Some((b'+', digits)) => (1, digits),
        _ => (1, offset_text),
    };
    let offset = sign * i64::from(number(digits, "an offset", i32::MAX).map_err(|_| wrong())?);
    let width = fields.next().map_or(Ok(0), |text| number(text, "a width", MAX_WIDTH).map_err(|_| wrong()))?;
    let base = match fields.next() {
        None => b'd',
        Some([base @ (b'd' | b'o' | b'x' | b'X' | b'n' | b'N')]) => *base,
        Some(_) => return Err(wrong()),
    };
    if fields.next().is_some() { Err(wrong()) } else { Ok(Part::Number { offset, width, base }) }
}

fn expand(parts: &[Part<'_>], value: u32) -> Vec<u8> {
    let mut bytes = Vec::new();
    for part in parts {
        match part {
            Part::Text(text) => bytes.extend_from_slice(text),
            &Part::Number { offset, width, base } => {
                let value = i64::from(value) + offset;
                // Only decimal digits can express negative numbers. BIND prints their two's complement in other bases.
                let bits = value as u32;
                let written = match base {
                    b'd' => format!("{value:0width$}"),
                    b'o' => format!("{bits:0width$o}"),
                    b'x' => format!("{bits:0width$x}"),
                    b'X' => format!("{bits:0width$X}"),
                    b'n' => nibbles(bits, width),
                    _ => nibbles(bits, width).to_ascii_uppercase(),
                };
                bytes.extend_from_slice(written.as_bytes());
            }
        }
    }
    bytes
}

/// Hexadecimal digits from the lowest, joined by dots; the width counts digits and dots.
fn nibbles(value: u32, width: usize) -> String {
    let digits = format!("{value:x}");
    let padded = digits.chars().rev().chain(std::iter::repeat('0'));
    padded.flat_map(|digit| [digit, '.']).take(width.max(2 * digits.len() - 1)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expanded(text: &str, value: u32) -> String {
        String::from_utf8(expand(&parts(text.as_bytes()).expect("a good template"), value)).expect("ASCII")
    }

    #[test]
    fn escaped_quotes_are_quotes_in_the_lines() {
        let unquoted = |text: &[u8], quoted| {
            let text = without_quotes(&Token { text, at: 0, quoted }).into_owned();
            String::from_utf8(text).expect("ASCII")
        };
        assert_eq!(unquoted(br#"\"rack $ left\""#, true), r#""rack $ left""#);
        assert_eq!(unquoted(br#"\\" \$ \""#, true), r#"\\" \$ ""#);
        assert_eq!(unquoted(br#"a\"b"#, false), r#"a\"b"#);
    }

    #[test]
    fn modifiers_do_what_bind_does() {
        for (text, value, expected) in [
            ("host-$", 7, "host-7"),
            ("$.${0,3}.${-1}", 7, "7.007.6"),
            ("${16,4,x}-${0,0,X}", 171, "00bb-AB"),
            ("${0,3,o}", 8, "010"),
            ("${0,7,n}", 0x1a2b, "b.2.a.1"),
            ("${0,9,N}", 0xab, "B.A.0.0.0"),
            ("${0,0,n}", 0xab, "b.a"),
            ("a$$b\\$c", 1, "a\\$b\\$c"),
        ] {
            assert_eq!(expanded(text, value), expected, "{text}");
        }
        for text in ["${", "${x}", "${0,999}", "${0,1,q}", "${0,1,d,1}"] {
            assert!(parts(text.as_bytes()).is_err(), "{text}");
        }
    }

    #[test]
    fn a_file_generates_no_more_text_than_it_may_have() {
        let line = format!("$GENERATE 1-200000 h$ TXT \"{}\"\n", "${0,255} ".repeat(40));
        let text = format!("$TTL 60\n@ SOA a. b. 1 1 1 1 1\n@ NS a.\n{line}");
        let origin = "example.".parse().expect("a name");
        let found = crate::master::ZoneFile::parse("z", text.as_bytes(), &origin, &mut |_| Err(String::new()));
        let found = Vec::from_iter(found.expect_err("it is too long").iter().map(ToString::to_string));
        assert_eq!(found, ["z:4:11: error: $GENERATE makes more than 1073741824 bytes of text"]);
    }

    #[test]
    fn ranges_have_a_start_a_stop_and_perhaps_a_step() {
        assert!(range(b"1-10").is_ok() && range(b"0-255/5").is_ok());
        for text in ["", "1", "5-1", "1-5/0", "-1-5", "1-99999999999"] {
            assert!(range(text.as_bytes()).is_err(), "{text}");
        }
    }
}
