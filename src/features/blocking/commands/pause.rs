//! `grapevine pause`: blocks nothing for a while, and says until when.

use std::time::Duration;

use anyhow::bail;
use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, change_policy, print, print_json, show_policy_change};

use super::policy_zone::{GroupArg, known_group, read, zone_of_group};
use crate::blocking::change::{PAUSE, PauseRequest};
use crate::blocking::report::PauseReport;

#[derive(clap::Args, Debug)]
pub(crate) struct PauseArgs {
    /// The duration, such as 10m or 2h. Without it, lists the active pauses
    #[arg(value_name = "TIME", value_parser = read_time)]
    time: Option<Duration>,
    /// End the pause now
    #[arg(long, conflicts_with = "time")]
    end: bool,
    #[command(flatten)]
    group: GroupArg,
    /// Only for the clients that are in no group, so that bedtimes and the filters of groups stay on
    #[arg(long, conflicts_with = "group")]
    ungrouped: bool,
    #[command(flatten)]
    output: OutputArgs,
}

fn read_time(text: &str) -> anyhow::Result<Duration> {
    match humantime::parse_duration(text) {
        Ok(time) if time < Duration::from_secs(1) => {
            bail!("a pause lasts a second or longer; `grapevine pause --end` ends one")
        }
        Ok(_) if text.ends_with('M') => bail!("M stands for months: write {} for minutes", text.to_lowercase()),
        Ok(time) => Ok(time),
        Err(_) => bail!("a time has a unit, such as {}m", text.parse().unwrap_or(10_u32)),
    }
}

pub(crate) fn run(args: &PauseArgs) -> Result<Exit, CommandFailure> {
    let (client, group) = (args.output.control.client()?, args.group.group.clone());
    group.as_deref().map(zone_of_group).transpose()?;
    if args.time.is_none() && !args.end {
        let report = read(&client)?;
        group.map(|group| known_group(&report, &group)).transpose()?;
        if args.output.json.json {
            print_json(&report.active_pauses)?;
        } else {
            print(&PauseReport::message(&report.active_pauses))?;
        }
        return Ok(Exit::Ok);
    }
    let time = args.time.map(|time| format!("{}s", time.as_secs()));
    show_policy_change(
        &change_policy(&client, PAUSE.with(&PauseRequest { time, group, ungrouped: args.ungrouped }))?,
        &args.output.json,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_has_a_unit_and_lasts() {
        assert!(read_time("15").is_err_and(|advice| advice.to_string().ends_with("15m")));
        assert!(read_time("5M").is_err_and(|advice| advice.to_string().contains("write 5m")));
        assert!(
            ["0s", "0", "0m", "10ms"]
                .iter()
                .all(|none| read_time(none).is_err_and(|why| why.to_string().contains("--end")))
        );
        assert_eq!(read_time("2h").ok(), Some(Duration::from_hours(2)));
    }
}
