//! Standard output and standard error. It is not an error if the reader is gone, as in `grapevine zone list | head -1`.

use std::fmt::Display;
use std::io::{self, ErrorKind, IsTerminal, Write};

use grapevine_io::host::simulation;
use serde::Serialize;

use super::exit::{CommandFailure, Exit};

/// Writes the text unchanged.
pub fn print(text: &str) -> Result<(), CommandFailure> {
    print_update(text).map(drop)
}

/// The same for a command that keeps running. Returns whether the reader is still there.
pub fn print_update(text: &str) -> Result<bool, CommandFailure> {
    if let Some(simulation) = simulation() {
        simulation.write_stdout(text);
        return Ok(true);
    }
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(CommandFailure::say(Exit::Internal, format_args!("cannot write to standard output: {error}")))
        }
        result => Ok(result.is_ok()),
    }
}

/// Writes the text to standard error, which may be closed.
pub fn eprint(text: &str) {
    match simulation() {
        Some(simulation) => simulation.write_stderr(text),
        None => drop(io::stderr().write_all(text.as_bytes())),
    }
}

/// Writes a warning to standard error.
pub fn warn(warning: impl Display) {
    eprint(&format!("warning: {warning}\n"));
}

/// Whether a standard stream is a terminal.
pub(super) fn is_terminal(stream: impl IsTerminal) -> bool {
    simulation().is_none() && stream.is_terminal()
}

/// Writes a value as indented JSON.
pub fn print_json(value: &impl Serialize) -> Result<(), CommandFailure> {
    let mut text = serde_json::to_string_pretty(value).map_err(|error| CommandFailure::new(Exit::Internal, error))?;
    text.push('\n');
    print(&text)
}

/// Lines are broken at this many characters, which fit any terminal.
pub const WIDTH: usize = 80;

/// A colour on a terminal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Colour {
    /// For additions and healthy states.
    Green,
    /// For warnings.
    Yellow,
}

/// The text in a colour, if standard output is a terminal and `NO_COLOR` is not set.
pub fn paint(colour: Colour, text: &str) -> String {
    let is_plain = !is_terminal(io::stdout()) || std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    match colour {
        _ if is_plain => text.to_owned(),
        Colour::Green => format!("\x1b[1;32m{text}\x1b[0m"),
        Colour::Yellow => format!("\x1b[1;33m{text}\x1b[0m"),
    }
}

/// Breaks a text between words, but not within a command between backquotes, which users copy. Each line begins with
/// `indent`.
pub fn wrap(text: &str, indent: &str) -> String {
    let (mut lines, mut line, mut in_command) = (String::new(), indent.to_owned(), false);
    let mut word = String::new();
    for part in text.split_inclusive(char::is_whitespace) {
        word.push_str(part);
        in_command ^= part.matches('`').count() % 2 == 1;
        if in_command {
            continue;
        }
        if line.len() > indent.len() && line.chars().count() + word.trim_end().chars().count() > WIDTH {
            lines.push_str(line.trim_end());
            lines.push('\n');
            line = indent.to_owned();
        }
        line.push_str(&std::mem::take(&mut word));
    }
    line.push_str(&word);
    lines.push_str(line.trim_end());
    lines.push('\n');
    lines
}
