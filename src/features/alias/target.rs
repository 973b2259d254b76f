//! Resolves an ALIAS target outside the cluster's zones.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use crate::alias::TargetLook;
use crate::resolver::{FoundAddresses, ResolverSlot, by_system, resolved};
use crate::zone::{Name, RecordType};

/// The TTL of answers that carry none, such as those of the system resolver.
const USUAL_TTL: Duration = Duration::from_secs(30);

/// Looks up a name now.
pub(super) async fn look(resolver: &ResolverSlot, name: &Name) -> TargetLook {
    let Some(resolver) = resolver.get() else {
        let found = by_system(name).await;
        return found.map_or(TargetLook::Silent, |found| addresses(found.into_iter().collect(), USUAL_TTL));
    };
    let (v4, v6) = tokio::join!(resolved(&resolver, name, RecordType::A), resolved(&resolver, name, RecordType::AAAA));
    let is_empty = |found: &Option<FoundAddresses>| found.as_ref().is_some_and(|found| found.addresses.is_empty());
    match [&v4, &v6] {
        [None, None] => return TargetLook::Silent,
        both if both.into_iter().all(is_empty) => return TargetLook::Missing,
        _ => {}
    }
    let ttl = [&v4, &v6].into_iter().flatten().filter_map(|found| found.ttl).min();
    let ttl = ttl.map_or(USUAL_TTL, |ttl| Duration::from_secs(ttl.into()));
    TargetLook::Addresses([v4, v6].map(|found| found.map(|found| found.addresses.into_iter().collect())), ttl)
}

fn addresses(found: BTreeSet<IpAddr>, ttl: Duration) -> TargetLook {
    if found.is_empty() {
        return TargetLook::Missing;
    }
    let (v4, v6) = found.into_iter().partition(IpAddr::is_ipv4);
    TargetLook::Addresses([Some(v4), Some(v6)], ttl)
}
