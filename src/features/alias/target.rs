//! Resolves an ALIAS target outside the cluster's zones.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use crate::alias::{AliasEnd, TargetLook, alias_end};
use crate::cluster_state::ClusterSnapshot;
use crate::observation::OwnName;
use crate::resolver::{ResolverSlot, by_system, real_addresses};
use crate::zone::{Alias, Name, RecordType};

/// The TTL of answers that carry none, such as those of the system resolver.
const USUAL_TTL: Duration = Duration::from_secs(30);
/// How often a chain of CNAMEs may move between upstreams and the cluster's zones before it counts as a loop.
const MAX_SOURCES: usize = 8;

/// Looks up the name at which an alias of a zone leaves the cluster's zones. Its CNAMEs can lead back, or to another route.
pub(super) async fn look(
    resolver: &ResolverSlot,
    zones: &ClusterSnapshot,
    (origin, alias): &(Name, Alias),
    mut name: Name,
) -> TargetLook {
    let Some(resolver) = resolver.get() else {
        return by_system(&name).await.map_or(TargetLook::Silent, of_system);
    };
    let (is_own, mut least_ttl) = (|name: &Name| !matches!(OwnName::find(zones, name), OwnName::Outside), None);
    for _ in 0..MAX_SOURCES {
        let lookup = |rtype| real_addresses(&resolver, &name, rtype, &is_own);
        let both: [_; 2] = tokio::join!(lookup(RecordType::A), lookup(RecordType::AAAA)).into();
        least_ttl = both.iter().flatten().filter_map(|found| found.ttl).chain(least_ttl).min();
        let ttl = least_ttl.map_or(USUAL_TTL, |ttl| Duration::from_secs(ttl.into()));
        let Some(target) = both.iter().flatten().find_map(|found| found.next.clone()) else {
            return of_each_family(both.map(|found| found.map(|found| found.addresses)), ttl);
        };
        name = match alias_end(zones, origin, &Alias { target, ..alias.clone() }) {
            AliasEnd::Inside(found) => return found,
            AliasEnd::Outside(next) => next,
        };
    }
    TargetLook::Circular
}

fn of_system(found: Vec<IpAddr>) -> TargetLook {
    let (v4, v6) = found.into_iter().partition(IpAddr::is_ipv4);
    of_each_family([Some(v4), Some(v6)], USUAL_TTL)
}

/// `None` stands for a failed lookup.
fn of_each_family(found: [Option<Vec<IpAddr>>; 2], ttl: Duration) -> TargetLook {
    let found = found.map(|it| it.map(|it| it.into_iter().filter(|it| !is_nat64(it)).collect::<BTreeSet<_>>()));
    match (found.iter().flatten().all(BTreeSet::is_empty), found.iter().all(Option::is_some)) {
        (false, _) => TargetLook::Addresses(found, ttl),
        (true, true) => TargetLook::Missing,
        (true, false) => TargetLook::Silent,
    }
}

/// Whether an upstream has synthesised the address with a well-known prefix (RFC 6052 §2.1, RFC 8215).
fn is_nat64(address: &IpAddr) -> bool {
    matches!(address, IpAddr::V6(v6) if matches!(v6.segments(), [0x64, 0xff9b, 0 | 1, ..]))
}
