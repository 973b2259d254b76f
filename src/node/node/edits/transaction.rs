//! Stages the parts of a transaction in order, and stores them with one write, so a crash leaves all of them or none. Other
//! nodes get them zone by zone.

use std::collections::BTreeSet;
use std::sync::Arc;

use grapevine_configuration::blocking::{BlockingChange, BlockingDraft, ChangeOutcome, CheckedChange, zone_of_removed};
use grapevine_configuration::cluster_state::{ClusterChange, EntryChange, EntryDraft};
use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::system_tables::Recreation;
use grapevine_dns::zone::{Change, Name, Zone, metazone_name, served_serial};
use grapevine_replication::{
    Author, Batch, ChangeKind, EditMode, EditRequest, EditSource, EditTerms, MetazoneDraft, Staged, Stated,
};

use super::waiter::Waiter;
use super::{Edits, Expected, detailed, refusal};
use crate::node::state::NodeState;
use crate::node::{Applied, Command, CommandError, Declare, Detail, Part, Ticket, Transaction};

/// The result of one of the changes, while it is being stored.
#[derive(Debug)]
pub(super) struct PartResult {
    zone: Name,
    changed: bool,
    detail: Detail,
}

/// The parts as they are staged. If one is refused, all are abandoned.
struct Draft<'s> {
    state: &'s mut NodeState,
    dry_run: bool,
    by: Author,
    /// Whether the transaction changes the configuration. The note of an undo then describes that too.
    has_rows: bool,
    is_conversion: bool,
    staged: Vec<Staged>,
    results: Vec<PartResult>,
}

impl Edits {
    /// Stages a transaction. None of its zones has an edit under way, and neither has the metazone.
    pub(super) fn stage_transaction(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        transaction: Transaction,
    ) {
        if let Some(answer) = state.earlier_set(&transaction) {
            return self.done(state, ticket, answer);
        }
        let (by, policies) = (state.author(&transaction.source), self.blocking_draft(state));
        let has_rows = transaction.parts.iter().any(|part| part.zone() == metazone_name());
        let is_conversion =
            transaction.parts.iter().any(|part| part.blocking_change() == Some(&BlockingChange::Convert));
        let dry_run = transaction.dry_run;
        let mut draft = Draft { state, dry_run, by, has_rows, is_conversion, staged: Vec::new(), results: Vec::new() };
        let outcome = draft.stage(&transaction.parts, policies);
        let Draft { mut staged, results, .. } = draft;
        let previewed = staged.iter().filter(|_| dry_run).flat_map(Staged::batches);
        let metazone_changes =
            previewed.filter(|it| it.zone == metazone_name()).flat_map(|it| state.changes(&it)).collect();
        let missing = results.iter().filter(|it| !dry_run && it.changed && it.detail.first_serial.is_some());
        let overlays = Vec::from_iter(missing.map(|result| result.zone.clone()));
        if outcome.is_err() || dry_run || !overlays.is_empty() {
            staged.drain(..).for_each(|staged| state.replica.abandon(&staged));
        }
        match outcome {
            Err(refused) => self.done(state, ticket, Err(refused)),
            Ok(()) if !overlays.is_empty() => {
                let creations = self.defer(ticket, Command::Commit(transaction), overlays);
                self.stage_creations(state, creations.into_iter().collect());
            }
            Ok(()) if staged.is_empty() => {
                let answer = state.set_result(results, Detail { metazone_changes, ..Detail::default() });
                self.done(state, ticket, Ok(answer));
            }
            Ok(()) => {
                self.expect(ticket, Expected { parts: results, ..Expected::default() });
                let waiter = Waiter { ticket, zone: metazone_name(), changed: true };
                self.persist(state, vec![waiter], staged);
            }
        }
    }
}

impl NodeState {
    /// The answer if the same request was applied before.
    fn earlier_set(&self, transaction: &Transaction) -> Option<Result<Applied, CommandError>> {
        let request = transaction.source.request.as_ref()?;
        let zones: BTreeSet<Name> = transaction.parts.iter().map(Part::zone).chain([metazone_name()]).collect();
        let known =
            Vec::from_iter(zones.iter().filter_map(|zone| self.replica.serving_or_metazone(zone)?.requested(request)));
        let first = known.first()?;
        if !first.answers(request) {
            return Some(Err(CommandError::RequestReused { id: request.id.clone(), serial: first.serial }));
        }
        let part = |batch: &Arc<Batch>| {
            // The metazone's own records mean nothing to users.
            let changes = if batch.zone == metazone_name() { Vec::new() } else { self.changes(batch) };
            let stated = Some(Arc::new(Stated { is_retry: true, ..Stated::default() }.after(batch)));
            let detail = Detail { repeated: true, changes, stated, ..Detail::default() };
            PartResult { zone: batch.zone.clone(), changed: false, detail }
        };
        Some(Ok(self.set_result(known.into_iter().map(part).collect(), Detail { repeated: true, ..Detail::default() })))
    }

    /// The note of the edit that an undo reverts, if it is recent. The zone's history shows it already, so it reveals nothing.
    fn reverted_note(&self, zone: &Name, mode: EditMode<'_>) -> Option<String> {
        let EditMode::OnTerms(EditTerms { reverts: Some(time), .. }) = mode else { return None };
        let source = &self.replica.serving(zone)?.newest_batches().find(|batch| batch.hlc == *time)?.source;
        let (_, note) = source.kind.split_note(&source.note);
        // Earlier releases gave each entry a note that lists all zones.
        (!note.is_empty() && !note.contains(&zone.to_string())).then(|| note.to_owned())
    }

    /// The answer for the zones as they are now.
    pub(super) fn set_result(&self, parts: Vec<PartResult>, detail: Detail) -> Applied {
        let changed = parts.iter().any(|part| part.changed);
        let parts = parts.into_iter().map(|PartResult { zone, changed, detail }| {
            let now = detailed(self, &zone, changed, detail);
            (zone, now)
        });
        detailed(self, &metazone_name(), changed, Detail { parts: parts.collect(), ..detail })
    }
}

fn may_follow(parts: &[Part]) -> bool {
    parts.iter().any(|part| matches!(part.entry_change(), Some(EntryChange::Follow(_) | EntryChange::Undo { .. })))
}

impl Draft<'_> {
    fn stage(&mut self, parts: &[Part], mut policies: BlockingDraft) -> Result<(), CommandError> {
        let mut metazone = MetazoneDraft::default();
        let zones = self.state.served();

        let (mut entries, mut seen) = (self.state.entry_draft(&zones, &self.by.source), BTreeSet::new());
        for part in parts {
            let zone = part.zone();
            let staged = match part {
                Part::Config(ClusterChange::Entry(change)) => entries.apply(change).map_err(CommandError::Decision),
                Part::Config(ClusterChange::Blocking(change)) if !seen.contains(&zone) => {
                    self.draft_blocking(change, &zone, &mut policies)
                }
                // A secondary zone begins with its row.
                Part::Annotations { zone, .. }
                    if self.state.is_new(zone) && !seen.contains(zone) && !may_follow(parts) =>
                {
                    Err(CommandError::NoSuchZone(zone.clone()))
                }
                Part::Annotations { zone, remove, add } if self.state.is_new(zone) && add.is_empty() => {
                    metazone.change_annotations(zone, remove, add);
                    entries
                        .apply(&self.state.leftover_rules(zone, remove, self.dry_run))
                        .map_err(CommandError::Decision)
                }
                Part::Annotations { zone, remove, add } => {
                    metazone.change_annotations(zone, remove, add);
                    self.results.push(PartResult { zone: metazone_name(), changed: true, detail: Detail::default() });
                    Ok(())
                }
                Part::Unmirror(origin) => {
                    self.state.replica.draft_adoption(&mut metazone, origin);
                    Ok(())
                }
                Part::Delete(_) if self.state.is_outdated_deletion(&zone, &self.by.source) => Ok(()),
                // No version has arrived from the primary, but another node may be transferring one.
                Part::Delete(_) if self.state.is_new(&zone) && parts.iter().any(|it| stops_following(it, &zone)) => {
                    self.state.replica.draft_early_deletion(&mut metazone, &zone);
                    self.results.push(PartResult { zone: zone.clone(), changed: true, detail: Detail::default() });
                    Ok(())
                }
                _ if policies.edits(&zone) || !seen.insert(zone.clone()) => Err(CommandError::Twice(zone.clone())),
                Part::Update(_) => Err(CommandError::Invalid("a dynamic update must be the only part".to_owned())),
                Part::Config(_) => Err(CommandError::Twice(zone.clone())),
                Part::Records { changes, serial, terms, .. } => {
                    let mode = EditMode::OnTerms(terms);
                    self.edit(&zone, changes, mode, *serial, &self.by.source.clone())
                }
                Part::Declare(declare) if !self.state.is_new(&zone) => self.declare(declare),
                Part::Declare(declare @ Declare { content, .. }) => {
                    let needs_base =
                        content.inherits_soa() && !parts.iter().any(|part| part.zone() == zone.without_view());
                    let checked =
                        declare.check_creation().and_then(|()| self.state.check_new_overlay(content, needs_base));
                    let restoration = self.state.restoration(content, Recreation::Deployment);
                    entries.apply(&restoration)?;
                    checked.and_then(|()| self.create(&mut metazone, content, &BTreeSet::from([zone.clone()])))
                }
                Part::Create(content) => self.create(&mut metazone, content, &BTreeSet::new()),
                Part::Restore(content) => {
                    entries.apply(&self.state.restoration(content, Recreation::Undo))?;
                    self.create(&mut metazone, content, &BTreeSet::new())
                }
                Part::Delete(_) => {
                    entries.apply(&self.state.deletion(&zone))?;
                    self.delete(&mut metazone, &zone)
                }
            };
            staged.map_err(|reason| in_part(parts, &zone, reason))?;
        }
        self.finish(parts, metazone, entries, policies)
    }

    /// Stages the changes of the policy zones and of the metazone that the parts have drafted.
    fn finish(
        &mut self,
        parts: &[Part],
        mut metazone: MetazoneDraft,
        mut entries: EntryDraft<'_>,
        policies: BlockingDraft,
    ) -> Result<(), CommandError> {
        for zone in parts.iter().filter_map(Part::blocking_change).filter_map(zone_of_removed) {
            if self.state.is_new(&zone) {
                self.state.replica.draft_early_deletion(&mut metazone, &zone);
            }
        }
        let policy_edits = policies.finish(&mut entries.rows)?;
        let policy_note = policy_edits.get(&policy_zone()).map_or_default(|edit| edit.note.clone());
        for (zone, edit) in policy_edits {
            self.edit_policy(&zone, edit).map_err(|reason| in_part(parts, &zone, reason))?;
        }
        if entries.changes_policy() {
            self.log_policy_change(self.by.source.clone().or_noted(policy_note.clone()))?;
        }
        let (edits, note) =
            entries.finish().map_err(|refused| in_part(parts, &metazone_name(), CommandError::Decision(refused)))?;
        let is_requested = !edits.is_empty() && parts.iter().any(|part| part.entry_change().is_some());
        metazone.extend(edits);
        if is_requested {
            let detail = Detail { said: vec![ChangeOutcome::Done(format!("{note}\n"))], ..Detail::default() };
            self.results.push(PartResult { zone: metazone_name(), changed: true, detail });
            metazone.note(note);
        } else {
            metazone.note(policy_note);
        }
        if !metazone.is_empty() {
            metazone.rename(&self.by.source.note);
            let staged = self.state.replica.stage_draft(metazone, self.by.clone());
            // It comes first, because it creates zones.
            self.staged.insert(0, staged.map_err(|error| refusal(error, &metazone_name()))?);
        }
        Ok(())
    }

    fn edit_policy(
        &mut self,
        zone: &Name,
        CheckedChange { records: changes, note, said }: CheckedChange,
    ) -> Result<(), CommandError> {
        if self.state.replica.serving(zone).is_none() {
            // The client makes the zone first, unless it only tries.
            let detail = Detail { created: true, changes, said, ..Detail::default() };
            self.results.push(PartResult { zone: zone.clone(), changed: true, detail });
            return Ok(());
        }
        // Declared records that the node itself removes are no drift.
        let declaring = EditTerms { is_declaring: true, ..EditTerms::default() };
        let mode = if self.is_conversion { EditMode::OnTerms(&declaring) } else { EditMode::InOrder };
        self.edit(zone, &changes, mode, None, &self.by.source.clone().or_noted(note))?;
        self.results.last_mut().into_iter().for_each(|result| result.detail.said.clone_from(&said));
        Ok(())
    }

    /// Raises the serial of `rpz`, unless it is edited anyway. Its history has an entry for each change of blocking.
    fn log_policy_change(&mut self, source: EditSource) -> Result<(), CommandError> {
        let zone = policy_zone();
        let position = self.results.iter().position(|result| result.zone == zone);
        let serial = self.state.replica.serving(&zone).map(|zone| served_serial(zone.state().serial() + 1));
        if serial.is_none() || position.is_some_and(|position| self.results[position].changed) {
            return Ok(());
        }
        self.edit(&zone, &[], EditMode::InOrder, serial, &source)?;
        if let Some(position) = position {
            self.results[position].detail.said = self.results.swap_remove(position).detail.said;
        }
        Ok(())
    }

    fn create(
        &mut self,
        metazone: &mut MetazoneDraft,
        content: &Zone,
        deployed: &BTreeSet<Name>,
    ) -> Result<(), CommandError> {
        let zone = content.origin().clone();
        self.state.check_new_zone(content)?;
        self.state.refuse_secondary(&zone)?;
        let drafted = self.state.replica.draft_creation(metazone, std::slice::from_ref(content), deployed);
        drafted.map_err(|error| refusal(error, &zone))?;
        let detail = Detail { created: true, ..Detail::default() };
        self.results.push(PartResult { zone, changed: true, detail });
        Ok(())
    }

    fn delete(&mut self, metazone: &mut MetazoneDraft, zone: &Name) -> Result<(), CommandError> {
        self.state.replica.draft_deletion(metazone, zone).map_err(|error| refusal(error, zone))?;
        let verb = if self.dry_run { "would be deleted" } else { "deleted" };
        let detail = Detail { said: vec![ChangeOutcome::Done(format!("zone {zone} {verb}\n"))], ..Detail::default() };
        self.results.push(PartResult { zone: zone.clone(), changed: true, detail });
        Ok(())
    }

    fn edit(
        &mut self,
        zone: &Name,
        changes: &[Change],
        mode: EditMode<'_>,
        serial: Option<u32>,
        source: &EditSource,
    ) -> Result<(), CommandError> {
        self.state.check_edit(zone, changes)?;
        let undo = Some(source).filter(|source| source.kind == ChangeKind::Undo);
        let own = undo.and_then(|undo| {
            let what = self.state.reverted_note(zone, mode).unwrap_or_else(|| format!("edit of {zone}"));
            undo.described_as(&what, self.has_rows && *zone != policy_zone())
        });
        let request = EditRequest { changes, mode, serial, source: own.as_ref().unwrap_or(source) };
        if self.state.is_new_overlay(zone) {
            let (changed, detail) = self.state.try_edit(zone, &request)?;
            self.results.push(PartResult { zone: zone.clone(), changed, detail });
            return Ok(());
        }
        let stated = match mode {
            EditMode::OnTerms(terms) => self.state.stated_by_edit(zone, terms, changes),
            _ => Stated::default(),
        };
        let group = self.state.replica.stage_edits(zone, &[request], self.by.actor, self.by.wall_ms);
        let group = group.map_err(|error| refusal(error, zone))?;
        self.take(zone, group.staged, None, stated);
        let outcome = group.outcomes.into_iter().next().unwrap_or(Ok(false));
        outcome.map(drop).map_err(|error| refusal(error.into(), zone))
    }

    fn declare(&mut self, declare: &Declare) -> Result<(), CommandError> {
        let zone = declare.content.origin();
        self.state.check_edit(zone, &[])?;
        let declare = Declare { source: self.by.source.clone(), ..declare.clone() };
        let declared = self.state.declare(&declare, self.by.actor, self.by.wall_ms)?;
        let stated = self.state.stated_by(&declare);
        let staged = declared.batch.map(|batch| self.state.replica.stage_declared(batch));
        self.take(zone, staged, Some(declared.changes), stated).displaced = declared.displaced;
        Ok(())
    }

    /// Keeps a staged edit with its changes. Without them, they are those of its batch.
    fn take(
        &mut self,
        zone: &Name,
        staged: Option<Staged>,
        changes: Option<Vec<Change>>,
        stated: Stated,
    ) -> &mut Detail {
        let batch = staged.as_ref().and_then(|staged| staged.batches().into_iter().next());
        let changes = changes.or_else(|| Some(self.state.changes(batch.as_deref()?))).unwrap_or_default();
        let stated = Some(Arc::new(batch.iter().fold(stated, |stated, batch| stated.after(batch))));
        let (changed, detail) = (staged.is_some(), Detail { changes, stated, ..Detail::default() });
        self.staged.extend(staged);
        &mut self.results.push_mut(PartResult { zone: zone.clone(), changed, detail }).detail
    }

    /// Adds a change of blocking to the draft.
    fn draft_blocking(
        &self,
        change: &BlockingChange,
        zone: &Name,
        policies: &mut BlockingDraft,
    ) -> Result<(), CommandError> {
        let edited = self.state.replica.serving(zone).map(|zone| zone.snapshot());
        policies.apply(change, edited)?;
        if edited.is_none() && !self.dry_run { Err(CommandError::NoSuchZone(zone.clone())) } else { Ok(()) }
    }
}

fn stops_following(part: &Part, zone: &Name) -> bool {
    matches!(part.entry_change(), Some(EntryChange::StopFollowing(origin)) if origin == zone)
}

/// Names the zone of a refused part, unless it is the only one.
fn in_part(parts: &[Part], zone: &Name, reason: CommandError) -> CommandError {
    let is_clear = parts.len() == 1 || matches!(reason, CommandError::Twice(_));
    if is_clear { reason } else { CommandError::Part { zone: zone.clone(), reason: Box::new(reason) } }
}

#[cfg(test)]
mod tests;
