//! Marks: notes about a zone that replicate with it, but are no records of it.
//!
//! A deployment removes the records that only the last one declared, and restores declared records that were removed
//! since. The stamps of live records show whether they were declared ([`crate::Stamp::is_declared`]). If an ordinary
//! edit removes a declared record, its stamp is lost, so the edit adds a mark at the same owner: a record of a type
//! that no zone can have, with the type and the rdata of the removed record. Marks replicate like records, but are
//! neither served nor counted. The next declaration removes them.
//!
//! A zone that the cluster signs has its plan in a mark at the apex. So each version is signed alike on all nodes, whatever
//! else they know. If members without contact have changed the plan, the merged zone has the plans of both.
//!
//! Observations ([`grapevine_dns::observation`]) are marks at the name that they concern. Only [`grapevine_dns::zone::Change::Observe`] changes them.

use grapevine_dns::observation::Observation;
use grapevine_dns::zone::{Name, ObservationChange, Rdata, RecordKey, RecordType, Zone, is_observation_mark};

use crate::owner_cache::OwnerCache;
use crate::owner_state::{LiveRecord, OwnerState};
use crate::state::ZoneState;
use crate::{Batch, EditError, Replica, packed};

/// The longest rdata of any record.
const MAX_RDATA: usize = u16::MAX as usize;

/// The mark for a declared record that an ordinary edit removes; `None` if it would be too long for a record.
pub(super) fn mark(key: &RecordKey) -> Option<RecordKey> {
    let rdata = [&key.rtype.0.to_be_bytes(), key.rdata.as_wire()].concat();
    let key = RecordKey { owner: key.owner.clone(), rtype: RecordType::RESERVED, rdata: Rdata::new(rdata) };
    (key.rdata.as_wire().len() <= MAX_RDATA).then_some(key)
}

/// The mark at the apex of a zone that a deployment has changed since the zone was created.
pub(super) fn deployed_mark(zone: &Name) -> RecordKey {
    RecordKey { owner: zone.clone(), rtype: RecordType::RESERVED, rdata: Rdata::new([].as_slice()) }
}

/// The mark at the apex of a zone that is signed by this plan. No other mark is about a mark.
fn plan_mark(zone: &Name, plan: &[u8]) -> RecordKey {
    let rdata = [&RecordType::RESERVED.0.to_be_bytes()[..], plan].concat();
    RecordKey { owner: zone.clone(), rtype: RecordType::RESERVED, rdata: Rdata::new(rdata) }
}

/// The plans by which a served version of a zone is signed.
pub fn signing_plans(zone: &Zone) -> Vec<Vec<u8>> {
    let live = zone.block(zone.origin().as_wire()).and_then(packed::live_at_apex);
    live.iter().flat_map(OwnerState::plans).map(|(_, plan)| plan.to_vec()).collect()
}

impl OwnerState {
    /// The marks of removed records, each with the type and the rdata of its record.
    pub(super) fn marks(&self) -> impl Iterator<Item = (&LiveRecord, RecordType, &[u8])> {
        let is_observation = |mark: &LiveRecord| is_observation_mark(RecordType::RESERVED, &mark.rdata);
        self.all_marks().filter(move |(mark, rtype, _)| *rtype != RecordType::RESERVED && !is_observation(mark))
    }

    /// The marks with observations.
    pub(super) fn observations(&self) -> Vec<Rdata> {
        let marks = self.all_marks().map(|(mark, ..)| &mark.rdata);
        marks.filter(|mark| is_observation_mark(RecordType::RESERVED, mark)).cloned().collect()
    }

    /// The marks with the plans of a signed zone.
    fn plans(&self) -> impl Iterator<Item = (&LiveRecord, &[u8])> {
        let marks = self.all_marks().filter(|(_, rtype, _)| *rtype == RecordType::RESERVED);
        marks.map(|(mark, _, plan)| (mark, plan))
    }

    fn all_marks(&self) -> impl Iterator<Item = (&LiveRecord, RecordType, &[u8])> {
        self.records(RecordType::RESERVED).iter().filter_map(|mark| {
            let (rtype, rdata) = mark.rdata.as_wire().split_first_chunk()?;
            Some((mark, RecordType(u16::from_be_bytes(*rtype)), rdata))
        })
    }

    /// The marks whose records are not live.
    pub(super) fn lost(&self) -> impl Iterator<Item = (&LiveRecord, RecordType, &[u8])> {
        self.marks().filter(|(_, rtype, rdata)| !self.holds(*rtype, rdata))
    }

    /// Whether a deployment has changed the zone, which leaves a mark at the apex.
    pub(super) fn is_deployed(&self) -> bool {
        self.holds(RecordType::RESERVED, b"")
    }

    pub(super) fn holds(&self, rtype: RecordType, rdata: &[u8]) -> bool {
        self.records(rtype).binary_search_by(|record| record.rdata.as_wire().cmp(rdata)).is_ok()
    }
}

impl Replica {
    /// The number of declared records that a zone lacks. 0 if it was neither created nor changed by a deployment.
    pub fn drift(&self, zone: &ZoneState) -> usize {
        let deployed = zone.is_deployed || self.metazone().is_deployed(zone.incarnation());
        if deployed { zone.lost } else { 0 }
    }
}

impl ZoneState {
    /// All marks, for comparing states with their batches.
    #[cfg(any(test, feature = "testing"))]
    pub fn marks(&self) -> Vec<RecordKey> {
        let mut found = Vec::new();
        for block in self.live_blocks().filter(|block| !block.extra().is_empty()) {
            let (owner, live) = (Name::from_valid_wire(block.owner()), self.live_in(block));
            found.extend(live.records(RecordType::RESERVED).iter().map(|mark| RecordKey {
                owner: owner.clone(),
                rtype: RecordType::RESERVED,
                rdata: mark.rdata.clone(),
            }));
        }
        found
    }

    /// Gives the zone this plan instead of those that it has now.
    pub(super) fn sign_by(&self, plan: &[u8], batch: &mut Batch) {
        let (live, new) = (self.live(&self.zone), plan_mark(&self.zone, plan));
        let others = live.plans().filter(|(_, old)| *old != plan);
        batch.removes.extend(others.map(|(mark, old)| (plan_mark(&self.zone, old), mark.dots())));
        if self.stamps(&new).is_empty() {
            batch.adds.push(new);
        }
    }

    /// Refuses an edit if the zone has a signing plan that its author has not seen.
    pub(super) fn check_plans(&self, seen: &[Vec<u8>]) -> Result<(), EditError> {
        match self.live(&self.zone).plans().find(|(_, plan)| seen.iter().all(|seen| seen != plan)) {
            Some((_, plan)) => Err(EditError::Changed(plan_mark(&self.zone, plan))),
            None => Ok(()),
        }
    }

    /// Adds a change of observations to a batch.
    pub(super) fn observe(&self, change: &ObservationChange, owners: &OwnerCache<'_>, batch: &mut Batch) {
        let key =
            |mark: &Rdata| RecordKey { owner: change.owner.clone(), rtype: RecordType::RESERVED, rdata: mark.clone() };
        let is_valid = |mark: &&Rdata| is_observation_mark(RecordType::RESERVED, mark);
        // The alias can have returned since the cleanup job has looked.
        let is_alias = |mark: &Rdata| Observation::from_mark(mark).is_some_and(|it| it.is_about_alias());
        if change.add.is_empty()
            && change.remove.iter().any(is_alias)
            && self.served().get(change.owner.as_wire()).is_some_and(|entry| entry.alias().is_some())
        {
            return;
        }
        let repeated = change.add.iter().filter(|mark| !change.remove.contains(mark));
        for key in change.remove.iter().chain(repeated).filter(is_valid).map(key) {
            let dots: Vec<_> = owners.stamps(&key).iter().map(|stamp| stamp.dot).collect();
            batch.removes.extend((!dots.is_empty()).then_some((key, dots)));
        }
        batch.adds.extend(change.add.iter().filter(is_valid).map(key));
    }

    /// Turns on the computation of a zone's digest in the first batch that would leave it wrong.
    pub(super) fn start_digest(&self, batch: &mut Batch) {
        let is_digest = |key: &RecordKey| key.rtype == RecordType::ZONEMD && key.owner == self.zone;
        let rdata = Observation::ComputedDigest.to_mark();
        let mark = RecordKey { owner: self.zone.clone(), rtype: RecordType::RESERVED, rdata };
        if !self.served().has_computed_digest()
            && (self.served().has_digest() || batch.adds.iter().any(is_digest))
            && !batch.adds.contains(&mark)
        {
            batch.adds.push(mark);
        }
    }

    /// The mark that removing a record leaves; `None` if the record was never declared or is marked already. The
    /// metazone is never declared. `live` is the content of the record's owner.
    pub(super) fn mark_of_removal(&self, key: &RecordKey, record: &LiveRecord, live: &OwnerState) -> Option<RecordKey> {
        let declared = record.stamps.iter().any(|stamp| stamp.is_declared(self.genesis));
        mark(key).filter(|mark| declared && !self.served().is_hidden() && !live.holds(mark.rtype, mark.rdata.as_wire()))
    }
}
