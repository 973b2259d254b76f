//! The comment that marks the export of a view. It keeps the records from being served to all clients by accident.

use super::lexer::BOM;
use super::{Diagnostic, Level};
use crate::zone::ViewName;

const VIEW_COMMENT: &str = "; The records of the view ";

/// The line that marks a file as that of a view.
pub fn view_comment(view: &ViewName) -> String {
    format!("{VIEW_COMMENT}{view}.\n")
}

/// The view that a text names in such a line, and the number of that line.
pub fn stated_view(text: &[u8]) -> Option<(ViewName, u32)> {
    memchr::memmem::find_iter(text, VIEW_COMMENT).find_map(|at| {
        let name =
            text[at + VIEW_COMMENT.len()..].split(|byte| *byte == b'\n').next()?.trim_ascii_end().strip_suffix(b".")?;
        let is_whole_line = matches!(&text[..at], [] | [.., b'\n'] | BOM);
        let view = str::from_utf8(name).ok().filter(|_| is_whole_line)?.parse().ok()?;
        Some((view, 1 + memchr::memchr_iter(b'\n', &text[..at]).count() as u32))
    })
}

/// The error for a text that is read for all clients, if it has the comment. It does not name the view, because anonymous
/// clients can read the diagnostics of such a zone.
pub(super) fn misplaced_overlay(path: &str, text: &[u8]) -> Option<Diagnostic> {
    let (_, line) = stated_view(text)?;
    let message = "this comment says that the records belong to a view; use --view, or save the file in the view's \
                   subdirectory. To serve them to all clients, delete the comment";
    Some(Diagnostic::new(path, &[], (0, line), 0, Level::Error, message.to_owned()))
}
