//! `grapevine zone rollback`: restores an earlier version of a zone with a new edit.

use super::diff::lines;
use crate::cli::{
    CommandFailure, ConfirmArgs, ControlArgs, Exit, JsonArgs, ZoneArg, ask, eprint, print, print_json, warn,
};
use crate::features::history::log::ROLL_BACK;

/// Reverts a zone to the version with an earlier serial
///
/// The rollback is a new edit: it increments the serial, replicates to all nodes, and can itself be rolled back. The
/// command prints the changes, and asks for confirmation on a terminal.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneRollbackArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// The serial of the version to restore; `grapevine zone log` lists them
    serial: u32,
    /// Show the changes without making them
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirm: ConfirmArgs,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneRollbackArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    if !args.dry_run && args.confirm.asks() {
        let plan = ask(client.send(ROLL_BACK.of(&args.origin).query("serial", args.serial).flag("dry_run", true)))?;
        eprint(&lines(&plan.changes));
        if !plan.changes.is_empty() {
            args.confirm.ask(&format!("Make these {} changes?", plan.changes.len()), "nothing was changed")?;
        }
    }
    let done = ask(client.send(ROLL_BACK.of(&args.origin).query("serial", args.serial).flag("dry_run", args.dry_run)))?;
    if args.json.json {
        print_json(&done)?;
        return Ok(Exit::Ok);
    }
    done.warnings.iter().for_each(warn);
    let outcome = match done.serial {
        Some(serial) if !done.warnings.is_empty() => {
            format!("{} is rolled back to serial {}, with warnings; its serial is now {serial}", done.origin, done.to)
        }
        Some(serial) => format!("{} is as it was at serial {}; its serial is now {serial}", done.origin, done.to),
        None if done.changes.is_empty() && done.warnings.is_empty() => {
            format!("{} is the same as at serial {}: nothing to change", done.origin, done.to)
        }
        None => format!("nothing was changed: {} stays at serial {}", done.origin, done.from),
    };
    print(&format!("{}{outcome}\n", lines(&done.changes)))?;
    Ok(Exit::Ok)
}
