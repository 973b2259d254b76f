//! The node's tables: when a rolling upgrade ends, and other upkeep that one member does for all.

use std::collections::BTreeSet;
use std::time::Duration;

use super::state::NodeState;
use super::{Command, CommandError, Decide, Part, Together};
use crate::blocking::{BlockingChange, policy_zone};
use crate::cluster_state::{EntryChange, EntryDraft};
use crate::membership::{Identity, Member, MemberState};
use crate::rendezvous::choose_member;
use crate::replica::{ClientRequest, EditOrigin, EditSource, alias_notes};
use crate::tables::{Author, Tables, Trouble};
use crate::view::ViewRefusal;
use crate::zone::{Change, Name, RecordKey, RecordType, Zone, ZoneSet, address_record};

/// How long tombstones are kept. After that, a removal no longer wins over a concurrent undo or addition of the same row.
const TOMBSTONE_MS: u64 = 400 * 24 * 3600 * 1000;
/// How long an old member must be alive before the cluster returns to the old forms. Gossip about its upgrade can be late.
const OLD_MEMBER_TIME: Duration = Duration::from_secs(2);
/// The pause after an attempt, which may have failed.
const RETRY_TIME: Duration = Duration::from_secs(2);

/// See the module.
#[derive(Debug, Default)]
pub(super) struct TableUpkeep {
    old_member_since: Option<Duration>,
    next: Duration,
    /// The versions of the catalog and of the zone `rpz` at the last conversion.
    converted: Option<([u8; 8], Option<[u8; 8]>)>,
}

impl NodeState {
    /// The tables in the newest version of the catalog.
    pub(super) fn tables(&mut self) -> &Tables {
        self.tables.advance(Some(self.replica.catalog_snapshot()));
        &self.tables
    }

    /// A draft for a change of the tables.
    pub(super) fn entry_draft<'z>(&mut self, zones: &'z ZoneSet, source: &EditSource) -> EntryDraft<'z> {
        let author = Author::new(self.out.now().wall_ms, &self.config.name, &source.who);
        let are_all_upgraded = !self.tables().is_switched() && self.are_all_upgraded();
        EntryDraft::new(zones, self.tables.clone(), author, are_all_upgraded)
    }

    fn are_all_upgraded(&self) -> bool {
        !self.is_rejoining() && self.unreached().is_empty() && self.member_lacking(Identity::is_extended).is_none()
    }

    /// A member that would misread observations and CHECK records. Members that this node has not reached since its start count
    /// as such, unless the cluster uses them already, or has completed its upgrade to tables.
    pub(super) fn member_without_observations(&self) -> Option<String> {
        let was_upgraded = || {
            let mut tables = self.tables.clone();
            tables.advance(Some(self.replica.catalog_snapshot()));
            tables.is_switched()
        };
        let is_in_use =
            || self.replica.served().iter().any(|zone| zone.has_observations() || zone.has_checks()) || was_upgraded();
        let is_unsure = self.is_rejoining() || !self.unreached().is_empty();
        let unknown = || self.facts.peers.first().filter(|_| is_unsure && !is_in_use()).map(ToString::to_string);
        self.member_lacking(Identity::supports_observations).map(str::to_owned).or_else(unknown)
    }

    /// A member that is down counts with the release that it last ran, unless it is active at another address.
    fn member_lacking(&self, supports: fn(&Identity) -> bool) -> Option<&str> {
        let roster = self.membership.roster();
        let is_back = |name: &str| roster.iter().any(|other| other.state.is_active() && other.identity.name == name);
        let holds_up = |member: &&Member| {
            !supports(&member.identity)
                && (member.state.is_active() || !member.is_forgotten() && !is_back(&member.identity.name))
        };
        roster.iter().find(holds_up).map(|member| member.identity.name.as_str())
    }

    /// Refuses changes that add CHECK records or observations while a member would misread them.
    pub(super) fn refuses_new_forms(&self, changes: &[Change]) -> Option<CommandError> {
        let has_checks = || self.replica.served().iter().any(|zone| zone.has_checks());
        let is_new = |change: &Change| match change {
            Change::Add(record) => record.rtype == RecordType::CHECK,
            Change::AddDefault(key) => key.rtype == RecordType::CHECK,
            // Failover must go on if an old member joins a cluster with checks.
            Change::Observe(change) => !change.add.is_empty() && !has_checks(),
            _ => false,
        };
        changes.iter().any(is_new).then(|| self.member_without_observations()).flatten().map(CommandError::OldMember)
    }

    /// Refuses to replace a legacy alias by a record with one of its addresses, which its cleanup would remove on any release.
    pub(super) fn refuses_legacy_address(
        &self,
        zone: &Name,
        changes: &[Change],
        is_written: impl Fn(&RecordKey) -> bool,
    ) -> Option<CommandError> {
        let (mut removed, mut added) = (BTreeSet::new(), BTreeSet::new());
        for change in changes.iter().filter(|change| change.rtype().is_none_or(|rtype| rtype == RecordType::ALIAS)) {
            match change {
                Change::Remove(_) | Change::RemoveRrset { .. } | Change::RemoveOwner { .. } => {
                    removed.extend(change.owner())
                }
                _ => added.extend(change.owner()),
            }
        }
        let served = self.replica.served();
        let gone = Some(&removed - &added)
            .filter(|gone| !gone.is_empty() && served.get(zone).is_some_and(|it| it.has_aliases()))?;
        alias_notes(served, zone).into_values().filter(|note| gone.contains(&note.owner)).find_map(|note| {
            let address = note.addresses.into_iter().find(|it| is_written(&address_record(&note.owner, *it)))?;
            Some(CommandError::Invalid(format!(
                "{address} is an address of the alias {}, and until all members are upgraded it would be removed with the \
                 alias; remove the alias first, and add the record once the address is no longer answered",
                note.owner
            )))
        })
    }

    /// Refuses the content of a new or whole zone for its CHECK records, or a pre-signed overlay.
    pub(super) fn refuses_new_zone(&self, content: &Zone) -> Option<CommandError> {
        if content.is_overlay() && content.is_signed() {
            return Some(CommandError::Decision(ViewRefusal::OnlyRecords(content.origin().clone()).into()));
        }
        let is_checked = |name: &&Name| content.get(name.as_wire()).is_some_and(|entry| entry.check().is_some());
        if let Some(name) = content.checked_names().find(is_checked).filter(|_| content.is_signed()) {
            return Some(CommandError::Invalid(format!(
                "{name} has a health check, which cannot work in a pre-signed zone; remove it, or let the cluster sign the zone"
            )));
        }
        content.has_checks().then(|| self.member_without_observations()).flatten().map(CommandError::OldMember)
    }
}

impl TableUpkeep {
    /// The commands that are due, if this node is the one to make them.
    pub(super) fn due(&mut self, state: &mut NodeState) -> Vec<Command> {
        let now = state.out.now();
        let is_old = |member: &Member| member.state == MemberState::Alive && !member.identity.is_extended();
        let has_old_member = state.membership.roster().iter().any(is_old);
        self.old_member_since = has_old_member.then(|| self.old_member_since.unwrap_or(now.mono));
        if now.mono < self.next || !state.bootstrap.is_done() || state.durability.failure().is_some() {
            return Vec::new();
        }
        let (change, has_missed_edits) = (self.needed_change(state), state.has_missed_edits());
        let upgraded = state.membership.alive().filter(|member| member.is_extended()).map(|member| &member.name[..]);
        if change.is_none() && !has_missed_edits
            || choose_member(&"tables", upgraded.chain([&state.config.name[..]])) != Some(&state.config.name)
        {
            return Vec::new();
        }
        self.next = now.mono + RETRY_TIME;
        let mut commands = state.settle_missed_edits();
        if let Some((change, note)) = change {
            let source = EditSource { note: note.to_owned(), ..EditSource::new(EditOrigin::System) };
            let is_for_old_nodes = change == EntryChange::SwitchBack;
            if !is_for_old_nodes && change != EntryChange::Rows(Vec::new()) {
                commands.push(Command::Decide(Decide { change: change.into(), wait: None, source }));
            } else if self.may_convert(state) {
                let is_editable =
                    state.replica.serving(&policy_zone()).is_some() && !state.replica.is_whole(&policy_zone());
                let rewrite = is_editable.then(|| Part::Decide(BlockingChange::Rewrite { is_for_old_nodes }.into()));
                let parts = [Part::Decide(change.into())].into_iter().chain(rewrite).collect();
                let source = EditSource { request: Some(ClientRequest::of_set("conversion", now.wall_ms)), ..source };
                commands.push(Command::Together(Together { parts, dry_run: false, source }));
            }
        }
        commands
    }

    fn needed_change(&self, state: &mut NodeState) -> Option<(EntryChange, &'static str)> {
        let (tables, now) = (state.tables().clone(), state.out.now());
        let needs_old_forms = self.old_member_since.is_some_and(|since| now.mono >= since + OLD_MEMBER_TIME);
        if needs_old_forms && !tables.suits_old_nodes() {
            return Some((EntryChange::SwitchBack, "configuration converted for a member of an earlier release"));
        }
        let has_policy_zone = state.replica.serving(&policy_zone()).is_some();
        if !tables.is_switched() && state.are_all_upgraded() && (has_policy_zone || tables.has_old_forms()) {
            return Some((EntryChange::Switch, "all members are upgraded"));
        }
        // The clock of a machine that has just started can be far off.
        let expiry_ms = now.wall_ms.saturating_sub(TOMBSTONE_MS);
        if now.mono.as_secs() > 3600 && tables.with_tombstones_before(expiry_ms).next().is_some() {
            return Some((EntryChange::ExpireTombstones(expiry_ms), "old tombstones deleted"));
        }
        tables
            .with_trouble(Trouble::Late)
            .next()
            .map(|_| (EntryChange::Rows(Vec::new()), "changes from during a conversion merged"))
    }

    /// Whether anything has changed since the last attempt. Rows that the old forms cannot hold remain.
    fn may_convert(&mut self, state: &NodeState) -> bool {
        let of_policy = state.replica.serving(&policy_zone()).map(|zone| zone.snapshot().version());
        let version = Some((state.replica.catalog_snapshot().version(), of_policy));
        std::mem::replace(&mut self.converted, version) != version
    }
}
