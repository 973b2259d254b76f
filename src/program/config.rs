//! `grapevine local-config show`: the configuration that `serve` would run with.

use crate::cli::{CommandFailure, Exit, JsonArgs, print, print_json, settings};
use crate::config::Overrides;

/// Shows the configuration that `serve` would use, with the source of each value
#[derive(clap::Args, Debug)]
pub(super) struct ConfigArgs {
    #[command(flatten)]
    settings: Overrides,
    #[command(flatten)]
    json: JsonArgs,
}

pub(super) fn run(args: &ConfigArgs) -> Result<Exit, CommandFailure> {
    let text = settings::load(&args.settings)?.effective_toml();
    if args.json.json {
        let value: serde_json::Value =
            toml::from_str(&text).map_err(|error| CommandFailure::new(Exit::Internal, error))?;
        print_json(&value)?;
    } else {
        print(&text)?;
    }
    Ok(Exit::Ok)
}
