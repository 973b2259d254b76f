//! Stages edits, new zones and changes of the metazone: the replica makes their batches, which then go to disk.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_configuration::blocking::is_generated;
use grapevine_configuration::cluster_state::{ClusterChange, EntryChange};
use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_configuration::system_tables::Recreation;
use grapevine_configuration::tables::RowId;
use grapevine_dns::zone::{Name, metazone_name};
use grapevine_replication::{
    Author, ClientRequest, EditOrigin, EditRequest, EditSource, MetazoneDraft, StageError, Staged, Wanted,
    rrset_annotations, zone_annotations, zone_label,
};

use super::queue::{Creation, QueuedEdit};
use super::{Edits, Expected, Waiter, refusal};
use crate::node::state::NodeState;
use crate::node::{Command, CommandError, ConfigChange, Detail, Edit, Ticket};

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
        self.store(state, waiters, group.staged);
    }

    pub(super) fn stage_creations(&mut self, state: &mut NodeState, creations: BTreeMap<Name, Creation>) {
        let (mut waiters, mut contents, mut declared, mut common) = (Vec::new(), Vec::new(), BTreeSet::new(), None);
        let (mut metazone, mut restorations) = (MetazoneDraft::default(), Vec::new());
        for (zone, Creation { ticket, content, source, is_declared }) in creations {
            let leftovers = state.may_create(&content).and_then(|()| match source.origin {
                // The request was planned as a transaction, and can be an undo.
                EditOrigin::Api => Ok(Vec::new()),
                _ => state.remove_leftovers(&zone, &source),
            });
            match leftovers {
                Ok(leftovers) => {
                    metazone.extend(leftovers);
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
        let Some(by) = common.map(|source| state.author(&source)) else { return };
        // The files of a view are imported only once it exists.
        let imported = contents.iter().filter(|zone| by.source.origin == EditOrigin::File && zone.is_overlay());
        metazone.extend(state.copy_facts(imported));
        let zones = state.served();
        let mut entries = state.entry_draft(&zones, &by.source);
        let restored = restorations.iter().try_for_each(|it| entries.apply(it));
        // Only a row of a later release cannot be changed. Its kept edits stay a conflict.
        metazone.extend(restored.and_then(|()| entries.finish()).map_or_default(|(edits, _)| edits));
        let drafted = state.replica.draft_creation(&mut metazone, &contents, &declared);
        // A group of files has one entry in the history, which the note of the first one would not describe.
        if by.source.origin == EditOrigin::Api {
            metazone.rename(&by.source.note);
        }
        match drafted.and_then(|()| state.replica.stage_draft(metazone, by)) {
            Ok(staged) => self.persist(state, waiters, vec![staged]),
            Err(error) => {
                for Waiter { ticket, zone, .. } in waiters {
                    self.done(state, ticket, Err(refusal(error.clone(), &zone)));
                }
            }
        }
    }

    /// Stages a command that edits only the metazone.
    pub(super) fn stage_metazone(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        command: &Command,
    ) -> Result<(), CommandError> {
        let (zone, system) = (command.zone(), state.author(&EditSource::new(EditOrigin::System)));
        let checked = |staged: Result<Staged, StageError>| staged.map(Some).map_err(|error| refusal(error, &zone));
        let staged = match command {
            Command::Import(contents) => {
                let by = Author { source: state.with_node_name(&EditSource::new(EditOrigin::File)), ..system };
                let mut metazone = MetazoneDraft::of_entries(state.import_facts(contents));
                let drafted = state.replica.draft_creation(&mut metazone, contents, &BTreeSet::new());
                checked(drafted.and_then(|()| state.replica.stage_draft(metazone, by)))?
            }
            Command::Delete { source, .. } => Some(state.stage_deletion(&zone, source)?),
            Command::Drop { incarnation, source, .. } => {
                let by = Author { source: state.with_node_name(source), ..system };
                checked(state.replica.stage_drop(&zone, *incarnation, by))?
            }
            Command::Remember { serial, .. } => checked(state.replica.stage_remember(&zone, *serial, system))?,
            Command::Replace { content, from, source, wait, .. } => {
                if source.origin == EditOrigin::Api {
                    let detail = Some(state.replacement_detail(content));
                    self.expect(ticket, Expected { wait: *wait, detail, ..Expected::default() });
                }
                state.stage_replace(content, *from, source)?
            }
            Command::Declare(declare) => Some(state.stage_list(declare)?),
            Command::Configure { edit, source } => Some(state.stage_draft(edit.clone(), source, &zone)?),
            Command::Config(ConfigChange { change: ClusterChange::Entry(change), source, wait }) => {
                if wait.is_some() {
                    let detail = Some(Detail::default());
                    self.expect(ticket, Expected { wait: *wait, detail, ..Expected::default() });
                }
                state.stage_rows(change, source)?
            }
            Command::DropOutdated { .. } => self.stage_outdated(state, &zone, &system.source)?,
            _ => return Ok(()),
        };
        self.store(state, vec![Waiter { ticket, zone, changed: staged.is_some() }], staged);
        Ok(())
    }

    /// Stages [`Command::DropOutdated`]. `None` if nothing is to be removed now.
    fn stage_outdated(
        &mut self,
        state: &mut NodeState,
        zone: &Name,
        source: &EditSource,
    ) -> Result<Option<Staged>, CommandError> {
        if self.is_unused(state, zone) == Some(true) {
            return match state.replica.draft_removal_of_transfers(zone) {
                Some(draft) => state.stage_draft(draft, source, zone).map(Some),
                None => state.stage_deletion(zone, source).map(Some),
            };
        }
        if self.is_used_again(state, zone) {
            return state.stage_draft(state.replica.draft_cancelled_deletion(zone), source, zone).map(Some);
        }
        let by = state.author(source);
        if state.replica.is_contested_list(zone) {
            let is_subscribed = self.blocking(state).lists.iter().any(|list| list.zone == *zone);
            let staged = state.replica.stage_settle_list(zone, is_subscribed, by);
            return staged.map(Some).map_err(|error| refusal(error, zone));
        }
        // Removes the versions that lost to the one served. If that cannot be staged now, the replica asks again.
        let is_tied = state.replica.is_tied(zone);
        let staged = state.replica.stage_drop_outdated(zone, by).ok().flatten();
        if is_tied && staged.is_some() {
            state.warn_of_same_serial(zone);
        }
        Ok(staged)
    }

    /// Makes an edit that the replica needs from this node, such as raising a serial above that of an earlier
    /// incarnation.
    pub(in crate::node) fn make_wanted(&mut self, state: &mut NodeState, wanted: Wanted) {
        let command = match wanted {
            Wanted::Remember { zone, serial } => Command::Remember { zone, serial },
            Wanted::DropOutdated { zone } if state.is_in_charge_of(&zone) => Command::DropOutdated { zone },
            Wanted::Withdraw { zone } if state.may_withdraw_from(&zone) => Command::Withdraw { zone },
            Wanted::DeleteIfUnused { zone } => match self.is_unused(state, &zone) {
                // The metazone can change while the command waits, so that decides again.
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
        let (Some(zone), row) = (state.replica.serving(origin), RowId::of::<SecondaryZone>(&origin.to_string())) else {
            return Some(false);
        };
        let (incarnation, zone) = (zone.state().incarnation(), zone.snapshot().clone());
        if state.replica.metazone().is_mirrored(incarnation) {
            let is_removed = state.replica.was_deleted(incarnation) || state.tables().has_lost_addition(&row);
            return if is_removed { state.has_primary(origin).map(|has| !has) } else { Some(false) };
        }
        // The deletion would also remove a new zone with this name that has not arrived yet.
        if !state.replica.metazone().of(origin).all(|listed| state.replica.was_deleted(listed.incarnation)) {
            return Some(false);
        }
        let is_named = self.blocking(state).has_zone(origin);
        state.has_arrived(&policy_zone()).then(|| is_generated(&zone) && !zone.has_name_set() && !is_named)
    }
}

impl NodeState {
    /// Stages an edit of the metazone. A refusal names `zone`.
    fn stage_draft(&mut self, draft: MetazoneDraft, source: &EditSource, zone: &Name) -> Result<Staged, CommandError> {
        let by = self.author(source);
        self.replica.stage_draft(draft, by).map_err(|error| refusal(error, zone))
    }

    fn stage_deletion(&mut self, zone: &Name, source: &EditSource) -> Result<Staged, CommandError> {
        let (mut source, zones, deletion) = (self.with_node_name(source), self.served(), self.deletion(zone));
        let has_annotations = !zone_annotations(&zones, zone).is_empty() || !rrset_annotations(&zones, zone).is_empty();
        if has_annotations {
            // Its annotations go with it as one change.
            let (purpose, now) = (format!("deletion-{}", zone_label(zone)), self.out.now().wall_ms);
            source.request.get_or_insert_with(|| ClientRequest::of_set(&purpose, now));
        }
        let mut entries = self.entry_draft(&zones, &source);
        // For a request, the caller's permissions decide.
        let annotations = if source.origin == EditOrigin::File { zone_annotations(&zones, zone) } else { Vec::new() };
        entries.apply(&deletion)?;
        entries.apply(&self.leftover_rules(zone, &annotations, false))?;
        let mut metazone = MetazoneDraft::of_entries(entries.finish()?.0);
        self.replica.draft_deletion(&mut metazone, zone).map_err(|error| refusal(error, zone))?;
        self.stage_draft(metazone, &source, zone)
    }

    /// Stages a change of the tables. `None` if it changes no row.
    fn stage_rows(&mut self, change: &EntryChange, source: &EditSource) -> Result<Option<Staged>, CommandError> {
        let zones = self.served();
        let mut draft = self.entry_draft(&zones, source);
        draft.apply(change)?;
        let (edits, note) = draft.finish()?;
        if edits.is_empty() {
            return Ok(None);
        }
        self.stage_draft(MetazoneDraft::of_entries(edits), &source.clone().or_noted(note), &metazone_name()).map(Some)
    }
}
