//! Stages edits, new zones and changes of the catalog: the replica makes their batches, which then go to disk.

use std::collections::{BTreeMap, BTreeSet};

use super::queue::{Creation, QueuedEdit};
use super::{Edits, Expected, Waiter, refusal};
use crate::blocking::{is_generated, policy_zone};
use crate::cluster_state::ClusterChange;
use crate::node::state::NodeState;
use crate::node::{Command, CommandError, ConfigChange, Detail, Edit, Ticket};
use crate::replica::{
    CatalogDraft, ClientRequest, EditOrigin, EditRequest, EditSource, Wanted, rrset_notes, zone_label, zone_notes,
};
use crate::secondary::MirroredZone;
use crate::tables::{Recreation, RowId};
use crate::zone::Name;

impl Edits {
    pub(super) fn stage_edits(&mut self, state: &mut NodeState, zone: &Name, edits: Vec<QueuedEdit>) {
        let (actor, now) = (state.actor(), state.out.now().wall_ms);
        let sources: Vec<EditSource> = edits.iter().map(|queued| state.source_of(&queued.edit)).collect();
        let requests: Vec<EditRequest<'_>> = edits
            .iter()
            .zip(&sources)
            .map(|(QueuedEdit { edit, mode, .. }, source)| EditRequest {
                changes: &edit.changes,
                mode: mode.as_mode(),
                serial: edit.serial,
                source,
            })
            .collect();
        let group = match state.replica.stage_edits(zone, &requests, actor, now) {
            Ok(group) => group,
            Err(error) => {
                let refused = refusal(error, zone);
                return edits.into_iter().for_each(|queued| self.done(state, queued.ticket, Err(refused.clone())));
            }
        };
        let mut waiters = Vec::new();
        for (QueuedEdit { ticket, .. }, outcome) in edits.iter().zip(group.outcomes) {
            match outcome {
                Ok(changed) => waiters.push(Waiter { ticket: *ticket, zone: zone.clone(), changed }),
                Err(error) => self.done(state, *ticket, Err(refusal(error.into(), zone))),
            }
        }
        match group.staged {
            Some(staged) => self.persist(state, waiters, vec![staged]),
            None => self.finish_unchanged(state, waiters),
        }
    }

    pub(super) fn stage_creations(&mut self, state: &mut NodeState, creations: BTreeMap<Name, Creation>) {
        let actor = state.actor();
        let (mut waiters, mut contents, mut declared, mut common) = (Vec::new(), Vec::new(), BTreeSet::new(), None);
        let (mut catalog, mut restorations) = (CatalogDraft::default(), Vec::new());
        for (zone, Creation { ticket, content, source, is_declared }) in creations {
            let leftovers = state.may_create(&content).and_then(|()| match source.origin {
                // The request was planned as a transaction, and can be an undo.
                EditOrigin::Api => Ok(Vec::new()),
                _ => state.remove_leftovers(&zone, &source),
            });
            match leftovers {
                Ok(leftovers) => {
                    catalog.extend(leftovers);
                    if is_declared {
                        declared.insert(zone.clone());
                        restorations.push(state.restoration(&content, Recreation::Deployment));
                    } else if source.origin == EditOrigin::File {
                        restorations.push(state.restoration(&content, Recreation::File));
                    }
                    common.get_or_insert(source);
                    contents.push(*content);
                    waiters.push(Waiter { ticket, zone, changed: true });
                }
                Err(error) => self.done(state, ticket, Err(error)),
            }
        }
        let Some(source) = common.map(|source| state.signed(&source)) else { return };
        let now = state.out.now().wall_ms;
        // The files of a view are imported only once it exists.
        let imported = contents.iter().filter(|zone| source.origin == EditOrigin::File && zone.is_overlay());
        catalog.extend(state.copy_notes(imported));
        let zones = state.served();
        let mut entries = state.entry_draft(&zones, &source);
        let restored = restorations.iter().try_for_each(|it| entries.apply(it));
        // Only a row of a later release cannot be changed. Its kept edits stay a conflict.
        catalog.extend(restored.and_then(|()| entries.finish()).map(|(edits, _)| edits).unwrap_or_default());
        let drafted = state.replica.draft_creation(&mut catalog, &contents, &declared);
        match drafted.and_then(|()| state.replica.stage_draft(catalog, &source, actor, now)) {
            Ok(staged) => self.persist(state, waiters, vec![staged]),
            Err(error) => {
                for Waiter { ticket, zone, .. } in waiters {
                    self.done(state, ticket, Err(refusal(error.clone(), &zone)));
                }
            }
        }
    }

    pub(super) fn stage_catalog(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        command: &Command,
    ) -> Result<(), CommandError> {
        let (actor, now, zone) = (state.actor(), state.out.now().wall_ms, command.zone());
        let system = state.signed(&EditSource::new(EditOrigin::System));
        let staged = match command {
            Command::Import(contents) => {
                let source = state.signed(&EditSource::new(EditOrigin::File));
                let mut catalog = CatalogDraft::of_entries(state.import_notes(contents));
                let drafted = state.replica.draft_creation(&mut catalog, contents, &BTreeSet::new());
                drafted.and_then(|()| state.replica.stage_draft(catalog, &source, actor, now))
            }
            Command::Delete { zone, source } => {
                let (mut source, zones, deletion) = (state.signed(source), state.served(), state.deletion(zone));
                let has_notes = !zone_notes(&zones, zone).is_empty() || !rrset_notes(&zones, zone).is_empty();
                if *zone == policy_zone() || has_notes {
                    // Its notes, or its groups, devices, lists and pauses, go with it as one change.
                    source
                        .request
                        .get_or_insert_with(|| ClientRequest::of_set(&format!("deletion-{}", zone_label(zone)), now));
                }
                let (mut catalog, mut entries) = (CatalogDraft::default(), state.entry_draft(&zones, &source));
                // For a request, the caller's permissions decide.
                let notes = if source.origin == EditOrigin::File { zone_notes(&zones, zone) } else { Vec::new() };
                let rules = state.leftover_rules(zone, &notes, false);
                entries.apply(&deletion)?;
                entries.apply(&rules)?;
                catalog.extend(entries.finish()?.0);
                let drafted = state.replica.draft_deletion(&mut catalog, zone);
                drafted.and_then(|()| state.replica.stage_draft(catalog, &source, actor, now))
            }
            Command::Drop { zone, incarnation, source } => {
                let source = state.signed(source);
                state.replica.stage_drop(zone, *incarnation, &source, actor, now)
            }
            Command::Remember { zone, serial } => state.replica.stage_remember(zone, *serial, &system, actor, now),
            Command::Replace { content, from, source, wait, .. } => {
                if source.origin == EditOrigin::Api {
                    let detail = Some(state.replacement_detail(content));
                    self.expect(ticket, Expected { wait: *wait, detail, ..Expected::default() });
                }
                let Some(staged) = state.stage_replace(content, *from, source)? else {
                    self.finish_unchanged(state, vec![Waiter { ticket, zone, changed: false }]);
                    return Ok(());
                };
                Ok(staged)
            }
            Command::Declare(declare) => Ok(state.stage_list(declare)?),
            Command::Configure { edit, source } => {
                let source = state.signed(source);
                state.replica.stage_draft(edit.clone(), &source, actor, now)
            }
            Command::Config(ConfigChange { change: ClusterChange::Entry(change), source, wait }) => {
                if wait.is_some() {
                    self.expect(
                        ticket,
                        Expected { wait: *wait, detail: Some(Detail::default()), ..Expected::default() },
                    );
                }
                let zones = state.served();
                let mut draft = state.entry_draft(&zones, source);
                draft.apply(change)?;
                let (edits, note) = draft.finish()?;
                if edits.is_empty() {
                    self.finish_unchanged(state, vec![Waiter { ticket, zone, changed: false }]);
                    return Ok(());
                }
                let source = state.signed(source).or_noted(note);
                state.replica.stage_draft(CatalogDraft::of_entries(edits), &source, actor, now)
            }
            Command::DropOutdated { .. } if self.is_unused(state, &zone) == Some(true) => {
                let Some(draft) = state.replica.draft_removal_of_transfers(&zone) else {
                    return self.stage_catalog(state, ticket, &Command::Delete { zone, source: system });
                };
                state.replica.stage_draft(draft, &system, actor, now)
            }
            Command::DropOutdated { zone } if self.is_used_again(state, zone) => {
                let draft = state.replica.draft_cancelled_deletion(zone);
                state.replica.stage_draft(draft, &system, actor, now)
            }
            Command::DropOutdated { zone } if state.replica.is_contested_list(zone) => {
                let is_subscribed = self.blocking(state).lists.iter().any(|list| list.zone == *zone);
                state.replica.stage_settle_list(zone, is_subscribed, &system, actor, now)
            }
            // Removes the versions that lost to the one served. If that cannot be staged now, the replica asks again.
            Command::DropOutdated { zone } => {
                let is_tied = state.replica.is_tied(zone);
                if let Ok(Some(staged)) = state.replica.stage_drop_outdated(zone, &system, actor, now) {
                    if is_tied {
                        state.warn_of_same_serial(zone);
                    }
                    self.persist(state, Vec::new(), vec![staged]);
                }
                return Ok(());
            }
            Command::Edit(_)
            | Command::Amend(_)
            | Command::Direct(_)
            | Command::Config(_)
            | Command::Commit(_)
            | Command::Await { .. }
            | Command::Create { .. }
            | Command::Adopt { .. }
            | Command::Withdraw { .. }
            | Command::Forget { .. }
            | Command::NewCluster
            | Command::FromFile { .. }
            | Command::Note(_) => return Ok(()),
        };
        let staged = staged.map_err(|error| refusal(error, &zone))?;
        self.persist(state, vec![Waiter { ticket, zone, changed: true }], vec![staged]);
        Ok(())
    }

    /// Makes an edit that the replica needs from this node, such as raising a serial above that of an earlier
    /// incarnation.
    pub(in crate::node) fn make_wanted(&mut self, state: &mut NodeState, wanted: Wanted) {
        let command = match wanted {
            Wanted::Remember { zone, serial } => Command::Remember { zone, serial },
            Wanted::DropOutdated { zone } if state.is_in_charge_of(&zone) => Command::DropOutdated { zone },
            Wanted::Withdraw { zone } if state.may_withdraw_from(&zone) => Command::Withdraw { zone },
            Wanted::DeleteIfUnused { zone } => match self.is_unused(state, &zone) {
                // The catalog can change while the command waits, so that decides again.
                Some(true) => Command::DropOutdated { zone },
                Some(false) if self.is_used_again(state, &zone) => Command::DropOutdated { zone },
                Some(false) => return,
                None => return state.replica.postpone(Wanted::DeleteIfUnused { zone }),
            },
            Wanted::DropOutdated { .. } | Wanted::Withdraw { .. } => return,
            Wanted::NewVersion { zone } => {
                let Some(is_unused) = self.is_unused(state, &zone) else {
                    return state.replica.postpone(Wanted::NewVersion { zone });
                };
                let Some(command) = (!is_unused).then(|| state.repeated_transfer(&zone)).flatten() else { return };
                command
            }
            Wanted::Raise { zone, serial } => {
                let source = EditSource::system("serial raised above that of the zone's other incarnation");
                Command::Edit(Edit { zone, changes: Vec::new(), serial: Some(serial), source })
            }
        };
        self.enqueue(state, None, command);
    }

    /// Whether a zone was created while its group was removed, and the group exists again. The zone must then outlast an undo
    /// of that addition, like any other rules.
    fn is_used_again(&mut self, state: &mut NodeState, origin: &Name) -> bool {
        state.replica.serving(origin).is_some_and(|zone| state.replica.was_deleted(zone.state().incarnation()))
            && self.blocking(state).groups.iter().any(|group| group.zone == *origin)
    }

    /// Whether a zone was made for a secondary zone, a group or a list that no longer exists. `None` while a zone that could name
    /// it has not arrived.
    fn is_unused(&mut self, state: &mut NodeState, origin: &Name) -> Option<bool> {
        let (Some(zone), row) = (state.replica.serving(origin), RowId::of::<MirroredZone>(&origin.to_string())) else {
            return Some(false);
        };
        let (incarnation, zone) = (zone.state().incarnation(), zone.snapshot().clone());
        if state.replica.catalog().is_mirrored(incarnation) {
            let is_removed = state.replica.was_deleted(incarnation) || state.tables().has_lost_addition(&row);
            return if is_removed { state.has_primary(origin).map(|has| !has) } else { Some(false) };
        }
        // The deletion would also remove a new zone with this name that has not arrived yet.
        if !state.replica.catalog().of(origin).all(|listed| state.replica.was_deleted(listed.incarnation)) {
            return Some(false);
        }
        let is_named = self.blocking(state).has_zone(origin);
        state.has_arrived(&policy_zone()).then(|| is_generated(&zone) && !zone.has_name_set() && !is_named)
    }
}
