//! The node's tables, and the upkeep that one member does for all.

use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::{EntryChange, EntryDraft};
use grapevine_configuration::tables::{Author, Tables};
use grapevine_dns::rendezvous::choose_member;
use grapevine_dns::zone::{Zone, ZoneSet};
use grapevine_replication::migration::{AliasFact, alias_conversions};
use grapevine_replication::{ClientRequest, EditSource};

use super::edits::Edits;
use super::renames::Renames;
use super::state::NodeState;
use super::{Command, Edit, Part, Transaction};

/// How long tombstones are kept. After that, a removal no longer wins over a concurrent undo or addition of the same row.
const TOMBSTONE_MS: u64 = 400 * 24 * 3600 * 1000;
/// The pause after an attempt, which may have failed.
const RETRY_TIME: Duration = Duration::from_secs(2);

/// See the module.
#[derive(Debug, Default)]
pub(super) struct TableUpkeep {
    next: Duration,
    renames: Renames,
}

impl NodeState {
    /// The tables in the newest version of the metazone.
    pub(super) fn tables(&mut self) -> &Tables {
        self.tables.advance(Some(self.replica.metazone_snapshot()));
        &self.tables
    }

    /// The same as a copy, for callers that cannot change the node.
    pub(super) fn newest_tables(&self) -> Tables {
        let mut tables = self.tables.clone();
        tables.advance(Some(self.replica.metazone_snapshot()));
        tables
    }

    /// A draft for a change of the tables.
    pub(super) fn entry_draft<'z>(&mut self, zones: &'z ZoneSet, source: &EditSource) -> EntryDraft<'z> {
        let author = Author::new(self.out.now().wall_ms, &self.config.name, &source.who);
        EntryDraft::new(zones, self.tables().clone(), author)
    }

    /// The commands that convert some aliases from their legacy form into observations, each zone atomically with its facts.
    pub(super) fn convert_aliases(&self, is_wanted: impl Fn(&AliasFact) -> bool) -> Vec<Command> {
        let mut commands = Vec::new();
        for (zone, (changes, facts)) in alias_conversions(self.replica.served(), is_wanted) {
            let request = Some(ClientRequest::of_set("conversion", self.out.now().wall_ms));
            let source = EditSource { request, ..EditSource::legacy_alias(&zone) };
            let records = (!changes.is_empty()).then(|| Part::records(zone, changes));
            let parts = records.into_iter().chain([Part::from(EntryChange::DropAliasFacts(facts))]).collect();
            commands.push(Command::Commit(Transaction::new(parts, source)));
        }
        commands
    }

    /// The commands that withdraw the "works" verdicts of this node's last run. They would win over a newer, concurrent "dead".
    pub(super) fn withdraw_verdicts(&self) -> Vec<Command> {
        let withdraw = |zone: &Arc<Zone>| {
            let (changes, source) = (zone.withdrawals_of(&self.config.name), EditSource::observation());
            (!changes.is_empty()).then(|| Edit { zone: zone.origin().clone(), changes, serial: None, source })
        };
        let zones = self.replica.served().iter().filter(|_| !self.facts.peers.is_empty());
        zones.filter_map(withdraw).map(Command::Edit).collect()
    }

    /// Whether the node has its cluster's zones, and can store edits.
    pub(super) fn can_do_upkeep(&self) -> bool {
        self.bootstrap.is_done() && self.durability.failure().is_none()
    }

    /// Whether this node is the live member that does a task.
    pub(super) fn owns(&self, task: &impl std::hash::Hash) -> bool {
        let names = self.membership.alive().map(|member| &member.name[..]).chain([&self.config.name[..]]);
        choose_member(task, names) == Some(&self.config.name)
    }
}

impl TableUpkeep {
    /// The commands that are due, if this node is the one to make them.
    pub(super) fn due(&mut self, state: &mut NodeState, edits: &mut Edits) -> Vec<Command> {
        let now = state.out.now();
        if now.mono < self.next || !state.can_do_upkeep() {
            return Vec::new();
        }
        // A store of an earlier release can have aliases in their legacy form.
        let mut commands = state.convert_aliases(|fact| state.owns(&(&fact.zone, &fact.owner)));
        commands.extend(state.missing_privacy());
        let (tables, expiry_ms) = (state.tables().clone(), now.wall_ms.saturating_sub(TOMBSTONE_MS));
        // The clock of a machine that has just started can be far off.
        let has_expired = now.mono.as_secs() > 3600 && tables.with_tombstones_before(expiry_ms).next().is_some();
        if state.owns(&"tables") {
            commands.extend(state.next_missed().into_iter().flat_map(|deleted| state.apply_missed(deleted)));
            commands.extend(self.renames.follow(state, edits));
            let expiry = EntryChange::ExpireTombstones(expiry_ms);
            commands.extend(has_expired.then(|| Command::system(expiry, "old tombstones deleted".to_owned())));
        }
        if !commands.is_empty() {
            self.next = now.mono + RETRY_TIME;
        }
        commands
    }
}
