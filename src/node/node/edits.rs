//! Edits of this node, from the command to its answer.
//!
//! A command waits in the [`queue`] until its zone has no edit under way. It is then staged: the replica makes a batch
//! of it that does not count yet. When the disk has stored the batch, the replica commits it, and the command is
//! answered: at once, or when enough members have stored it as well ([`confirmation`]).

mod blocking;
mod confirmation;
mod declare;
mod file_baselines;
mod leftovers;
mod overlays;
mod queue;
mod records;
mod stage;
mod transaction;
mod waiter;
mod whole;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use grapevine_configuration::blocking::{BlockingReader, ChangeOutcome};
use grapevine_dns::zone::{Name, metazone_name};
use grapevine_membership::report::WriteFailure;
use grapevine_replication::{Batch, Changed, EditError, FileBaseline, StageError, Staged, Stated, Write};

use self::confirmation::Confirmations;
use self::file_baselines::FileBaselines;
use self::transaction::PartResult;
use self::waiter::Waiter;
use super::outbox::Timer;
use super::state::NodeState;
use super::wait::Wait;
use super::{Applied, Command, CommandError, Detail, Effect, PersistId, Severity, Ticket};
use crate::node::{ConfigChange, Part, Transaction};

/// The most commands that wait for others to finish.
const MAX_WAITING: usize = 10_000;

/// The answer that a command's client expects beyond the zone's version.
#[derive(Debug, Default)]
struct Expected {
    /// The members to wait for.
    wait: Option<Wait>,
    /// The changes, if they are known before the edit is made.
    detail: Option<Detail>,
    /// The client's statements, to be compared with concurrent ones.
    stated: Stated,
    /// The outcomes of the typed changes.
    said: Vec<ChangeOutcome>,
    /// The results of the parts of a transaction.
    parts: Vec<PartResult>,
    /// The command, while the overlays that it needs are being stored. It gets no answer for those, unless they are refused.
    deferred: Option<Command>,
}

/// An edit of this node that is on disk.
#[derive(Debug)]
pub(super) struct StoredEdit {
    waiters: Vec<Waiter>,
    batches: Vec<Arc<Batch>>,
    /// The consequences for the rest of the node. Pass them on before [`Edits::answer`].
    pub(super) changed: Option<Changed>,
}

/// Commands under way.
#[derive(Debug, Default)]
pub(super) struct Edits {
    waiting: VecDeque<(Option<Ticket>, Command)>,
    staged: BTreeMap<PersistId, (Vec<Waiter>, Vec<Staged>)>,
    expected: BTreeMap<Ticket, Expected>,
    file_baselines: FileBaselines,
    confirmations: Confirmations,
    /// Reads the blocking configuration, for changes of it.
    blocking_reader: BlockingReader,
}

impl Edits {
    /// Begins with the baselines of zone files that the store kept.
    pub(super) fn new(baselines: &[FileBaseline]) -> Edits {
        Edits { file_baselines: FileBaselines::new(baselines), ..Edits::default() }
    }

    /// Accepts a command, and stages it if nothing stands in its way. It is answered with [`Effect::Done`].
    pub(super) fn enqueue(&mut self, state: &mut NodeState, ticket: Option<Ticket>, command: Command) {
        if self.waiting.len() >= MAX_WAITING {
            return self.done(state, ticket, Err(CommandError::Busy));
        }
        if !state.bootstrap.accepts_commands() {
            return self.done(state, ticket, Err(CommandError::NotInitialised));
        }
        let mut command = match (ticket, command) {
            (Some(ticket), Command::FromFile { command, baseline }) => {
                self.file_baselines.hold(ticket, baseline);
                *command
            }
            (_, Command::Config(ConfigChange { change, source, .. })) if change.edits_two_zones() => {
                Command::Commit(Transaction::new(vec![Part::Config(change)], source))
            }
            (Some(ticket), Command::Await { zone, edit, wait }) => {
                let stated = edit.as_ref().and_then(|it| it.stated.as_deref()).cloned().unwrap_or_default();
                let detail = Some(Detail { created: edit.is_some_and(|it| it.created), ..Detail::default() });
                let expected = Expected { wait: Some(wait), detail, stated, ..Expected::default() };
                return self.answer_in_detail(state, ticket, &zone, None, expected);
            }
            (_, command) => command,
        };
        // Without a ticket, the node repeats an edit that was accepted before.
        let screened = if ticket.is_some() { state.screen_old_forms(&mut command) } else { Ok(()) };
        let privacy = match screened.and_then(|()| state.take_privacy(&mut command)) {
            Ok(privacy) => privacy,
            Err(refused) => return self.done(state, ticket, Err(refused)),
        };
        if matches!(command, Command::Import(_)) {
            // Edits of these zones may wait already.
            self.waiting.push_front((ticket, command));
        } else {
            self.waiting.push_back((ticket, command));
        }
        if let Some(privacy) = privacy {
            self.waiting.push_front((None, privacy));
        }
        self.stage_waiting(state);
    }

    /// Refuses the commands that wait for the end of the bootstrap, if that takes long.
    pub(super) fn refuse_early(&mut self, state: &mut NodeState) {
        if !state.bootstrap.accepts_commands() {
            for (ticket, _) in std::mem::take(&mut self.waiting) {
                self.done(state, ticket, Err(CommandError::NotInitialised));
            }
        }
    }

    /// Whether an import of zone files waits to be staged.
    pub(super) fn has_import(&self) -> bool {
        self.waiting.iter().any(|(_, command)| matches!(command, Command::Import(_)))
    }

    /// The disk has stored or refused an edit. A stored one is committed.
    pub(super) fn on_written(
        &mut self,
        state: &mut NodeState,
        id: PersistId,
        result: Result<(), WriteFailure>,
    ) -> Option<StoredEdit> {
        let (mut waiters, staged) = self.staged.remove(&id)?;
        let refusal = match result {
            Ok(()) if !staged.iter().any(|staged| state.is_disowned(staged)) => {
                let batches: Vec<Arc<Batch>> = staged.iter().flat_map(Staged::batches).collect();
                let commit = |staged| state.replica.commit(staged);
                let changed = staged.into_iter().filter(|staged| !staged.is_empty()).map(commit);
                let changed = changed.reduce(|mut all, next| {
                    all.append(next);
                    all
                });
                waiters.retain(|waiter| !self.resume(waiter.ticket));
                return Some(StoredEdit { waiters, batches, changed });
            }
            Ok(()) => CommandError::Disowned,
            Err(failure) => CommandError::NotStored(failure.reason),
        };
        self.revert(state, waiters, &staged, &refusal);
        if self.staged.is_empty() {
            state.disowned.clear();
        }
        None
    }

    /// Queues a command again, and returns `true`, if it has waited for its overlays.
    fn resume(&mut self, ticket: Option<Ticket>) -> bool {
        let Some(command) = ticket.and_then(|it| self.expected.get_mut(&it)?.deferred.take()) else { return false };
        self.waiting.push_front((ticket, command));
        true
    }

    /// Reverts an edit that may be on disk but must not count: one by a disowned actor, or one that the disk
    /// reported as failed, which may be wrong. It is erased before a restart can read it. Its number is not used again,
    /// because a copy of the disk may have it.
    fn revert(&mut self, state: &mut NodeState, waiters: Vec<Waiter>, staged: &[Staged], refusal: &CommandError) {
        staged.iter().for_each(|staged| state.replica.abandon(staged));
        state.facts.actor = None;
        let writes = staged.iter().filter_map(Staged::erasure).chain([Write::Facts(state.facts.clone())]);
        let baselines = self.file_baselines.undo(&waiters);
        state.persist(writes.chain(baselines).collect());
        self.refuse(state, waiters, refusal);
    }

    fn refuse(&mut self, state: &mut NodeState, waiters: Vec<Waiter>, refusal: &CommandError) {
        waiters.into_iter().for_each(|waiter| self.done(state, waiter.ticket, Err(refusal.clone())));
    }

    /// Answers the commands of a committed edit.
    pub(super) fn answer(&mut self, state: &mut NodeState, StoredEdit { waiters, batches, .. }: StoredEdit) {
        // A transaction is always stored alone.
        if let [Waiter { ticket: Some(ticket), .. }] = waiters[..]
            && let Some(expected) = self.expected.get_mut(&ticket).filter(|expected| !expected.parts.is_empty())
        {
            let answer = state.set_result(std::mem::take(&mut expected.parts), Detail::default());
            return self.done(state, Some(ticket), Ok(answer));
        }
        if let Some(refusal) = batches.first().and_then(|batch| lost_meanwhile(state, batch)) {
            let baselines = self.file_baselines.undo(&waiters);
            state.persist(baselines);
            return self.refuse(state, waiters, &refusal);
        }
        self.file_baselines.note_stored(&waiters);
        self.answer_all(state, waiters, batches);
    }

    /// Answers commands that are executed. Those that changed something made the batches, in the same order.
    fn answer_all(&mut self, state: &mut NodeState, waiters: Vec<Waiter>, batches: Vec<Arc<Batch>>) {
        // New zones share one batch of the metazone.
        let mut batches = batches.into_iter().cycle();
        for Waiter { ticket, zone, changed } in waiters {
            let batch = if changed { batches.next() } else { None };
            match ticket.and_then(|ticket| Some((ticket, self.expected.remove(&ticket)?))) {
                Some((ticket, expected)) => self.answer_in_detail(state, ticket, &zone, batch, expected),
                None => self.done_in(state, ticket, &zone, Ok(applied(state, &zone, changed))),
            }
        }
    }

    /// Writes the staged batches of one or more zones, all or none, and the baselines that came with their commands.
    fn persist(&mut self, state: &mut NodeState, waiters: Vec<Waiter>, mut staged: Vec<Staged>) {
        if let Some(batch) = staged.iter().flat_map(Staged::batches).next() {
            state.continue_as(batch.dot.actor);
        }
        let baselines = self.file_baselines.stage(&waiters);
        let writes = staged.iter_mut().flat_map(|staged| std::mem::take(&mut staged.writes));
        let id = state.durability.persist_edit(writes.chain(baselines).collect(), &mut state.out);
        self.staged.insert(id, (waiters, staged));
    }

    /// Writes the edit of some commands. If they change nothing, they are answered once the baselines that came with them are on disk.
    fn store(&mut self, state: &mut NodeState, waiters: Vec<Waiter>, staged: Option<Staged>) {
        if staged.is_some() || self.file_baselines.are_brought_by(&waiters) {
            self.persist(state, waiters, vec![staged.unwrap_or_default()]);
        } else {
            self.answer_all(state, waiters, Vec::new());
        }
    }

    /// Refuses a command at once, or acknowledges one that concerns the list of zones.
    fn done(&mut self, state: &mut NodeState, ticket: Option<Ticket>, result: Result<Applied, CommandError>) {
        self.done_in(state, ticket, &metazone_name(), result);
    }

    /// Answers a command for a zone. A change is acknowledged once it is served, a refusal at once.
    fn done_in(
        &mut self,
        state: &mut NodeState,
        ticket: Option<Ticket>,
        zone: &Name,
        result: Result<Applied, CommandError>,
    ) {
        if let Some(ticket) = ticket {
            self.expected.remove(&ticket);
            self.file_baselines.drop_waiting(ticket);
        }
        match (ticket, result) {
            (Some(ticket), Ok(applied)) => {
                state.durability.answer(zone, Effect::Done { ticket, result: Ok(applied) }, &mut state.out);
            }
            (Some(ticket), Err(error)) => state.out.push(Effect::Done { ticket, result: Err(error) }),
            (None, Err(error)) => {
                state.out.report(Severity::Warn, format!("an edit that this node needs was refused: {error}"));
            }
            (None, Ok(_)) => {}
        }
    }
}

/// The answer for a zone as it is now. A zone that was just deleted has its last serial and no version.
fn applied(state: &NodeState, zone: &Name, changed: bool) -> Applied {
    let current = state.replica.serving(zone).map(|zone| zone.state());
    let last = state.replica.metazone().stub(zone).map_or(0, |stub| stub.serial);
    Applied {
        serial: current.map_or(last, |current| current.serial()),
        version: current.map_or([0; 8], |current| current.version().hash()),
        changed,
        is_served: true,
        detail: None,
    }
}

/// The same with details.
fn detailed(state: &NodeState, zone: &Name, changed: bool, detail: Detail) -> Applied {
    let applied = applied(state, zone, changed);
    Applied { serial: detail.first_serial.unwrap_or(applied.serial), detail: Some(Arc::new(detail)), ..applied }
}

/// Why a stored edit is missing from the zone: another node deleted the zone, or created it anew, while the edit
/// was on its way to disk.
fn lost_meanwhile(state: &NodeState, batch: &Batch) -> Option<CommandError> {
    if batch.zone == metazone_name() {
        return None;
    }
    match state.replica.serving(&batch.zone) {
        None => Some(CommandError::NoSuchZone(batch.zone.clone())),
        Some(zone) if zone.state().incarnation() != batch.incarnation => {
            Some(CommandError::Replaced(batch.zone.clone()))
        }
        Some(_) => None,
    }
}

fn refusal(error: StageError, zone: &Name) -> CommandError {
    match error {
        StageError::Busy => CommandError::Busy,
        StageError::NotDropped(reason) => CommandError::NotDropped(reason),
        StageError::NoSuchZone => CommandError::NoSuchZone(zone.clone()),
        StageError::ZoneExists => CommandError::ZoneExists(zone.clone()),
        StageError::Whole => CommandError::Whole(zone.clone()),
        StageError::OldSerial { given, served } => {
            CommandError::OldSerial { given, served, next: served.wrapping_add(1) }
        }
        StageError::Edit(EditError::SerialJump { wanted, current }) => CommandError::SerialJump { wanted, current },
        StageError::Edit(EditError::Invalid(reason)) => CommandError::Invalid(reason),
        StageError::Edit(EditError::Changed(key)) => CommandError::Changed { owner: key.owner, rtype: key.rtype },
        StageError::Edit(EditError::Unmet(prerequisite)) => CommandError::Unmet(prerequisite),
        StageError::Edit(EditError::Outdated { expected, served }) => {
            CommandError::Outdated { zone: zone.clone(), expected, served }
        }
    }
}
