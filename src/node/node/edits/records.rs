//! Edits by records: a repeated request is not executed twice, a dry run changes nothing, and the answer lists the
//! changes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_configuration::view::overlay_changes;
use grapevine_dns::zone::{Change, Name, RecordKey, RecordType, Soa, Zone};
use grapevine_replication::{
    Batch, EditRequest, EditSource, EditTerms, IncarnationId, Stated, StrandedUpdates, VersionVector,
};
use rand::RngExt;

use super::queue::{QueuedMode, Sorted};
use super::{Edits, Expected, applied, detailed, refusal};
use crate::node::state::NodeState;
use crate::node::wait::Wait;
use crate::node::{Applied, Command, CommandError, Detail, DirectEdit, Edit, Ticket};

impl Edits {
    /// Sorts a request for staging. It is answered instead if it was executed before, is a dry run, or leaves a missing overlay
    /// empty. The zone has no edit under way.
    pub(super) fn sort_direct(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        direct: DirectEdit,
        sorted: &mut Sorted,
    ) -> Result<(), CommandError> {
        let first_edit = (!direct.dry_run && state.is_new_overlay(&direct.edit.zone)).then(|| direct.clone());
        let is_translated = state.updates_inherited(&direct);
        let DirectEdit { mut edit, wait, dry_run, prerequisites, terms } = direct;
        let source = state.source_of(&edit);
        if let Some(request) = &source.request
            && let Some(zone) = state.replica.serving(&edit.zone)
            && let Some(batch) = zone.requested(request)
        {
            // A translated update has another hash, but its ID identifies the message.
            if !is_translated && !batch.answers(request) {
                return Err(CommandError::RequestReused { id: request.id.clone(), serial: batch.serial });
            }
            let (batch, serial, version) = (batch.clone(), batch.serial, batch.version_after().hash());
            let detail = Detail { repeated: true, changes: state.changes(&batch), ..Detail::default() };
            let applied = Applied { serial, version, changed: false, is_served: true, detail: Some(Arc::new(detail)) };
            let version = Some((version_with(&batch), Stated { is_retry: true, ..Stated::default() }.after(&batch)));
            self.answer_or_wait(state, ticket, &edit.zone, applied, version, wait);
            return Ok(());
        }
        if is_translated {
            state.translate_update(&mut edit)?;
        }
        if dry_run || first_edit.is_some() {
            let mode = QueuedMode::of(prerequisites, terms);
            let request =
                EditRequest { changes: &edit.changes, mode: mode.as_mode(), serial: edit.serial, source: &source };
            let (changed, detail) = state.try_edit(&edit.zone, &request)?;
            match first_edit.filter(|_| changed) {
                Some(direct) => sorted.creations.extend(self.defer(ticket, Command::Direct(direct), vec![edit.zone])),
                None => self.done_in(state, ticket, &edit.zone, Ok(detailed(state, &edit.zone, changed, detail))),
            }
            return Ok(());
        }
        let stated = wait.map_or_default(|_| state.stated_by_edit(&edit.zone, &terms, &edit.changes));
        self.expect(ticket, Expected { wait, stated, ..Expected::default() });
        sorted.add_edit(ticket, edit, QueuedMode::of(prerequisites, terms));
        Ok(())
    }

    /// Notes how a command is to be answered once its edit is stored.
    pub(super) fn expect(&mut self, ticket: Option<Ticket>, expected: Expected) {
        self.expected.extend(ticket.map(|ticket| (ticket, expected)));
    }

    /// Answers a command with its changes, at once or when enough members have them. A command that changed nothing
    /// made no batch; its client waits for the zone as it is.
    pub(super) fn answer_in_detail(
        &mut self,
        state: &mut NodeState,
        ticket: Ticket,
        zone: &Name,
        batch: Option<Arc<Batch>>,
        Expected { wait, detail, stated, said, .. }: Expected,
    ) {
        let mut applied = applied(state, zone, batch.is_some());
        // A new zone is listed by a batch of the metazone.
        let batch = batch.filter(|batch| batch.zone == *zone);
        if let (Some(batch), Some(_)) = (&batch, state.replica.serving(zone)) {
            applied.serial = batch.serial;
        }
        let version = state.replica.serving_or_metazone(zone).map(|zone| match &batch {
            Some(batch) => version_with(batch),
            None => (zone.state().incarnation(), zone.state().version().clone()),
        });
        let stated = match &batch {
            Some(batch) => stated.after(batch),
            None => stated,
        };
        let changes = |batch: Arc<Batch>| Detail { changes: state.changes(&batch), ..Detail::default() };
        let detail = detail.or_else(|| batch.map(changes)).unwrap_or_default();
        applied.detail = Some(Arc::new(Detail { said, ..detail }));
        let version = version.map(|version| (version, stated));
        self.answer_or_wait(state, Some(ticket), zone, applied, version, wait);
    }

    fn answer_or_wait(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        zone: &Name,
        applied: Applied,
        version: Option<((IncarnationId, VersionVector), Stated)>,
        wait: Option<Wait>,
    ) {
        match (ticket, wait, version) {
            (Some(ticket), Some(wait), Some(version)) => {
                self.wait_for_members(state, ticket, applied, version, wait);
            }
            _ => self.done_in(state, ticket, zone, Ok(applied)),
        }
    }
}

impl NodeState {
    /// The source of an edit with this node's name and, for a client's request, a hash of what it asks for.
    pub(super) fn source_of(&self, edit: &Edit) -> EditSource {
        let source = self.with_node_name(&edit.source);
        if source.copy_id().is_some() {
            return source;
        }
        let request = source.request.map(|request| request.of_edit(&edit.zone, &edit.changes, edit.serial));
        EditSource { request, ..source }
    }

    /// The statements of an edit about whole RRsets.
    pub(super) fn stated_by_edit(&self, zone: &Name, terms: &EditTerms, changes: &[Change]) -> Stated {
        let zone = self.replica.serving(zone).filter(|_| !terms.whole.is_empty());
        zone.map_or_else(Stated::default, |zone| zone.state().stated(&terms.whole, changes))
    }

    /// Whether this node removes the records that a merge has brought back to a zone.
    pub(super) fn may_withdraw_from(&mut self, zone: &Name) -> bool {
        // The member in charge may lack the batches in its log. So once in a while another one makes the edit.
        let members = self.membership.alive().count() as u32 + 1;
        self.is_in_charge_of(zone) || self.rng.random_ratio(1, 4 * members)
    }

    /// The edit that removes these records, and repeats the stranded updates of a view.
    pub(super) fn withdrawal(&self, zone: &Name) -> (Edit, QueuedMode) {
        let StrandedUpdates { leftovers, update } = self.replica.stranded_updates(zone);
        let (note, mode) = match update.is_empty() {
            true => ("removed records that a concurrent retry or update had brought back", QueuedMode::Unordered),
            false => ("concurrent updates applied to the inherited records", QueuedMode::InOrder),
        };
        let source = EditSource::system(note);
        let edit = Edit { zone: zone.clone(), changes: self.replica.withdrawal(zone), serial: None, source };
        // In a view, the RRset of the base must not take the place of the last removed record.
        if zone.has_view()
            && let [Some(base), Some(overlay)] = [&zone.without_view(), zone].map(|it| self.replica.serving(it))
            && let update = [update, edit.changes.clone()].concat()
            && let Ok(changes) = overlay_changes(update, base.snapshot(), &overlay.snapshot().preview(&leftovers))
        {
            return (Edit { changes: [leftovers, changes].concat(), ..edit }, mode);
        }
        (edit, mode)
    }

    /// Works out an edit without making it, and returns whether it changes the zone, and how.
    pub(super) fn try_edit(&self, zone: &Name, request: &EditRequest<'_>) -> Result<(bool, Detail), CommandError> {
        let mut first_serial = None;
        if self.is_new_overlay(zone) {
            let empty = Zone::empty_overlay(zone.clone());
            self.may_create(&empty)?;
            first_serial = self.replica.first_serial(&empty).ok();
        }
        let batch = self.replica.preview(zone, request).map_err(|error| match refusal(error, zone) {
            // A missing overlay has no history to compare the expected serial with.
            CommandError::Outdated { zone, .. } if first_serial.is_some() => CommandError::NoSuchZone(zone),
            other => other,
        })?;
        let changes = batch.as_ref().map_or_default(|batch| self.changes(batch));
        Ok((batch.is_some(), Detail { first_serial, changes, ..Detail::default() }))
    }

    /// The changes of a batch in readable form.
    pub(super) fn changes(&self, batch: &Batch) -> Vec<Change> {
        let ttls: BTreeMap<_, _> =
            batch.ttls.iter().map(|write| ((&write.owner, write.rtype), write.ttl.unwrap_or_default())).collect();
        let mut added = BTreeSet::new();
        // The replica keeps its own marks under the reserved type.
        let is_record = |key: &&RecordKey| key.rtype != RecordType::RESERVED;
        let removed = batch.removes.iter().filter(|(_, dots)| !dots.is_empty()).map(|(key, _)| key).filter(is_record);
        let mut changes: Vec<Change> = removed.cloned().map(Change::Remove).collect();
        changes.extend(batch.adds.iter().filter(is_record).map(|key| {
            let rrset = (&key.owner, key.rtype);
            added.insert(rrset);
            let ttl = ttls.get(&rrset).copied().unwrap_or_default();
            Change::Add(key.clone().with_ttl(ttl))
        }));
        changes.extend(batch.ttls.iter().filter_map(|write| {
            let ttl = write.ttl.filter(|_| !added.contains(&(&write.owner, write.rtype)))?;
            Some(Change::Ttl { owner: write.owner.clone(), rtype: write.rtype, ttl })
        }));
        if batch.soa != Default::default()
            && let soa = self.replica.get(batch.incarnation).map(|zone| zone.state().soa())
            && let Some(soa) = soa.or_else(|| batch.zone.has_view().then(Soa::inherited))
        {
            // In a dry run the zone does not have the batch.
            changes.push(Change::Soa(batch.soa.applied_to(soa)));
        }
        changes
    }
}

/// The least version that has this batch, and with it all batches before it.
fn version_with(batch: &Batch) -> (IncarnationId, VersionVector) {
    let mut version = VersionVector::new();
    version.advance(batch.dot);
    (batch.incarnation, version)
}

#[cfg(test)]
mod tests;
