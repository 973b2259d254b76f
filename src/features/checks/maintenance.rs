//! Finds the maintenance of a name's last working address.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::observation::NameAddresses;
use crate::transaction::ZoneEffect;
use crate::zone::{Change, CheckRecord, Name, Record, RecordKey, RecordType, Zone, ZoneSet};

/// The warning about an edit whose maintenance leaves clients without a working address.
pub(super) fn loss(before: &ZoneSet, edit: &ZoneEffect<'_>) -> Option<String> {
    let (zone, names) =
        (before.get(edit.zone.origin())?, BTreeSet::from_iter(edit.changes.iter().filter_map(maintained_name)));
    names.into_iter().find_map(|name| {
        // The verdicts are those of the present zone.
        let working = |version: &Zone| {
            let addresses = NameAddresses::of(zone, version.get(name.as_wire())?);
            Some(Vec::from_iter(addresses.all().into_iter().filter(|it| addresses.works(it))))
        };
        let (before, after, name) = (working(zone)?, working(&edit.zone)?, name.display_name());
        if after.is_empty() {
            return Some(format!(
                "{} is the last working address of {name}: clients would get addresses that are down or in maintenance",
                before.first()?
            ));
        }
        let last = before.iter().find(|it| it.is_ipv4()).filter(|_| !after.iter().any(IpAddr::is_ipv4))?;
        Some(format!("{last} is the last working IPv4 address of {name}: clients without IPv6 could not reach it"))
    })
}

/// The name at which a change starts a maintenance.
fn maintained_name(change: &Change) -> Option<&Name> {
    let (Change::Add(Record { owner, rtype: RecordType::CHECK, rdata, .. })
    | Change::AddDefault(RecordKey { owner, rtype: RecordType::CHECK, rdata })) = change
    else {
        return None;
    };
    matches!(CheckRecord::from_rdata(rdata.as_wire()), Some(CheckRecord::Maintenance(_))).then_some(owner)
}
