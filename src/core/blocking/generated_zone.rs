//! The policy zones that the cluster creates itself.

use super::policy_zones::{group_of, list_of};
use crate::zone::{Name, Rdata, Record, RecordType, Soa, Zone, ZoneContent};

/// A policy zone without rules. It is the same on every node, so partitioned nodes create the same one.
pub fn new_policy_zone(origin: &Name) -> Zone {
    let name = |text: &str| Rdata::new(text.parse::<Name>().expect("a name").as_wire());
    let (mname, rname) = (name("localhost."), name("nobody.invalid."));
    let soa = Soa {
        ttl: 300,
        mname: mname.clone(),
        rname,
        serial: 1,
        refresh: 3600,
        retry: 600,
        expire: 86400,
        minimum: 300,
    };
    let mut content = ZoneContent::new(origin.clone(), soa);
    content.add(Record { owner: origin.clone(), rtype: RecordType::NS, ttl: 300, rdata: mname });
    Zone::from_content(&content)
}

/// Whether the cluster has created a zone for a list or a group, which may not exist any more.
pub fn is_generated(zone: &Zone) -> bool {
    zone.soa().rname.as_wire() == b"\x06nobody\x07invalid\0"
        && (list_of(zone.origin()).is_some() || group_of(zone.origin()).is_some())
}
