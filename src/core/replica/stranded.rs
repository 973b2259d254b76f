//! Dynamic updates of a view's copy of an RRset, which a concurrent update or undo has dropped.
//!
//! After the merge, the overlay has only what those updates have added. That displaces the other inherited records, and without it
//! the deleted ones return. So a node removes it, and applies the updates again.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Batch, ChangeKind, EditOrigin, Replica, ZoneReplica};
use crate::zone::{ADDRESS_FAMILY, Change, Name, Rdata, Record, RecordKey, RecordType, Zone, type_bitmap};

/// The repair of an overlay.
#[derive(Debug, Default)]
pub struct StrandedUpdates {
    /// The removals of what the updates have left.
    pub leftovers: Vec<Change>,
    /// Their net effect, as one update.
    pub update: Vec<Change>,
}

/// The records that a view copies together: one RRset, or the address family with its health check.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct CopiedSet {
    owner: Name,
    types: Vec<RecordType>,
}

impl CopiedSet {
    fn of(RecordKey { owner, rtype, .. }: &RecordKey) -> CopiedSet {
        let addresses = Vec::from_iter(ADDRESS_FAMILY.into_iter().chain([RecordType::CHECK]));
        CopiedSet { owner: owner.clone(), types: if addresses.contains(rtype) { addresses } else { vec![*rtype] } }
    }

    /// Whether a record has one of the types, or hides one.
    fn has(&self, key: &RecordKey) -> bool {
        let hides = |rtype| key.rtype == RecordType::HIDE && key.rdata.as_wire() == type_bitmap(vec![rtype]);
        key.owner == self.owner && self.types.iter().any(|rtype| key.rtype == *rtype || hides(*rtype))
    }

    /// Its records at this name of the overlay or of the base, with the owner that they have in the view.
    fn records(&self, zone: &Zone, name: &Name) -> Vec<Record> {
        let rrsets = zone.get(name.as_wire()).into_iter().flat_map(|entry| entry.rrsets());
        let all = rrsets.flat_map(|it| it.rdatas().map(move |rdata| (it.rtype, it.ttl, Rdata::new(rdata))));
        let records = all.map(|(rtype, ttl, rdata)| Record { owner: self.owner.clone(), rtype, ttl, rdata });
        records.filter(|record| self.has(&record.key())).collect()
    }
}

impl Batch {
    /// Whether the batch is an update, an undo or a repair in a view.
    pub(super) fn may_change_copies(&self) -> bool {
        let is_undo_or_repair = || matches!(self.source.kind(), ChangeKind::Undo | ChangeKind::Automatic);
        self.zone.has_view() && (self.is_update() || is_undo_or_repair())
    }

    /// The copies that this update has changed, and a concurrent batch may have dropped.
    pub(super) fn stranded_by(&self, other: &Batch) -> impl Iterator<Item = CopiedSet> {
        let keys = self.is_update().then(|| self.named_records()).into_iter().flatten();
        let common = keys.filter(|key| other.ttls.iter().any(|write| write.owner == key.owner));
        common.map(CopiedSet::of).filter(|set| other.may_drop(set))
    }

    fn is_update(&self) -> bool {
        self.source.origin == EditOrigin::Update
    }

    fn named_records(&self) -> impl Iterator<Item = &RecordKey> {
        self.adds.iter().chain(self.removes.iter().map(|(key, _)| key))
    }

    /// Whether the batch empties an RRset of a copy, and deletes no inherited record.
    fn may_drop(&self, set: &CopiedSet) -> bool {
        let mut emptied = self.ttls.iter().filter(|write| write.ttl.is_none() && write.owner == set.owner);
        (self.is_update() || self.source.kind() == ChangeKind::Undo)
            && emptied.any(|write| set.types.contains(&write.rtype) || write.rtype == RecordType::HIDE)
            && !self.adds.iter().chain(self.disinherited(false)).any(|key| set.has(key))
    }
}

impl Replica {
    /// The repair of an overlay. It is empty if none is needed.
    pub fn stranded_updates(&self, origin: &Name) -> StrandedUpdates {
        let mut repair = StrandedUpdates::default();
        if origin.has_view()
            && let [Some(base), Some(overlay)] = [&origin.without_view(), origin].map(|it| self.serving(it))
        {
            overlay.log().stranded().for_each(|set| overlay.repair_stranded(set, base, &mut repair));
        }
        repair
    }
}

impl ZoneReplica {
    fn repair_stranded(&self, set: &CopiedSet, base: &ZoneReplica, repair: &mut StrandedUpdates) {
        let in_base = set.owner.without_view();
        let (mut inherited, own) = (set.records(base.snapshot(), &in_base), set.records(self.snapshot(), &set.owner));
        let left = BTreeSet::from_iter(own.iter().map(Record::key));
        if inherited.is_empty() {
            return;
        }
        let Some([drops, edits]) = self.open_race(set, &left) else { return };
        let added = Vec::from_iter(own.into_iter().filter(|record| !record.rtype.is_directive()));
        // A later record of the base must not reopen a race that needed no repair.
        inherited.retain(|record| {
            let stamps = base.state().stamps(&RecordKey { owner: in_base.clone(), ..record.key() });
            stamps.iter().any(|stamp| drops.iter().any(|drop| stamp.hlc.wall_ms() <= drop.hlc.wall_ms()))
                && (record.rtype != RecordType::CHECK || !added.is_empty())
        });
        let removed = edits.iter().flat_map(|batch| &batch.removes).map(|(key, _)| key);
        let deleted = BTreeSet::from_iter(removed.filter(|key| set.has(key) && !left.contains(key)));
        let overlay = self.snapshot().get(set.owner.as_wire());
        let is_served = |key: &RecordKey| match key.rtype {
            RecordType::CHECK => left.iter().any(|own| own.rtype == RecordType::CHECK),
            rtype => left.contains(key) || overlay.is_none_or(|own| !own.displaces(rtype)),
        };
        let is_wrong = |key: RecordKey| match deleted.contains(&key) {
            true => is_served(&key) && !key.rtype.is_directive(),
            false => !is_served(&key),
        };
        if inherited.iter().map(Record::key).any(is_wrong) {
            let deletions = deleted.into_iter().filter(|key| !key.rtype.is_directive()).cloned().map(Change::Remove);
            repair.update.extend(deletions.chain(added.into_iter().map(Change::Add)));
            repair.leftovers.extend(left.into_iter().filter(|key| key.rtype != RecordType::CHECK).map(Change::Remove));
        }
    }

    /// The batches that have dropped a copy, and its edits that they have not seen. `left` has its present records.
    fn open_race(&self, set: &CopiedSet, left: &BTreeSet<RecordKey>) -> Option<[Vec<&Arc<Batch>>; 2]> {
        let batches = self.newest_batches().filter(|batch| batch.named_records().any(|key| set.has(key)));
        let (drops, mut edits): (Vec<_>, Vec<_>) = batches.partition(|batch| batch.may_drop(set));
        let is_seen = |dot| drops.iter().any(|drop| drop.deps.contains(dot));
        edits.retain(|batch| !is_seen(batch.dot));
        let is_concurrent = |batch: &Batch| drops.iter().any(|drop| batch.is_concurrent_with(drop));

        // The view has not inherited again if a record has outlasted the drop.
        let dropped = BTreeSet::from_iter(drops.iter().flat_map(|drop| drop.named_records()));
        let mut removals = edits.iter().flat_map(|batch| &batch.removes).filter(|(key, _)| set.has(key));
        let is_partial = left.iter().any(|key| self.state().stamps(key).iter().any(|stamp| is_seen(stamp.dot)))
            || removals.any(|(key, dots)| !dropped.contains(key) && dots.iter().copied().any(is_seen));
        // The repair ends a race. So does an operator who edits the result, or removes or hides the records.
        let decides = |batch: &Batch| {
            !is_concurrent(batch) || left.is_empty() || batch.adds.iter().any(|key| key.rtype == RecordType::HIDE)
        };
        let is_decided = edits.iter().any(|batch| !batch.is_update() && decides(batch));
        let has_raced = edits.iter().any(|batch| batch.is_update() && is_concurrent(batch));
        (has_raced && !is_partial && !is_decided).then_some([drops, edits])
    }
}
