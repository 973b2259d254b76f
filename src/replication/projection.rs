//! Chooses the live records that may be served together. The result depends only on the state.
//!
//! Concurrent edits can create a CNAME beside other data, two CNAMEs, or an apex without NS. The newest write decides
//! which records are served. The others are *shadowed*: they are kept and counted, and served again as soon as no
//! record excludes them.

use std::collections::BTreeMap;

use grapevine_dns::zone::{Rdata, RecordKey, RecordType, RrsetBuf, Soa, rdata};
use smallvec::SmallVec;

use crate::Stamp;
use crate::owner_state::{LiveRecord, OwnerState, RrsetState};
use crate::state::ZoneState;

/// The TTL of an RRset without a TTL write. That exists only in states made up by a peer.
const NO_TTL: u32 = 0;

/// The served records of one owner.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Projected {
    pub(super) rrsets: SmallVec<RrsetBuf, 1>,
    /// Live records that are not served.
    pub(super) shadowed: usize,
}

/// The served RRsets for the live content of an owner, without the SOA. `apex` is the zone's SOA if the owner is the
/// apex.
pub(super) fn project(live: &OwnerState, apex: Option<&Soa>) -> Projected {
    let cname_rules = apex.is_none() && cname_is_newest(live);
    let (mut projected, mut has_ns) = (Projected::default(), false);
    for (rtype, rrset) in live.iter() {
        let ruled_out = match rtype {
            RecordType::CNAME => !cname_rules,
            _ => cname_rules && !rtype.may_accompany_cname(),
        };
        let served = if ruled_out { SmallVec::new() } else { served_records(rtype, rrset) };
        projected.shadowed += rrset.records.len() - served.len();
        if !served.is_empty() {
            has_ns |= rtype == RecordType::NS;
            projected.rrsets.push(RrsetBuf::new(rtype, rrset.ttl().unwrap_or(NO_TTL), served));
        }
    }
    if let Some(soa) = apex.filter(|soa| !has_ns && !soa.is_inherited()) {
        // A zone must have an NS (RFC 1035 §5.2), so the SOA's primary server is used. An overlay inherits both.
        projected.rrsets.push(RrsetBuf::new(RecordType::NS, soa.ttl, [&soa.mname]));
    }
    projected
}

impl ZoneState {
    /// Live records that are not served, by owner and type.
    pub fn shadowed(&self) -> Vec<RecordKey> {
        let mut found = Vec::new();
        for owner in self.shadowed_owners() {
            let served = self.served().get(owner.as_wire());
            let is_served = |rtype, wire: &[u8]| served.is_some_and(|node| node.holds(rtype, wire));
            for (rtype, rrset) in self.live(&owner).iter() {
                let hidden = rrset.records.iter().filter(|record| !is_served(rtype, record.rdata.as_wire()));
                found.extend(hidden.map(|record| RecordKey {
                    owner: owner.clone(),
                    rtype,
                    rdata: record.rdata.clone(),
                }));
            }
        }
        found
    }
}

/// Whether a CNAME is newer than all records that may not stand beside it (RFC 1034 §3.6.2).
fn cname_is_newest(live: &OwnerState) -> bool {
    let Some(cname) = live.get(RecordType::CNAME).and_then(newest_stamp) else { return false };
    live.iter()
        .filter(|(rtype, _)| *rtype != RecordType::CNAME && !rtype.may_accompany_cname())
        .filter_map(|(_, rrset)| newest_stamp(rrset))
        .all(|other| cname > other)
}

fn newest_stamp(rrset: &RrsetState) -> Option<Stamp> {
    rrset.records.iter().flat_map(|record| record.stamps.iter()).max().copied()
}

/// The served records of an RRset in order of rdata: one for CNAME and DNAME, and one of each group that differs only
/// in case.
fn served_records(rtype: RecordType, rrset: &RrsetState) -> SmallVec<&Rdata, 2> {
    let newest = |a: &&LiveRecord, b: &&LiveRecord| a.stamps.last().cmp(&b.stamps.last());
    if matches!(rtype, RecordType::CNAME | RecordType::DNAME) {
        return rrset.records.iter().max_by(newest).map(|record| &record.rdata).into_iter().collect();
    }
    if rrset.records.len() == 1 {
        return SmallVec::from([&rrset.records[0].rdata]);
    }
    let mut groups: BTreeMap<Vec<u8>, &LiveRecord> = BTreeMap::new();
    for record in &rrset.records {
        let group = groups.entry(rdata::canonical(rtype, record.rdata.as_wire())).or_insert(record);
        if newest(group, &record).is_lt() {
            *group = record;
        }
    }
    let mut served: SmallVec<_, _> = groups.into_values().map(|record| &record.rdata).collect();
    served.sort_unstable();
    served
}
