//! The aliases of an adopted zone. Its former primary has transferred their addresses as A and AAAA records.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::api::ApiError;
use grapevine_control::cluster::Cluster;
use grapevine_dns::observation::{AliasObservation, AliasTarget, Observation, replace_observations};
use grapevine_dns::zone::{Alias, Change, Name, RecordType, Zone, ZoneSet, address_in, address_record};
use grapevine_node::node::{Command, Edit};
use grapevine_replication::EditSource;
use tokio::time::timeout;

use super::notices::{MAX_TOLD, zone_remarks};
use super::state::AliasFeature;
use super::target::TargetResolver;
use crate::alias::logic::{AliasEnd, TargetLookup, alias_end};

/// The number of a zone's latest versions in which flattened aliases are looked for.
const VERSIONS_SEARCHED: usize = 200;
/// How long an adoption waits for the lookups of targets.
const LOOKUP_TIME: Duration = Duration::from_secs(3);

/// Lets the aliases of a zone that was just adopted follow their targets. Reports that, and what cannot work here.
pub(crate) async fn adopt_aliases(feature: &AliasFeature, origin: &Name) -> Result<Vec<String>, ApiError> {
    let cluster = &feature.cluster;
    let Some(zone) = cluster.zones.load().get(origin).cloned() else { return Ok(Vec::new()) };
    let (alone, all) = (ZoneSet::new([zone.clone()]).into(), Arc::clone(&cluster.zones.load()));
    let resolver = TargetResolver::new(feature.resolver.clone(), feature.answers.clone());
    let aliases = zone.aliases().map(|alias| (transferred(&zone, &alone, &alias), (origin.clone(), alias)));
    let aliases = Vec::from_iter(aliases.filter(|(addresses, _)| !addresses.is_empty()));
    let present = join_all(aliases.iter().map(|(_, alias)| present_addresses(&resolver, &all, alias))).await;
    let (mut observations, mut changes, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    for ((addresses, (_, Alias { owner, target, .. })), present) in aliases.into_iter().zip(present) {
        let is_override = |address: &IpAddr| {
            present[usize::from(address.is_ipv6())].as_ref().is_some_and(|present| present.is_disjoint(&addresses))
        };
        let (kept, addresses): (BTreeSet<IpAddr>, _) = addresses.iter().copied().partition(is_override);
        warnings.extend(kept.first().map(|address| {
            format!(
                "{target} does not have the address {address}, so that stays and overrides the alias {owner}; if it is \
                 only outdated, remove it with `grapevine record remove`"
            )
        }));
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

/// The IPv4 and the IPv6 addresses that the target of an alias has now, where they are known.
async fn present_addresses(
    resolver: &TargetResolver,
    zones: &ClusterSnapshot,
    alias: &(Name, Alias),
) -> [Option<BTreeSet<IpAddr>>; 2] {
    let found = match alias_end(zones, &alias.0, &alias.1) {
        AliasEnd::Inside(found) => Ok(found),
        AliasEnd::Outside(name) => timeout(LOOKUP_TIME, resolver.look(zones, alias, name)).await,
    };
    match found {
        Ok(TargetLookup::Addresses(found, _)) => found,
        Ok(TargetLookup::Own(all)) if !all.is_empty() => {
            [true, false].map(|is_v4| Some(all.iter().copied().filter(|it| it.is_ipv4() == is_v4).collect()))
        }
        _ => [None, None],
    }
}

/// The addresses beside an alias that it can have produced: they have its TTL, and are among those of a target in the same zone.
/// `alone` has only that zone, because the primary may have seen other versions of the others.
fn transferred(zone: &Zone, alone: &ClusterSnapshot, alias: &Alias) -> BTreeSet<IpAddr> {
    let end = alias_end(alone, zone.origin(), alias);
    let fits = |family: &BTreeSet<IpAddr>| match &end {
        // A health check removes some. A target without addresses may be in a child zone that has no delegation.
        AliasEnd::Inside(TargetLookup::Own(all)) => all.is_empty() || family.is_subset(all),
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
