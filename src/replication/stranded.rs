//! Dynamic updates and undos of a view's copy of an RRset, which a concurrent update or undo has dropped.
//!
//! After the merge, the overlay has only what those updates have added. That displaces the other inherited records, and without it
//! the deleted ones return. So a node removes it, and applies the updates again.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, Record, RecordKey, RecordType};

use crate::copied_set::CopiedSet;
use crate::{Batch, Replica, ZoneReplica};

/// The repair of an overlay.
#[derive(Debug, Default)]
pub struct StrandedUpdates {
    /// The removals of what the updates have left.
    pub leftovers: Vec<Change>,
    /// Their net effect, as one update.
    pub update: Vec<Change>,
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
        let Some([drops, edits]) = self.open_race(set, &left, &inherited) else { return };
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
    fn open_race(
        &self,
        set: &CopiedSet,
        left: &BTreeSet<RecordKey>,
        inherited: &[Record],
    ) -> Option<[Vec<&Arc<Batch>>; 2]> {
        let batches = self.newest_batches().filter(|batch| batch.named_records().any(|key| set.has(key)));
        let (drops, mut edits): (Vec<_>, Vec<_>) = batches.partition(|batch| batch.may_drop(set));
        let is_seen = |dot| drops.iter().any(|drop| drop.deps.contains(dot));
        edits.retain(|batch| !is_seen(batch.dot));
        let is_concurrent = |batch: &Batch| drops.iter().any(|drop| batch.is_concurrent_with(drop));

        // The view has not inherited again if a record has outlasted the drop.
        let dropped = BTreeSet::from_iter(drops.iter().flat_map(|drop| drop.named_records()));
        let removals = || edits.iter().flat_map(|batch| &batch.removes).filter(|(key, _)| set.has(key));
        let is_partial = left.iter().any(|key| self.state().stamps(key).iter().any(|stamp| is_seen(stamp.dot)))
            || removals().any(|(key, dots)| !dropped.contains(key) && dots.iter().copied().any(is_seen));
        // The edits have not emptied the copy if only a drop has removed one of its records.
        let removed = BTreeSet::from_iter(removals().map(|(key, _)| key));
        let rivals = drops.iter().filter(|drop| edits.iter().any(|batch| batch.is_concurrent_with(drop)));
        let is_emptied = left.is_empty()
            && rivals.flat_map(|drop| drop.named_records()).all(|key| !set.has(key) || removed.contains(key));
        // Updates and undos also remove and restore records that users have written in the view, and those are no copy.
        let had_inherited = inherited.iter().any(|record| dropped.contains(&record.key()));
        // The repair ends a race. So does an operator who edits the result, or removes, hides or replaces the records.
        let decides = |batch: &Batch| {
            let replaces = !had_inherited && !batch.source.kind.is_revert() && batch.adds.iter().any(|it| set.has(it));
            let displaces_all = is_emptied || replaces || batch.adds.iter().any(|key| key.rtype == RecordType::HIDE);
            let is_like_update =
                batch.source.kind.is_revert() && batch.disinherited(false).iter().any(|it| set.has(it));
            !is_concurrent(batch) || displaces_all && !is_like_update
        };
        let is_decided = edits.iter().any(|batch| !batch.is_update() && decides(batch));
        let was_copy = had_inherited || drops.iter().any(|it| it.is_update());
        let edits_copy = |batch: &Batch| batch.is_update() || was_copy && batch.source.kind.is_revert();
        let has_raced = edits.iter().any(|batch| edits_copy(batch) && is_concurrent(batch));
        (has_raced && !is_partial && !is_decided).then_some([drops, edits])
    }
}
