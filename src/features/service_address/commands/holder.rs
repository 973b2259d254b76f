//! The internal command that sets service addresses in a child process. See [`crate::address_holder`].

use crate::address_holder;
use crate::cli::{CommandFailure, Exit, OrExit};

/// Sets the service addresses of the node that started this process
#[derive(clap::Args, Debug)]
pub(crate) struct AddressHolderArgs {
    #[arg(long)]
    worker: bool,
}

pub(crate) fn run(args: &AddressHolderArgs) -> Result<Exit, CommandFailure> {
    address_holder::run(args.worker).or_exit(Exit::Internal).map(|()| Exit::Ok)
}
