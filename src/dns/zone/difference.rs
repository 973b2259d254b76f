//! The changes that lead from one version of a zone to another.

use std::collections::{BTreeMap, BTreeSet};

use hashbrown::HashMap;

use super::delta::{only_in, rrset_pairs};
use super::rdata::canonical;
use super::{
    Change, DeltaRecorder, Name, NameEntry, Rdata, Record, RecordKey, RecordType, Rrset, RrsetBuf, Zone, ZoneDelta,
};

impl Zone {
    /// A copy with these changes of records, RRsets, TTLs and the SOA. Nothing is checked, and the serial stays. As in an edit,
    /// the case of names in rdata does not distinguish records.
    pub fn preview(&self, changes: &[Change]) -> Zone {
        let (mut zone, mut changed) = (self.fork(), BTreeMap::<&Name, BTreeMap<RecordType, _>>::new());
        for change in changes {
            if let Change::Soa(soa) = change {
                zone.set_soa(soa.clone(), self.serial());
            }
            let (Some(owner), Some(rtype)) = (change.owner(), change.rtype()) else { continue };
            let (ttl, rdatas) = changed.entry(owner).or_default().entry(rtype).or_insert_with(|| {
                let present = self.rrset(owner, rtype);
                let rdatas =
                    present.into_iter().flat_map(Rrset::rdatas).map(|it| (canonical(rtype, it), Rdata::new(it)));
                (present.map_or(0, |rrset| rrset.ttl), BTreeMap::from_iter(rdatas))
            });
            if let Change::Add(Record { ttl: new, .. }) | Change::Ttl { ttl: new, .. } = change {
                *ttl = *new;
            }
            match change {
                Change::Add(Record { rdata, .. }) | Change::AddDefault(RecordKey { rdata, .. }) => {
                    rdatas.entry(canonical(rtype, rdata.as_wire())).or_insert_with(|| rdata.clone());
                }
                Change::Remove(key) => drop(rdatas.remove(&canonical(rtype, key.rdata.as_wire()))),
                Change::RemoveRrset { .. } => rdatas.clear(),
                _ => {}
            }
        }
        for (owner, rrsets) in changed {
            let present = self.get(owner.as_wire()).into_iter().flat_map(NameEntry::rrsets);
            let kept = present.filter(|it| !rrsets.contains_key(&it.rtype)).map(RrsetBuf::from);
            let new =
                rrsets.iter().map(|(rtype, (ttl, all))| RrsetBuf::new(*rtype, *ttl, BTreeSet::from_iter(all.values())));
            zone.set(owner, kept.chain(new).collect());
        }
        zone
    }

    /// The changes from this version to a newer one, without the SOA's serial: first removals, then additions, each in
    /// canonical order.
    pub fn diff(&self, newer: &Zone) -> Vec<Change> {
        let mut changes = self.unordered_diff(newer);
        let is_addition = |change: &Change| matches!(change, Change::Add(_));
        changes.sort_by(|a, b| (is_addition(a), a.owner(), a.rtype()).cmp(&(is_addition(b), b.owner(), b.rtype())));
        changes
    }

    /// The same changes, name by name in the order of memory, in which they are applied with the fewest cache misses.
    pub fn unordered_diff(&self, newer: &Zone) -> Vec<Change> {
        let soa = Some(newer.soa()).filter(|soa| !self.soa().is_same_but_serial(soa));
        let mut changes = Vec::from_iter(soa.cloned().map(Change::Soa));
        for (before, after) in self.differing(newer) {
            let Some(owner) = before.or(after).map(NameEntry::name) else { continue };
            for (rtype, old, new) in rrset_pairs(before, after) {
                let key = |rdata| RecordKey { owner: owner.clone(), rtype, rdata: Rdata::new(rdata) };
                changes.extend(only_in(old, new).map(key).map(Change::Remove));
                let Some(ttl) = new.map(|new| new.ttl) else { continue };
                if old.is_some_and(|old| old.ttl != ttl) {
                    changes.push(Change::Ttl { owner: owner.clone(), rtype, ttl });
                }
                changes.extend(only_in(new, old).map(|rdata| Change::Add(key(rdata).with_ttl(ttl))));
            }
        }
        changes
    }

    /// Whether [`Zone::diff`] finds no change. It stops at the first one.
    pub fn has_same_content(&self, other: &Zone) -> bool {
        let mut recorder = DeltaRecorder::new(0);
        let is_same = |(old, new)| {
            recorder.node(old, new);
            recorder.removed + recorder.added == 0
        };
        self.soa().is_same_but_serial(other.soa()) && self.differing(other).all(is_same)
    }

    /// The names that differ between two versions. At the apex that may be the SOA alone.
    pub fn differing<'z>(
        &'z self,
        newer: &'z Zone,
    ) -> impl Iterator<Item = (Option<NameEntry<'z>>, Option<NameEntry<'z>>)> {
        self.pairs_of_unlike_shards(newer).filter(|pair| match *pair {
            (Some(old), Some(new)) => !new.serves_same(old),
            (None, None) => false,
            _ => true,
        })
    }
}

/// The records of one RRset that only one of two versions has.
#[derive(Default)]
pub(super) struct RrsetDelta<'d> {
    pub(super) removed: BTreeSet<&'d Rdata>,
    pub(super) added: BTreeSet<&'d Rdata>,
    /// The TTLs before and after. If they differ, all records of both versions are in the sets.
    pub(super) ttls: [Option<u32>; 2],
}

impl ZoneDelta {
    /// The difference of each RRset.
    pub(super) fn rrsets(&self) -> BTreeMap<(&Name, RecordType), RrsetDelta<'_>> {
        let mut rrsets: BTreeMap<(&Name, RecordType), RrsetDelta<'_>> = BTreeMap::new();
        for (side, records) in [&self.removed, &self.added].into_iter().enumerate() {
            for Record { owner, rtype, ttl, rdata } in records {
                let rrset = rrsets.entry((owner, *rtype)).or_default();
                [&mut rrset.removed, &mut rrset.added][side].insert(rdata);
                rrset.ttls[side] = Some(*ttl);
            }
        }
        rrsets
    }

    /// The difference as changes for [`Zone::preview`]. A record that only has a new TTL is no addition.
    pub fn changes(&self) -> impl Iterator<Item = Change> {
        let soa = self.changes_soa().then(|| Change::Soa(self.after.clone()));
        let (mut removed, mut changes) = (BTreeSet::from_iter(self.removed.iter().map(Record::key)), Vec::new());
        for record in &self.added {
            changes.push(match removed.remove(&record.key()) {
                true => Change::Ttl { owner: record.owner.clone(), rtype: record.rtype, ttl: record.ttl },
                false => Change::Add(record.clone()),
            });
        }
        removed.into_iter().map(Change::Remove).chain(changes).chain(soa)
    }
}

/// A zone with fewer records may lose any part of them at once.
const SMALL_ZONE: usize = 20;
/// The percentage of a larger zone that may be removed at once without a confirmation.
const MOST_LOST_PERCENT: usize = 30;

/// Whether a new version that lacks `lost` of a zone's records may have been truncated by accident.
pub fn is_cut_short(lost: usize, records: usize) -> bool {
    records >= SMALL_ZONE && lost * 100 > records * MOST_LOST_PERCENT
}

/// The number of records that these changes remove without adding others to the same RRset. Signatures and denials of
/// existence do not count, because signing makes them anew.
pub fn records_lost(changes: &[Change]) -> usize {
    let loss = |change: &Change| match change {
        Change::Remove(key) if !is_made_from_others(key.rtype) => 1,
        Change::Add(_) => -1,
        _ => 0,
    };
    let mut lost: HashMap<_, isize> = HashMap::new();
    // A replacement needs no entry if its two changes are adjacent.
    let runs = changes.chunk_by(Change::has_same_rrset);
    for (first, count) in
        runs.map(|run| (&run[0], run.iter().map(loss).sum::<isize>())).filter(|(_, count)| *count != 0)
    {
        *lost.entry((first.owner(), first.rtype())).or_default() += count;
    }
    lost.into_values().map(|count| count.max(0).unsigned_abs()).sum()
}

/// Whether signing derives records of this type from the others (RFC 4034, RFC 5155).
fn is_made_from_others(rtype: RecordType) -> bool {
    matches!(rtype, RecordType::RRSIG | RecordType::NSEC | RecordType::NSEC3)
}

#[cfg(test)]
pub(super) mod tests {
    use std::cmp::Ordering;

    use super::super::{RrsetContent, Soa, ZoneContent};
    use super::*;

    /// A zone of address records: owner label, last byte, TTL.
    pub(in super::super) fn content(minimum: u32, records: &[(&str, u8, u32)]) -> ZoneContent {
        let root = Rdata::new([0u8].as_slice());
        let (mname, rname) = (root.clone(), root);
        let soa = Soa { ttl: 60, mname, rname, serial: minimum, refresh: 1, retry: 1, expire: 1, minimum };
        let mut content = ZoneContent::new("example.".parse().expect("a name"), soa);
        for (label, last, ttl) in records {
            let owner = format!("{label}.example.").parse().expect("a name");
            let rdata = Rdata::new([192, 0, 2, *last].as_slice());
            content.add(Record { owner, rtype: RecordType::A, ttl: *ttl, rdata });
        }
        content
    }

    /// The same found by one walk over two sorted maps.
    fn model(old_zone: &ZoneContent, new_zone: &ZoneContent) -> Vec<Change> {
        let mut changes = Vec::new();
        if (Soa { serial: old_zone.soa.serial, ..new_zone.soa.clone() }) != old_zone.soa {
            changes.push(Change::Soa(new_zone.soa.clone()));
        }
        let none = RrsetContent::default();
        let mut added = Vec::new();
        // Both maps are sorted, so one walk over the two finds what differs without a lookup for every RRset.
        let (mut olds, mut news) = (old_zone.rrsets.iter().peekable(), new_zone.rrsets.iter().peekable());
        loop {
            let order = match (olds.peek(), news.peek()) {
                (None, None) => break,
                (Some(_), None) => Ordering::Less,
                (None, Some(_)) => Ordering::Greater,
                (Some((old, _)), Some((new, _))) if old == new => Ordering::Equal,
                (Some((old, _)), Some((new, _))) => old.cmp(new),
            };
            let old = if order.is_le() { olds.next() } else { None };
            let new = if order.is_ge() { news.next() } else { None };
            let Some((key, _)) = old.or(new) else { break };
            let (old, new) = (old.map_or(&none, |entry| entry.1), new.map_or(&none, |entry| entry.1));
            if old == new {
                continue;
            }
            let (owner, rtype) = key;
            changes.extend(
                old.rdatas.difference(&new.rdatas).map(|rdata| {
                    Change::Remove(RecordKey { owner: owner.clone(), rtype: *rtype, rdata: rdata.clone() })
                }),
            );
            if !old.rdatas.is_empty() && !new.rdatas.is_empty() && new.ttl != old.ttl {
                changes.push(Change::Ttl { owner: owner.clone(), rtype: *rtype, ttl: new.ttl });
            }
            added.extend(new.rdatas.difference(&old.rdatas).map(|rdata| {
                Change::Add(Record { owner: owner.clone(), rtype: *rtype, ttl: new.ttl, rdata: rdata.clone() })
            }));
        }
        changes.append(&mut added);
        changes
    }

    #[test]
    fn zones_differ_as_their_contents_do() {
        let versions = [
            content(1, &[]),
            content(1, &[("a", 1, 60), ("b", 2, 60)]),
            content(2, &[("a", 1, 60), ("a", 3, 60), ("c.d", 2, 60)]),
            content(2, &[("a", 1, 90), ("a", 3, 90)]),
            content(2, &[("a", 1, 90), ("a", 4, 90)]),
            content(2, &[("a", 1, 60), ("a", 4, 60)]),
            content(1, &[("a", 1, 60), ("a", 4, 60)]),
            ZoneContent { soa: Soa { serial: 7, ..content(1, &[]).soa }, ..content(1, &[]) },
        ];
        for old in &versions {
            for new in &versions {
                let (before, after) = (Zone::from_content(old), Zone::from_content(new));
                assert_eq!(before.diff(&after), model(old, new));
                assert_eq!(before.has_same_content(&after), model(old, new).is_empty());
            }
        }
        let zone = |index: usize| Zone::from_content(&versions[index]);
        let lost = |old, new| records_lost(&zone(old).diff(&zone(new)));
        assert_eq!((lost(1, 2), lost(3, 4)), (1, 0));
        assert_eq!(lost(2, 0), 3);
    }

    #[test]
    fn a_preview_ignores_the_case_of_names_in_rdata() {
        let owner: Name = "a.example.".parse().expect("a name");
        let key = |rdata: &[u8]| RecordKey { owner: owner.clone(), rtype: RecordType::PTR, rdata: Rdata::new(rdata) };
        let [lower, upper] = [b"\x01b\0", b"\x01B\0"].map(|rdata| key(rdata));
        let zone = Zone::from_content(&content(1, &[])).preview(&[Change::Add(lower.clone().with_ttl(60))]);
        assert!(zone.preview(&[Change::Add(upper.clone().with_ttl(60))]).has_same_content(&zone));
        assert!(zone.preview(&[Change::Remove(upper.clone())]).rrset(&owner, RecordType::PTR).is_none());
        let respelled = zone.preview(&[Change::Remove(lower), Change::Add(upper.clone().with_ttl(60))]);
        assert!(respelled.diff(&zone).contains(&Change::Remove(upper)));
    }

    #[test]
    fn signatures_and_denials_of_existence_are_no_loss() {
        let rdata = Rdata::new([0u8].as_slice());
        let owner: Name = "a.example.".parse().expect("a name");
        let gone = |rtype| Change::Remove(RecordKey { owner: owner.clone(), rtype, rdata: rdata.clone() });
        let made = [RecordType::RRSIG, RecordType::NSEC, RecordType::NSEC3].map(gone);
        assert_eq!((records_lost(&made), records_lost(&[gone(RecordType::NSEC3PARAM)])), (0, 1));
        assert!(!is_cut_short(6, 20) && is_cut_short(7, 20) && !is_cut_short(19, 19));
    }
}
