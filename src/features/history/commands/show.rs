//! `grapevine zone show`: prints a version of a zone as a master file.

use crate::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, ask, warn};
use crate::features::history::log::SHOW;

/// Prints a zone as a master file: the served version, an earlier one, or another incarnation
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneShowArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// The version with this serial on this node; `grapevine zone log` lists them
    #[arg(long, value_name = "SERIAL")]
    at: Option<u32>,
    /// The id of an incarnation, served or not; `grapevine conflict list` lists them
    #[arg(long, value_name = "ID", conflicts_with = "at")]
    incarnation: Option<String>,
    /// Include the DNSSEC signatures that the cluster generates (served version only). With --view, print the whole zone as its clients get it
    #[arg(long, conflicts_with_all = ["at", "incarnation"])]
    signed: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneShowArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let version = if args.signed {
        ask(client.send(SHOW.of(&args.origin).flag("signed", true)))?
    } else {
        ask(client.send(SHOW.of(&args.origin).maybe("at", args.at).maybe("incarnation", args.incarnation.as_deref())))?
    };
    version.warning.iter().for_each(warn);
    args.json.print(&version, || version.text.clone())?;
    Ok(Exit::Ok)
}
