//! The edits of a deleted incarnation that its deletion had not seen.

use std::collections::BTreeSet;

use super::{EditOrigin, Replica, VersionVector, ZoneReplica};
use crate::tables::MissedChange;
use crate::zone::{Name, Record, RecordKey, RecordType};

impl Replica {
    /// Takes the incarnations that the catalog has stopped listing since the last call.
    pub fn take_delisted(&mut self) -> Vec<ZoneReplica> {
        std::mem::take(&mut self.delisted)
    }
}

impl ZoneReplica {
    /// The net effect of the edits that a version lacks. If they are too old for the log, it has only their additions.
    pub fn changes_since(&self, seen: &VersionVector) -> Vec<MissedChange> {
        let (state, served) = (self.state(), self.snapshot());
        let ttl_of = |owner: &Name, rtype| Some(served.get(owner.as_wire())?.get(rtype)?.ttl);
        let addition = |key: &RecordKey| {
            let RecordKey { owner, rtype, rdata } = key.clone();
            let ttl = ttl_of(&owner, rtype).filter(|_| served.has(key))?;
            Some(MissedChange::Add(Record { owner, rtype, ttl, rdata }))
        };
        let mut changes = BTreeSet::new();
        let Some(batches) = self.delta(seen) else {
            let records = served.to_content().records().map(|record| record.key()).collect::<Vec<_>>();
            let is_missed = |key: &&RecordKey| state.stamps(key).iter().any(|stamp| !seen.contains(stamp.dot));
            return records.iter().filter(is_missed).filter_map(addition).collect();
        };
        // The nodes repeat their own edits, such as the addresses of aliases, in the restored zone.
        for batch in batches.iter().filter(|batch| batch.source.origin != EditOrigin::System) {
            changes.extend(batch.adds.iter().filter_map(addition));
            let removed = batch.removes.iter().map(|(key, _)| key);
            let is_gone = |key: &&RecordKey| key.rtype != RecordType::RESERVED && !served.has(key);
            changes.extend(removed.filter(is_gone).cloned().map(MissedChange::Remove));
            let extended: BTreeSet<_> = batch.adds.iter().map(|key| (&key.owner, key.rtype)).collect();
            let ttls = batch.ttls.iter().filter(|write| !extended.contains(&(&write.owner, write.rtype)));
            changes.extend(
                ttls.filter_map(|it| Some(MissedChange::Ttl(it.owner.clone(), it.rtype, ttl_of(&it.owner, it.rtype)?))),
            );
        }
        changes.into_iter().collect()
    }
}
