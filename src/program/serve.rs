//! `grapevine serve`: runs a node until it is told to stop.

use crate::cli::{CommandFailure, Exit, settings};
use crate::config::Overrides;

/// Runs a node
///
/// Without flags and without a configuration file, the node runs alone on loopback: it serves ./zones on 127.0.0.1:5300
/// and keeps its state in ./data.
#[derive(clap::Args, Debug)]
pub(super) struct ServeArgs {
    #[command(flatten)]
    settings: Overrides,
}

pub(super) fn run(args: &ServeArgs) -> Result<Exit, CommandFailure> {
    let config = settings::load(&args.settings)?;
    crate::daemon::run(config, args.settings.clone())
        .map(|()| Exit::Ok)
        .map_err(|error| CommandFailure::new(Exit::No, error))
}
