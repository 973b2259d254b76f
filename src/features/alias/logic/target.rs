//! Follows an alias through the cluster's own zones.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneOperation};
use grapevine_configuration::local::LocalSettings;
use grapevine_dns::net::is_public;
use grapevine_dns::observation::{MAX_HOPS, NameAddresses, OwnName, next_name};
use grapevine_dns::zone::{Alias, Name, RecordType, ViewName, Zone};

use super::TargetLookup;

/// The end of an alias chain.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AliasEnd {
    /// The cluster's zones have the result.
    Inside(TargetLookup),
    /// Other servers are authoritative for this name.
    Outside(Name),
}

/// Follows an alias of a zone through the written zones.
///
/// An alias on the way only has copies of its target's addresses, so it is passed. If it also has a health check or address
/// records, its answer counts, unless it leads into a loop.
pub fn alias_end(zones: &ClusterSnapshot, origin: &Name, alias: &Alias) -> AliasEnd {
    let (mut seen, mut name, mut first) = (BTreeSet::from([alias.owner.without_view()]), alias.target.clone(), None);
    let own = |addresses| AliasEnd::Inside(TargetLookup::Own(addresses));
    // The editors of a zone may not read the policy zones, and its clients may not read other private zones.
    let (state, private) = (zones.state(), zones.state().private());
    let is_open =
        |zone: &Zone| !private.contains(zone.origin()) || zone.origin().without_view() == origin.without_view();
    let is_readable =
        |zone: &Arc<Zone>| zone.origin() == origin || state.allows(zone, ZoneOperation::Answer) && is_open(zone);
    while seen.len() <= MAX_HOPS && seen.insert(name.clone()) {
        name = match OwnName::find(zones, origin.view().as_ref(), &name) {
            OwnName::Outside => return first.map_or(AliasEnd::Outside(name), own),
            // Queries for the target fail too.
            found if found.zone().is_some_and(|zone| zones.state().is_unavailable(zone)) => {
                return first.map_or(AliasEnd::Inside(TargetLookup::Silent), own);
            }
            OwnName::Redirected(zone, next) if is_readable(zone) => next,
            OwnName::Found(zone, entry) if is_readable(zone) => {
                let Some(next) = next_name(entry) else {
                    return own(first.unwrap_or_else(|| NameAddresses::of(zone, entry).answered()));
                };
                if first.is_none() && (entry.applied_check().is_some() || !entry.addresses().is_empty()) {
                    first = Some(NameAddresses::of(zone, entry).answered());
                }
                next
            }
            _ => return own(first.unwrap_or_default()),
        };
    }
    AliasEnd::Inside(TargetLookup::Circular)
}

/// Whether only other views give a name this private address. An upstream that queries the cluster from inside such a view returns
/// it, and an alias must not publish it.
pub fn is_of_other_view(zones: &ClusterSnapshot, view: Option<&ViewName>, name: &Name, address: IpAddr) -> bool {
    let (local, settings) = (zones.state().configuration().local(), LocalSettings::default());
    let has_it = |view: Option<&ViewName>| {
        let entry = match OwnName::follow(zones, view, name, |entry| entry.addresses().is_empty()) {
            Some(OwnName::Found(_, entry)) => Some(entry),
            _ => local.find(&settings, view, name.as_wire(), RecordType::A).records.map(|(_, entry)| entry),
        };
        entry.is_some_and(|entry| entry.addresses().contains(&address))
    };
    !is_public(address) && zones.views().names().iter().map(Some).any(has_it) && !has_it(view)
}

#[cfg(test)]
mod tests {
    use grapevine_dns::master::ZoneFile;

    use super::*;

    #[test]
    fn an_alias_is_followed_through_the_own_zones() {
        let text = "$TTL 60\n@ SOA a. b. 1 2 3 4 5\n NS a.\n@ ALIAS www\nwww CNAME host\nhost A 192.0.2.1\n AAAA 2001:db8::1\n\
            *.wild A 192.0.2.2\nself ALIAS self\none ALIAS two\ntwo ALIAS one\ntwo A 192.0.2.9\nsub NS ns.elsewhere.\n\
            old DNAME wild\naway DNAME provider.example.\ngrow DNAME x.grow\nfixed ALIAS host\n A 192.0.2.3\n\
            pool A 192.0.2.4\n A 192.0.2.5\n CHECK maintenance=192.0.2.4\n\
            lone.wild CHECK tcp:80\na.b.wild CHECK tcp:80\na.c.wild CHECK tcp:80\nb.c.wild TXT x\n";
        let origin: Name = "shop.example.".parse().expect("a name");
        let file = ZoneFile::parse("shop", text.as_bytes(), &origin, &mut |_| Err(String::new())).expect("a zone");
        let zones = grapevine_dns::zone::ZoneSet::new([Arc::new(file.zone().clone())]).into();
        let end = |target: &str| {
            let target = Name::parse(target.as_bytes(), Some(&origin)).expect("a name");
            alias_end(&zones, &origin, &Alias { owner: origin.clone(), target, ttl: 60 })
        };
        for (target, addresses) in [
            ("www", &["192.0.2.1", "2001:db8::1"][..]),
            ("x.wild", &["192.0.2.2"]),
            ("lone.wild", &["192.0.2.2"]),
            ("a.b.wild", &["192.0.2.2"]),
            ("a.c.wild", &[]),
            ("x.old", &["192.0.2.2"]),
            ("fixed", &["192.0.2.3"]),
            ("pool", &["192.0.2.5"]),
            ("missing", &[]),
            ("old", &[]),
        ] {
            let addresses = addresses.iter().map(|address| address.parse().expect("an address")).collect();
            assert_eq!(end(target), AliasEnd::Inside(TargetLookup::Own(addresses)), "{target}");
        }
        for circular in ["shop.example.", "self", "one", "a.grow"] {
            assert_eq!(end(circular), AliasEnd::Inside(TargetLookup::Circular), "{circular}");
        }
        for (target, outside) in [
            ("www.provider.example.", "www.provider.example."),
            ("www.away", "www.provider.example."),
            ("sub", "sub.shop.example."),
            ("x.sub", "x.sub.shop.example."),
        ] {
            assert_eq!(end(target), AliasEnd::Outside(outside.parse().expect("a name")));
        }
    }
}
