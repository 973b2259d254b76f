//! Which of the waiting commands can be staged now, and which of them together.
//!
//! Commands for one zone keep their order. Edits of one zone are stored with one write, and so are new zones, such as those
//! of many files.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use grapevine_configuration::cluster_state::ClusterChange;
use grapevine_dns::zone::{Name, Prerequisite, Zone, metazone_name};
use grapevine_replication::{EditMode, EditOrigin, EditSource, EditTerms};

use super::overlays::creator;
use super::waiter::Waiter;
use super::{Edits, Expected, applied};
use crate::node::state::NodeState;
use crate::node::{Command, CommandError, ConfigChange, Declare, DirectEdit, Edit, Part, Ticket, Transaction};

/// The most edits of one zone, and the most zones, that are stored with one write.
const MAX_GROUP: usize = 512;
/// The most changes in edits that are stored together. A larger edit goes alone.
const MAX_GROUP_CHANGES: usize = 10_000;

/// An edit to be staged.
pub(super) struct QueuedEdit {
    pub(super) ticket: Option<Ticket>,
    pub(super) edit: Edit,
    pub(super) mode: QueuedMode,
}

/// How the changes of a waiting edit will be executed; see [`EditMode`].
pub(super) enum QueuedMode {
    Unordered,
    Declaring,
    InOrder,
    OnTerms(EditTerms),
    Update(Vec<Prerequisite>),
}

impl QueuedMode {
    pub(super) fn of(prerequisites: Option<Vec<Prerequisite>>, terms: EditTerms) -> QueuedMode {
        prerequisites.map_or(QueuedMode::OnTerms(terms), QueuedMode::Update)
    }

    pub(super) fn as_mode(&self) -> EditMode<'_> {
        match self {
            QueuedMode::Unordered => EditMode::Unordered,
            QueuedMode::Declaring => EditMode::Declaring,
            QueuedMode::InOrder => EditMode::InOrder,
            QueuedMode::OnTerms(terms) => EditMode::OnTerms(terms),
            QueuedMode::Update(prerequisites) => EditMode::Update(prerequisites),
        }
    }
}

/// A zone to be created.
pub(super) struct Creation {
    pub(super) ticket: Option<Ticket>,
    pub(super) content: Box<Zone>,
    pub(super) source: EditSource,
    /// Whether a deployment creates it.
    pub(super) is_declared: bool,
}

/// The commands that can be staged now, by what has to be done, and those that must wait.
#[derive(Default)]
pub(super) struct Sorted {
    edits: BTreeMap<Name, Vec<QueuedEdit>>,
    pub(super) creations: BTreeMap<Name, Creation>,
    /// Declarations of zones that exist.
    declarations: Vec<(Option<Ticket>, Declare)>,
    /// Baselines of files that come without an edit.
    baselines: Vec<Waiter>,
    /// An import, a deletion or another change of the metazone alone.
    metazone: Option<(Option<Ticket>, Command)>,
    /// A transaction. Nothing else is staged in that round.
    transaction: Option<(Option<Ticket>, Transaction)>,
    must_wait: VecDeque<(Option<Ticket>, Command)>,
    /// Zones with a command that must wait.
    blocked: BTreeSet<Name>,
}

impl Sorted {
    pub(super) fn add_edit(&mut self, ticket: Option<Ticket>, edit: Edit, mode: QueuedMode) {
        self.edits.entry(edit.zone.clone()).or_default().push(QueuedEdit { ticket, edit, mode });
    }

    /// Makes later commands for the same zones wait behind this one.
    fn block_zones_of(&mut self, command: &Command) {
        if let Command::Commit(transaction) = command {
            self.blocked.extend(transaction.parts.iter().map(Part::zone).chain([metazone_name()]));
        }
        self.blocked.insert(command.zone());
    }

    /// Whether nothing is to be staged but edits of this zone.
    fn has_only(&self, zone: &Name) -> bool {
        let only_edits = self.creations.is_empty() && self.declarations.is_empty() && self.baselines.is_empty();
        only_edits && self.metazone.is_none() && self.edits.keys().all(|edited| edited == zone)
    }

    fn is_empty(&self) -> bool {
        self.edits.is_empty() && self.has_only(&metazone_name())
    }

    /// Whether there is room for one more edit in the group of its zone.
    fn has_room(&self, edit: &Edit) -> bool {
        let Some(group) = self.edits.get(&edit.zone) else { return true };
        let changes: usize = group.iter().map(|queued| queued.edit.changes.len()).sum();
        // The same request may be in the group already. It is looked for again when that is staged.
        let is_repeated = group.iter().any(|queued| is_same_request(&queued.edit, edit));
        let fits = changes == 0 || changes + edit.changes.len() <= MAX_GROUP_CHANGES;
        group.len() < MAX_GROUP && fits && !is_repeated
    }

    /// Whether one more zone can be created. A group is one entry of the history, so it has one author. Each
    /// request of a client is a change of its own.
    fn has_room_for_zone(&self, source: &EditSource) -> bool {
        let Some(first) = self.creations.values().next().map(|creation| &creation.source) else { return true };
        let has_same_author = first.origin == source.origin && first.who == source.who;
        self.creations.len() < MAX_GROUP && has_same_author && source.origin != EditOrigin::Api
    }
}

impl Edits {
    /// Stages every waiting command that nothing stands in the way of.
    pub(in crate::node) fn stage_waiting(&mut self, state: &mut NodeState) {
        if self.waiting.is_empty() || !state.bootstrap.is_done() {
            return;
        }
        let (mut sorted, count) = (Sorted::default(), self.waiting.len());
        // A command that waits for its overlays keeps its place.
        self.expected.values().filter_map(|it| it.deferred.as_ref()).for_each(|command| sorted.block_zones_of(command));
        for (ticket, command) in std::mem::take(&mut self.waiting) {
            if let Err(refused) = self.sort(state, ticket, command, &mut sorted) {
                self.done(state, ticket, Err(refused));
            }
        }
        self.waiting = std::mem::take(&mut sorted.must_wait);
        let (has_staged, was_alone) = (self.waiting.len() < count, sorted.transaction.is_some());
        self.stage_sorted(state, sorted);
        // All of them may have been refused or changed nothing. Then no write comes back to stage the others.
        if has_staged && !self.waiting.is_empty() && (self.staged.is_empty() || was_alone) {
            self.stage_waiting(state);
        }
    }

    fn stage_sorted(&mut self, state: &mut NodeState, sorted: Sorted) {
        let Sorted { edits, creations, declarations, baselines, metazone, transaction, .. } = sorted;
        if let Some((ticket, transaction)) = transaction {
            self.stage_transaction(state, ticket, transaction);
        }
        self.store(state, baselines, None);
        for (zone, edits) in edits {
            self.stage_edits(state, &zone, edits);
        }
        for (ticket, declare) in declarations {
            self.stage_declaration(state, ticket, &declare);
        }
        if !creations.is_empty() {
            self.stage_creations(state, creations);
        }
        if let Some((ticket, command)) = metazone
            && let Err(refused) = self.stage_metazone(state, ticket, &command)
        {
            self.done(state, ticket, Err(refused));
        }
    }

    fn sort(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        command: Command,
        sorted: &mut Sorted,
    ) -> Result<(), CommandError> {
        let zone = command.zone();
        if !may_be_staged(state, &command, &zone, sorted) {
            sorted.block_zones_of(&command);
            sorted.must_wait.push_back((ticket, command));
            return Ok(());
        }
        state.check_command(&command)?;
        match command {
            Command::Edit(edit) => sorted.add_edit(ticket, edit, QueuedMode::Unordered),
            Command::Amend(edit) => sorted.add_edit(ticket, edit, QueuedMode::Declaring),
            Command::Direct(direct) => self.sort_direct(state, ticket, direct, sorted)?,
            Command::Create { content, source } => {
                self.expect_creation(ticket, None);
                sorted.creations.insert(zone, Creation { ticket, content, source, is_declared: false });
            }
            Command::Replace { content, from, dry_run: true, .. } => {
                let result = state.try_replace(&content, from);
                self.done_in(state, ticket, &zone, result);
            }
            Command::Withdraw { .. } => {
                let (edit, mode) = state.withdrawal(&zone);
                // Later edits may add the same records for another reason.
                sorted.blocked.insert(zone);
                sorted.add_edit(ticket, edit, mode);
            }
            Command::Adopt { source, .. } => match state.adoption(&zone, &source)? {
                Some(edit) => {
                    self.expect(ticket, Expected::default());
                    // Later edits are for the merged zone, and wait until it is one.
                    sorted.blocked.insert(zone);
                    sorted.add_edit(ticket, edit, QueuedMode::InOrder);
                }
                None => self.done_in(state, ticket, &zone, Ok(applied(state, &zone, false))),
            },
            Command::Declare(_) if zone == metazone_name() => {
                return Err(CommandError::Invalid(format!(
                    "{zone} is the internal zone with the cluster's configuration, and cannot be edited"
                )));
            }
            Command::Declare(declare) if declare.dry_run => {
                self.done_in(state, ticket, &zone, state.try_declaration(&declare));
            }
            Command::Declare(declare) if state.is_new(&zone) => {
                declare.check_creation()?;
                let Declare { content, source, wait, .. } = declare;
                self.expect_creation(ticket, wait);
                sorted.creations.insert(zone, Creation { ticket, content, source, is_declared: true });
            }
            Command::Declare(declare) if state.replaces_list(&declare) => {
                sorted.blocked.insert(zone);
                sorted.metazone = Some((ticket, Command::Declare(declare)));
            }
            Command::Declare(declare) => {
                sorted.blocked.insert(zone);
                sorted.declarations.push((ticket, declare));
            }
            Command::Commit(transaction) => sorted.transaction = Some((ticket, transaction)),
            Command::Config(ConfigChange { change: ClusterChange::Blocking(change), wait, source }) => {
                // The next change of the zone is based on this one.
                sorted.blocked.insert(zone.clone());
                let queued = self.blocking_edit(state, ticket, &change, wait, source)?;
                sorted.edits.entry(zone).or_default().push(queued);
            }
            Command::Baseline(baseline) => {
                if let Some(ticket) = ticket {
                    self.file_baselines.hold(ticket, baseline);
                }
                sorted.baselines.push(Waiter { ticket, zone, changed: false });
            }
            command => sorted.metazone = Some((ticket, command)),
        }
        Ok(())
    }
}

/// Whether a command can be staged beside those that are sorted already and the edits under way.
fn may_be_staged(state: &NodeState, command: &Command, zone: &Name, sorted: &Sorted) -> bool {
    // While the metazone waits, each edit takes along the same waiting writes, so only one can be written at a time.
    let is_admitted = state.durability.admits(zone) && (!state.durability.refuses_metazone() || sorted.has_only(zone));
    // A zone that is being imported is answered from its file already, and accepts edits once the import is stored.
    let is_imported =
        (state.replica.is_metazone_staged() || sorted.metazone.is_some()) && state.bootstrap.is_provisional(zone);
    if !is_admitted || is_imported || sorted.transaction.is_some() || sorted.blocked.contains(zone) {
        return false;
    }
    let is_edited = sorted.edits.contains_key(zone);
    let is_created = sorted.creations.contains_key(zone);
    let is_metazone_free =
        !state.replica.is_metazone_staged() && sorted.metazone.is_none() && !sorted.blocked.contains(&metazone_name());
    // The metazone's edit may replace a packed list, and a later edit belongs to the new version.
    let is_packed = || state.replica.serving(zone).is_some_and(|served| served.snapshot().has_name_set());
    let may_be_replaced = state.replica.is_metazone_staged() && is_packed();
    let is_zone_free = !state.replica.is_staged(zone) && !may_be_replaced;
    let can_create =
        |source: &EditSource| sorted.has_room_for_zone(source) && !is_created && !is_edited && is_metazone_free;
    match command {
        Command::Edit(_) | Command::Amend(_) | Command::Direct(_) if state.is_new_overlay(zone) => {
            can_create(&creator())
        }
        Command::Direct(direct) if is_edited && state.updates_inherited(direct) => false,
        Command::Edit(edit) | Command::Amend(edit) | Command::Direct(DirectEdit { edit, .. }) => {
            sorted.has_room(edit) && !is_created && is_zone_free
        }
        Command::Declare(declare) if !state.is_new(zone) || declare.dry_run => {
            // A new version of a packed list may be an edit of the metazone.
            let is_edit = !declare.content.has_name_set() && state.replica.serving(zone).is_some();
            let may_list = is_edit || declare.dry_run || is_metazone_free && sorted.creations.is_empty();
            !is_edited && !is_created && is_zone_free && may_list
        }
        Command::Create { source, .. } | Command::Declare(Declare { source, .. }) => can_create(source),
        Command::Baseline(_) => !is_edited && !is_created && sorted.metazone.is_none(),
        Command::FromFile { .. } | Command::Await { .. } | Command::Forget { .. } | Command::NewCluster => true,
        Command::Adopt { .. } | Command::Withdraw { .. } => !is_edited && is_zone_free,
        Command::Config(ConfigChange { change: ClusterChange::Blocking(_), .. }) => {
            !is_edited && !is_created && is_zone_free
        }
        Command::Commit(transaction) => {
            let is_free = |zone: &Name| state.durability.admits(zone) && !state.replica.is_staged(zone);
            let zones = || transaction.parts.iter().map(Part::zone);
            sorted.is_empty()
                && is_metazone_free
                && zones().all(|zone| is_free(&zone) && !sorted.blocked.contains(&zone))
        }
        Command::Replace { .. } => is_metazone_free && sorted.creations.is_empty() && !is_edited && is_zone_free,
        Command::Import(_)
        | Command::Delete { .. }
        | Command::Drop { .. }
        | Command::Remember { .. }
        | Command::Config(_)
        | Command::Configure { .. }
        | Command::DropOutdated { .. } => is_metazone_free && sorted.creations.is_empty() && !is_edited,
    }
}

fn is_same_request(one: &Edit, other: &Edit) -> bool {
    let id = |edit: &Edit| edit.source.request.as_ref().map(|request| request.id.clone());
    id(one).is_some() && id(one) == id(other)
}
