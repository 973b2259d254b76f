//! `grapevine serve`: runs a node until it is told to stop. `grapevine local-config show` prints its configuration.

use grapevine_control::cli::{CommandFailure, Exit, JsonArgs, OrExit, print, print_json, settings};
use grapevine_control::config::Overrides;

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
    crate::run(settings::load(&args.settings)?).map(|()| Exit::Ok).map_err(|error| CommandFailure::new(Exit::No, error))
}

/// Shows the configuration that `serve` would use, with the source of each value
#[derive(clap::Args, Debug)]
pub(super) struct ConfigArgs {
    #[command(flatten)]
    settings: Overrides,
    #[command(flatten)]
    json: JsonArgs,
}

pub(super) fn show_config(args: &ConfigArgs) -> Result<Exit, CommandFailure> {
    let text = settings::load(&args.settings)?.effective_toml();
    if args.json.json {
        print_json(&toml::from_str::<serde_json::Value>(&text).or_exit(Exit::Internal)?)?;
    } else {
        print(&text)?;
    }
    Ok(Exit::Ok)
}
