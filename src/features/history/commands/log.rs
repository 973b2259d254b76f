//! `grapevine zone log`: shows who changed a zone, when, where and how.

use std::fmt::Write;
use std::time::{Duration, UNIX_EPOCH};

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, ask};
use grapevine_control::client::{ClientError, ControlClient};
use grapevine_control::cluster::LogEntry;
use grapevine_dns::master::printable;
use grapevine_dns::zone::Name;
use grapevine_node::inquiry::By;

use crate::history::log::ZONE_LOG;
use crate::history::reports::LogReport;

/// How many records are shown for each entry. JSON lists all of them.
const SHOWN: usize = 10;
/// How many entries are asked for at once.
const PAGE: usize = 500;

/// Lists the changes of a zone on this node, newest first
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneLogArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// The number of entries to show
    #[arg(short, long, value_name = "N", default_value_t = 20)]
    number: usize,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneLogArgs) -> Result<Exit, CommandFailure> {
    let changes = (!args.json.json).then_some(SHOWN);
    let log = ask(fetch(&args.control.client()?, &args.origin, args.number, changes))?;
    args.json.print(&log, || render(&log))?;
    Ok(Exit::Ok)
}

async fn fetch(
    client: &ControlClient,
    origin: &Name,
    number: usize,
    changes: Option<usize>,
) -> Result<LogReport, ClientError> {
    let page = async |most: usize, older_than: Option<u64>| {
        let request = ZONE_LOG.of(origin).query("limit", most.clamp(1, PAGE));
        client.send(request.maybe("older_than", older_than).maybe("changes", changes)).await
    };
    let mut log = page(number, None).await?;
    while log.more && log.entries.len() < number {
        let older_than = log.entries.last().map(|entry| entry.number);
        let page = page(number - log.entries.len(), older_than).await?;
        log.more = page.more && !page.entries.is_empty();
        log.entries.extend(page.entries);
    }
    Ok(log)
}

fn render(log: &LogReport) -> String {
    let mut text = String::new();
    for entry in &log.entries {
        write_entry(entry, &mut text).expect("writing to a string does not fail");
    }
    if log.entries.is_empty() {
        text.push_str("the history has no entries of this zone\n");
    } else if log.more {
        text.push_str("(older entries: -n N)\n");
    }
    text
}

fn write_entry(entry: &LogEntry, text: &mut String) -> std::fmt::Result {
    let gone = if entry.what == "deleted" { "deleted" } else { "-" };
    let serial = entry.serial.map_or_else(|| gone.to_owned(), |serial| serial.to_string());
    writeln!(text, "{serial}  {}  {}", moment(entry.time_ms()), summary(entry))?;
    for change in &entry.changes {
        writeln!(text, "    {change}")?;
    }
    match (entry.more_changes, entry.kept) {
        (0, _) => Ok(()),
        (_, false) if entry.what == "created" => Ok(()),
        (more, true) => writeln!(text, "    … and {more} more (--json has them all)"),
        (_, false) => writeln!(text, "    (too large to list its records)"),
    }
}

pub(super) fn summary(entry: &LogEntry) -> String {
    let what = match entry.what.as_str() {
        "edit" => "",
        "state" => "the state of a member was received",
        "switched" => "replaced",
        "begun" => "the history begins",
        other => other,
    };
    let by = entry.by.as_ref().map_or_default(by);
    let counts = match (entry.removed, entry.added) {
        (0, 0) => String::new(),
        (removed, added) => format!("(-{removed} +{added})"),
    };
    joined(&[what, &by, &counts], " ")
}

/// `by alice on ns1, api: why`.
pub(super) fn by(By { who, node, via, note, .. }: &By) -> String {
    let after = |prefix: &str, value: &str| if value.is_empty() { String::new() } else { format!("{prefix}{value}") };
    let author = joined(&[&after("by ", who), &after("on ", node)], " ");
    printable(joined(&[&author, via], ", ") + &after(": ", note))
}

/// Joins the parts that are not empty.
fn joined(parts: &[&str], separator: &str) -> String {
    Vec::from_iter(parts.iter().copied().filter(|part| !part.is_empty())).join(separator)
}

/// A time in the format of RFC 3339, in whole seconds.
pub(super) fn moment(ms: u64) -> String {
    let moment = UNIX_EPOCH + Duration::from_millis(ms.min(MAX_MS));
    humantime::format_rfc3339_seconds(moment).to_string()
}

/// The end of the year 9999, the last one in this format.
const MAX_MS: u64 = 253_402_300_799_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_tells_who_when_where_and_what() {
        let entry = LogEntry {
            rows: Vec::new(),
            rules: Vec::new(),
            id: None,
            number: 3,
            what: "edit".to_owned(),
            serial_before: Some(6),
            serial: Some(7),
            version: "ab".repeat(8),
            incarnation: None,
            at_ms: 1_000,
            by: Some(By {
                made_ms: 900,
                via: "file".to_owned(),
                who: "alice".to_owned(),
                node: "ns1".to_owned(),
                note: "example.zone".to_owned(),
                request: None,
                actor: "cd".repeat(16),
                count: 1,
            }),
            removed: 0,
            added: 12,
            changes: vec!["+www.example. 60 IN A 192.0.2.1".to_owned()],
            more_changes: 11,
            kept: true,
            set: None,
        };
        let log = LogReport { origin: "example.".parse().expect("a name"), entries: vec![entry], more: true };
        let expected = "\
7  1970-01-01T00:00:00Z  by alice on ns1, file: example.zone (-0 +12)
    +www.example. 60 IN A 192.0.2.1
    … and 11 more (--json has them all)
(older entries: -n N)
";
        assert_eq!(render(&log), expected);
    }
}
