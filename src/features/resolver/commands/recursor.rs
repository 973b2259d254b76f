//! The internal command that runs full recursion in a child process. See [`grapevine_io::recursion`].

use grapevine_control::cli::{CommandFailure, Exit, OrExit};
use grapevine_io::recursion;

/// Resolves queries for the node that started this process
#[derive(clap::Args, Debug)]
pub(crate) struct RecursorArgs {}

pub(crate) fn run(_: &RecursorArgs) -> Result<Exit, CommandFailure> {
    recursion::run().or_exit(Exit::Internal).map(|()| Exit::Ok)
}
