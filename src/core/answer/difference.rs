//! The difference between two versions of a zone in the order of an incremental transfer (RFC 1995 §4).

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::message::ttl_of;
use crate::zone::{Name, NameEntry, Rdata, Record, RecordType, Zone, moves_cut, wire_parent};

/// The records between the first and the last SOA of the transfer: the old SOA and what is removed, then the new SOA and
/// what is added. A record with a new TTL is removed and added.
pub(super) fn difference(old: &Zone, new: &Zone) -> Vec<Record> {
    let [mut removed, mut added] = [old, new].map(|zone| vec![zone.soa().to_record(zone.origin())]);
    for (before, after) in old.differing(new).chain(signed_anew(old, new)) {
        let (had, has) = (records(old, before), records(new, after));
        let Some(owner) = before.or(after).map(NameEntry::owner) else { continue };
        removed.extend(had.difference(&has).map(|record| of_owner(owner, record)));
        added.extend(has.difference(&had).map(|record| of_owner(owner, record)));
    }
    removed.extend(added);
    removed
}

/// The names with the same records in both versions, but other signatures.
fn signed_anew<'z>(
    old: &'z Zone,
    new: &'z Zone,
) -> impl Iterator<Item = (Option<NameEntry<'z>>, Option<NameEntry<'z>>)> {
    old.signer().zip(new.signer()).into_iter().flat_map(move |(before, after)| {
        // Names below a delegation have no signatures, and get them when it ends.
        let moved = old.differing(new).filter(|(before, after)| moves_cut(old, *before, new, *after));
        let moved: BTreeSet<&[u8]> = moved.filter_map(|(before, after)| Some(before.or(after)?.owner())).collect();
        let is_same = Arc::ptr_eq(before, after);
        let entries = (!is_same || !moved.is_empty()).then(|| new.iter()).into_iter().flatten();
        let changed = entries.filter(move |entry| {
            let owner = entry.owner();
            let mut ancestors = std::iter::successors(Some(owner), |name| wire_parent(name));
            ancestors.any(|name| moved.contains(name)) || before.mark(owner) != after.mark(owner)
        });
        let pairs = changed.map(|entry| (old.get(entry.owner()), Some(entry)));
        pairs.filter(|(before, after)| before.zip(*after).is_some_and(|(before, after)| after.serves_same(before)))
    })
}

/// Type, TTL and data of a record.
type Content<'z> = (RecordType, u32, Cow<'z, [u8]>);

fn records<'z>(zone: &Zone, node: Option<NameEntry<'z>>) -> BTreeSet<Content<'z>> {
    let Some(node) = node else { return BTreeSet::new() };
    let stored = node.rrsets().filter(|rrset| rrset.rtype != RecordType::SOA).flat_map(|rrset| {
        let ttl = move |rdata| ttl_of(node.rrsets(), rrset, rdata);
        rrset.rdatas().map(move |rdata| (rrset.rtype, ttl(rdata), Cow::Borrowed(rdata)))
    });
    let made = node.rrsets().flat_map(|rrset| {
        let signatures = zone.made_signatures(node, rrset).into_iter();
        signatures.map(move |rdata| (RecordType::RRSIG, rrset.ttl, Cow::Owned(rdata.to_vec())))
    });
    stored.chain(made).collect()
}

fn of_owner(owner: &[u8], (rtype, ttl, rdata): &Content<'_>) -> Record {
    Record { owner: Name::from_valid_wire(owner), rtype: *rtype, ttl: *ttl, rdata: Rdata::new(&rdata[..]) }
}
