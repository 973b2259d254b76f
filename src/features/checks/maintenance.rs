//! Requires a confirmation for the maintenance of a name's last working address.

use std::collections::BTreeSet;
use std::net::IpAddr;

use axum::http::StatusCode;

use crate::admin::ApiError;
use crate::node::Part;
use crate::observation::NameAddresses;
use crate::zone::{Change, CheckRecord, Name, Record, RecordKey, RecordType, Zone, ZoneSet};

/// Refuses an unconfirmed edit whose maintenance leaves clients without a working address.
pub(super) fn refusal(zones: &ZoneSet, parts: &[Part]) -> Option<ApiError> {
    let loss = parts.iter().find_map(|part| match part {
        Part::Records { zone, changes, terms, .. } if !terms.accepts_loss => loss(zones.get(zone)?, changes),
        _ => None,
    })?;
    Some(ApiError::new(StatusCode::PRECONDITION_REQUIRED, format!("nothing was changed, because {loss}")))
}

fn loss(zone: &Zone, changes: &[Change]) -> Option<String> {
    let names = BTreeSet::from_iter(changes.iter().filter_map(maintained_name));
    let edited = (!names.is_empty()).then(|| zone.preview(changes))?;
    names.into_iter().find_map(|name| {
        // The verdicts are those of the present zone.
        let working = |version: &Zone| {
            let addresses = NameAddresses::of(zone, version.get(name.as_wire())?);
            Some(Vec::from_iter(addresses.all().into_iter().filter(|it| addresses.works(it))))
        };
        let (before, after, name) = (working(zone)?, working(&edited)?, name.display_name());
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
