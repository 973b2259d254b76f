//! `grapevine zone list`: lists the zones that a node serves, or shows one of them in detail.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, TextTable, held, wrap};
use grapevine_control::cluster::{ZONES, ZoneReport};
use grapevine_dns::text::plural;
use grapevine_dns::zone::Name;
use grapevine_io::host::wall_ms;
use grapevine_node::node::ZoneStatus;

use crate::zones::handlers::ZONE;

/// How many characters of a digest are shown. They are enough to see a difference.
const DIGEST_SHOWN: usize = 12;

/// Lists the zones, or shows one in detail
#[derive(clap::Args, Debug)]
pub(crate) struct ZonesArgs {
    /// Show this zone in detail
    origin: Option<Name>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZonesArgs) -> Result<Exit, CommandFailure> {
    match &args.origin {
        Some(origin) => {
            let zone = args.control.ask(ZONE.of(origin))?;
            args.json.print(&zone, || render_one(&zone, wall_ms()))?;
        }
        None => {
            let zones = args.control.ask(ZONES)?;
            args.json.print(&zones, || render(&zones))?;
        }
    }
    Ok(Exit::Ok)
}

/// The table of zones.
pub(crate) fn render(zones: &[ZoneStatus]) -> String {
    let titles = ["ZONE", "SERIAL", "RECORDS", "DIGEST", "SAME ON", "NOTES"];
    let mut table = TextTable::new(&titles).right(&["SERIAL", "RECORDS"]);
    for zone in zones {
        table.row([
            zone.origin.to_string(),
            zone.serial.to_string(),
            zone.records.to_string(),
            zone.digest.chars().take(DIGEST_SHOWN).collect(),
            same_on(zone),
            notes(zone),
        ]);
    }
    table.render()
}

/// The number of live members with the same content, such as `5/5`.
pub(super) fn same_on(zone: &ZoneStatus) -> String {
    format!("{}/{}", zone.same_on, zone.live)
}

/// Remarks about a zone.
fn notes(zone: &ZoneStatus) -> String {
    let ZoneStatus { quarantined, shadowed, contested, drift, conflicts, .. } = *zone;
    let notes: [(bool, &str); _] = [
        (zone.private, "private"),
        (zone.signed, "signed"),
        (zone.mirrored, "mirrored"),
        (zone.provisional, "provisional: from this node's file, not replicated"),
        (zone.stale, "stale: no member was reachable for longer than its EXPIRE"),
        (
            quarantined > 0,
            &format!("not current: {quarantined} edits of other nodes cannot be applied here, see the log"),
        ),
        (shadowed > 0, &format!("{shadowed} shadowed")),
        (contested > 0, &format!("{contested} contested")),
        (drift > 0, &format!("lacks {}", plural(drift, "declared record"))),
        (conflicts > 0, &format!("{conflicts} conflicting")),
    ];
    Vec::from_iter(notes.into_iter().filter_map(|(applies, note)| applies.then_some(note))).join(", ")
}

/// The width of the labels of one zone's properties.
const LABEL: usize = 13;

fn render_one(report: &ZoneReport, now_ms: u64) -> String {
    let zone = &report.zone;
    let types: Vec<String> = report.types.iter().map(|(rtype, count)| format!("{count} {rtype}")).collect();
    let soa = report.soa;
    let mut lines = vec![
        ("zone", zone.origin.to_string()),
        ("serial", zone.serial.to_string()),
        ("records", format!("{} at {} names: {}", zone.records, report.names, types.join(", "))),
        (
            "soa",
            format!(
                "refresh {} retry {} expire {} minimum {} ttl {}",
                soa.refresh, soa.retry, soa.expire, soa.minimum, soa.ttl
            ),
        ),
        ("digest", zone.digest.clone()),
        ("version", zone.version.clone()),
        ("incarnation", zone.incarnation.clone()),
        ("same on", format!("{} live members", same_on(zone))),
    ];
    let notes = notes(zone);
    if !notes.is_empty() {
        lines.push(("notes", notes));
    }
    let mut text = String::new();
    for (label, value) in lines {
        let lines = wrap(&value, &" ".repeat(LABEL));
        text += &format!("{label:<LABEL$}{}", &lines[LABEL..]);
    }
    if let Some(file) = &report.held {
        text.push_str(&held::render(std::slice::from_ref(file), now_ms));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node_status(origin: &str) -> ZoneStatus {
        ZoneStatus {
            origin: origin.parse().expect("a name"),
            serial: 2_026_112_201,
            records: 42,
            digest: "0123456789abcdef".repeat(4),
            version: "ab".repeat(8),
            incarnation: "cd".repeat(16),
            same_on: 4,
            live: 5,
            shadowed: 1,
            contested: 0,
            drift: 0,
            conflicts: 0,
            quarantined: 0,
            ambiguous: 0,
            signed: false,
            mirrored: false,
            private: false,
            provisional: false,
            stale: false,
        }
    }

    #[test]
    fn the_table_shortens_the_digest_and_counts_the_members() {
        let quiet = ZoneStatus { shadowed: 0, same_on: 5, serial: 7, ..node_status("b.org") };
        let signed = ZoneStatus { signed: true, ..quiet.clone() };
        let mirrored = ZoneStatus { mirrored: true, ..quiet.clone() };
        let expected = "\
ZONE        SERIAL  RECORDS  DIGEST        SAME ON  NOTES
a.org.  2026112201       42  0123456789ab  4/5      1 shadowed
b.org.           7       42  0123456789ab  5/5
b.org.           7       42  0123456789ab  5/5      signed
b.org.           7       42  0123456789ab  5/5      mirrored
";
        assert_eq!(render(&[node_status("a.org"), quiet, signed, mirrored]), expected);
    }
}
