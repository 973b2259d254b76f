//! The difference between two versions of a zone in the order of an incremental transfer (RFC 1995 §4).

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::iter::successors;
use std::sync::Arc;

use grapevine_dns::zone::{Name, NameEntry, Rdata, Record, RecordType, Zone, moves_cut, wire_parent};

use super::message::ttl_of;

/// The records between the first and the last SOA of the transfer: the old SOA and what is removed, then the new SOA and
/// what is added. A record with a new TTL is removed and added.
pub(super) fn difference(old: &Zone, new: &Zone, is_secondary: bool) -> Vec<Record> {
    let [mut removed, mut added] = [old, new].map(|zone| vec![zone.soa().to_record(zone.origin())]);
    for (before, after) in old.differing(new).chain(affected(old, new)) {
        let [had, has] = [(old, before), (new, after)]
            .map(|(zone, node)| records(zone, node.filter(|node| is_transferred(zone, *node, is_secondary))));
        let Some(owner) = before.or(after).map(NameEntry::owner) else { continue };
        removed.extend(had.difference(&has).map(|record| of_owner(owner, record)));
        added.extend(has.difference(&had).map(|record| of_owner(owner, record)));
    }
    removed.extend(added);
    removed
}

/// Whether transfers contain a name. A merge or a view can leave one below a DNAME, which makes secondaries refuse the zone
/// (RFC 6672 §2.4). A secondary zone is passed on unchanged (RFC 5936 §3.5).
pub(super) fn is_transferred(zone: &Zone, node: NameEntry<'_>, is_secondary: bool) -> bool {
    is_secondary || zone.dname_above(node.owner()).is_none() || node.get(RecordType::NSEC3).is_some()
}

/// The names with the same records in both versions that have other signatures, or have got or lost a DNAME above them.
fn affected<'z>(old: &'z Zone, new: &'z Zone) -> impl Iterator<Item = (Option<NameEntry<'z>>, Option<NameEntry<'z>>)> {
    let signers = old.signer().zip(new.signer());
    let redirects_names = |node: NameEntry<'_>| node.has_children() && node.get(RecordType::DNAME).is_some();
    // Names below a delegation have no signatures, and get them when it ends.
    let differing = (old.has_cuts() || new.has_cuts()).then(|| old.differing(new)).into_iter().flatten();
    let moved = differing.filter(|(before, after)| {
        signers.is_some() && moves_cut(old, *before, new, *after)
            || before.is_some_and(redirects_names) != after.is_some_and(redirects_names)
    });
    let moved: BTreeSet<&[u8]> = moved.filter_map(|(before, after)| Some(before.or(after)?.owner())).collect();
    let signers = signers.filter(|(before, after)| !Arc::ptr_eq(before, after));
    let entries = (signers.is_some() || !moved.is_empty()).then(|| new.iter()).into_iter().flatten();
    let changed = entries.filter(move |entry| {
        let owner = entry.owner();
        successors(Some(owner), |name| wire_parent(name)).any(|name| moved.contains(name))
            || signers.is_some_and(|(before, after)| before.mark(owner) != after.mark(owner))
    });
    let pairs = changed.map(|entry| (old.get(entry.owner()), Some(entry)));
    pairs.filter(|(before, after)| before.zip(*after).is_some_and(|(before, after)| after.serves_same(before)))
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
