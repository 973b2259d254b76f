//! The default NOTIFY targets of a zone: the addresses of its name servers (RFC 1996 §2).

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::observation::NameAddresses;
use grapevine_dns::zone::{Name, RecordType, Rrset, Zone, ZoneSet};
use grapevine_io::resolver::{ResolverSlot, by_system, resolved};
use quick_cache::sync::Cache;
use tokio::time::Instant;

/// How long an address from outside the node's zones is cached.
const ADDRESS_AGE: Duration = Duration::from_mins(1);
/// The maximum number of names whose addresses are cached.
const MAX_KEPT: usize = 10_000;
/// The maximum number of name servers notified per zone.
const MAX_NAMES: usize = 32;

/// The addresses of a name, and when they were resolved.
type Resolved = (Arc<[IpAddr]>, Instant);

/// Finds the addresses of name servers.
#[derive(Clone, Debug)]
pub(super) struct NameServers {
    resolver: Arc<ResolverSlot>,
    kept: Arc<Cache<Name, Resolved>>,
}

/// The names of a zone's name servers, except the SOA's MNAME.
pub(super) fn names(zone: &Zone) -> Vec<Name> {
    let primary = Name::from_wire(zone.soa().mname.as_wire()).ok();
    let servers = zone.apex().get(RecordType::NS).into_iter().flat_map(Rrset::rdatas);
    let names = servers.filter_map(|name| Name::from_wire(name).ok());
    names.filter(|name| Some(name) != primary.as_ref()).take(MAX_NAMES).collect()
}

/// The addresses of a name in the node's own zones, also by an alias or below a delegation.
pub(super) fn own_addresses(zones: &ZoneSet, name: &Name) -> Vec<IpAddr> {
    let zone = zones.find(name.as_wire());
    zone.and_then(|zone| Some(NameAddresses::of(zone, zone.get(name.as_wire())?).all())).into_iter().flatten().collect()
}

impl NameServers {
    /// Uses this node's resolver, or the system's if there is none.
    pub(super) fn new(resolver: Arc<ResolverSlot>) -> NameServers {
        NameServers { resolver, kept: Arc::new(Cache::new(MAX_KEPT)) }
    }

    /// The addresses of a name outside the node's zones. There are none if it cannot be resolved now.
    pub(super) async fn outside_addresses(&self, name: &Name) -> Arc<[IpAddr]> {
        if let Some((known, _)) = self.kept.get(name).filter(|(_, at)| at.elapsed() < ADDRESS_AGE) {
            return known;
        }
        let found: Arc<[IpAddr]> = match self.resolver.get() {
            Some(resolver) => {
                let (v4, v6) =
                    tokio::join!(resolved(&resolver, name, RecordType::A), resolved(&resolver, name, RecordType::AAAA));
                [v4, v6].into_iter().flatten().flat_map(|found| found.addresses).collect()
            }
            None => by_system(name).await.unwrap_or_default().into(),
        };
        self.kept.insert(name.clone(), (found.clone(), Instant::now()));
        found
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::{Rdata, Record, Soa, ZoneContent};

    use super::*;

    #[test]
    fn the_servers_of_a_zone_are_its_ns_set_without_the_primary() {
        let name = |text: &str| text.parse::<Name>().expect("a name");
        let rdata = |text: &str| Rdata::new(name(text).as_wire());
        let mname = rdata("ns1.example.");
        let soa =
            Soa { ttl: 60, mname: mname.clone(), rname: mname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        let mut content = ZoneContent::new(name("example."), soa);
        for server in ["ns1.example.", "ns2.example.", "ns.sub.example.", "ns.other."] {
            content.add(Record { owner: name("example."), rtype: RecordType::NS, ttl: 60, rdata: rdata(server) });
        }
        let v6 = Rdata::new(std::net::Ipv6Addr::LOCALHOST.octets().as_slice());
        content.add(Record { owner: name("ns2.example."), rtype: RecordType::AAAA, ttl: 60, rdata: v6 });
        content.add(Record {
            owner: name("sub.example."),
            rtype: RecordType::NS,
            ttl: 60,
            rdata: rdata("ns.sub.example."),
        });
        let v4 = Rdata::new([192, 0, 2, 7].as_slice());
        content.add(Record { owner: name("ns.sub.example."), rtype: RecordType::A, ttl: 60, rdata: v4 });
        let zone = Zone::from_content(&content);
        let servers = names(&zone);
        assert_eq!(servers, ["ns.sub.example.", "ns.other.", "ns2.example."].map(name));
        let zones = ZoneSet::new([Arc::new(zone)]);
        let addresses = servers.iter().map(|server| own_addresses(&zones, server));
        let expected = [vec![IpAddr::from([192, 0, 2, 7])], vec![], vec![IpAddr::from(std::net::Ipv6Addr::LOCALHOST)]];
        assert_eq!(addresses.collect::<Vec<_>>(), expected);
    }
}
