//! Finds the edits that take a name's last working address out of service.

use std::collections::BTreeSet;
use std::net::IpAddr;

use grapevine_control::transaction::ZoneEffect;
use grapevine_dns::observation::NameAddresses;
use grapevine_dns::zone::{Change, CheckRecord, Name, Record, RecordKey, RecordType, Zone, ZoneSet};

/// The warning about a maintenance or a removal that leaves clients only addresses that do not work.
pub(super) fn loss(before: &ZoneSet, edit: &ZoneEffect<'_>) -> Option<String> {
    let (zone, names) =
        (before.get(edit.zone.origin())?, BTreeSet::from_iter(edit.changes.iter().filter_map(reduced_name)));
    names.into_iter().find_map(|name| {
        // The verdicts are those of the present zone.
        let addresses = |version: &Zone| Some(NameAddresses::of(zone, version.get(name.as_wire())?));
        let working =
            |addresses: &NameAddresses| Vec::from_iter(addresses.all().into_iter().filter(|it| addresses.works(it)));
        let (old, new, name) = (addresses(zone)?, addresses(&edit.zone)?, name.display_name());
        let (before, after, remaining) = (working(&old), working(&new), new.all());
        if remaining.is_empty() {
            return None;
        }
        if after.is_empty() {
            return Some(format!(
                "{} is the last working address of {name}: clients would get addresses that are down or in maintenance",
                before.first()?
            ));
        }
        let is_left_out = remaining.iter().any(IpAddr::is_ipv4) && !after.iter().any(IpAddr::is_ipv4);
        let last = before.iter().find(|it| it.is_ipv4()).filter(|_| is_left_out)?;
        Some(format!("{last} is the last working IPv4 address of {name}: clients without IPv6 could not reach it"))
    })
}

/// The name at which a change starts a maintenance, or removes an address.
fn reduced_name(change: &Change) -> Option<&Name> {
    match change {
        Change::Add(Record { owner, rtype: RecordType::CHECK, rdata, .. })
        | Change::AddDefault(RecordKey { owner, rtype: RecordType::CHECK, rdata }) => {
            CheckRecord::is_maintenance(rdata.as_wire()).then_some(owner)
        }
        Change::Remove(RecordKey { owner, rtype: RecordType::A | RecordType::AAAA, .. }) => Some(owner),
        _ => None,
    }
}
