//! Decisions about the whole cluster in the history, beside the edits of zones: settings, keys, rules, tokens, users, and which zones follow
//! other servers.

use std::sync::Arc;

use grapevine_dns::zone::{DeltaRecorder, Record, RecordKey, Zone, ZoneDelta, metazone_name};

use crate::annotations::is_annotation;
use crate::metazone::TTL;
use crate::{Authorship, Batch, Cause, EditOrigin, HistoryEntry, HistoryHead, Replica, Write};

impl Replica {
    /// Whether the metazone's records at this owner belong to the configuration: a logged row, or an annotation about a zone.
    pub(super) fn is_configuration(&self, owner: &[u8]) -> bool {
        self.rows.is_logged(owner) || is_annotation(owner)
    }

    /// Records the decisions in these edits of the metazone. `before` is the metazone without them. If there is no edit, a member has
    /// sent the whole metazone.
    pub(super) fn record_decisions(&mut self, before: &Zone, edits: &[Arc<Batch>]) -> Vec<Write> {
        let entries = match edits {
            [] => self.received(before).into_iter().collect(),
            edits => edits.iter().filter_map(|batch| self.decided(batch)).collect::<Vec<HistoryEntry>>(),
        };
        let told = entries.into_iter().map(|entry| {
            let count = 1 + self.heads.get(&entry.zone).map_or(0, |head| head.count);
            let (version, serial) = (self.metazone_state().version().clone(), self.metazone_state().serial());
            let head = HistoryHead { incarnation: Some(self.metazone_id()), version, serial, count };
            self.heads.insert(entry.zone.clone(), head.clone());
            Write::History { entry: Arc::new(entry), head }
        });
        told.collect()
    }

    /// Records those that a crash kept from the history.
    pub(super) fn record_missed_decisions(&mut self) -> Vec<Write> {
        let told = self.heads.get(&metazone_name()).map(|head| head.version.clone());
        let missed = told.and_then(|told| self.metazone_zone().delta(&told)).unwrap_or_default();
        if missed.is_empty() { Vec::new() } else { self.record_decisions(&self.metazone_snapshot().clone(), &missed) }
    }

    /// The entry for an edit of the metazone, if it changes the configuration.
    pub(super) fn decided(&self, batch: &Batch) -> Option<HistoryEntry> {
        let is_listed = |owner: &[u8]| match (batch.source.origin, &batch.source.request) {
            (EditOrigin::System, None) => false,
            // Of the nodes' own edits, a rollback of the zone `rpz` needs those that convert its rows. They are a part of a set.
            (EditOrigin::System, Some(_)) => self.rows.is_policy_cell(owner),
            // Annotations are only logged as a part of a change that has an id, so that they stay with its other parts.
            (_, Some(_)) => self.is_configuration(owner),
            (_, None) => self.rows.is_logged(owner),
        };
        let record = |key: &RecordKey| is_listed(key.owner.as_wire()).then(|| key.clone().with_ttl(TTL));
        let removed: Vec<Record> = batch.removes.iter().filter_map(|(key, _)| record(key)).collect();
        let added: Vec<Record> = batch.adds.iter().filter_map(record).collect();
        let soa = self.metazone_state().soa();
        let delta = ZoneDelta { before: soa.clone(), after: soa, removed, added };
        self.entry(Cause::Edit(Authorship::by(batch)), delta)
    }

    fn received(&self, before: &Zone) -> Option<HistoryEntry> {
        let (now, mut recorder) = (self.metazone_snapshot(), DeltaRecorder::new(self.history_bytes));
        for (old, new) in before.differing(now) {
            if old.or(new).is_some_and(|entry| self.rows.is_logged(entry.owner())) {
                recorder.node(old, new);
            }
        }
        self.entry(Cause::State, recorder.finish(before.soa(), now.soa())?)
    }

    /// The entry has no serials: between two of them, the metazone has changed in other ways.
    fn entry(&self, cause: Cause, delta: ZoneDelta) -> Option<HistoryEntry> {
        let [removed, added] = self.rows.row_counts(&delta.removed, &delta.added);
        (delta.removed.len() + delta.added.len() > 0).then(|| HistoryEntry {
            zone: metazone_name(),
            incarnation: Some(self.metazone_id()),
            before: None,
            after: None,
            version: self.metazone_state().version().hash(),
            at_ms: self.now_ms,
            cause,
            removed,
            added,
            delta: Some(delta),
        })
    }
}
