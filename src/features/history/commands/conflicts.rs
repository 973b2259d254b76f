//! `grapevine conflict list` lists the conflicts from concurrent edits that a user must resolve. `zone incarnation remove` resolves
//! one between incarnations of a zone.

use std::fmt::Write;

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg};
use grapevine_control::cluster::{ContestedReport, StatedValue};
use grapevine_node::inquiry::By;

use super::blame::origin_of;
use super::log::{by, moment};
use crate::history::conflicts::{CONFLICTS, DROP_INCARNATION};
use crate::history::reports::{ConflictsReport, IncarnationReport, ShadowedReport, ZoneConflictsReport};
use crate::settings::ConfigurationConflict;

/// Lists conflicts from concurrent changes of zones and of the configuration, and how to resolve each
#[derive(clap::Args, Debug)]
pub(crate) struct ConflictsArgs {
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn list(args: &ConflictsArgs) -> Result<Exit, CommandFailure> {
    let report = args.control.ask(CONFLICTS)?;
    args.json.print(&report, || render(&report))?;
    Ok(Exit::Ok)
}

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

pub(crate) fn drop_incarnation(args: &ZoneDropArgs) -> Result<Exit, CommandFailure> {
    let dropped = args.control.ask(DROP_INCARNATION.of(&args.origin).query("incarnation", &args.incarnation))?;
    args.json.print(&dropped, || {
        format!("incarnation {} of {} is dropped here; any other nodes follow\n", dropped.incarnation, dropped.origin)
    })?;
    Ok(Exit::Ok)
}

fn render(report: &ConflictsReport) -> String {
    if report.zones.is_empty() && report.configuration.is_empty() {
        return "no conflicts\n".to_owned();
    }
    let line = |ConfigurationConflict { kind, name, why }: &ConfigurationConflict| {
        format!("{kind} {}: {why}\n", name.as_deref().unwrap_or("(name hidden)"))
    };
    let mut text: String = report.configuration.iter().map(line).collect();
    for zone in &report.zones {
        write_zone(zone, &mut text).expect("writing to a string does not fail");
    }
    text
}

fn write_zone(zone: &ZoneConflictsReport, text: &mut String) -> std::fmt::Result {
    for shadowed in &zone.shadowed {
        write_shadowed(zone, shadowed, text)?;
    }
    let more = zone.shadowed_count.saturating_sub(zone.shadowed.len());
    if more > 0 {
        writeln!(text, "{}: {more} more records are not served", zone.origin)?;
    }
    for contested in &zone.contested {
        write_contested(zone, contested, text)?;
    }
    let more = zone.contested_count.saturating_sub(zone.contested.len());
    if more > 0 {
        writeln!(text, "{}: {more} more names are contested", zone.origin)?;
    }
    if let Some(served) = &zone.served {
        writeln!(text, "{}: incarnation {} is served", zone.origin, describe(served))?;
        for other in &zone.others {
            writeln!(text, "  not served: incarnation {}", describe(other))?;
            writeln!(text, "    to see it and take records from it:  {}", other.show)?;
            if let Some(drop) = &other.drop {
                writeln!(text, "    to resolve the conflict, remove it:  {drop}")?;
            }
        }
    }
    Ok(())
}

fn write_shadowed(zone: &ZoneConflictsReport, shadowed: &ShadowedReport, text: &mut String) -> std::fmt::Result {
    writeln!(text, "{}: not served: {}", zone.origin, shadowed.record.record)?;
    writeln!(text, "    {}", origin_of(&shadowed.record))?;
    writeln!(text, "  why: {}", shadowed.why)?;
    for instead in &shadowed.instead {
        writeln!(text, "  served instead: {}", instead.record)?;
        writeln!(text, "    {}", origin_of(instead))?;
    }
    for (what, commands) in [("to keep it so", &shadowed.keep), ("to serve it instead", &shadowed.restore)] {
        for command in commands {
            writeln!(text, "  {what}:  {command}")?;
        }
    }
    Ok(())
}

fn write_contested(zone: &ZoneConflictsReport, contested: &ContestedReport, text: &mut String) -> std::fmt::Result {
    let side = |records: &[String]| if records.is_empty() { "no record".to_owned() } else { records.join("\n    ") };
    writeln!(text, "{}: {} has conflicting concurrent edits", zone.origin, contested.rrset)?;
    for StatedValue { records, written_ms, edit, keep } in &contested.values {
        writeln!(text, "  {}:\n    {}", edited_by(edit.as_ref(), *written_ms), side(records))?;
        writeln!(text, "    to keep only this:  {keep}")?;
    }
    writeln!(text, "  served now:\n    {}", side(&contested.served))?;
    writeln!(text, "    to keep it so:  {}", contested.keep)
}

fn describe(report: &IncarnationReport) -> String {
    match (report.serial, report.records) {
        (Some(serial), Some(records)) => format!("{} (serial {serial}, {records} records)", report.incarnation),
        _ => format!("{} (not arrived here yet)", report.incarnation),
    }
}

/// `2026-11-23T04:46:06Z, by alice on ns1`.
fn edited_by(edit: Option<&By>, written_ms: u64) -> String {
    edit.map_or_else(|| moment(written_ms), |edit| format!("{}, {}", moment(written_ms), by(edit)))
}

#[cfg(test)]
mod tests {
    use grapevine_control::cluster::BlamedRecord;

    use super::*;

    fn contested() -> ContestedReport {
        let value = |last: u8| StatedValue {
            records: vec![format!("x.a. 60 IN A 192.0.2.{last}")],
            written_ms: 1_000,
            edit: None,
            keep: format!("keep {last}"),
        };
        ContestedReport {
            rrset: "x.a. A".to_owned(),
            served: vec!["x.a. 60 IN A 192.0.2.1".to_owned(), "x.a. 60 IN A 192.0.2.2".to_owned()],
            values: vec![value(1), value(2)],
            keep: "keep both".to_owned(),
        }
    }

    fn record(text: &str, served: bool) -> BlamedRecord {
        let actor = "ab".repeat(16);
        let (edit, what, serial) = (None, None, Some(7));
        BlamedRecord { record: text.to_owned(), served, written_ms: 1_000, actor, count: 2, edit, what, serial }
    }

    #[test]
    fn each_conflict_comes_with_the_commands_that_settle_it() {
        let report = |id: &str, drop| IncarnationReport {
            incarnation: id.to_owned(),
            generation: 1,
            serial: Some(9),
            records: Some(3),
            show: format!("grapevine zone show a. --incarnation {id}"),
            drop,
        };
        let zone = ZoneConflictsReport {
            origin: "a.".parse().expect("a name"),
            shadowed_count: 1,
            contested_count: 1,
            contested: vec![contested()],
            shadowed: vec![ShadowedReport {
                record: record("w.a. 60 IN A 192.0.2.1", false),
                why: "because".to_owned(),
                instead: vec![record("w.a. 60 IN CNAME b.a.", true)],
                keep: vec!["keep it".to_owned()],
                restore: vec!["restore it".to_owned()],
            }],
            served: Some(report("aa", None)),
            others: vec![report("bb", Some("drop bb".to_owned()))],
        };
        let text = render(&ConflictsReport { zones: vec![zone], configuration: Vec::new() });
        for line in [
            "a.: not served: w.a. 60 IN A 192.0.2.1",
            "  served instead: w.a. 60 IN CNAME b.a.",
            "  to keep it so:  keep it",
            "  to serve it instead:  restore it",
            "a.: x.a. A has conflicting concurrent edits",
            "    to keep only this:  keep 2",
            "    to keep it so:  keep both",
            "  not served: incarnation bb (serial 9, 3 records)",
            "    to resolve the conflict, remove it:  drop bb",
        ] {
            assert!(text.lines().any(|found| found == line), "{line} is not in\n{text}");
        }
        assert_eq!(render(&ConflictsReport { zones: Vec::new(), configuration: Vec::new() }), "no conflicts\n");
    }
}
