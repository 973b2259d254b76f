//! All zones of a node: the metazone and every listed incarnation, with the zones that are served.
//!
//! Batches of other nodes are applied at once. If a crash loses them, they are fetched again. For this node's own edits
//! see [`crate::stage`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, RecordType, Zone, ZoneSet, is_wire_at_or_below, metazone_name, receivable};

use crate::edit::unreceivable;
use crate::edit_error::refuse_reserved;
use crate::history::DEFAULT_ENTRY_BYTES;
use crate::metazone_rows::MetazoneRows;
use crate::panic_guard::catch;
use crate::root::{ChangeNumber, Root};
use crate::state::ZoneState;
use crate::wanted::Wanted;
use crate::zone_replica::{Ingested, ZoneReplica};
use crate::{
    Batch, Digest, Dot, EditError, HistoryHead, Hlc, IncarnationId, Metazone, MetazoneDraft, StateChunks, StoredState,
    VersionHash, VersionVector, Write, metazone_genesis,
};

/// All zones of one node.
#[derive(Clone, Debug)]
pub struct Replica {
    pub(super) rows: &'static dyn MetazoneRows,
    metazone: ZoneReplica,
    metazone_id: IncarnationId,
    pub(super) listed: Metazone,
    /// The version of the metazone that `listed` is the content of.
    pub(super) listed_from: Arc<Zone>,
    /// Boxed, because the nodes of a tree are up to half empty.
    pub(super) zones: BTreeMap<IncarnationId, Box<ZoneReplica>>,
    /// The incarnations that were added since the metazone changed last. It may list them already, or never.
    pub(super) adopted: BTreeSet<IncarnationId>,
    /// Incarnations that are not listed any more. They are kept until their serials are safe.
    pub(super) retired: BTreeMap<IncarnationId, ZoneReplica>,
    /// Incarnations that may have edits to save; see [`Replica::take_displaced`].
    pub(super) displaced: Vec<ZoneReplica>,
    pub(super) served: Arc<ZoneSet>,
    /// The incarnation served under each name.
    pub(super) in_service: BTreeMap<Name, IncarnationId>,
    /// Names under which this node does not serve the incarnation that all nodes choose.
    pub(super) held_back: BTreeSet<Name>,
    /// Names with a new incarnation whose serial must be raised first.
    pub(super) waiting: BTreeSet<Name>,
    /// Whole zones for which the metazone also lists versions that lost.
    pub(super) contested: BTreeSet<Name>,
    pub(super) wanted: BTreeSet<Wanted>,
    /// Stored incarnations that this node could not read, with the reasons.
    unreadable: BTreeMap<IncarnationId, String>,
    /// Writes that delete data found to be useless at the start.
    leftover: Vec<Write>,
    pub(super) root: Root,
    /// Incarnations with staged edits, each with the lowest journal position of these edits.
    pub(super) staged: BTreeMap<IncarnationId, u64>,
    /// Incarnations with staged edits that were removed from the metazone meanwhile.
    pub(super) overtaken: BTreeSet<IncarnationId>,
    /// Incarnations that were deleted here while an edit of the metazone was on its way to disk. That edit may list
    /// them.
    pub(super) forgotten: BTreeSet<IncarnationId>,
    pub(super) hlc: Hlc,
    /// The end of the history of each name.
    pub(super) heads: BTreeMap<Name, HistoryHead>,
    /// Zones that were replaced just before the last stop, each in the last version that the history has. Used by
    /// [`Replica::record_start`].
    pub(super) unrecorded: BTreeMap<Name, Arc<Zone>>,
    /// The last edit that has listed a zone, and whether it has rows too. One edit can list thousands.
    pub(super) last_listing: Option<(crate::Dot, bool)>,
    pub(super) now_ms: u64,
    /// The most bytes of records that one entry of the history keeps.
    pub(super) history_bytes: usize,
    /// Whether the cluster level lets edits turn on the computation of ZONEMD digests.
    pub computes_digests: bool,
}

/// The version of a zone, for comparing nodes.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Summary {
    /// Which incarnation.
    pub incarnation: IncarnationId,
    /// Its version.
    pub version: VersionVector,
    /// The digest of its content.
    pub digest: Digest,
}

/// The consequences of a change to the replica.
#[derive(Debug, Default)]
pub struct Changed {
    /// Writes to store.
    pub writes: Vec<Write>,
    /// New batches, to forward to other members.
    pub news: Vec<Arc<Batch>>,
    /// Whether the served zones changed.
    pub publish: bool,
    /// Whether batches are missing that a peer must have.
    pub incomplete: bool,
    /// Messages for the operator.
    pub alarms: Vec<String>,
    /// The serial and the version under which each incarnation is served from now on.
    pub points: BTreeMap<IncarnationId, (u64, VersionHash)>,
    /// Zones with serials that are now known to have had two contents.
    pub ambiguous: Vec<(Name, u64)>,
    /// Whether a deleted incarnation has returned. The numbers of this node's edits in it are forgotten.
    pub revived: bool,
    /// Edits that this node has to repeat, by zone, because others with the same dots have replaced them.
    pub lost: Vec<(Name, Vec<Change>)>,
    /// The same for the metazone, with the zones that they list, which the repair removes.
    pub lost_in_metazone: Vec<MetazoneDraft>,
}

impl Changed {
    fn absorb(&mut self, zone: &Name, ingested: Ingested) {
        self.ambiguous.extend(ingested.ambiguous.into_iter().map(|serial| (zone.clone(), serial)));
        self.publish |= !ingested.applied.is_empty();
        self.incomplete |= ingested.waiting;
        self.alarms.extend(ingested.alarm);
        for (position, batch) in ingested.applied {
            self.writes.push(Write::Journal { position, batch: batch.clone() });
            self.news.push(batch);
        }
    }

    /// Adds the consequences of a later change.
    pub fn append(&mut self, next: Changed) {
        self.writes.extend(next.writes);
        self.news.extend(next.news);
        self.publish |= next.publish;
        self.incomplete |= next.incomplete;
        self.alarms.extend(next.alarms);
        self.points.extend(next.points);
        self.ambiguous.extend(next.ambiguous);
        self.revived |= next.revived;
        self.lost.extend(next.lost);
        self.lost_in_metazone.extend(next.lost_in_metazone);
    }
}

impl Replica {
    /// Restores the replica from the store. Also returns messages for the operator.
    pub fn load(saved: StoredState, rows: &'static dyn MetazoneRows) -> (Replica, Vec<String>) {
        let genesis = metazone_genesis();
        let metazone_id = genesis.incarnation();
        let (mut metazone, mut zones, mut alarms) = (ZoneReplica::new(genesis.clone(), true), BTreeMap::new(), vec![]);
        let heads: BTreeMap<Name, HistoryHead> = saved.histories.into_iter().collect();
        let last_edits: BTreeMap<Name, _> = saved.last_edits.into_iter().collect();
        let mut unreadable = BTreeMap::new();
        for zone in saved.zones {
            let incarnation = zone.incarnation;
            let restore = || {
                let state = match &zone.checkpoint {
                    Some((_, chunks)) => ZoneState::decode(chunks.iter().map(|chunk| &**chunk)),
                    None if incarnation == metazone_id => Ok(genesis.clone()),
                    None => return Ok(None),
                };
                let state = state.map_err(|error| error.to_string())?;
                let is_told = |head: &&HistoryHead| head.incarnation == Some(incarnation) && incarnation != metazone_id;
                let head = heads.get(state.zone()).filter(is_told);
                let (told, last_edit) = (head.map(|head| &head.version), last_edits.get(state.zone()).copied());
                Ok(Some(ZoneReplica::load(zone, state, incarnation == metazone_id, told, last_edit)))
            };
            // A panic over one zone costs no other, but without the metazone there is none.
            let restored =
                if incarnation == metazone_id { restore() } else { catch(restore).and_then(|result| result) };
            match restored {
                Ok(None) => {}
                Ok(Some((replica, heard))) => {
                    alarms.extend(heard);
                    if incarnation == metazone_id {
                        metazone = replica;
                    } else {
                        zones.insert(incarnation, Box::new(replica));
                    }
                }
                Err(error) if incarnation == metazone_id => {
                    alarms.push(format!("the stored list of zones is unreadable and is fetched from peers: {error}"));
                }
                Err(error) => drop(unreadable.insert(incarnation, error)),
            }
        }
        let times = zones.values().map(Box::as_ref).chain([&metazone]).map(|zone| zone.state().newest_hlc());
        let hlc = times.filter(|hlc| hlc.wall_ms() < MAX_SANE_WALL_MS).max().unwrap_or_default();
        let (listed, listed_from) = (Metazone::read(metazone.state()), metazone.snapshot().clone());
        alarms.extend(unreadable.iter().filter_map(|(incarnation, error)| {
            let zone = &listed.get(*incarnation)?.origin;
            Some(format!("the stored zone {zone} is unreadable and is fetched from peers: {error}"))
        }));
        // The zones served before the stop are served again, without comparing serials of other incarnations.
        let shown = |(name, head): (&Name, &HistoryHead)| {
            Some((name.clone(), head.incarnation.filter(|incarnation| *incarnation != metazone_id)?))
        };
        let in_service = heads.iter().filter_map(shown).collect();
        let mut replica = Replica {
            rows,
            metazone,
            metazone_id,
            listed,
            listed_from,
            zones,
            adopted: BTreeSet::new(),
            retired: BTreeMap::new(),
            displaced: Vec::new(),
            served: Arc::default(),
            in_service,
            held_back: BTreeSet::new(),
            waiting: BTreeSet::new(),
            contested: BTreeSet::new(),
            wanted: BTreeSet::new(),
            unreadable,
            leftover: Vec::new(),
            root: Root::default(),
            staged: BTreeMap::new(),
            overtaken: BTreeSet::new(),
            forgotten: BTreeSet::new(),
            hlc,
            heads,
            unrecorded: BTreeMap::new(),
            last_listing: None,
            now_ms: 0,
            history_bytes: DEFAULT_ENTRY_BYTES,
            computes_digests: false,
        };
        replica.unrecorded = replica.replaced_unrecorded();
        replica.leftover = replica.reread_metazone();
        let here: Vec<_> = replica.zones.keys().copied().chain([metazone_id]).collect();
        for incarnation in here {
            replica.reprint(incarnation);
        }
        (replica, alarms)
    }

    /// Sets the wall clock for the history, in milliseconds since 1970.
    pub fn set_clock(&mut self, now_ms: u64) {
        self.now_ms = now_ms;
    }

    /// Sets the most bytes of the history, so that no larger change is kept.
    pub fn set_history_bytes(&mut self, bytes: u64) {
        self.history_bytes = usize::try_from(bytes).unwrap_or(usize::MAX);
    }

    /// The zones to serve.
    pub fn served(&self) -> &Arc<ZoneSet> {
        &self.served
    }

    /// The metazone's incarnation, the same in every cluster.
    pub fn metazone_id(&self) -> IncarnationId {
        self.metazone_id
    }

    /// The metazone, read.
    pub fn metazone(&self) -> &Metazone {
        &self.listed
    }

    /// The metazone as a zone.
    pub fn metazone_zone(&self) -> &ZoneReplica {
        &self.metazone
    }

    /// Like [`Replica::serving`], and also for the metazone, which is replicated but not served.
    pub fn serving_or_metazone(&self, origin: &Name) -> Option<&ZoneReplica> {
        if *origin == metazone_name() { Some(&self.metazone) } else { self.serving(origin) }
    }

    /// An incarnation, or the metazone.
    pub fn get(&self, incarnation: IncarnationId) -> Option<&ZoneReplica> {
        if incarnation == self.metazone_id { Some(&self.metazone) } else { self.listed_zone(incarnation) }
    }

    /// An incarnation that is not retired.
    pub(super) fn listed_zone(&self, incarnation: IncarnationId) -> Option<&ZoneReplica> {
        self.zones.get(&incarnation).map(Box::as_ref)
    }

    /// The zones that this node has stored but cannot read, until a member sends them or they are deleted.
    pub fn unreadable(&self) -> impl Iterator<Item = &Name> {
        let missing = self.unreadable.keys().filter(|id| !self.zones.contains_key(id));
        missing.filter_map(|id| Some(&self.listed.get(*id)?.origin))
    }

    /// Whether this incarnation was deleted, although a node that did not know it has listed it again.
    pub fn was_deleted(&self, incarnation: IncarnationId) -> bool {
        let metazone = self.metazone();
        metazone.get(incarnation).is_some_and(|member| {
            metazone.stub(&member.origin).is_some_and(|stub| stub.generation >= member.generation)
        })
    }

    /// Adds a new incarnation, unless it is here already.
    pub(super) fn adopt(&mut self, zone: ZoneReplica) {
        let incarnation = zone.state().incarnation();
        self.zones.entry(incarnation).or_insert_with(|| Box::new(zone));
        self.adopted.insert(incarnation);
        self.reprint(incarnation);
    }

    pub(super) fn get_mut(&mut self, incarnation: IncarnationId) -> Option<&mut ZoneReplica> {
        if incarnation == self.metazone_id {
            Some(&mut self.metazone)
        } else {
            self.zones.get_mut(&incarnation).map(Box::as_mut)
        }
    }

    /// Whether the incarnation is the metazone or listed in it.
    pub fn wants(&self, incarnation: IncarnationId) -> bool {
        incarnation == self.metazone_id || self.listed.contains(incarnation)
    }

    /// The versions of all zones, the metazone first.
    pub fn summaries(&self) -> Vec<Summary> {
        std::iter::once(&self.metazone)
            .chain(self.zones.values().map(Box::as_ref))
            .map(|zone| Summary {
                incarnation: zone.state().incarnation(),
                version: zone.state().version().clone(),
                digest: zone.state().digest(),
            })
            .collect()
    }

    /// A digest over all zones. Nodes with equal digests have equal zones.
    pub fn root(&self) -> Digest {
        self.root.digest()
    }

    /// The last change of any zone.
    pub fn last_change(&self) -> ChangeNumber {
        self.root.last_change()
    }

    /// Whether this incarnation has been served as it is since this change, as on all nodes with the same zones.
    pub fn is_unchanged_since(&self, zone: &ZoneState, change: ChangeNumber) -> bool {
        let is_unchanged = self.root.last_change_of(zone.incarnation()).is_some_and(|last| last <= change);
        is_unchanged && !self.held_back.contains(zone.zone())
    }

    /// Updates the contribution of an incarnation to the root digest.
    pub(super) fn reprint(&mut self, incarnation: IncarnationId) {
        self.root.set(incarnation, self.get(incarnation).map(ZoneReplica::fingerprint));
    }

    /// Applies a batch from a peer. If it does not belong to a listed zone, it is ignored: either the zone was deleted,
    /// or its listing and the batch will arrive together.
    pub fn ingest(&mut self, batch: Arc<Batch>) -> Changed {
        let mut changed = Changed::default();
        let incarnation = batch.incarnation;
        self.hear_of(batch.hlc);
        match self.get_mut(incarnation) {
            Some(zone) => {
                let origin = batch.zone.clone();
                changed.absorb(&origin, zone.ingest(batch));
                if changed.publish {
                    self.after_change(incarnation, &mut changed);
                }
            }
            None => changed.incomplete = true,
        }
        changed
    }

    /// Merges a whole state from a peer.
    pub fn merge(&mut self, mut chunks: StateChunks) -> Changed {
        let mut changed = Changed { publish: true, ..Changed::default() };
        let (log, state) = (std::mem::take(&mut chunks.log), chunks.state());
        let incarnation = state.incarnation();
        if !self.wants(incarnation) {
            return Changed::default();
        }
        let listed = self.listed.get(incarnation).map_or_else(metazone_name, |member| member.origin.clone());
        if *state.zone() != listed {
            let alarm =
                format!("a member sent zone {} where the metazone lists {listed}; it is not taken", state.zone());
            return Changed { alarms: vec![alarm], ..Changed::default() };
        }
        self.hear_of(state.newest_hlc());
        let in_flight = self.staged.get(&incarnation).copied();
        match self.get_mut(incarnation) {
            Some(zone) => {
                let journal = zone.remember(log, state.version(), &zone.state().version().clone());
                changed.absorb(state.zone(), zone.merge(state));
                changed.writes.push(zone.checkpoint(in_flight));
                changed.writes.extend(journal);
            }
            None => {
                changed.revived =
                    self.was_deleted(incarnation) || self.was_replaced(state) || self.may_be_replaced_list(state);
                let mut zone = ZoneReplica::new(state.clone(), false);
                let journal = zone.remember(log, state.version(), &VersionVector::new());
                // A failing disk may have stored an unacknowledged edit without the state that it is based on.
                changed.writes.push(Write::Forget { zone: state.zone().clone(), incarnation });
                changed.writes.push(zone.checkpoint_as(chunks, in_flight, false));
                changed.writes.extend(journal);
                self.zones.insert(incarnation, Box::new(zone));
            }
        }
        self.after_change(incarnation, &mut changed);
        changed
    }

    /// Notes that a batch from a peer cannot be applied or decoded here.
    pub fn quarantine(&mut self, incarnation: IncarnationId, dot: Dot, reason: &str) -> Option<String> {
        let zone = self.get_mut(incarnation)?;
        if zone.state().version().contains(dot) { None } else { zone.quarantine(dot, reason) }
    }

    /// Notes the version that a peer serves under a serial. Returns the zone's name if the serial has two contents by
    /// that.
    pub fn note_point(&mut self, incarnation: IncarnationId, serial: u64, version: VersionHash) -> Option<Name> {
        let zone = self.get_mut(incarnation)?;
        zone.note_point(serial, version).then(|| zone.state().zone().clone())
    }

    /// Computes the digest of an incarnation from its content. Returns whether the running digest was right.
    pub fn recount(&mut self, incarnation: IncarnationId) -> bool {
        let right = self.get_mut(incarnation).is_none_or(ZoneReplica::recount);
        self.reprint(incarnation);
        right
    }

    /// Replaces the content of a zone by the one that most nodes have at the same version.
    pub fn repair(&mut self, right: ZoneState) -> Changed {
        let mut changed = Changed::default();
        let incarnation = right.incarnation();
        let in_flight = self.staged.get(&incarnation).copied();
        let Some(zone) = self.get_mut(incarnation).filter(|zone| zone.state().version() == right.version()) else {
            return changed;
        };
        let origin = right.zone().clone();
        let lost = Vec::from_iter(zone.forked_from(&right).into_iter().map(Change::from));
        let differing = zone.repair(right);
        changed.writes.push(zone.checkpoint(in_flight));
        let mut remedy = "this node repeats its edits";
        match lost {
            lost if lost.is_empty() => remedy = "check this machine's memory and disk",
            lost if origin == metazone_name() => changed.lost_in_metazone.push(self.draft_repetition(lost)),
            lost => changed.lost.push((origin.clone(), lost)),
        }
        changed.publish = true;
        changed.alarms.push(format!(
            "zone {origin}: {differing} records here differed from what other nodes hold at the same version and were \
             replaced; {remedy}"
        ));
        self.after_change(incarnation, &mut changed);
        changed
    }

    /// Moves this node's clock past a write. An absurd time may win ties, but must not push the clock to its end.
    fn hear_of(&mut self, hlc: Hlc) {
        if hlc.wall_ms() < MAX_SANE_WALL_MS {
            self.hlc = self.hlc.max(hlc);
        }
    }

    /// Follows up a change to one incarnation: served zones, changes of the metazone, a checkpoint.
    pub(super) fn after_change(&mut self, incarnation: IncarnationId, changed: &mut Changed) {
        self.reprint(incarnation);
        let point = |zone: &ZoneReplica| (incarnation, (zone.state().serial(), zone.state().version().hash()));
        changed.points.extend(self.get(incarnation).map(point));
        let in_flight = self.staged.get(&incarnation).copied();
        changed.writes.extend(self.get_mut(incarnation).and_then(|zone| zone.compaction(in_flight)));
        changed.writes.append(&mut self.leftover);
        if incarnation == self.metazone_id {
            let before = self.listed_from.clone();
            changed.writes.extend(self.follow_metazone());
            let edits: Vec<_> = changed.news.iter().filter(|batch| batch.incarnation == incarnation).cloned().collect();
            changed.writes.extend(self.record_decisions(&before, &edits));
        } else if let Some(origin) = self.zones.get(&incarnation).map(|zone| zone.state().zone().clone()) {
            let before = self.served.get(&origin).cloned();
            changed.writes.extend(self.serve(&origin));
            changed.writes.extend(self.record_change(&origin, before.as_ref()));
        }
    }

    /// Checks again the incarnations that could not be served or deleted yet.
    pub fn review(&mut self) -> Changed {
        let before = self.served.clone();
        let mut writes = self.serve_all();
        writes.extend(self.record_all(&before));
        Changed { publish: true, writes, ..Changed::default() }
    }

    pub(super) fn metazone_state(&self) -> &ZoneState {
        self.metazone.state()
    }

    /// The newest version of the metazone, stored or not.
    pub fn metazone_snapshot(&self) -> &Arc<Zone> {
        self.metazone.snapshot()
    }
}

/// Refuses a new zone that secondaries would refuse. One from another server has the records that it has there.
pub fn check_receivable(content: &Zone) -> Result<(), EditError> {
    for node in content.iter() {
        for rrset in node.rrsets() {
            if let Some(why) = rrset.rdatas().find_map(|rdata| receivable::refusal(rrset.rtype, rdata)) {
                return Err(unreceivable(&node.name(), rrset.rtype, &why));
            }
            if let Some(why) = rrset.size_refusal(node.owner()) {
                return Err(EditError::Invalid(format!("{} at {}: {why}", rrset.rtype, node.name())));
            }
        }
    }
    Ok(())
}

/// The year 2500. No working clock is beyond it.
const MAX_SANE_WALL_MS: u64 = 16_725_225_600_000;

/// Whether a zone may begin with this content.
pub fn check_content(content: &Zone) -> Result<(), EditError> {
    let (origin, invalid) = (content.origin(), |reason: String| Err(EditError::Invalid(reason)));
    if *origin == metazone_name() {
        return invalid(format!("{origin} is reserved for the cluster's list of zones: give the zone another name"));
    }
    if content.apex().get(RecordType::NS).is_none() && !content.is_overlay() {
        return invalid(format!("zone {origin} has no NS record at its apex"));
    }
    for node in content.iter() {
        if !is_wire_at_or_below(node.owner(), origin.as_wire()) {
            return invalid(format!("{} is not in zone {origin}", node.name()));
        }
        for rrset in node.rrsets() {
            refuse_reserved(rrset.rtype)?;
            let checked = rrset.rdatas().try_for_each(|rdata| grapevine_dns::zone::rdata::check(rrset.rtype, rdata));
            checked.map_err(|error| EditError::Invalid(format!("{}: {error}", node.name())))?;
        }
    }
    Ok(())
}
