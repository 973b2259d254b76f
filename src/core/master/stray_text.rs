//! Recognises lines that are not meant as records, such as comments in another style or the marks of a merge.

use std::net::IpAddr;

use super::header::{class_number, header};
use super::lexer::Token;
use super::rdata::TextError;

/// The error of a line, in other words if the line is probably a comment in the style of another program.
pub(super) fn explained(error: TextError, tokens: &[Token<'_>]) -> TextError {
    let begins_comment =
        |token: &&Token<'_>| !token.quoted && (token.text.starts_with(b"#") || token.text.starts_with(b"//"));
    let comment = match tokens.first().filter(begins_comment) {
        Some(first) => Some(first),
        None => error.at.and_then(|at| tokens.iter().find(|token| token.at == at)).filter(begins_comment),
    };
    let invisible = [
        (b'\x1a', "this is the character Ctrl+Z, with which old programs end a text: remove it"),
        (b'\x1b', "this has a terminal's colour code, which nobody sees: write the line again"),
    ];
    for (byte, message) in invisible {
        if let Some(token) = tokens.iter().find(|token| token.text.contains(&byte)) {
            return TextError::new(message).or_at(token.at);
        }
    }
    // Git and others mark the lines of both sides with seven such letters.
    let is_mark = |token: &&Token<'_>| matches!(token.text, b"<<<<<<<" | b"|||||||" | b"=======" | b">>>>>>>");
    if let Some(token) = tokens.first().filter(is_mark) {
        return TextError::new("a merge has left both versions of some lines here: choose, and remove the marks")
            .or_at(token.at);
    }
    if let [address, host, ..] = tokens
        && let Some(address) = std::str::from_utf8(address.text).ok().and_then(|text| text.parse::<IpAddr>().ok())
        && let Ok(name) = std::str::from_utf8(host.text)
        && header(&tokens[1..], tokens).is_err()
        && !host.text.first().is_some_and(u8::is_ascii_digit)
        && class_number(host.text).is_none()
    {
        let rtype = if address.is_ipv4() { "A" } else { "AAAA" };
        let message = format!("this is a line of a hosts file: write {name} {rtype} {address}");
        return TextError::new(message).or_at(tokens[0].at);
    }
    if let Some(token) = tokens.first().filter(|token| token.text.starts_with(b"```")) {
        return TextError::new("this line is a Markdown code fence: remove it").or_at(token.at);
    }
    match comment {
        Some(token) => TextError::new("comments begin with `;`").or_at(token.at),
        None => error,
    }
}
