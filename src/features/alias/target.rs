//! Resolves an ALIAS target, in the cluster's own zones or externally.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use crate::alias::TargetLook;
use crate::cluster_state::ClusterSnapshot;
use crate::replica::addresses_at;
use crate::resolver::{FoundAddresses, ResolverSlot, by_system, resolved};
use crate::zone::{Alias, Name, NameEntry, RecordType, Zone, is_wire_occluded};

/// The TTL of answers that carry none: from local zones, or from the system resolver.
const USUAL_TTL: Duration = Duration::from_secs(30);

/// The end of an alias chain.
#[derive(PartialEq, Eq, Debug)]
enum AliasEnd {
    /// A name in the local zones, with these addresses.
    Own(BTreeSet<IpAddr>),
    /// A name that other servers are authoritative for.
    Outside(Name),
    Missing,
    Circular,
}

/// Looks up the target now.
pub(super) async fn look(zones: &ClusterSnapshot, resolver: &ResolverSlot, alias: &Alias) -> TargetLook {
    let name = match end_of(zones, alias) {
        AliasEnd::Own(found) => return addresses(found, USUAL_TTL),
        AliasEnd::Missing => return TargetLook::Missing,
        AliasEnd::Circular => return TargetLook::Circular,
        AliasEnd::Outside(name) => name,
    };
    let Some(resolver) = resolver.get() else {
        let found = by_system(&name).await;
        return found.map_or(TargetLook::Silent, |found| addresses(found.into_iter().collect(), USUAL_TTL));
    };
    let (v4, v6) =
        tokio::join!(resolved(&resolver, &name, RecordType::A), resolved(&resolver, &name, RecordType::AAAA));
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

/// Follows an alias through the local zones. The addresses of intermediate aliases are only copies, so their targets
/// are used.
fn end_of(zones: &ClusterSnapshot, alias: &Alias) -> AliasEnd {
    let (mut seen, mut name) = (BTreeSet::from([alias.owner.clone()]), alias.target.clone());
    while seen.insert(name.clone()) {
        let is_own = |zone: &&std::sync::Arc<Zone>| !zone.is_hidden() && !is_wire_occluded(zone, name.as_wire());
        let Some(zone) = zones.find(name.as_wire()).filter(is_own) else { return AliasEnd::Outside(name) };
        // Editors of other zones may not read the policy zones.
        let is_readable = !zones.state().is_restricted(zone) || zone.get(alias.owner.as_wire()).is_some();
        let Some(node) = entry(zone, &name).filter(|_| is_readable) else { return AliasEnd::Missing };
        let cname = || Name::from_wire(node.get(RecordType::CNAME)?.rdatas().next()?).ok();
        match node.alias().map(|alias| alias.target).or_else(cname) {
            Some(next) => name = next,
            None => return AliasEnd::Own(addresses_at(node)),
        }
    }
    AliasEnd::Circular
}

/// The records of a name, or of the wildcard that matches it.
fn entry<'z>(zone: &'z Zone, name: &Name) -> Option<NameEntry<'z>> {
    zone.get(name.as_wire()).or_else(|| {
        let mut above = name.parent()?;
        while zone.get(above.as_wire()).is_none() {
            above = above.parent()?;
        }
        zone.get(above.child(b"*").ok()?.as_wire())
    })
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::master::ZoneFile;

    #[test]
    fn an_alias_is_followed_through_the_own_zones() {
        let text = "$TTL 60\n@ SOA a. b. 1 2 3 4 5\n NS a.\n@ ALIAS www\nwww CNAME host\nhost A 192.0.2.1\n AAAA 2001:db8::1\n\
            *.wild A 192.0.2.2\nself ALIAS self\none ALIAS two\ntwo ALIAS one\ntwo A 192.0.2.9\nsub NS ns.elsewhere.\n";
        let origin: Name = "shop.example.".parse().expect("a name");
        let file = ZoneFile::parse("shop", text.as_bytes(), &origin, &mut |_| Err(String::new())).expect("a zone");
        let zones = crate::zone::ZoneSet::new([Arc::new(file.zone().clone())]).into();
        let end = |target: &str| {
            let alias = Alias { owner: origin.clone(), target: target.parse().expect("a name"), ttl: 60 };
            end_of(&zones, &alias)
        };
        let own = |addresses: &[&str]| {
            AliasEnd::Own(addresses.iter().map(|address| address.parse().expect("an address")).collect())
        };
        assert_eq!(end("www.shop.example."), own(&["192.0.2.1", "2001:db8::1"]));
        assert_eq!(end("x.wild.shop.example."), own(&["192.0.2.2"]));
        assert_eq!(end("missing.shop.example."), AliasEnd::Missing);
        for circular in ["shop.example.", "self.shop.example.", "one.shop.example."] {
            assert_eq!(end(circular), AliasEnd::Circular, "{circular}");
        }
        for outside in ["www.provider.example.", "x.sub.shop.example."] {
            assert_eq!(end(outside), AliasEnd::Outside(outside.parse().expect("a name")));
        }
    }
}
