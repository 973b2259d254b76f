//! `grapevine zone diff`: shows the differences between two versions of a zone.

use crate::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg};
use crate::features::history::log::DIFF;

/// Shows the differences between two versions of a zone, record by record
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneDiffArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// The serial of the first version
    #[arg(value_name = "SERIAL")]
    from: u32,
    /// The serial of the second version [default: the served one]
    #[arg(value_name = "SERIAL")]
    to: Option<u32>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneDiffArgs) -> Result<Exit, CommandFailure> {
    let diff = args.control.ask(DIFF.of(&args.origin).query("from", args.from).maybe("to", args.to))?;
    args.json.print(&diff, || {
        format!("--- {0} {1}\n+++ {0} {2}\n{3}", diff.origin, diff.from, diff.to, lines(&diff.changes))
    })?;
    Ok(Exit::Ok)
}

pub(super) fn lines(changes: &[String]) -> String {
    changes.iter().map(|change| format!("{change}\n")).collect()
}
