//! The policy zones that the cluster creates itself.

use grapevine_dns::zone::{Name, Rdata, Record, RecordType, Soa, Zone, ZoneContent};

use crate::policy::{group_of, list_of};

/// The TTL of its records in seconds: how long clients cache that a name is blocked.
pub const POLICY_TTL: u32 = 300;
/// The CNAME target for the RPZ action PASSTHRU.
pub const PASSTHRU: &[u8] = b"\x0crpz-passthru\0";
/// The contact that marks a zone as generated.
const NOBODY: &[u8] = b"\x06nobody\x07invalid\0";

/// The SOA of a generated policy zone. Its name server is never queried.
pub fn policy_soa() -> Soa {
    let (mname, rname) = (Rdata::new(b"\x09localhost\0"), Rdata::new(NOBODY));
    Soa { ttl: POLICY_TTL, mname, rname, serial: 1, refresh: 3600, retry: 600, expire: 86400, minimum: POLICY_TTL }
}

/// A policy zone without rules. It is the same on every node, so partitioned nodes create the same one.
pub fn new_policy_zone(origin: &Name) -> Zone {
    let mut content = ZoneContent::new(origin.clone(), policy_soa());
    content.add(Record { owner: origin.clone(), rtype: RecordType::NS, ttl: POLICY_TTL, rdata: policy_soa().mname });
    Zone::from_content(&content)
}

/// Whether the cluster has created a zone for a list or a group, which may not exist any more.
pub fn is_generated(zone: &Zone) -> bool {
    zone.soa().rname.as_wire() == NOBODY && (list_of(zone.origin()).is_some() || group_of(zone.origin()).is_some())
}
