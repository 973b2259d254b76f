//! Dynamic updates of a view's copy of an RRset, which a concurrent update or undo has dropped.
//!
//! After the merge, the overlay has only what those updates have added. That displaces the other inherited records, and without it
//! the deleted ones return. So a node removes it, and applies the updates again.

use std::collections::BTreeSet;

use super::{Batch, ChangeKind, EditOrigin, Replica, ZoneReplica};
use crate::zone::{Change, Name, Rdata, Record, RecordKey, RecordType, Rrset, type_bitmap};

/// The repair of an overlay.
#[derive(Debug, Default)]
pub struct StrandedUpdates {
    /// The removals of what the updates have left.
    pub leftovers: Vec<Change>,
    /// Their net effect, as one update.
    pub update: Vec<Change>,
}

/// Whether a record belongs to an RRset, or hides it.
fn concerns(key: &RecordKey, (owner, rtype): &(Name, RecordType)) -> bool {
    let hides = || key.rtype == RecordType::HIDE && key.rdata == Rdata::new(type_bitmap(vec![*rtype]));
    key.owner == *owner && (key.rtype == *rtype || hides())
}

impl Batch {
    /// Whether the batch is an update, an undo or a repair in a view.
    pub(super) fn may_change_copies(&self) -> bool {
        let is_undo_or_repair = || matches!(self.source.kind(), ChangeKind::Undo | ChangeKind::Automatic);
        self.zone.has_view() && (self.source.origin == EditOrigin::Update || is_undo_or_repair())
    }

    fn named_records(&self) -> impl Iterator<Item = &RecordKey> {
        self.adds.iter().chain(self.removes.iter().map(|(key, _)| key))
    }

    /// Whether the batch lets a view inherit an RRset again.
    fn drops_copy(&self, rrset: &(Name, RecordType)) -> bool {
        let mut emptied = self.ttls.iter().filter(|write| write.ttl.is_none() && write.owner == rrset.0);
        (self.source.origin == EditOrigin::Update || self.source.kind() == ChangeKind::Undo)
            && emptied.any(|write| [rrset.1, RecordType::HIDE].contains(&write.rtype))
            && !self.adds.iter().chain(self.disinherited(false)).any(|key| concerns(key, rrset))
    }

    /// The RRsets of this update whose copies a concurrent batch has dropped.
    pub(super) fn stranded_by(&self, other: &Batch) -> impl Iterator<Item = (Name, RecordType)> {
        let keys = (self.source.origin == EditOrigin::Update).then(|| self.named_records()).into_iter().flatten();
        keys.map(|key| (key.owner.clone(), key.rtype)).filter(|rrset| other.drops_copy(rrset))
    }
}

impl Replica {
    /// The repair of an overlay. It is empty if none is needed.
    pub fn stranded_updates(&self, origin: &Name) -> StrandedUpdates {
        let mut repair = StrandedUpdates::default();
        let Some(overlay) = self.serving(origin) else { return repair };
        for rrset @ (owner, rtype) in overlay.log().stranded() {
            let base = self.serving(&origin.without_view()).map(ZoneReplica::snapshot);
            if let Some(inherited) = base.and_then(|base| base.get(owner.without_view().as_wire())?.get(*rtype)) {
                overlay.repair_stranded(rrset, inherited, &mut repair);
            }
        }
        repair
    }
}

impl ZoneReplica {
    fn repair_stranded(&self, rrset: &(Name, RecordType), inherited: Rrset<'_>, repair: &mut StrandedUpdates) {
        let batches = self.newest_batches().filter(|batch| batch.named_records().any(|key| concerns(key, rrset)));
        let (drops, mut updates): (Vec<_>, Vec<_>) = batches.partition(|batch| batch.drops_copy(rrset));
        let is_dropped = |dot| drops.iter().any(|drop| drop.deps.contains(dot));
        updates.retain(|batch| !is_dropped(batch.dot));
        let record = |it: Rrset<'_>, rdata: &[u8]| Record {
            owner: rrset.0.clone(),
            rtype: it.rtype,
            ttl: it.ttl,
            rdata: Rdata::new(rdata),
        };
        let own = self.snapshot().get(rrset.0.as_wire()).into_iter().flat_map(|entry| entry.rrsets());
        let mut own = Vec::from_iter(own.flat_map(|it| it.rdatas().map(move |rdata| record(it, rdata))));
        own.retain(|record| concerns(&record.key(), rrset));
        let left = BTreeSet::from_iter(own.iter().map(Record::key));
        let deleted = updates.iter().flat_map(|batch| batch.disinherited(false));
        let deleted = BTreeSet::from_iter(deleted.filter(|key| concerns(key, rrset) && !left.contains(key)));
        let is_wrong = |key: RecordKey| deleted.contains(&key) == (left.is_empty() || left.contains(&key));

        // Any other edit, such as the repair, has decided what the view gets. So has a record that outlasted the drop.
        let is_decided = updates.iter().any(|batch| batch.source.origin != EditOrigin::Update)
            || left.iter().any(|key| self.state().stamps(key).iter().any(|stamp| is_dropped(stamp.dot)));
        let has_raced = updates.iter().any(|batch| drops.iter().any(|drop| batch.is_concurrent_with(drop)));
        if has_raced && !is_decided && inherited.rdatas().any(|rdata| is_wrong(record(inherited, rdata).key())) {
            repair.update.extend(deleted.into_iter().cloned().map(Change::Remove));
            repair.update.extend(own.into_iter().filter(|it| it.rtype == rrset.1).map(Change::Add));
            repair.leftovers.extend(left.into_iter().map(Change::Remove));
        }
    }
}
