//! The state of one incarnation of a zone: an observed-remove set of records with version vectors (ORSWOT), and
//! registers.
//!
//! A record is live while it has a dot. Removing it only removes the dots that the author had seen, so concurrent edits
//! do not undo each other. Nothing needs to be remembered about removed records: the version vector tells a removed
//! record from one that has not arrived yet.
//!
//! The state is also the served zone: the live records of each owner are stored with the served ones
//! ([`crate::packed`]) in one persistent table. Clones share it, so snapshots, transfers and checkpoints work on clones
//! while the state changes.
//!
//! Invariant: two states with equal version vectors are equal, whatever the order of their batches.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_dns::codec;
use grapevine_dns::zone::{Block, Name, NameMap, RecordKey, RecordType, Rrset, Soa, Zone};

use crate::digest::Accumulator;
use crate::owner_order::OwnerOrder;
use crate::owner_state::{OwnerState, RrsetState, Stamps};
use crate::projection::project;
use crate::soa::SoaRegisters;
use crate::{Batch, Digest, Hlc, IncarnationId, Stamp, VersionVector, is_row_owner, packed};

/// The state of one incarnation of a zone. Cheap to clone.
#[derive(Clone, Debug)]
pub struct ZoneState {
    pub(super) zone: Name,
    pub(super) incarnation: IncarnationId,
    /// The stamp of the zone's first content.
    pub(super) genesis: Stamp,
    pub(super) version: VersionVector,
    pub(super) soa: SoaRegisters,
    /// The serial minus the number of batches: the highest floor, which is the zone's first serial or one that a user
    /// wrote.
    pub(super) base: i64,
    /// The served zone, with the live records in its blocks.
    served: Arc<Zone>,
    accumulator: Accumulator,
    /// The number of live records.
    records: usize,
    /// Owners with live records that are not served, with their number.
    shadowed: NameMap<usize>,
    /// Names with several statements about an RRset ([`crate::statements`]), with the number of such RRsets.
    contested: NameMap<usize>,
    /// The number of declared records that were removed by ordinary edits.
    pub(super) lost: usize,
    /// Whether a deployment has changed the zone since it was created.
    pub(super) is_deployed: bool,
}

/// Everything in a state except its records.
#[derive(Debug)]
pub(super) struct StateHead {
    pub(super) zone: Name,
    pub(super) incarnation: IncarnationId,
    pub(super) version: VersionVector,
    pub(super) soa: SoaRegisters,
    pub(super) base: i64,
}

/// Why a batch was not applied.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ApplyError {
    /// The state has it already.
    #[error("already applied")]
    Known,
    /// It depends on batches that are missing.
    #[error("its dependencies are missing")]
    Waiting,
    /// It violates a limit of DNS or of the protocol. No node applies it.
    #[error("not a legal batch: {0}")]
    Illegal(String),
}

impl ZoneState {
    /// The first state of a zone with this content and serial, as the `generation`th incarnation of its name.
    ///
    /// It depends only on the arguments, so nodes that load the same file begin with the same state. The state shares
    /// the memory of the content.
    pub fn genesis(content: &Zone, generation: u64, serial: u64) -> ZoneState {
        // The content may come from an earlier incarnation and have its own data.
        let content = &content.as_written();
        let origin = content.origin();
        let at_apex: Vec<_> = content.apex().rrsets().filter(|rrset| rrset.rtype != RecordType::SOA).collect();
        let apex = Block::new(origin.as_wire(), &at_apex, b"");
        let mut accumulator = Accumulator::default();
        let below = content.blocks().filter(|block| block.rrset_count() > 0 && block.owner() != origin.as_wire());
        below.for_each(|block| accumulator.add([block.as_bytes(), b""]));
        let of_nodes = accumulator;
        accumulator.add([apex.as_bytes(), b""]);
        let soa = Soa { serial: 0, ..content.soa().clone() };
        let digest = accumulator.finish_long(&codec::encode(&(serial, &soa)));
        let incarnation = IncarnationId::derive(origin, generation, &digest);
        let (genesis, version) = (incarnation.genesis_stamp(), incarnation.first_version());
        let soa = SoaRegisters::genesis(content.soa(), genesis.dot);
        let head = StateHead { zone: origin.clone(), incarnation, version, soa, base: serial as i64 - 1 };
        ZoneState::from_zone(head, content.clone(), &packed::unpack(&apex, genesis), of_nodes)
    }

    /// A state from a zone whose blocks have the live content. `apex` is the live content of the apex, and `sum` the
    /// digest of the other blocks without own data.
    pub(super) fn from_zone(head: StateHead, served: Zone, apex: &OwnerState, sum: Accumulator) -> ZoneState {
        let StateHead { zone, incarnation, version, soa, base } = head;
        let genesis = incarnation.genesis_stamp();
        let (mut accumulator, mut records, mut others) = (sum, 0, Vec::new());
        for block in served.blocks().filter(|block| block.owner() != zone.as_wire()) {
            if block.extra().is_empty() && packed::serves_all(block, genesis) {
                records += block.rrsets().map(Rrset::count).sum::<usize>();
            } else {
                if block.extra().is_empty() {
                    accumulator.remove(packed::entry(block));
                }
                others.push((Name::from_valid_wire(block.owner()), packed::unpack(block, genesis)));
            }
        }
        let mut state = ZoneState {
            zone,
            incarnation,
            genesis,
            version,
            soa,
            base,
            served: Arc::new(served),
            accumulator,
            records,
            shadowed: NameMap::default(),
            contested: NameMap::default(),
            lost: 0,
            is_deployed: false,
        };
        others.iter().for_each(|(owner, live)| state.put(owner, live));
        state.put_apex(apex);
        state
    }

    /// The zone's name.
    pub fn zone(&self) -> &Name {
        &self.zone
    }

    /// Its incarnation.
    pub fn incarnation(&self) -> IncarnationId {
        self.incarnation
    }

    /// The zone to serve.
    pub fn served(&self) -> &Zone {
        &self.served
    }

    /// The same as a snapshot. It shares all memory with the state, unless observations have followed the last edit.
    pub(super) fn snapshot(&self, last_edit: Option<(u64, [u8; 8])>) -> Arc<Zone> {
        let mut snapshot = Arc::clone(&self.served);
        if last_edit.is_some() {
            Arc::make_mut(&mut snapshot).set_last_edit(last_edit);
        }
        snapshot
    }

    /// Excludes the zone from ordinary answers.
    pub(super) fn set_hidden(&mut self, hidden: bool) {
        Arc::make_mut(&mut self.served).set_hidden(hidden);
    }

    /// Claims to be another incarnation, as a hostile peer might.
    #[cfg(any(test, feature = "testing"))]
    pub fn incarnation_for_test(&mut self, incarnation: IncarnationId) {
        self.incarnation = incarnation;
    }

    /// Loses the content of an owner, as faulty memory might.
    #[cfg(any(test, feature = "testing"))]
    pub fn lose_for_test(&mut self, owner: &Name) {
        self.take(owner);
        self.put(owner, &OwnerState::default());
    }

    /// Its version.
    pub fn version(&self) -> &VersionVector {
        &self.version
    }

    /// The SOA serial in 64 bits. It depends only on the state, and is above that of every merged state.
    pub fn serial(&self) -> u64 {
        self.base.saturating_add_unsigned(self.version.total()).max(0) as u64
    }

    /// The SOA as served.
    pub fn soa(&self) -> Soa {
        self.soa.read(self.serial())
    }

    /// The number of live records without the SOA.
    pub fn record_count(&self) -> usize {
        self.records
    }

    /// The number of live records that are not served.
    pub fn shadowed_count(&self) -> usize {
        self.shadowed.values().sum()
    }

    /// The owners of live records that are not served, in order.
    pub fn shadowed_owners(&self) -> BTreeSet<Name> {
        self.shadowed.keys().cloned().collect()
    }

    /// The number of RRsets that several clients stated differently, and about which nobody has decided.
    pub fn contested_count(&self) -> usize {
        self.contested.values().sum()
    }

    /// The names with marks about such RRsets, in order.
    pub(super) fn contested_owners(&self) -> BTreeSet<Name> {
        self.contested.keys().cloned().collect()
    }

    /// The digest of the live content.
    pub fn digest(&self) -> Digest {
        self.accumulator.finish(&codec::encode(&(&self.soa, self.base)))
    }

    /// Computes the digest from the content. Returns whether the running digest was right.
    pub(super) fn recount(&mut self) -> bool {
        let mut accumulator = Accumulator::default();
        self.live_blocks().for_each(|block| accumulator.add(packed::entry(block)));
        let right = accumulator == self.accumulator;
        self.accumulator = accumulator;
        right
    }

    /// The time of the latest write. This node's next edit must be later.
    pub fn newest_hlc(&self) -> Hlc {
        let owners = self.live_blocks().map(|block| packed::newest_hlc(block, self.genesis));
        owners.max().unwrap_or_default().max(self.soa.newest_hlc())
    }

    /// The stamps of a record; empty if it is not live.
    pub(super) fn stamps(&self, key: &RecordKey) -> Stamps {
        self.live(&key.owner).stamps_of(key)
    }

    pub(super) fn rrset(&self, owner: &Name, rtype: RecordType) -> Option<RrsetState> {
        self.live(owner).get(rtype).cloned()
    }

    /// The live content of an owner.
    pub(super) fn live(&self, owner: &Name) -> OwnerState {
        self.served.block(owner.as_wire()).map_or_default(|block| self.live_in(block))
    }

    /// The live content of a block's owner.
    pub(super) fn live_in(&self, block: &Block) -> OwnerState {
        // Without own data, nothing is live at the apex: the NS there comes from the SOA.
        if block.extra().is_empty() && block.owner() == self.zone.as_wire() {
            return OwnerState::default();
        }
        packed::unpack(block, self.genesis)
    }

    /// All blocks with live content.
    pub(super) fn live_blocks(&self) -> impl Iterator<Item = &Block> {
        self.served.blocks().filter(|block| self.is_live(block))
    }

    pub(super) fn is_live(&self, block: &Block) -> bool {
        !block.extra().is_empty() || (block.rrset_count() > 0 && block.owner() != self.zone.as_wire())
    }

    /// All owners with live records.
    pub(super) fn owners(&self) -> impl Iterator<Item = Name> {
        self.live_blocks().map(|block| Name::from_valid_wire(block.owner()))
    }

    /// Applies a batch and returns the apex and the changed owners.
    pub fn apply<'b>(&mut self, batch: &'b Batch) -> Result<Vec<&'b Name>, ApplyError> {
        if self.version.contains(batch.dot) {
            return Err(ApplyError::Known);
        }
        if batch.zone != self.zone {
            return Err(ApplyError::Illegal(format!("it is an edit of {}, not of this zone", batch.zone)));
        }
        batch.check().map_err(|error| ApplyError::Illegal(error.to_string()))?;
        if batch.deps.get(batch.dot.actor) + 1 != batch.dot.seq {
            return Err(ApplyError::Illegal("its sequence number does not follow its dependencies".to_owned()));
        }
        if !self.version.includes(&batch.deps) {
            return Err(ApplyError::Waiting);
        }
        #[cfg(any(test, feature = "testing"))]
        assert_ne!(batch.source.note, "fail the test", "a test wants to see what a bug would do");
        self.soa.write(&batch.soa, batch.stamp());
        if let Some(floor) = batch.floor {
            self.base = self.base.max(floor as i64 - batch.deps.total() as i64 - 1);
        }
        self.version.advance(batch.dot);
        Ok(self.apply_records(batch))
    }

    /// Changes the owners of a batch one by one, and returns them. The apex always changes, because it has the serial.
    fn apply_records<'b>(&mut self, batch: &'b Batch) -> Vec<&'b Name> {
        let (stamp, mut order) = (batch.stamp(), OwnerOrder::with_capacity(1 + batch.ttls.len()));
        order.sort([(&batch.zone, ())]);
        let mut ttls = order.sort(batch.ttls.iter().map(|write| (&write.owner, write))).into_iter().peekable();
        let mut adds = order.sort(batch.adds.iter().map(|key| (&key.owner, key))).into_iter().peekable();
        let mut removes = order.sort(batch.removes.iter().map(|it| (&it.0.owner, it))).into_iter().peekable();
        let owners = order.into_owners();
        for (number, &owner) in owners.iter().enumerate() {
            let mut live = self.take(owner);
            while let Some((_, (key, dots))) = removes.next_if(|(of, _)| *of == number) {
                live.change(key.rtype, |rrset| rrset.remove(&key.rdata, dots));
            }
            while let Some((_, key)) = adds.next_if(|(of, _)| *of == number) {
                live.change(key.rtype, |rrset| rrset.add(&key.rdata, stamp));
            }
            while let Some((_, write)) = ttls.next_if(|(of, _)| *of == number) {
                live.change(write.rtype, |rrset| {
                    rrset.ttls.retain(|(stamp, _)| !write.replaces.contains(&stamp.dot));
                    rrset.ttls.extend(write.ttl.map(|ttl| (stamp, ttl)));
                    rrset.ttls.sort_unstable();
                });
            }
            if *owner == self.zone { self.put_apex(&live) } else { self.put(owner, &live) }
        }
        owners
    }

    /// Merges another state of the same incarnation, as if all its batches had been applied.
    pub fn merge(&mut self, other: &ZoneState) {
        debug_assert_eq!(self.incarnation, other.incarnation);
        let differs = |block: &&Block, there: &ZoneState| there.served.block(block.owner()) != Some(block);
        let mine = self.live_blocks().filter(|block| differs(block, other));
        let theirs = other.live_blocks().filter(|block| differs(block, self));
        let mut owners = BTreeSet::from_iter(mine.chain(theirs).map(|block| Name::from_valid_wire(block.owner())));
        owners.remove(&self.zone);
        for owner in owners {
            let mut live = self.take(&owner);
            live.merge(&self.version, &other.live(&owner), &other.version);
            self.put(&owner, &live);
        }
        let zone = self.zone.clone();
        let mut apex = self.take(&zone);
        apex.merge(&self.version, &other.live(&zone), &other.version);
        self.soa.merge(&other.soa);
        self.base = self.base.max(other.base);
        self.version.merge(&other.version);
        self.put_apex(&apex);
    }

    /// Removes the live content of an owner from the digest and the counts. [`ZoneState::put`] or
    /// [`ZoneState::put_apex`] must follow.
    fn take(&mut self, owner: &Name) -> OwnerState {
        let Some(block) = self.served.block(owner.as_wire()).filter(|block| self.is_live(block)) else {
            return OwnerState::default();
        };
        let live = packed::unpack(block, self.genesis);
        self.records -= live.record_count();
        self.lost -= lost_records(owner, &live);
        self.accumulator.remove(packed::entry(block));
        live
    }

    /// Sets the live content of an owner, and the records served from it.
    fn put(&mut self, owner: &Name, live: &OwnerState) {
        let projected = project(live, None);
        let extra = packed::pack(live, projected.shadowed, self.genesis);
        Arc::make_mut(&mut self.served).set_with(owner, &projected.rrsets, &extra);
        self.count_in(owner, live, projected.shadowed);
        match live.contested().len() {
            0 => drop(self.contested.remove(owner)),
            contested => drop(self.contested.insert(owner.clone(), contested)),
        }
    }

    /// The same for the apex, with the SOA, the serial and the version.
    fn put_apex(&mut self, live: &OwnerState) {
        let (zone, soa, serial) = (self.zone.clone(), self.soa(), self.serial());
        let projected = project(live, Some(&soa));
        self.is_deployed = live.is_deployed();
        Arc::make_mut(&mut self.served).set_apex(soa, serial, &projected.rrsets, &packed::pack_in_full(live));
        Arc::make_mut(&mut self.served).set_version(self.version.hash());
        self.count_in(&zone, live, projected.shadowed);
    }

    fn count_in(&mut self, owner: &Name, live: &OwnerState, shadowed: usize) {
        Arc::make_mut(&mut self.served).set_observation_marks(owner, live.observations());
        self.records += live.record_count();
        self.lost += lost_records(owner, live);
        if let Some(block) = self.served.block(owner.as_wire()).filter(|block| self.is_live(block)) {
            self.accumulator.add(packed::entry(block));
        }
        if shadowed > 0 {
            self.shadowed.insert(owner.clone(), shadowed);
        } else {
            self.shadowed.remove(owner);
        }
    }
}

/// States are equal if their content is.
impl PartialEq for ZoneState {
    fn eq(&self, other: &ZoneState) -> bool {
        let same = |block: &Block| other.served.block(block.owner()) == Some(block);
        self.incarnation == other.incarnation
            && self.version == other.version
            && self.soa == other.soa
            && self.base == other.base
            && self.records == other.records
            && self.live_blocks().count() == other.live_blocks().count()
            && self.live_blocks().all(same)
    }
}

/// The number of declared records that an owner lacks. Those that were converted into rows are not lost.
fn lost_records(owner: &Name, live: &OwnerState) -> usize {
    live.lost().filter(|_| !is_row_owner(owner)).count()
}
