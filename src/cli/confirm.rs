//! Asks a user before a large change.

use std::io::{self, BufRead};

use super::ask;
use super::exit::{CommandFailure, Exit, OrExit};
use super::output::{eprint, is_terminal};
use crate::client::ClientError;

#[derive(clap::Args, Debug)]
pub(crate) struct ConfirmArgs {
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
}

impl ConfirmArgs {
    /// Whether the command line confirms it.
    pub(crate) fn is_given(&self) -> bool {
        self.yes
    }

    /// Whether a user can be asked.
    pub(crate) fn asks(&self) -> bool {
        !self.yes && is_terminal(io::stdin())
    }

    /// Asks on the terminal. If the answer is no, the command ends with the message `no`.
    pub(crate) fn ask(&self, question: &str, no: &str) -> Result<(), CommandFailure> {
        if self.is_accepted(question)? { Ok(()) } else { Err(CommandFailure::say(Exit::No, no)) }
    }

    /// Requires a confirmation for a consequence: `--yes`, or an answer on the terminal.
    pub(crate) fn require(&self, consequence: &str, question: &str, no: &str) -> Result<(), CommandFailure> {
        if self.yes { Ok(()) } else { self.insist(consequence, question, no) }
    }

    fn insist(&self, consequence: &str, question: &str, no: &str) -> Result<(), CommandFailure> {
        if !self.asks() {
            return Err(CommandFailure::say(Exit::Usage, format_args!("{consequence}; confirm it with --yes")));
        }
        self.ask(&format!("{consequence}.\n{question}"), no)
    }

    /// Sends a request, with whether it is confirmed. If the node refuses it with `status`, asks the user and sends it again.
    pub(crate) fn send<T>(
        &self,
        (status, question, no): (u16, &str, &str),
        request: impl AsyncFn(bool) -> Result<T, ClientError>,
    ) -> Result<T, CommandFailure> {
        match ask(async { Ok::<_, ClientError>(request(self.yes).await) })? {
            Err(ClientError::Refused { status: refusal, message }) if refusal == status => {
                self.insist(&message, question, no)?;
                ask(request(true))
            }
            result => Ok(result?),
        }
    }

    /// Asks on the terminal, and returns whether the answer is yes.
    pub(crate) fn is_accepted(&self, question: &str) -> Result<bool, CommandFailure> {
        eprint(&format!("{question} [y/N] "));
        let mut answer = String::new();
        io::stdin().lock().read_line(&mut answer).or_exit(Exit::Internal)?;
        Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
    }
}
