//! `grapevine version`: shows the version of this program.

use grapevine_control::cli::{CommandFailure, Exit, JsonArgs};
use serde::Serialize;

/// Shows the version of this program
#[derive(clap::Args, Debug)]
pub(super) struct VersionArgs {
    #[command(flatten)]
    json: JsonArgs,
}

#[derive(Serialize)]
struct ReleaseReport {
    version: &'static str,
    /// `null` unless this is a release build from a Git checkout.
    commit: Option<&'static str>,
}

pub(super) fn run(args: &VersionArgs) -> Result<Exit, CommandFailure> {
    let (version, commit) = (env!("CARGO_PKG_VERSION"), option_env!("GRAPEVINE_COMMIT"));
    args.json.print(&ReleaseReport { version, commit }, || {
        let commit = commit.map_or_default(|commit| format!(" ({commit})"));
        format!("grapevine {version}{commit}\n")
    })?;
    Ok(Exit::Ok)
}
