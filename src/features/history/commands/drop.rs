//! `grapevine zone incarnation remove`: resolves a conflict between incarnations of a zone by dropping one that is not served.

use crate::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg};
use crate::features::history::conflicts::DROP_INCARNATION;

/// Removes an incarnation that is not served from every node
///
/// First copy the records that you want to keep: `grapevine zone show ORIGIN --incarnation ID` prints them.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneDropArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// The incarnation's id, or a unique prefix of it; `grapevine conflict list` lists them
    incarnation: String,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneDropArgs) -> Result<Exit, CommandFailure> {
    let dropped = args.control.ask(DROP_INCARNATION.of(&args.origin).query("incarnation", &args.incarnation))?;
    args.json.print(&dropped, || {
        format!("incarnation {} of {} is dropped here; the other nodes follow\n", dropped.incarnation, dropped.origin)
    })?;
    Ok(Exit::Ok)
}
