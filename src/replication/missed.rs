//! The edits that another version lacks: those that a deletion had not seen, and those whose dots other edits have taken.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, Record, RecordKey, RecordType, Soa};
use serde::{Deserialize, Serialize};

use crate::{Batch, Dot, EditOrigin, Replica, VersionVector, ZoneReplica, ZoneState};

/// A change of a zone that its deletion had not seen.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum MissedChange {
    /// A record was removed.
    Remove(RecordKey),
    /// A record was added.
    Add(Record),
    /// An RRset got another TTL.
    Ttl(Name, RecordType, u32),
}

impl MissedChange {
    /// Whether the change fits a cell, which has up to four characters for each byte of rdata.
    pub fn fits(&self) -> bool {
        match self {
            MissedChange::Remove(RecordKey { rdata, .. }) | MissedChange::Add(Record { rdata, .. }) => {
                rdata.as_wire().len() <= 15_000
            }
            MissedChange::Ttl(..) => true,
        }
    }
}

impl From<MissedChange> for Change {
    fn from(change: MissedChange) -> Change {
        match change {
            MissedChange::Remove(key) => Change::Remove(key),
            MissedChange::Add(record) => Change::Add(record),
            MissedChange::Ttl(owner, rtype, ttl) => Change::Ttl { owner, rtype, ttl },
        }
    }
}

impl Replica {
    /// Takes the incarnations that the metazone has stopped listing, and the copies that have lost to their originals, since the last call.
    pub fn take_displaced(&mut self) -> Vec<ZoneReplica> {
        std::mem::take(&mut self.displaced)
    }
}

impl ZoneReplica {
    /// The edits that a state with the same version lacks, because it has other edits with their dots.
    pub(super) fn forked_from(&self, other: &ZoneState) -> Vec<MissedChange> {
        let stamps = other.live_blocks().flat_map(|block| Vec::from_iter(other.live_in(block).stamps()));
        let taken = stamps.filter(|stamp| self.batch(stamp.dot).is_some_and(|batch| batch.hlc != stamp.hlc));
        let has = |state: &ZoneState, key: &RecordKey, dots: &[Dot]| {
            state.stamps(key).iter().any(|it| dots.contains(&it.dot))
        };
        let is_unapplied = |batch: &&Arc<Batch>| batch.removes.iter().any(|(key, dots)| has(other, key, dots));
        let first =
            taken.map(|stamp| stamp.dot).chain(self.newest_batches().filter(is_unapplied).map(|it| it.dot)).min();
        // If the other edits only remove records, they leave no trace. An earlier addition that is missing may be one of those.
        let is_missing = |batch: &&Arc<Batch>| {
            batch.adds.iter().any(|key| has(self.state(), key, &[batch.dot]) && !has(other, key, &[batch.dot]))
        };
        let Some(first) = first.or_else(|| Some(self.newest_batches().find(is_missing)?.dot)) else {
            return Vec::new();
        };
        let mut before = VersionVector::new();
        for (actor, seq) in other.version().iter() {
            before.advance(Dot { actor, seq: if actor == first.actor { first.seq - 1 } else { seq } });
        }
        self.changes_since(&before)
    }

    /// The net effect of the edits that a version lacks. If they are too old for the log, it has only their additions.
    pub fn changes_since(&self, seen: &VersionVector) -> Vec<MissedChange> {
        // Another node may have kept an addition that these edits remove.
        self.net_changes(seen, |_| true)
    }

    /// The net effect of all edits. A record that was removed and added again is an addition.
    pub fn changes_since_creation(&self) -> Vec<MissedChange> {
        self.net_changes(&self.state().incarnation.first_version(), |dot| dot == self.state().genesis.dot)
    }

    /// The net effect of all edits, for another incarnation with the same first content, which has this SOA record by now.
    pub fn changes_since_import(&self, soa: Soa) -> Vec<Change> {
        let (batches, genesis) =
            (self.delta(&self.state().incarnation.first_version()).unwrap_or_default(), self.state().genesis.dot);
        let removals = batches.iter().flat_map(|batch| &batch.removes);
        let removed = BTreeSet::from_iter(removals.filter(|(_, dots)| dots.contains(&genesis)).map(|(key, _)| key));
        let changes = self.changes_since_creation().into_iter().map(|change| match change {
            // An imported record that was removed and added again is no addition.
            MissedChange::Add(it) if removed.contains(&it.key()) => {
                MissedChange::Ttl(it.owner, it.rtype, it.ttl).into()
            }
            change => change.into(),
        });
        let edited = batches.iter().fold(soa.clone(), |soa, batch| batch.soa.applied_to(soa));
        changes.chain((edited != soa).then_some(Change::Soa(edited))).collect()
    }

    fn net_changes(&self, seen: &VersionVector, is_shared: impl Fn(Dot) -> bool) -> Vec<MissedChange> {
        let (state, served) = (self.state(), self.snapshot());
        let ttl_of = |owner: &Name, rtype| Some(served.rrset(owner, rtype)?.ttl);
        let addition = |key: &RecordKey| {
            let ttl = ttl_of(&key.owner, key.rtype).filter(|_| served.has(key))?;
            Some(MissedChange::Add(key.clone().with_ttl(ttl)))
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
            // The removal of a record that these edits have added must not remove an equal one that another node has added.
            let removed =
                batch.removes.iter().filter(|(_, dots)| dots.iter().any(|dot| is_shared(*dot))).map(|(key, _)| key);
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
