//! `grapevine zone show`, `zone diff` and `zone rollback`: print, compare and restore the versions of a zone.

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, ask, eprint, print, print_json, warn,
};

use crate::history::log::{DIFF, ROLL_BACK, SHOW};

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

pub(crate) fn show(args: &ZoneShowArgs) -> Result<Exit, CommandFailure> {
    let call = SHOW.of(&args.origin).maybe("at", args.at).maybe("incarnation", args.incarnation.as_deref());
    let version = args.control.ask(call.flag("signed", args.signed))?;
    args.json.print(&version, || version.text.clone())?;
    Ok(Exit::Ok)
}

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

pub(crate) fn diff(args: &ZoneDiffArgs) -> Result<Exit, CommandFailure> {
    let diff = args.control.ask(DIFF.of(&args.origin).query("from", args.from).maybe("to", args.to))?;
    args.json.print(&diff, || {
        format!("--- {0} {1}\n+++ {0} {2}\n{3}", diff.origin, diff.from, diff.to, lines(&diff.changes))
    })?;
    Ok(Exit::Ok)
}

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
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn rollback(args: &ZoneRollbackArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    if !args.dry_run && args.control.confirm.asks() {
        let plan = ask(client.send(ROLL_BACK.of(&args.origin).query("serial", args.serial).flag("dry_run", true)))?;
        eprint(&lines(&plan.changes));
        if !plan.changes.is_empty() {
            args.control.confirm.ask(&format!("Make these {} changes?", plan.changes.len()), "nothing was changed")?;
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

fn lines(changes: &[String]) -> String {
    changes.iter().map(|change| format!("{change}\n")).collect()
}
