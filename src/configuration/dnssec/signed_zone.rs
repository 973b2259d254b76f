//! The signed form of a zone: with its NSEC or NSEC3 chain, and the key records at the apex. It contains no signatures;
//! see [`Zone::made_signatures`].

use std::collections::HashSet;
use std::sync::Arc;

use grapevine_dns::zone::{
    Block, Name, NameEntry, Rdata, RecordType, Rrset, RrsetBuf, Zone, hides_names_below, in_order, is_wire_at_or_below,
    is_wire_occluded, moves_cut, wire_parent,
};

use super::chain::{Denial, nsec_ttl};
use super::key::ZoneKey;
use super::plan::KeyUse;
use super::providers::OtherRecords;
use super::rollover::KEY_TTL;
use super::zone_signer::ZoneSigner;

/// The CDS and CDNSKEY rdata that asks a parent zone to remove all DS records (RFC 8078 §4).
const REMOVE_DS: [u8; 5] = [0, 0, 0, 0, 0];
const REMOVE_KEY: [u8; 5] = [0, 0, 3, 0, 0];

/// Builds the signed version of a whole zone.
pub(super) fn build(zone: &Zone, signer: Arc<ZoneSigner>) -> Zone {
    let (denial, origin) = (signer.plan.denial, zone.origin().as_wire());
    let mut sorted = zone.sorted();
    sorted.retain(|entry| own(zone, *entry).next().is_some());
    let (mut cut, mut blocks) = (None::<&[u8]>, Vec::with_capacity(sorted.len()));
    // The members of the chain with their types, and those of their names that have no data.
    let (mut members, mut empty) = (Vec::new(), HashSet::<&[u8]>::new());
    for entry in &sorted {
        let owner = entry.owner();
        let rrsets = content(zone, *entry, &signer);
        let is_occluded = cut.is_some_and(|cut| owner.len() > cut.len() && is_wire_at_or_below(owner, cut));
        if !is_occluded {
            cut = hides_names_below(zone, *entry).then_some(owner);
            members.push((denial.place(zone.origin(), owner), types(&rrsets)));
            if denial == Denial::Nsec3 {
                let above = parents(owner).take_while(|name| name.len() > origin.len());
                let has_data = |name: &[u8]| zone.get(name).is_some_and(|entry| own(zone, entry).next().is_some());
                for name in above.take_while(|name| !has_data(name)) {
                    if !empty.insert(name) {
                        break;
                    }
                }
            }
        }
        blocks.push((owner, rrsets));
    }
    members.extend(empty.into_iter().map(|name| (denial.place(zone.origin(), name), Vec::new())));
    if denial == Denial::Nsec3 {
        members.sort();
    }
    let first = members.first().map_or_default(|(place, _)| place.clone());
    let next = members.iter().skip(1).map(|(place, _)| place).chain([&first]);
    let records = members.iter().zip(next).map(|((place, types), next)| (place, denial.record(zone, next, types)));
    let mut signed_zone = match denial {
        Denial::Nsec => {
            let mut records = records.peekable();
            for (owner, rrsets) in &mut blocks {
                rrsets.extend(records.next_if(|(place, _)| *place == owner).map(|(_, record)| record));
            }
            from_blocks(zone, blocks.iter().map(|(owner, rrsets)| block(owner, rrsets)).collect())
        }
        Denial::Nsec3 => {
            let mut blocks: Vec<Block> = blocks.iter().map(|(owner, rrsets)| block(owner, rrsets)).collect();
            // A user may have given a name the hash of another one.
            let (taken, free): (Vec<_>, Vec<_>) = records.partition(|(place, _)| zone.get(place).is_some());
            blocks.extend(free.iter().map(|(place, record)| block(place, std::slice::from_ref(record))));
            let mut signed_zone = from_blocks(zone, blocks);
            taken.into_iter().for_each(|(place, record)| put(&mut signed_zone, place, denial.rtype(), Some(record)));
            signed_zone
        }
    };
    finish(&mut signed_zone, zone, signer);
    signed_zone
}

/// The signed version of another version of the same zone, with the same keys and chain. It costs as much as the difference.
pub(super) fn update(signed_zone: &Zone, old: &Zone, new: &Zone, signer: Arc<ZoneSigner>) -> Zone {
    if nsec_ttl(old) != nsec_ttl(new) {
        return build(new, signer);
    }
    let mut changed: Vec<_> = old.differing(new).collect();
    // Unchanged names enter or leave the chain if a zone cut above them does.
    let cuts = changed.iter().filter(|(before, after)| moves_cut(old, *before, new, *after));
    let cuts = cuts
        .filter_map(|(before, after)| before.zip(*after))
        .filter(|(before, after)| before.has_children() && after.has_children());
    let cuts: HashSet<&[u8]> = cuts.map(|(cut, _)| cut.owner()).collect();
    if !cuts.is_empty() {
        let below = new.iter().filter(|entry| parents(entry.owner()).any(|name| cuts.contains(name)));
        changed.extend(below.map(|entry| (None, Some(entry))));
    }
    let mut signed_zone = signed_zone.clone();
    for (before, after) in changed {
        let Some(owner) = before.or(after).map(|entry| entry.name()) else { continue };
        set_name(&mut signed_zone, new, &owner, after, &signer);
    }
    finish(&mut signed_zone, new, signer);
    signed_zone
}

fn from_blocks(zone: &Zone, blocks: Vec<Block>) -> Zone {
    Zone::from_blocks(zone.origin().clone(), zone.soa().clone(), zone.serial(), blocks)
}

fn finish(signed_zone: &mut Zone, zone: &Zone, signer: Arc<ZoneSigner>) {
    signed_zone.set_soa(zone.soa().clone(), zone.serial());
    signed_zone.set_version(zone.version());
    signed_zone.set_hidden(zone.is_hidden());
    signed_zone.set_signer(Some(signer));
    signed_zone.share_observations(zone);
    if let Some(overlay) = zone.overlay() {
        signed_zone.set_derived_from(Arc::clone(overlay));
    }
}

/// Replaces the data of a name, and keeps the chain closed.
fn set_name(signed_zone: &mut Zone, zone: &Zone, owner: &Name, entry: Option<NameEntry<'_>>, signer: &ZoneSigner) {
    let denial = signer.plan.denial;
    let mut rrsets = entry.map_or_default(|entry| content(zone, entry, signer));
    let types = types(&rrsets);
    let in_chain = signed_zone.rrset(owner, denial.rtype()).map(RrsetBuf::from);
    rrsets.extend(in_chain);
    signed_zone.set(owner, rrsets);
    link(signed_zone, zone, owner.as_wire(), &types, denial);
    if denial == Denial::Nsec3 {
        // Names without data come and go with what is below them.
        let origin = zone.origin().as_wire();
        for name in parents(owner.as_wire()).take_while(|name| name.len() > origin.len()) {
            let is_empty = zone.get(name).is_none_or(|entry| own(zone, entry).next().is_none());
            if !is_empty || !link(signed_zone, zone, name, &[], denial) {
                break;
            }
        }
    }
}

/// Adds or removes the chain record of a name with these types. Returns whether that was needed.
fn link(signed_zone: &mut Zone, zone: &Zone, name: &[u8], types: &[RecordType], denial: Denial) -> bool {
    let exists =
        !types.is_empty() || denial == Denial::Nsec3 && zone.get(name).is_some_and(|entry| entry.has_children());
    let (belongs, place) = (exists && !is_wire_occluded(zone, name), denial.place(zone.origin(), name));
    let known = denial.next(signed_zone, &place);
    match (known, belongs) {
        (Some(next), true) => {
            put(signed_zone, &place, denial.rtype(), Some(denial.record(zone, &next, types)));
            return false;
        }
        (None, true) => {
            let previous = denial.before(signed_zone, &place);
            let next = previous.as_ref().and_then(|previous| denial.next(signed_zone, previous.as_wire()));
            let record = denial.record(zone, next.as_deref().unwrap_or(&place), types);
            put(signed_zone, &place, denial.rtype(), Some(record));
            if let Some(previous) = previous {
                point(signed_zone, &previous, &place, denial);
            }
        }
        (Some(next), false) => {
            put(signed_zone, &place, denial.rtype(), None);
            if let Some(previous) = denial.before(signed_zone, &place) {
                point(signed_zone, &previous, &next, denial);
            }
        }
        (None, false) => return false,
    }
    true
}

/// Changes the next name of a member of the chain.
fn point(signed_zone: &mut Zone, member: &Name, next: &[u8], denial: Denial) {
    let record = signed_zone.rrset(member, denial.rtype());
    let Some(record) = record.and_then(|record| denial.pointing_to(record, next)) else { return };
    put(signed_zone, member.as_wire(), denial.rtype(), Some(record));
}

/// Replaces one RRset at a name.
fn put(signed_zone: &mut Zone, owner: &[u8], rtype: RecordType, rrset: Option<RrsetBuf>) {
    let others = signed_zone.get(owner).into_iter().flat_map(|entry| entry.rrsets());
    let others = others.filter(|other| !matches!(other.rtype, RecordType::SOA) && other.rtype != rtype);
    let rrsets = others.map(RrsetBuf::from).chain(rrset).collect();
    signed_zone.set(&Name::from_valid_wire(owner), rrsets);
}

/// The names above this one, the closest first.
fn parents(name: &[u8]) -> impl Iterator<Item = &[u8]> {
    std::iter::successors(wire_parent(name), |name| wire_parent(name))
}

/// The RRsets at a name that belong to the zone itself. A zone that was signed elsewhere has others.
fn own<'e>(zone: &Zone, entry: NameEntry<'e>) -> impl Iterator<Item = Rrset<'e>> {
    entry.rrsets().filter(move |rrset| !zone.is_from_signing(entry.owner(), rrset.rtype))
}

/// The records at a name, with the key records at the apex, also of other providers.
pub(crate) fn content(zone: &Zone, entry: NameEntry<'_>, signer: &ZoneSigner) -> Vec<RrsetBuf> {
    let mut rrsets: Vec<RrsetBuf> = own(zone, entry).map(RrsetBuf::from).collect();
    if entry.owner() == zone.origin().as_wire() {
        let (keys, others) = (&signer.plan.keys, OtherRecords::of(zone, &signer.plan));
        let is_ending = keys.iter().all(|planned| planned.is_for == KeyUse::Past);
        let is_alone = others.dnskeys.is_empty();
        let mut add = |rtype, rdatas: Vec<Rdata>| {
            if !rdatas.is_empty() {
                rrsets.push(RrsetBuf::new(rtype, KEY_TTL, &rdatas));
            }
        };
        // A parent zone replaces all DS records by these. So those of others are never alone unless the cluster stops.
        let named = |data: &dyn Fn(&ZoneKey) -> Vec<u8>, others: &[Rdata], remove: [u8; 5]| -> Vec<Rdata> {
            let current = keys.iter().filter(|planned| planned.is_for == KeyUse::Current && planned.key.is_named());
            let mut rdatas: Vec<Rdata> = current.map(|planned| Rdata::new(data(&planned.key))).collect();
            if is_ending || !rdatas.is_empty() {
                rdatas.extend_from_slice(others);
            }
            rdatas.extend((is_ending && is_alone).then(|| Rdata::new(remove)));
            rdatas
        };
        let own = keys.iter().map(|planned| Rdata::new(planned.key.dnskey()));
        add(RecordType::DNSKEY, own.chain(others.dnskeys).collect());
        add(RecordType::CDNSKEY, named(&|key| key.dnskey().to_vec(), &others.cdnskeys, REMOVE_KEY));
        add(RecordType::CDS, named(&|key| key.ds(zone.origin()), &others.cds, REMOVE_DS));
        rrsets.extend(signer.plan.denial.parameters());
    }
    rrsets
}

fn types(rrsets: &[RrsetBuf]) -> Vec<RecordType> {
    rrsets.iter().map(|rrset| rrset.as_rrset().rtype).collect()
}

fn block(owner: &[u8], rrsets: &[RrsetBuf]) -> Block {
    Block::new(owner, &in_order(rrsets), b"")
}
