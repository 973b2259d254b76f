//! Deployments: the declared content of a zone becomes an edit of it, or a new zone.

use grapevine_configuration::secondary::SecondaryZone;
use grapevine_dns::zone::{Change, Name, RecordKey, RecordType, Zone, is_cut_short, records_lost};
use grapevine_replication::{ActorId, Declaration, Declared, EditOrigin, Staged, Stated};

use super::waiter::Waiter;
use super::{Edits, Expected, detailed, refusal};
use crate::node::state::NodeState;
use crate::node::wait::Wait;
use crate::node::{Applied, CommandError, Declare, Detail, Ticket};

impl Edits {
    /// Notes that a command creates its zone.
    pub(super) fn expect_creation(&mut self, ticket: Option<Ticket>, wait: Option<Wait>) {
        self.expect(ticket, Expected { wait, detail: Some(created()), ..Expected::default() });
    }

    /// Stages a declaration of a zone that exists and has no edit under way.
    pub(super) fn stage_declaration(&mut self, state: &mut NodeState, ticket: Option<Ticket>, declare: &Declare) {
        let (actor, now, zone) = (state.actor(), state.out.now().wall_ms, declare.content.origin().clone());
        let declared = match state.declare(declare, actor, now) {
            Ok(declared) => declared,
            Err(error) => return self.done(state, ticket, Err(error)),
        };
        let stated = declare.wait.map_or_default(|_| state.stated_by(declare));
        let detail = Some(detail(declared.changes, declared.displaced));
        self.expect(ticket, Expected { wait: declare.wait, detail, stated, ..Expected::default() });
        let staged = declared.batch.map(|batch| state.replica.stage_declared(batch));
        self.store(state, vec![Waiter { ticket, zone, changed: staged.is_some() }], staged);
    }
}

impl Declare {
    /// Refuses the deployment of a missing zone if it is based on a version of the zone.
    pub(super) fn check_creation(&self) -> Result<(), CommandError> {
        let zone = self.content.origin();
        match (self.expect, self.compared_with) {
            (Some(_), _) => Err(CommandError::NoSuchZone(zone.clone())),
            // The zone was deleted after the comparison.
            (None, Some(_)) => Err(CommandError::HasChanged(zone.clone())),
            (None, None) => Ok(()),
        }
    }
}

impl NodeState {
    /// Whether a declaration of this zone creates it.
    pub(in crate::node) fn is_new(&self, zone: &Name) -> bool {
        self.replica.metazone().of(zone).next().is_none()
    }

    /// Checks that a zone could be created with this content.
    pub(super) fn may_create(&self, content: &Zone) -> Result<(), CommandError> {
        self.replica.may_create(content).map_err(|error| refusal(error, content.origin()))?;
        self.refuse_secondary(content.origin())?;
        self.check_new_zone(content)?;
        self.check_new_overlay(content, content.inherits_soa())
    }

    /// Refuses a new zone with the name of a secondary zone that waits for its first transfer.
    pub(super) fn refuse_secondary(&self, origin: &Name) -> Result<(), CommandError> {
        let is_waiting =
            self.is_new(origin) && self.newest_tables().get::<SecondaryZone>(&origin.to_string()).is_some();
        if is_waiting { Err(CommandError::SecondaryExists(origin.clone())) } else { Ok(()) }
    }

    /// Whether a declaration replaces a packed list with a new incarnation, instead of editing it.
    pub(super) fn replaces_list(&self, declare: &Declare) -> bool {
        let Declare { content, prune, dry_run, wait, compared_with, expect, .. } = declare;
        let is_plain = *prune && !dry_run && wait.is_none() && compared_with.is_none() && expect.is_none();
        is_plain
            && declare.source.origin == EditOrigin::System
            && self.replica.is_new_list_version(content, declare.may_shrink)
    }

    /// Stages such a declaration.
    pub(super) fn stage_list(&mut self, declare: &Declare) -> Result<Staged, CommandError> {
        let Declare { content, may_shrink, source, .. } = declare;
        if let Some(served) = self.replica.current(content.origin()).map(|zone| zone.snapshot()) {
            let (lost, records) = (served.rules_missing_in(content), served.written_count());
            if is_cut_short(lost, records) && !may_shrink {
                return Err(CommandError::Shrinks { lost, records });
            }
        }
        self.check_new_zone(content)?;
        let by = self.author(source);
        self.replica.stage_list_version(content, by).map_err(|error| refusal(error, content.origin()))
    }

    /// The statements of a declaration.
    pub(super) fn stated_by(&self, declare: &Declare) -> Stated {
        self.replica.serving(declare.content.origin()).map_or_else(Stated::default, |zone| Stated {
            version: zone.state().version().clone(),
            zone: Some((*declare.content).clone()),
            ..Stated::default()
        })
    }

    /// The result of a dry run.
    pub(super) fn try_declaration(&self, declare: &Declare) -> Result<Applied, CommandError> {
        let zone = declare.content.origin();
        let (changed, detail) = if self.is_new(zone) {
            declare.check_creation()?;
            self.may_create(&declare.content)?;
            (true, created())
        } else {
            let declared = self.declare(declare, ActorId([0; 16]), 0)?;
            (declared.batch.is_some(), detail(declared.changes, declared.displaced))
        };
        Ok(detailed(self, zone, changed, detail))
    }

    /// Works out a declaration of a zone that exists.
    pub(super) fn declare(&self, declare: &Declare, actor: ActorId, wall_ms: u64) -> Result<Declared, CommandError> {
        let (content, source) = (&declare.content, self.with_node_name(&declare.source));
        let version = self.replica.serving(content.origin()).map(|zone| zone.snapshot().edited_version());
        if declare.compared_with.is_some() && declare.compared_with != version {
            return Err(CommandError::HasChanged(content.origin().clone()));
        }
        let (previous, prune, expect) = (declare.previous.as_deref(), declare.prune, declare.expect);
        let declaration = Declaration { content, previous, prune, expect, source: &source };
        let declared = self.replica.declare(&declaration, actor, wall_ms);
        let declared = declared.map_err(|error| refusal(error, content.origin()))?;
        self.check_overlay_edit(content.origin(), &declared.changes)?;
        let served = self.replica.serving(content.origin()).map(|zone| zone.snapshot());
        let (lost, records) = served.map_or((0, 0), |served| loss(served, content, &declared.changes));
        if is_cut_short(lost, records) && !declare.may_shrink {
            return Err(CommandError::Shrinks { lost, records });
        }
        // A client is asked instead.
        let needs_approval = source.origin == EditOrigin::File && !declare.may_shrink;
        if let Some(record) = declared.displaced.first().filter(|_| needs_approval) {
            return Err(CommandError::Displaces(record.owner.clone(), record.rtype));
        }
        Ok(declared)
    }
}

/// The number of records that a declaration removes, and of all records. Packed rules count as the records they stand for.
fn loss(served: &Zone, content: &Zone, changes: &[Change]) -> (usize, usize) {
    if !served.has_name_set() && !content.has_name_set() {
        return (records_lost(changes), served.record_count());
    }
    let is_of_set = |change: &&Change| change.rtype() == Some(RecordType::NAME_SET);
    let is_packed = |change: &&Change| change.owner().is_some_and(|owner| content.is_packed(owner.as_wire()));
    let plain = Vec::from_iter(changes.iter().filter(|change| !is_of_set(change) && !is_packed(change)).cloned());
    let packed = if changes.iter().any(|it| is_of_set(&it)) { served.packed_rules_missing_in(content) } else { 0 };
    (records_lost(&plain) + packed, served.written_count())
}

/// The changes of a declaration as users see them: without the records of a name set.
fn detail(mut changes: Vec<Change>, displaced: Vec<RecordKey>) -> Detail {
    changes.retain(|change| change.rtype() != Some(RecordType::NAME_SET));
    Detail { changes, displaced, ..Detail::default() }
}

fn created() -> Detail {
    Detail { created: true, ..Detail::default() }
}

#[cfg(test)]
mod tests;
