//! The inherited records that a dynamic update copies into a view, and what a batch does to such a copy.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{
    ADDRESS_FAMILY, Change, Name, Record, RecordKey, RecordType, RevertedEdit, Zone, type_bitmap,
};

use crate::{Batch, ChangeKind, EditOrigin, EditSource};

/// The most records in a revert that is compared with concurrent drops of copies, which takes time for each pair of records.
const MAX_COMPARED: usize = 1000;

/// The records that a view copies together: one RRset, or the address family with its health check.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct CopiedSet {
    pub(super) owner: Name,
    types: Vec<RecordType>,
}

impl CopiedSet {
    fn of(owner: &Name, rtype: RecordType) -> CopiedSet {
        let addresses = Vec::from_iter(ADDRESS_FAMILY.into_iter().chain([RecordType::CHECK]));
        CopiedSet { owner: owner.clone(), types: if addresses.contains(&rtype) { addresses } else { vec![rtype] } }
    }

    /// Whether a record has one of the types, or hides one.
    pub(super) fn has(&self, key: &RecordKey) -> bool {
        let hides = |rtype| key.rtype == RecordType::HIDE && key.rdata.as_wire() == type_bitmap(vec![rtype]);
        key.owner == self.owner && self.types.iter().any(|rtype| key.rtype == *rtype || hides(*rtype))
    }

    /// Its records at this name of the overlay or of the base, with the owner that they have in the view.
    pub(super) fn records(&self, zone: &Zone, name: &Name) -> Vec<Record> {
        let rrsets = zone.get(name.as_wire()).into_iter().flat_map(|entry| entry.rrsets());
        rrsets.flat_map(|it| it.records(&self.owner)).filter(|record| self.has(&record.key())).collect()
    }
}

/// Removes the changes of a revert that concern a copy which has been dropped since the edit, or which the edit made or dropped and
/// which has changed since. A part of a copy would displace the inherited records. `versions` has the overlay before the edit, after
/// it, and now.
pub fn keep_changed_copies(
    mut revert: RevertedEdit,
    edit: &EditSource,
    versions: [&Zone; 3],
    base: &Zone,
) -> RevertedEdit {
    let is_changed_copy = |set: &CopiedSet| {
        let [before, after, now] = versions.map(|zone| set.records(zone, &set.owner));
        let inherited = BTreeSet::from_iter(set.records(base, &set.owner.without_view()).iter().map(Record::key));
        // An undo also reverts records that users have written in the view, and those are no copy.
        let is_copied = |it: &Record| it.rtype == RecordType::HIDE || inherited.contains(&it.key());
        let is_copy =
            edit.origin == EditOrigin::Update || edit.kind.is_revert() && before.iter().chain(&after).any(is_copied);
        // Later edits can have removed a record and added it again.
        let is_partial =
            set.types.iter().chain([&RecordType::HIDE]).any(|it| revert.stays.contains(&(set.owner.clone(), *it)));
        is_copy
            && (before.is_empty() != after.is_empty() || now.is_empty())
            && (is_partial || ![before, after].contains(&now))
    };
    let mut changed = BTreeMap::<Name, Vec<CopiedSet>>::new();
    for owner in BTreeSet::from_iter(revert.changes.iter().filter_map(Change::owner)) {
        let rrsets = base.get(owner.without_view().as_wire()).into_iter().flat_map(|entry| entry.rrsets());
        changed
            .insert(owner.clone(), rrsets.map(|it| CopiedSet::of(owner, it.rtype)).filter(is_changed_copy).collect());
    }
    let stays = |change: &mut Change| {
        change.owner().into_iter().flat_map(|owner| &changed[owner]).any(|set| match &*change {
            Change::Add(record) => set.has(&record.key()),
            Change::Remove(key) => set.has(key),
            other => other.rtype().is_some_and(|rtype| set.types.contains(&rtype)),
        })
    };
    revert.stays.extend(revert.changes.extract_if(.., stays).filter_map(|it| it.owner().cloned().zip(it.rtype())));
    revert
}

impl Batch {
    /// Whether the batch is an update, an undo or a repair in a view.
    pub(super) fn may_change_copies(&self) -> bool {
        let kind = self.source.kind;
        self.zone.has_view() && (self.is_update() || kind.is_revert() || kind == ChangeKind::Automatic)
    }

    /// The copies that this update or revert has changed, and a concurrent batch may have dropped.
    pub(super) fn stranded_by(&self, other: &Batch) -> impl Iterator<Item = CopiedSet> {
        let is_small_revert = self.source.kind.is_revert() && self.adds.len() + self.removes.len() <= MAX_COMPARED;
        let keys = (self.is_update() || is_small_revert).then(|| self.named_records()).into_iter().flatten();
        let common = keys.filter(|key| other.ttls.iter().any(|write| write.owner == key.owner));
        common.map(|key| CopiedSet::of(&key.owner, key.rtype)).filter(|set| other.may_drop(set))
    }

    pub(super) fn is_update(&self) -> bool {
        self.source.origin == EditOrigin::Update
    }

    /// The records that the batch names, with or without a change.
    pub fn named_records(&self) -> impl Iterator<Item = &RecordKey> {
        self.adds.iter().chain(self.removes.iter().map(|(key, _)| key))
    }

    /// Whether the batch empties an RRset of a copy, and deletes no inherited record.
    pub(super) fn may_drop(&self, set: &CopiedSet) -> bool {
        let mut emptied = self.ttls.iter().filter(|write| write.ttl.is_none() && write.owner == set.owner);
        (self.is_update() || self.source.kind.is_revert())
            && emptied.any(|write| set.types.contains(&write.rtype) || write.rtype == RecordType::HIDE)
            && !self.adds.iter().chain(self.disinherited(false)).any(|key| set.has(key))
    }
}
