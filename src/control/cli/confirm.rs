//! Asks a user before a change that has no effect, or causes a loss.

use std::fmt::Display;
use std::io::{self, BufRead};

use super::exit::{CommandFailure, Exit};
use super::output::{eprint, is_terminal};
use crate::client::Consent;

/// The option that confirms a change in advance.
#[derive(clap::Args, Debug, Default)]
pub struct ConfirmArgs {
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
}

impl ConfirmArgs {
    /// Whether the command line confirms it.
    pub fn is_given(&self) -> bool {
        self.yes
    }

    /// Whether a user can be asked.
    pub fn asks(&self) -> bool {
        !self.yes && is_terminal(io::stdin())
    }

    /// Asks on the terminal. If the answer is no, the command ends with the message `no`.
    pub fn ask(&self, question: &str, no: &str) -> Result<(), CommandFailure> {
        is_accepted(question).ok_or_else(|| CommandFailure::say(Exit::No, no))
    }

    /// Requires a confirmation for a consequence: `--yes`, or an answer on the terminal.
    pub fn require(&self, consequence: &str, question: &str, no: &str) -> Result<(), CommandFailure> {
        match self.asks() {
            true => self.ask(&format!("{consequence}.\n{question}"), no),
            false => self.yes.ok_or_else(|| unconfirmed(consequence)),
        }
    }

    /// How the questions of the node are answered.
    pub(super) fn consent(&self) -> Consent {
        match (self.yes, self.asks()) {
            (true, _) => Consent::Given,
            (false, true) => Consent::Ask(|reason| is_accepted(&format!("{reason}.\nContinue anyway?"))),
            (false, false) => Consent::Withheld,
        }
    }
}

/// The failure of a script that has not confirmed a consequence.
pub(super) fn unconfirmed(consequence: impl Display) -> CommandFailure {
    CommandFailure::say(Exit::Usage, format_args!("{consequence}; confirm it with --yes"))
}

/// Asks on the terminal, and returns whether the answer is yes.
fn is_accepted(question: &str) -> bool {
    eprint(&format!("{question} [y/N] "));
    let mut answer = String::new();
    io::stdin().lock().read_line(&mut answer).is_ok() && matches!(answer.trim(), "y" | "Y" | "yes")
}
