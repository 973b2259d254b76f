//! Reverse names that are made from the addresses in the node's zones, as PTR records in a zone of their own.
//!
//! An edit changes as many of them as it changes addresses, because versions of a zone share what is equal.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneOperation};
use grapevine_dns::net::reverse_name;
use grapevine_dns::zone::{Name, NameEntry, Rdata, RecordType, RrsetBuf, Soa, WILDCARD, Zone, ZoneSet, address_record};

/// The TTL of the records. It is the same on all nodes, whatever the TTLs of the addresses are.
pub(super) const TTL: u32 = 300;

/// The names that have an address in some zones.
#[derive(Debug)]
pub struct ReverseNames {
    /// The versions that they were made from.
    zones: ZoneSet,
    names: Zone,
}

/// Names that may have got or lost an address.
type Touched = BTreeMap<IpAddr, BTreeSet<Name>>;

impl Default for ReverseNames {
    fn default() -> ReverseNames {
        let root = Rdata::new([0].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: TTL, mname, rname, serial: 0, refresh: 0, retry: 0, expire: 0, minimum: TTL };
        ReverseNames { zones: ZoneSet::default(), names: Zone::new("arpa.".parse().expect("a name"), soa, 0) }
    }
}

impl ReverseNames {
    /// Follows the zones to these versions. Policy zones do not count: their addresses belong to other names.
    pub fn update(&mut self, zones: &ClusterSnapshot) {
        // Only written addresses count: a server keeps its name while it fails a health check.
        let written = zones.allowing(ZoneOperation::Answer).map(|zone| zone.derived_from().unwrap_or(zone));
        let new = ZoneSet::new(written.cloned());
        let (mut touched, mut whole) = (Touched::new(), Vec::new());
        for zone in new.iter() {
            match self.zones.get(zone.origin()) {
                Some(old) if Arc::ptr_eq(old, zone) => {}
                Some(old) => {
                    let differing = old.differing(zone).flat_map(|(before, after)| [before, after]);
                    differing.flatten().for_each(|node| touch(node, &mut touched));
                }
                None => whole.push(zone),
            }
        }
        whole.extend(self.zones.iter().filter(|old| new.get(old.origin()).is_none()));
        // A zone hides the names of the zone above it, which appear again without it.
        let parents: BTreeSet<Name> = whole.iter().filter_map(|zone| zone.origin().parent()).collect();
        let above: BTreeMap<&Name, &Arc<Zone>> =
            parents.iter().filter_map(|parent| new.find(parent.as_wire())).map(|zone| (zone.origin(), zone)).collect();
        whole
            .into_iter()
            .chain(above.into_values())
            .flat_map(|zone| zone.iter())
            .for_each(|node| touch(node, &mut touched));
        self.zones = new;
        for (address, names) in touched {
            self.set(address, names);
        }
    }

    /// The zone with the PTR records.
    pub fn zone(&self) -> Arc<Zone> {
        Arc::new(self.names.clone())
    }

    /// Adds or removes names of an address, as the zones have them now.
    fn set(&mut self, address: IpAddr, touched: BTreeSet<Name>) {
        let owner = reverse_name(address);
        let known = self.names.rrset(&owner, RecordType::PTR);
        let mut names: BTreeSet<Rdata> = known.into_iter().flat_map(|ptr| ptr.rdatas().map(Rdata::new)).collect();
        for name in touched {
            let target = Rdata::new(name.as_wire());
            if self.has(&name, address) {
                names.insert(target);
            } else {
                names.remove(&target);
            }
        }
        let rrset = (!names.is_empty()).then(|| RrsetBuf::new(RecordType::PTR, TTL, &names));
        self.names.set(&owner, rrset.into_iter().collect());
    }

    /// Whether a name has an address. Only the closest zone above the name knows: others can have it as glue.
    fn has(&self, name: &Name, address: IpAddr) -> bool {
        let node = self.zones.find(name.as_wire()).and_then(|zone| zone.get(name.as_wire()));
        let record = address_record(name, address);
        node.is_some_and(|node| node.holds(record.rtype, record.rdata.as_wire()))
    }
}

/// The target of a generated PTR record for the clients of these zones. `None` if it belongs to another view, or if their view
/// has replaced the name's address.
pub(super) fn visible_target(zones: &ZoneSet, target: &[u8], rtype: RecordType) -> Option<Name> {
    let target = Name::from_valid_wire(target);
    let name = target.without_view();
    let overlay = zones.find(name.as_wire()).and_then(|zone| zone.overlay());
    let own = overlay.and_then(|overlay| overlay.get(name.in_view(zones.view()).ok()?.as_wire()));
    let origin = |zones: &ZoneSet| zones.find(name.as_wire()).map(|zone| zone.origin().clone());
    let is_visible = match target.view() {
        Some(view) => zones.view() == Some(&view) && own.is_some(),
        None => own.is_none_or(|own| !own.displaces(rtype)) && origin(zones) == origin(zones.base()),
    };
    is_visible.then_some(name)
}

fn touch(node: NameEntry<'_>, touched: &mut Touched) {
    if !node.owner().starts_with(WILDCARD) {
        for address in node.addresses() {
            touched.entry(address).or_default().insert(node.name());
        }
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Record, ZoneContent};

    use super::*;

    fn zone(origin: &str, addresses: &[(&str, &str)]) -> Arc<Zone> {
        let root = Rdata::new([0].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut content = ZoneContent::new(origin.parse().expect("a name"), soa);
        for (owner, address) in addresses {
            let (rtype, rdata) = match address.parse().expect("an address") {
                IpAddr::V4(address) => (RecordType::A, Rdata::new(address.octets().as_slice())),
                IpAddr::V6(address) => (RecordType::AAAA, Rdata::new(address.octets().as_slice())),
            };
            content.add(Record { owner: owner.parse().expect("a name"), rtype, ttl: 60, rdata });
        }
        Arc::new(Zone::from_content(&content))
    }

    fn snapshot<const N: usize>(zones: [Arc<Zone>; N]) -> ClusterSnapshot {
        ZoneSet::new(zones).into()
    }

    fn names(reverse: &ReverseNames, address: &str) -> Vec<String> {
        let owner = super::reverse_name(address.parse().expect("an address"));
        let zone = reverse.zone();
        let ptr = zone.rrset(&owner, RecordType::PTR);
        let names = ptr.into_iter().flat_map(|ptr| ptr.rdatas());
        names.map(|name| Name::from_valid_wire(name).to_string()).collect()
    }

    #[test]
    fn they_follow_each_change_of_the_zones() {
        let mut reverse = ReverseNames::default();
        let first =
            [("a.own.", "10.0.0.1"), ("b.own.", "10.0.0.1"), ("*.own.", "10.0.0.1"), ("x.sub.own.", "10.0.0.2")];
        let policy = zone("rpz.", &[("ads.rpz.", "10.0.0.1")]);
        reverse.update(&snapshot([zone("own.", &first), Arc::clone(&policy)]));
        assert_eq!(names(&reverse, "10.0.0.1"), ["a.own.", "b.own."]);
        assert_eq!(names(&reverse, "10.0.0.2"), ["x.sub.own."]);

        let second = [("b.own.", "10.0.0.1"), ("a.own.", "2001:db8::1"), ("x.sub.own.", "10.0.0.2")];
        let (own, sub) = (zone("own.", &second), zone("sub.own.", &[("y.sub.own.", "10.0.0.3")]));
        reverse.update(&snapshot([Arc::clone(&own), sub]));
        assert_eq!(names(&reverse, "10.0.0.1"), ["b.own."]);
        assert_eq!(names(&reverse, "2001:db8::1"), ["a.own."]);
        assert_eq!(names(&reverse, "10.0.0.2"), Vec::<String>::new(), "the new zone does not have it");

        reverse.update(&snapshot([own]));
        assert_eq!(names(&reverse, "10.0.0.2"), ["x.sub.own."]);
        assert_eq!(names(&reverse, "10.0.0.3"), Vec::<String>::new());
    }
}
