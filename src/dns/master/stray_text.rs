//! Recognises lines that are not meant as records, such as comments in another style or the marks of a merge.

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
    // Git and others mark the lines of both sides with seven such letters.
    let is_mark = |token: &&Token<'_>| matches!(token.text, b"<<<<<<<" | b"|||||||" | b"=======" | b">>>>>>>");
    if let Some(token) = tokens.first().filter(is_mark) {
        return TextError::new("a merge has left both versions of some lines here: choose, and remove the marks")
            .or_at(token.at);
    }
    match comment {
        Some(token) => TextError::new("comments begin with `;`").or_at(token.at),
        None => error,
    }
}
