//! The lines or records of a list that are skipped because they are not DNS rules, with the reasons.

use grapevine_dns::text::plural;

/// The maximum number of lines kept.
const MAX_KEPT: usize = 100_000;
/// The maximum number of characters kept per line, and quoted in a message.
const MAX_LETTERS: usize = 200;
const SHOWN: usize = 60;

/// Whether a line was added to the rules, or why it was not.
pub(super) type LineResult = Result<(), &'static str>;

/// A skipped line or record.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OmittedLine {
    /// Its beginning. Control characters would reach users' terminals.
    pub text: String,
    /// Why it is skipped.
    pub reason: &'static str,
}

/// The skipped lines or records.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OmittedLines {
    /// Their number.
    pub count: usize,
    /// The first of them.
    pub lines: Vec<OmittedLine>,
}

impl OmittedLines {
    /// Adds a line.
    pub(super) fn add(&mut self, line: &str, reason: &'static str) {
        self.count += 1;
        if self.lines.len() < MAX_KEPT {
            let letters = line.chars().take(MAX_LETTERS);
            let text = letters.map(|letter| if letter.is_control() { '\u{fffd}' } else { letter }).collect();
            self.lines.push(OmittedLine { text, reason });
        }
    }

    /// The beginning of the first line.
    pub(super) fn example(&self) -> Option<String> {
        Some(self.lines.first()?.text.chars().take(SHOWN).collect())
    }

    /// The end of a sentence about a list. `what` is a line or a record.
    pub(super) fn told(&self, what: &str) -> String {
        let tell = |example| format!("; {} left out, such as {example}", plural(self.count, what));
        self.example().map_or(String::new(), tell)
    }
}
