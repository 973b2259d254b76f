//! The aliases of an adopted zone. Its former primary has transferred their addresses as A and AAAA records.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::notices::{MAX_TOLD, zone_remarks};
use crate::admin::ApiError;
use crate::alias::{AliasEnd, TargetLook, alias_end};
use crate::cluster::Cluster;
use crate::cluster_state::ClusterSnapshot;
use crate::node::{Command, Edit};
use crate::observation::{AliasObservation, AliasTarget, Observation, replace_observations};
use crate::replica::EditSource;
use crate::zone::{Alias, Change, Name, RecordType, Zone, ZoneSet, address_in, address_record};

/// The number of a zone's latest versions in which flattened aliases are looked for.
const VERSIONS_SEARCHED: usize = 200;

/// Lets the aliases of a zone that was just adopted follow their targets. Reports that, and what cannot work here.
pub(crate) async fn adopt_aliases(cluster: &Cluster, origin: &Name) -> Result<Vec<String>, ApiError> {
    let Some(zone) = cluster.zones.load().get(origin).cloned() else { return Ok(Vec::new()) };
    let alone = ZoneSet::new([zone.clone()]).into();
    let (mut observations, mut changes, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    for (addresses, Alias { owner, target, .. }) in
        zone.aliases().map(|alias| (transferred(&zone, &alone, &alias), alias))
    {
        if addresses.is_empty() {
            continue;
        }
        let listed = addresses.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(", ");
        warnings.push(format!(
            "the alias {owner} follows {target} from now on, in place of the transferred {listed}; if these \
             were meant to override it, add them again, or revert this edit with `grapevine zone undo`"
        ));
        changes.extend(addresses.iter().map(|address| Change::Remove(address_record(&owner, *address))));
        // The name keeps its addresses until the next lookup.
        let observation = Observation::Alias(AliasObservation { target, state: AliasTarget::Answers, addresses });
        observations.push(replace_observations(&owner, [], [observation]));
    }
    if warnings.len() > MAX_TOLD {
        let more = warnings.split_off(MAX_TOLD).len();
        warnings.push(format!("so do {more} more aliases; `grapevine zone log {origin}` has their addresses"));
    }
    let edits = [(observations, EditSource::observation()), (changes, EditSource::adopted_aliases())];
    for (changes, source) in edits.into_iter().filter(|(changes, _)| !changes.is_empty()) {
        let edit = Edit { zone: origin.clone(), changes, serial: None, source };
        cluster.submit(Command::Edit(edit)).await?;
    }
    warnings.extend(flattened(cluster, &zone).await?);
    let zones = cluster.zones.load();
    warnings.extend(zones.get(origin).into_iter().flat_map(|zone| zone_remarks(zone, false)));
    Ok(warnings)
}

/// The addresses beside an alias that it can have produced: they have its TTL, and are among those of a target in the same zone.
/// `alone` has only that zone, because the primary may have seen other versions of the others.
fn transferred(zone: &Zone, alone: &ClusterSnapshot, alias: &Alias) -> BTreeSet<IpAddr> {
    let end = alias_end(alone, zone.origin(), alias);
    let fits = |family: &BTreeSet<IpAddr>| match &end {
        // A health check removes some. A target without addresses may be in a child zone that has no delegation.
        AliasEnd::Inside(TargetLook::Own(all)) => all.is_empty() || family.is_subset(all),
        AliasEnd::Inside(_) => false,
        AliasEnd::Outside(_) => true,
    };
    let rrsets = zone.get(alias.owner.as_wire()).into_iter().flat_map(|entry| entry.rrsets());
    let rrsets = rrsets.filter(|rrset| rrset.ttl == alias.address_ttl());
    let families = rrsets.map(|rrset| rrset.rdatas().filter_map(|rdata| address_in(rrset.rtype, rdata)).collect());
    families.filter(fits).flatten().collect()
}

/// Warnings about the names that had an ALIAS in an earlier transfer, and only have addresses now.
async fn flattened(cluster: &Cluster, zone: &Zone) -> Result<Vec<String>, ApiError> {
    let history = cluster.read_history(Some(zone.origin()), None, VERSIONS_SEARCHED).await?;
    let removed = history.entries.iter().rev().filter_map(|(_, it)| it.delta.as_ref()).flat_map(|delta| &delta.removed);
    let is_flat =
        |owner: &Name| zone.get(owner.as_wire()).is_some_and(|it| it.alias().is_none() && !it.addresses().is_empty());
    let former = removed.filter(|record| record.rtype == RecordType::ALIAS && is_flat(&record.owner));
    let former: BTreeMap<&Name, Name> =
        former.filter_map(|record| Some((&record.owner, Name::from_wire(record.rdata.as_wire()).ok()?))).collect();
    let warning = |(owner, target)| {
        format!(
            "{owner} was an alias of {target}, and has fixed addresses now; if the primary has only flattened it, as \
             with PowerDNS's outgoing-axfr-expand-alias, replace them with an ALIAS record"
        )
    };
    Ok(former.into_iter().take(MAX_TOLD).map(warning).collect())
}
