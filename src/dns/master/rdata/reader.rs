//! A cursor over the tokens of one rdata, with functions for plain values.

use std::borrow::Cow;
use std::fmt::Display;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use super::TextError;
use crate::master::char_string;
use crate::master::lexer::Token;
use crate::zone::Name;

/// The remaining tokens of an rdata.
pub(super) struct RdataReader<'a, 't> {
    tokens: &'t [Token<'a>],
    next: usize,
    origin: &'t Name,
}

impl<'a, 't> RdataReader<'a, 't> {
    pub(super) fn new(tokens: &'t [Token<'a>], origin: &'t Name) -> RdataReader<'a, 't> {
        RdataReader { tokens, next: 0, origin }
    }

    pub(super) fn peek(&self) -> Option<&Token<'a>> {
        self.tokens.get(self.next)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.next == self.tokens.len()
    }

    /// The end of the last token that was read.
    pub(super) fn previous_end(&self) -> Option<usize> {
        self.tokens.get(self.next.checked_sub(1)?).map(Token::end)
    }

    /// The next token. `what` describes it in the error if it is missing.
    pub(super) fn token(&mut self, what: &str) -> Result<Token<'a>, TextError> {
        let token = self.tokens.get(self.next).copied().ok_or_else(|| self.missing(what));
        self.next += 1;
        token
    }

    /// The error for a missing part. `what` describes it.
    pub(super) fn missing(&self, what: &str) -> TextError {
        TextError { at: self.tokens.last().map(Token::end), message: format!("{what} is missing").into() }
    }

    /// The next token if `accept` takes it.
    pub(super) fn token_if(&mut self, accept: impl FnOnce(&Token<'a>) -> bool) -> Option<Token<'a>> {
        let token = self.peek().copied().filter(|token| accept(token))?;
        self.next += 1;
        Some(token)
    }

    /// Parses the next token with `read`. An error gets the token's position.
    pub(super) fn parse<T>(
        &mut self,
        what: &str,
        read: impl FnOnce(&'a [u8]) -> Result<T, TextError>,
    ) -> Result<T, TextError> {
        let token = self.token(what)?;
        token.unquoted()?;
        read(token.text).map_err(|error| error.or_at(token.at))
    }

    /// A decimal number up to `most`.
    pub(super) fn number<T: Number>(&mut self, what: &str, most: T) -> Result<T, TextError> {
        self.parse(what, |text| number(text, what, most))
    }

    /// A name, completed by the origin, in wire form.
    pub(super) fn name(&mut self, out: &mut Vec<u8>) -> Result<(), TextError> {
        let origin = self.origin.as_wire();
        self.parse("a name", |text| {
            // A leading dollar sign is refused, as in NSD and Knot: it would look like a directive.
            if text.starts_with(b"$") {
                return Err(TextError::new(r"a name that starts with a dollar sign is written \$"));
            }
            Name::parse_onto(text, Some(origin), out).map_err(|error| TextError::new(error.to_string()))
        })
    }

    /// A string with its escapes decoded.
    pub(super) fn text(&mut self, what: &str) -> Result<Cow<'a, [u8]>, TextError> {
        let token = self.token(what)?;
        char_string::decode(token.text).map_err(|error| error.or_at(token.at))
    }

    /// A `<character-string>` with its length byte.
    pub(super) fn char_string(&mut self, out: &mut Vec<u8>) -> Result<(), TextError> {
        let at = self.peek().map(|token| token.at);
        let bytes = self.text("a string")?;
        let length = u8::try_from(bytes.len()).map_err(|_| TextError {
            at,
            message: format!("a string of {} bytes; split it into strings of at most 255", bytes.len()).into(),
        })?;
        out.push(length);
        out.extend_from_slice(&bytes);
        Ok(())
    }

    /// Decodes all remaining tokens as one text without blanks, with [`base64`] or [`hex`].
    pub(super) fn rest(&mut self, decode: fn(&[u8]) -> Result<Vec<u8>, TextError>) -> Result<Vec<u8>, TextError> {
        let rest = &self.tokens[self.next.min(self.tokens.len())..];
        self.next = self.tokens.len();
        rest.iter().try_for_each(Token::unquoted)?;
        let text = Vec::from_iter(rest.iter().flat_map(|token| token.text).copied());
        decode(&text).map_err(|error| TextError { at: rest.first().map(|token| token.at), ..error })
    }

    /// Refuses further tokens.
    pub(super) fn finish(&self) -> Result<(), TextError> {
        let Some(token) = self.peek() else { return Ok(()) };
        let message = "text is left over at the end of the record; a string with blanks needs quotes";
        Err(TextError::new(message).or_at(token.at))
    }
}

/// An unsigned integer of any width.
pub(in crate::master) trait Number: FromStr + PartialOrd + Display + Copy {}

impl<T: FromStr + PartialOrd + Display + Copy> Number for T {}

/// A decimal number up to `most`. `what` describes it in the error.
pub(in crate::master) fn number<T: Number>(text: &[u8], what: &str, most: T) -> Result<T, TextError> {
    let digits = text.iter().all(u8::is_ascii_digit).then(|| ascii(text));
    let value = digits.and_then(|digits| digits.parse::<T>().ok()).filter(|&value| value <= most);
    value.ok_or_else(|| TextError::new(format!("{what} should be a number from 0 to {most}")))
}

/// Base64 with its padding, which ends the data.
pub(super) fn base64(text: &[u8]) -> Result<Vec<u8>, TextError> {
    let wrong = |reason: String| TextError::new(format!("this is not base64: {reason}"));
    let padding = text.iter().position(|&byte| byte == b'=').map_or(&[][..], |at| &text[at..]);
    if padding.iter().any(|&byte| byte != b'=') {
        return Err(wrong("data after the padding".to_owned()));
    }
    data_encoding::BASE64.decode(text).map_err(|error| wrong(error.to_string()))
}

/// Hexadecimal digits in either case.
pub(super) fn hex(text: &[u8]) -> Result<Vec<u8>, TextError> {
    data_encoding::HEXLOWER_PERMISSIVE
        .decode(text)
        .map_err(|error| TextError::new(format!("these are not hexadecimal digits: {error}")))
}

/// ASCII text for the parsers of the standard library.
pub(super) fn ascii(text: &[u8]) -> &str {
    std::str::from_utf8(text).unwrap_or("\u{fffd}")
}

pub(super) fn push_u16(out: &mut Vec<u8>, value: u16) {
    out.extend_from_slice(&value.to_be_bytes());
}

pub(super) fn push_u32(out: &mut Vec<u8>, value: u32) {
    out.extend_from_slice(&value.to_be_bytes());
}

pub(super) fn ipv4(text: &[u8]) -> Result<Ipv4Addr, TextError> {
    ascii(text).parse().map_err(|_| TextError::new("this is not an IPv4 address; write it like 192.0.2.1"))
}

pub(super) fn ipv6(text: &[u8]) -> Result<Ipv6Addr, TextError> {
    ascii(text).parse().map_err(|_| TextError::new("this is not an IPv6 address; write it like 2001:db8::1"))
}
