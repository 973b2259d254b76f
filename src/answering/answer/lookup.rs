//! Finds one name in one zone: step 3 of RFC 1034 §4.3.2 with wildcards (RFC 4592), DNAME (RFC 6672) and occlusion.

use grapevine_dns::zone::{NameEntry, NameHash, RecordType, Zone, label_at};

use super::name_buf::NameBuf;

/// The data that a zone has for a name. Offsets are the byte positions of its ancestors in the name.
pub(super) enum Found<'z> {
    /// The name exists, perhaps as an empty non-terminal.
    Exact(NameEntry<'z>),
    /// The name does not exist, but a wildcard answers for it (RFC 4592 §3.3.1).
    Wildcard { node: NameEntry<'z>, encloser: usize },
    /// The name is a zone cut or lies below one.
    Delegation { node: NameEntry<'z>, cut: usize },
    /// The name is below the owner of a DNAME.
    Dname { node: NameEntry<'z>, owner: usize },
    /// The name does not exist. `encloser` is its closest existing ancestor.
    Missing { encloser: usize },
}

/// Looks up a name at or below the zone's origin.
#[inline(always)]
pub(super) fn find<'z>(zone: &'z Zone, name: &NameBuf<'_>, rtype: RecordType) -> Found<'z> {
    if zone.has_cuts() {
        return descend(zone, name, rtype, Seen::Nothing);
    }
    // No name is occluded, so an exact match is the answer.
    let lower = name.lower();
    let below_apex = name.labels().rev_before(apex_of(zone, lower));
    let hash = below_apex.fold(zone.origin_hash(), |hash, start| hash.child(label_at(lower, start)));
    match node_at(zone, hash, lower) {
        Some(node) => Found::Exact(node),
        None => descend(zone, name, rtype, Seen::NameIsMissing),
    }
}

/// The data with glue for a name at or below the zone cut at `cut`: the name's own, or that of a wildcard that would
/// answer without the cut, as in NSD and Knot.
pub(super) fn find_glue<'z>(zone: &'z Zone, name: &[u8], cut: usize) -> Option<NameEntry<'z>> {
    let mut encloser = 0;
    while encloser < cut {
        let hash = NameHash::of(&name[encloser..]);
        if let Some(node) = node_at(zone, hash, &name[encloser..]) {
            return (encloser == 0).then_some(node).or_else(|| zone.wildcard_below(hash, &name[encloser..]));
        }
        encloser += 1 + usize::from(name[encloser]);
    }
    let hash = NameHash::of(&name[encloser..]);
    if encloser > 0 {
        return zone.wildcard_below(hash, &name[encloser..]);
    }
    zone.find(hash, name)
}

/// The data at a name. Names with only NSEC3 records do not count: they are hashes, not names of the zone (RFC 5155
/// §7.2.8).
#[inline(always)]
fn node_at<'z>(zone: &'z Zone, hash: NameHash, name: &[u8]) -> Option<NameEntry<'z>> {
    let hash_only = |node: NameEntry<'_>| {
        node.get(RecordType::NSEC3).is_some()
            && node.rrsets().all(|rrset| matches!(rrset.rtype, RecordType::NSEC3 | RecordType::RRSIG))
    };
    zone.find(hash, name).filter(|node| !zone.has_nsec3() || !hash_only(*node))
}

/// The position of the zone's origin in a name.
fn apex_of(zone: &Zone, name: &[u8]) -> usize {
    name.len() - zone.origin().as_wire().len()
}

/// The result of looking at a name before its ancestors.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Seen {
    Nothing,
    NameIsMissing,
}

/// Walks from the apex down to the name, because a zone cut or a DNAME hides the names below it.
fn descend<'z>(zone: &'z Zone, name: &NameBuf<'_>, rtype: RecordType, seen: Seen) -> Found<'z> {
    let (name, labels) = (name.lower(), name.labels());
    let apex = apex_of(zone, name);
    if seen == Seen::Nothing {
        let node = zone.apex();
        if apex == 0 {
            return Found::Exact(node);
        }
        if node.get(RecordType::DNAME).is_some() {
            return Found::Dname { node, owner: apex };
        }
    }
    let (mut encloser, mut hash) = (apex, zone.origin_hash());
    for start in labels.rev_before(apex) {
        let is_name = start == 0;
        if is_name && seen == Seen::NameIsMissing {
            break;
        }
        let below = hash.child(label_at(name, start));
        let Some(node) = node_at(zone, below, &name[start..]) else { break };
        // At a cut, the parent answers only for DS (RFC 4035 §3.1.4.1).
        let is_cut = node.get(RecordType::NS).is_some();
        if is_cut && !(is_name && rtype == RecordType::DS) {
            return Found::Delegation { node, cut: start };
        }
        if is_name {
            return Found::Exact(node);
        }
        if node.get(RecordType::DNAME).is_some() {
            return Found::Dname { node, owner: start };
        }
        (encloser, hash) = (start, below);
    }
    // A wildcard that is an empty non-terminal answers too, with NODATA (RFC 4592 §2.2.2).
    match zone.wildcard_below(hash, &name[encloser..]) {
        Some(node) => Found::Wildcard { node, encloser },
        None => Found::Missing { encloser },
    }
}
