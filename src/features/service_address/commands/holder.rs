//! The internal command that sets service addresses in a child process. See [`grapevine_failover::address_holder`].

use grapevine_control::cli::{CommandFailure, Exit, OrExit};
use grapevine_failover::address_holder;

/// Sets the service addresses of the node that started this process
#[derive(clap::Args, Debug)]
pub(crate) struct AddressHolderArgs {
    #[arg(long)]
    worker: bool,
}

pub(crate) fn run(args: &AddressHolderArgs) -> Result<Exit, CommandFailure> {
    address_holder::run(args.worker).or_exit(Exit::Internal).map(|()| Exit::Ok)
}
