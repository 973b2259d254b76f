//! Records changes of the served zones in the history, whatever caused them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Name, RecordKey, RecordType, Zone, ZoneSet, metazone_name};

use crate::change_kind::UNDONE;
use crate::{Authorship, Batch, Cause, HistoryEntry, HistoryHead, IncarnationId, Replica, Write, ZoneReplica};

impl Replica {
    /// Records the changes that a crash kept from the history, such as stored edits or new zones. To be called once at
    /// the start, after the clock is set.
    pub fn record_start(&mut self) -> Vec<Write> {
        let known = !self.heads.is_empty();
        let listed = self.metazone().origins().map(|(origin, _)| origin);
        let told = self.heads.keys().filter(|origin| **origin != metazone_name());
        let origins: BTreeSet<Name> = listed.chain(told).cloned().collect();
        let mut writes = self.record_missed_decisions();
        for origin in origins {
            let told = self.heads.get(&origin).and_then(|head| head.incarnation);
            let served = self.served_incarnation(&origin).map(|(id, zone)| (id, zone.state().version().total()));
            let replaced = self.unrecorded.remove(&origin);
            writes.extend(match served {
                Some((id, _)) if told == Some(id) => self.record_edits(&origin, id, None),
                Some(_) if replaced.is_some() => self.record_transition(&origin, replaced.as_deref()),
                Some((_, 1)) if known => self.record_transition(&origin, None),
                Some((id, _)) => self.begin(&origin, id).into_iter().collect(),
                None if told.is_some() && self.served.get(&origin).is_none() => {
                    self.record_transition(&origin, replaced.as_deref())
                }
                None => Vec::new(),
            });
            self.forget_steps(&origin);
        }
        writes
    }

    /// The last recorded versions of incarnations that the metazone does not list any more.
    pub(super) fn replaced_unrecorded(&self) -> BTreeMap<Name, Arc<Zone>> {
        let replaced = self.heads.iter().filter_map(|(origin, head)| {
            let id = head.incarnation.filter(|id| !self.metazone().contains(*id))?;
            let snapshot = self.zones.get(&id)?.snapshot();
            (snapshot.version() == head.version.hash()).then(|| (origin.clone(), snapshot.clone()))
        });
        replaced.collect()
    }

    /// Records all differences to the zones that were served before.
    pub(super) fn record_all(&mut self, before: &ZoneSet) -> Vec<Write> {
        let now = self.served.clone();
        let zones = before.iter().chain(now.iter()).filter(|zone| !zone.is_hidden());
        let origins: BTreeSet<Name> = zones.map(|zone| zone.origin().clone()).collect();
        origins.iter().flat_map(|origin| self.record_change(origin, before.get(origin))).collect()
    }

    /// Records the change of a name, if another version is served now.
    pub(super) fn record_change(&mut self, origin: &Name, before: Option<&Arc<Zone>>) -> Vec<Write> {
        let same = before.map(Arc::as_ptr) == self.served.get(origin).map(Arc::as_ptr);
        let before = before.map(|zone| &**zone);
        let told = self.heads.get(origin).and_then(|head| head.incarnation);
        let served = self.served_incarnation(origin).map(|(id, _)| id);
        let writes = match served {
            _ if same => Vec::new(),
            Some(id) if told == Some(id) => self.record_edits(origin, id, before),
            _ => self.record_transition(origin, before),
        };
        self.forget_steps(origin);
        writes
    }

    /// Records the edits of the served incarnation, if they continue from the end of the history.
    fn record_edits(&mut self, origin: &Name, id: IncarnationId, before: Option<&Zone>) -> Vec<Write> {
        let (at_ms, limit) = (self.now_ms, self.history_bytes);
        let told = self.heads.get(origin).map(|head| head.version.hash());
        let Some(zone) = self.incarnation_mut(id) else { return Vec::new() };
        if !told.is_some_and(|told| zone.is_recorded_from(told)) {
            return match before {
                Some(_) => self.record_transition(origin, before),
                None => self.begin(origin, id).into_iter().collect(),
            };
        }
        let steps = zone.take_steps(limit);
        let entries = steps.into_iter().map(|step| step.entry(id, at_ms));
        let told = entries.map(|entry| Some(Write::History { entry: Arc::new(entry), head: self.advance(origin)? }));
        told.collect::<Option<_>>().unwrap_or_default()
    }

    /// The first entry of a zone that existed before the history.
    fn begin(&mut self, origin: &Name, id: IncarnationId) -> Option<Write> {
        let snapshot = self.served.get(origin)?.clone();
        let zones = (None, Some((&*snapshot, id)));
        let entry = HistoryEntry::transition(Cause::Begun, zones, origin, self.now_ms, self.history_bytes);
        let head = self.advance(origin)?;
        Some(Write::History { entry: Arc::new(HistoryEntry { added: 0, ..entry }), head })
    }

    /// Records that a zone was created, deleted or replaced by another incarnation.
    fn record_transition(&mut self, origin: &Name, before: Option<&Zone>) -> Vec<Write> {
        let after = self.served_incarnation(origin).map(|(id, zone)| (zone.snapshot().clone(), id));
        let batch = match &after {
            Some((_, id)) => self.metazone().get(*id).and_then(|member| self.batch_adding(&member.listing())),
            None => self.batch_deleting(origin),
        };
        let made = batch.map(|batch| self.authorship(&batch, origin, after.is_some()));
        let cause = match (before, &after) {
            (Some(_), Some(_)) => Cause::Switched(made),
            (None, Some(_)) => Cause::Created(made),
            (_, None) => Cause::Deleted(made),
        };
        let zones = (before, after.as_ref().map(|(zone, id)| (&**zone, *id)));
        let mut entry = HistoryEntry::transition(cause, zones, origin, self.now_ms, self.history_bytes);
        let head = self.advance(origin).unwrap_or_else(|| {
            let (last, count) = self.heads.get(origin).map_or((0, 0), |head| (head.serial, head.count));
            entry.before = entry.before.or(Some(last));
            let head = HistoryHead { incarnation: None, version: Default::default(), serial: last, count: count + 1 };
            self.heads.insert(origin.clone(), head.clone());
            head
        });
        vec![Write::History { entry: Arc::new(entry), head }]
    }

    /// The edit of the metazone that added a record, if it is recent.
    fn batch_adding(&self, key: &RecordKey) -> Option<Arc<Batch>> {
        let metazone = self.metazone_zone();
        metazone.batch(metazone.state().stamps(key).last()?.dot).cloned()
    }

    /// The edit of the metazone that deleted a zone, if it is recent. If the zone had outlived a concurrent deletion, its stub is
    /// from that one.
    fn batch_deleting(&self, origin: &Name) -> Option<Arc<Batch>> {
        let of_stub = self.metazone().stub_key(origin).and_then(|key| self.batch_adding(&key));
        let is_listing = |key: &RecordKey| key.rtype == RecordType::PTR && key.rdata.as_wire() == origin.as_wire();
        let is_later = |batch: &&Arc<Batch>| of_stub.as_ref().is_none_or(|it| it.dot != batch.dot);
        let mut later = self.metazone_zone().newest_batches().take_while(is_later);
        let last = later.find(|batch| batch.adds.iter().chain(batch.removes.iter().map(|it| &it.0)).any(is_listing));
        last.filter(|batch| !batch.adds.iter().any(is_listing)).cloned().or(of_stub.clone())
    }

    /// The author of a zone's creation or deletion, with a note about this zone alone.
    fn authorship(&mut self, batch: &Batch, origin: &Name, is_created: bool) -> Authorship {
        let known = self.last_listing.filter(|(last, _)| *last == batch.dot).map(|(_, has_rows)| has_rows);
        let has_rows = known.unwrap_or_else(|| batch.source.set().is_some() && self.decided(batch).is_some());
        self.last_listing = Some((batch.dot, has_rows));
        let made = Authorship::by(batch);
        let is_undone = made.source.kind.split_note(&made.source.note).0 == UNDONE;
        let what = format!("zone {origin} {}", if is_created == is_undone { "deleted" } else { "created" });
        Authorship { source: made.source.described_as(&what, has_rows).unwrap_or(made.source), ..made }
    }

    /// Moves the end of a name's history to the served version; `None` if no zone is served.
    fn advance(&mut self, origin: &Name) -> Option<HistoryHead> {
        let (id, zone) = self.served_incarnation(origin)?;
        let (version, serial) = (zone.state().version().clone(), zone.state().serial());
        let count = 1 + self.heads.get(origin).map_or(0, |head| head.count);
        let head = HistoryHead { incarnation: Some(id), version, serial, count };
        self.heads.insert(origin.clone(), head.clone());
        Some(head)
    }

    /// The incarnation whose latest version is served under a name.
    fn served_incarnation(&self, origin: &Name) -> Option<(IncarnationId, &ZoneReplica)> {
        let served = self.served.get(origin)?;
        let incarnations = self.incarnations_of(origin).into_iter().filter_map(|id| Some((id, self.incarnation(id)?)));
        incarnations.into_iter().find(|(_, zone)| Arc::ptr_eq(zone.snapshot(), served))
    }

    /// Discards the changes of all incarnations of a name: those of the served one are recorded, and the others are not
    /// needed.
    fn forget_steps(&mut self, origin: &Name) {
        let limit = self.history_bytes;
        for id in self.incarnations_of(origin) {
            self.incarnation_mut(id).map(|zone| zone.take_steps(limit));
        }
    }

    /// All incarnations of a name that are here, listed or not.
    fn incarnations_of(&self, origin: &Name) -> Vec<IncarnationId> {
        let listed = self.metazone().of(origin).map(|member| member.incarnation);
        let retired = self.retired.iter().filter(|(_, zone)| zone.state().zone() == origin).map(|(id, _)| *id);
        listed.chain(retired).collect()
    }

    fn incarnation(&self, id: IncarnationId) -> Option<&ZoneReplica> {
        self.listed_zone(id).or_else(|| self.retired.get(&id))
    }

    fn incarnation_mut(&mut self, id: IncarnationId) -> Option<&mut ZoneReplica> {
        self.zones.get_mut(&id).map(Box::as_mut).or_else(|| self.retired.get_mut(&id))
    }
}
