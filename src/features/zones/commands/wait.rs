//! `grapevine zone wait`: waits until a zone fulfils a condition, for scripts that edit and continue.

use std::time::Duration;

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, parse_timeout, print, print_json, save_is_held,
};

use super::list::same_on;
use crate::zones::wait::Condition;

/// Waits until a zone meets all given conditions at once
///
/// `--converged` covers every save that was complete when the command started, on any live member. If such a file is
/// held, the command fails at once and shows the reason. `--serial` does the same, unless the serial is reached without
/// the file.
#[derive(clap::Args, Debug)]
#[command(group = clap::ArgGroup::new("condition").required(true).multiple(true).args(["converged", "serial", "live"]))]
pub(crate) struct ZoneWaitArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// Until every live member serves the same version
    #[arg(long)]
    converged: bool,
    /// Until its serial is this one or newer
    #[arg(long, value_name = "N")]
    serial: Option<u32>,
    /// Until at least this many members are alive, including this node
    #[arg(long, value_name = "N")]
    live: Option<usize>,
    /// The timeout, such as 30s or 2m
    #[arg(long, value_name = "TIME", default_value = "60s", value_parser = parse_timeout)]
    timeout: Duration,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneWaitArgs) -> Result<Exit, CommandFailure> {
    let condition = Condition { converged: args.converged, live: args.live, serial: args.serial };
    let report = args.control.ask(condition.request(&args.origin, args.timeout))?;
    if args.json.json {
        print_json(&report)?;
        return Ok(if report.reached { Exit::Ok } else { Exit::No });
    }
    if let Some(held) = report.held.first() {
        return Err(CommandFailure::say(Exit::No, save_is_held(&args.origin, held)));
    }
    let state = match &report.zone {
        Some(zone) => format!("serial {}, served by {} live members", zone.serial, same_on(zone)),
        None => "this node has no zone of that name (`grapevine zone list` lists them)".to_owned(),
    };
    if !report.reached {
        let limit = humantime::format_duration(args.timeout);
        let silent = match &report.silent[..] {
            [] => String::new(),
            names => format!("; no answer from {}", names.join(", ")),
        };
        return Err(CommandFailure::say(
            Exit::No,
            format_args!("{}: timed out after {limit}: {state}{silent}", args.origin),
        ));
    }
    print(&format!("{}: {state}\n", args.origin))?;
    Ok(Exit::Ok)
}
