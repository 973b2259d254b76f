//! `grapevine change list`: the history of all zones and of the cluster's configuration.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ask};
use grapevine_control::client::ControlClient;
use grapevine_dns::zone::metazone_name;

use super::log;
use crate::history::{CHANGES, ZoneChange};

/// How many changes are asked for at once.
const PAGE: usize = 200;

/// Lists all changes, newest first: zones, settings, keys, rules, tokens, users and blocking
#[derive(clap::Args, Debug)]
pub(crate) struct ChangesArgs {
    /// The number of changes to show
    #[arg(short, long, value_name = "N", default_value_t = 20)]
    number: usize,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn list(args: &ChangesArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let mut changes = Vec::<ZoneChange>::new();
    walk(&client, |change| {
        changes.push(change);
        changes.len() < args.number
    })?;
    changes.truncate(args.number);
    let text = || if changes.is_empty() { "no changes yet\n".to_owned() } else { changes.iter().map(line).collect() };
    args.json.print(&changes, text)?;
    Ok(Exit::Ok)
}

/// Goes through the changes, the newest first, as long as more are wanted.
pub(super) fn walk(
    client: &ControlClient,
    mut wants_more: impl FnMut(ZoneChange) -> bool,
) -> Result<(), CommandFailure> {
    let mut before = None;
    loop {
        let page = ask(client.send(CHANGES.call().query("limit", PAGE).maybe("before", before)))?;
        let Some(last) = page.last() else { return Ok(()) };
        before = Some(last.entry.number);
        for change in page {
            if !wants_more(change) {
                return Ok(());
            }
        }
    }
}

fn line(change: &ZoneChange) -> String {
    let of = if change.origin == metazone_name() { "the cluster".to_owned() } else { change.origin.display_name() };
    let (number, time) = (change.entry.number, log::moment(change.entry.time_ms()));
    let set = change.entry.set.as_ref().map_or_default(|set| format!(", set {set}"));
    format!("{number}  {time}  {of}  {}{set}\n", log::summary(&change.entry))
}

#[cfg(test)]
mod tests {
    use grapevine_control::cluster::LogEntry;
    use grapevine_node::inquiry::By;

    use super::*;

    #[test]
    fn zones_and_decisions_stand_in_one_list() {
        let change = |origin: &str, number, note: &str, serial| ZoneChange {
            origin: origin.parse().expect("a name"),
            is_policy: false,
            group: None,
            list: None,
            is_undo: false,
            is_undone: false,
            is_dnssec: false,
            entry: LogEntry {
                rows: Vec::new(),
                rules: Vec::new(),
                number,
                id: None,
                what: "edit".to_owned(),
                serial_before: None,
                serial,
                version: String::new(),
                incarnation: None,
                at_ms: 1_000,
                by: Some(By {
                    made_ms: 1_000,
                    via: "api".to_owned(),
                    who: "ada".to_owned(),
                    node: "ns1".to_owned(),
                    note: note.to_owned(),
                    request: None,
                    actor: String::new(),
                    count: 1,
                }),
                removed: 0,
                added: 1,
                changes: Vec::new(),
                more_changes: 1,
                kept: true,
                set: None,
            },
        };
        let cluster = change("catalog.grapevine.invalid.", 8, "dns.rotate = true", None);
        assert_eq!(
            [cluster, change("shop.example.", 7, "release 7", Some(3))].iter().map(line).collect::<String>(),
            "8  1970-01-01T00:00:01Z  the cluster  by ada on ns1, api: dns.rotate = true (-0 +1)\n\
             7  1970-01-01T00:00:01Z  shop.example.  by ada on ns1, api: release 7 (-0 +1)\n"
        );
    }
}
