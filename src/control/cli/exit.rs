//! The exit codes of commands, and the message on standard error after a failure.

use std::error::Error;
use std::fmt;
use std::process::ExitCode;

use super::confirm::unconfirmed;
use super::output::eprint;
use crate::api::NEEDS_CONFIRMATION;
use crate::client::ClientError;

/// The exit codes, which scripts can rely on. They are listed in `--help` and in docs/reference/commands.md.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Exit {
    /// Done, or yes.
    Ok = 0,
    /// The answer is no, or the command could not do it: a check failed, a wait timed out, a file exists already.
    No = 1,
    /// The command line or the configuration is wrong. Nothing was done. clap uses the same code.
    Usage = 2,
    /// No daemon answers on the control socket.
    Unreachable = 3,
    /// The daemon refused the request.
    Refused = 4,
    /// An edit is stored on this node, but fewer members than requested have confirmed it in time.
    Pending = 5,
    /// An edit is stored, but another client stated different records for the same name at the same time.
    Contested = 6,
    /// An error in the program (`EX_SOFTWARE` of sysexits.h).
    Internal = 70,
}

impl Exit {
    /// The table for `--help`.
    pub const HELP: &str = "\
Exit codes:
   0  success
   1  failure, such as a failed check or a timeout
   2  invalid usage or configuration
   3  the node is unreachable
   4  the node refused the request
   5  the edit is stored, but waiting for other members timed out
   6  the edit is stored, but conflicts with a concurrent edit
  70  internal error";
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit as u8)
    }
}

/// A command that failed.
#[derive(Debug)]
pub struct CommandFailure {
    exit: Exit,
    error: anyhow::Error,
}

impl CommandFailure {
    /// A failure with this exit code.
    pub fn new(exit: Exit, error: impl Into<anyhow::Error>) -> CommandFailure {
        CommandFailure { exit, error: error.into() }
    }

    /// A failure with a complete message.
    pub fn say(exit: Exit, message: impl fmt::Display) -> CommandFailure {
        CommandFailure { exit, error: anyhow::Error::msg(message.to_string()) }
    }

    /// Its exit code.
    pub fn exit(&self) -> Exit {
        self.exit
    }

    /// Prints the message and returns the exit code.
    pub fn report(&self) -> Exit {
        eprint(&format!("grapevine: {self}\n"));
        self.exit
    }
}

impl fmt::Display for CommandFailure {
    /// The error, and on further lines each cause that the message before does not contain.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut last = self.error.to_string();
        f.write_str(&last)?;
        for cause in self.error.chain().skip(1) {
            let text = cause.to_string();
            if !last.contains(&text) {
                write!(f, "\n  cause: {text}")?;
                last = text;
            }
        }
        Ok(())
    }
}

impl From<ClientError> for CommandFailure {
    fn from(error: ClientError) -> CommandFailure {
        let exit = match &error {
            ClientError::Absent { .. }
            | ClientError::Closed { .. }
            | ClientError::Unreachable { .. }
            | ClientError::Broken { .. } => Exit::Unreachable,
            ClientError::Refused { status, .. } if *status == NEEDS_CONFIRMATION => return unconfirmed(error),
            ClientError::Refused { .. } => Exit::Refused,
            ClientError::Declined => Exit::No,
        };
        CommandFailure::new(exit, error)
    }
}

/// Turns an error into a failure with a code.
pub trait OrExit<T> {
    /// The value, or a failure that ends with `exit`.
    fn or_exit(self, exit: Exit) -> Result<T, CommandFailure>;
}

impl<T, E: Error + Send + Sync + 'static> OrExit<T> for Result<T, E> {
    fn or_exit(self, exit: Exit) -> Result<T, CommandFailure> {
        self.map_err(|error| CommandFailure::new(exit, error))
    }
}

#[cfg(test)]
mod tests {
    use std::io;

    use super::*;

    #[derive(Debug, thiserror::Error)]
    #[error("{words}")]
    struct Outer {
        words: &'static str,
        source: io::Error,
    }

    #[test]
    fn a_cause_is_told_once() {
        let text = |words| {
            CommandFailure::new(Exit::No, Outer { words, source: io::Error::other("disk on fire") }).to_string()
        };
        assert_eq!(text("cannot write"), "cannot write\n  cause: disk on fire");
        assert_eq!(text("cannot write: disk on fire"), "cannot write: disk on fire");
    }

    #[test]
    fn the_help_lists_every_code() {
        for exit in [
            Exit::Ok,
            Exit::No,
            Exit::Usage,
            Exit::Unreachable,
            Exit::Refused,
            Exit::Pending,
            Exit::Contested,
            Exit::Internal,
        ] {
            let code = format!("{:>4}  ", exit as u8);
            assert!(Exit::HELP.lines().any(|line| line.starts_with(&code)), "{exit:?}");
        }
    }
}
