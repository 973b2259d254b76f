//! A series of blocking changes, each checked against the result of those before it.
//!
//! The time is linear in the size of the changes: they work on indexes, and each row is written once at the end.
//! After a refusal the draft must be dropped.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Name, Zone, ZoneSet};

use super::change::{BlockingChange, ChangeOutcome, CheckedChange};
use super::change_refused::ChangeRefused;
use super::client_index::ClientIndex;
use super::config::{Blocking, BlockingReader};
use super::record_draft::RecordDraft;
use crate::devices::Device;
use crate::migration::{PolicyKind, PolicyRecords, PolicyWriter};
use crate::policy::{Group, GroupMember, ListRefresh, Pause, Subscription, policy_zone};
use crate::tables::{RowId, TableDraft, TableError, Tables};

/// The most rows in one conversion. The others follow.
const MAX_CONVERTED: usize = 2000;

/// The blocking configuration after some changes.
#[derive(Debug)]
pub struct BlockingDraft {
    /// The configuration before the first change.
    pub(super) before: Arc<Blocking>,
    records: PolicyRecords,
    is_conversion: bool,
    pub(super) tables: Tables,
    /// All zones of the cluster.
    pub(super) zones: Arc<ZoneSet>,
    /// The time in milliseconds since 1970.
    pub(super) now_ms: u64,
    pub(super) lists: Changed<Subscription>,
    pub(super) refreshes: Changed<ListRefresh>,
    pub(super) pauses: Changed<Pause>,
    groups: Changed<Group>,
    devices: Changed<Device>,
    /// The zones of the lists and groups that the changes have set.
    pub(super) new_zones: BTreeSet<Name>,
    /// Built for the first change of a group or a device.
    pub(super) clients: Option<ClientIndex>,
    /// The owners of each client's device rules. Built on first use.
    pub(super) rule_owners: Option<BTreeMap<GroupMember, BTreeSet<Name>>>,
    edits: BTreeMap<Name, ZoneEdit>,
}

/// The new values of rows, by key. `None` removes one.
pub(super) type Changed<K> = BTreeMap<String, Option<K>>;

#[derive(Debug, Default)]
struct ZoneEdit {
    records: RecordDraft,
    notes: Vec<String>,
    said: Vec<ChangeOutcome>,
}

/// The messages for one change.
#[derive(Default)]
pub(super) struct ChangeTexts {
    /// The reason for the zone's history.
    pub(super) note: String,
    /// The results for the user.
    pub(super) said: Vec<ChangeOutcome>,
}

impl ChangeTexts {
    /// The messages for a change whose result is these complete lines.
    pub(super) fn done(note: String, lines: String) -> ChangeTexts {
        ChangeTexts { note, said: vec![ChangeOutcome::Done(lines)] }
    }

    /// The messages for a change whose result is a [`ChangeOutcome::Applied`], and then these complete lines.
    pub(super) fn applied(note: String, sentence: String, lines: String) -> ChangeTexts {
        let lines = (!lines.is_empty()).then_some(ChangeOutcome::Done(lines));
        ChangeTexts { note, said: [ChangeOutcome::Applied(sentence)].into_iter().chain(lines).collect() }
    }
}

pub(super) type DraftResult = Result<ChangeTexts, ChangeRefused>;

impl BlockingDraft {
    /// Begins with the configuration that `reader` has read from these tables.
    pub fn new(reader: &BlockingReader, tables: Tables, zones: Arc<ZoneSet>, now_ms: u64) -> BlockingDraft {
        let (before, records) = (Arc::clone(&reader.blocking), reader.records.clone());
        let (is_conversion, lists, refreshes, pauses, groups, devices, new_zones, clients, rule_owners, edits) =
            Default::default();
        BlockingDraft {
            before,
            records,
            is_conversion,
            tables,
            zones,
            now_ms,
            lists,
            refreshes,
            pauses,
            groups,
            devices,
            new_zones,
            clients,
            rule_owners,
            edits,
        }
    }

    /// Checks a change and adds it. `zone` is the current version of [`BlockingChange::zone`], if that exists.
    pub fn apply(&mut self, change: &BlockingChange, zone: Option<&Arc<Zone>>) -> Result<(), ChangeRefused> {
        let origin = change.zone();
        let begin = || ZoneEdit { records: RecordDraft::new(zone.cloned()), ..ZoneEdit::default() };
        self.edits.entry(origin.clone()).or_insert_with(begin);
        let ChangeTexts { note, said } = match change {
            BlockingChange::Names { place, names, action, hours } => self.names(place, names, *action, *hours),
            BlockingChange::SetList { name, source, purpose, groups, hours } => {
                self.set_list(name, source, *purpose, groups, *hours)
            }
            BlockingChange::SetListGroups { name, groups } => self.set_list_groups(name, groups),
            BlockingChange::SwitchList { name, is_off } => self.switch_list(name, *is_off),
            BlockingChange::RefreshLists(names) => self.refresh_lists(names),
            BlockingChange::RemoveList(name) => self.remove_list(name),
            BlockingChange::SetGroup { name, clients, exempt, moves_clients } => {
                self.set_group(name, clients, *exempt, *moves_clients)
            }
            BlockingChange::RemoveGroup(name) => self.remove_group(name),
            BlockingChange::NameDevice { mark, addresses, name } => self.name_device(mark, addresses, name),
            BlockingChange::ForgetDevice(name) => self.forget_device(name),
            BlockingChange::Pause { group, seconds } => self.pause(group.as_deref(), *seconds),
            BlockingChange::Resume(group) => self.resume(group.as_deref()),
            BlockingChange::Convert => Ok(self.convert()),
            BlockingChange::FollowRenames(late) => Ok(self.follow_renames(late)),
        }?;
        let edit = self.edits.entry(origin).or_default();
        edit.notes.extend(Some(note).filter(|note| !note.is_empty()));
        edit.said.extend(said);
        Ok(())
    }

    /// Whether a change is about this zone.
    pub fn edits(&self, zone: &Name) -> bool {
        self.edits.contains_key(zone)
    }

    /// Adds the changed rows to `rows`, and returns the edit of each zone that a change was about.
    pub fn finish(mut self, rows: &mut TableDraft) -> Result<BTreeMap<Name, CheckedChange>, ChangeRefused> {
        if let Some(index) = &self.clients {
            self.groups.extend(index.changed_groups());
            self.devices.extend(index.changed_devices());
        }
        let (mut writer, before) = (PolicyWriter::new(rows, &self.records, self.is_conversion), &self.before.rows);
        write(&mut writer, &before.lists, &self.lists)?;
        write(&mut writer, &before.refreshes, &self.refreshes)?;
        write(&mut writer, &before.groups, &self.groups)?;
        write(&mut writer, &before.devices, &self.devices)?;
        write(&mut writer, &before.pauses, &self.pauses)?;
        let finish = |(zone, ZoneEdit { records, notes, said })| {
            (zone, CheckedChange { records: records.finish(), note: notes.join(", "), said })
        };
        let mut edits: BTreeMap<Name, CheckedChange> = self.edits.into_iter().map(finish).collect();
        if let Some(edit) = edits.get_mut(&policy_zone()) {
            edit.records.extend(writer.finish());
        }
        Ok(edits)
    }

    /// Marks the rows that have records as changed.
    fn convert(&mut self) -> ChangeTexts {
        fn stored<K: PolicyKind>(rows: &BTreeMap<String, K>, ids: &[RowId]) -> Changed<K> {
            ids.iter().filter(|id| id.is::<K>()).map(|id| (id.key.clone(), rows.get(&id.key).cloned())).collect()
        }
        let rows = &self.before.rows;
        let ids = Vec::from_iter(rows.convertible().take(MAX_CONVERTED).cloned());
        (self.lists, self.refreshes) = (stored(&rows.lists, &ids), stored(&rows.refreshes, &ids));
        (self.groups, self.devices) = (stored(&rows.groups, &ids), stored(&rows.devices, &ids));
        self.pauses = stored(&rows.pauses, &ids);
        self.is_conversion = true;
        ChangeTexts::default()
    }

    /// The records of the zone that the current change edits.
    pub(super) fn records_of(&mut self, origin: &Name) -> &mut RecordDraft {
        &mut self.edits.get_mut(origin).expect("`apply` has added the zone of the change").records
    }

    pub(super) fn clients(&mut self) -> &mut ClientIndex {
        self.clients.get_or_insert_with(|| ClientIndex::of(&self.before))
    }

    pub(super) fn has_group(&self, name: &str) -> bool {
        self.clients.as_ref().map_or_else(|| self.before.group(name).is_some(), |clients| clients.has_group(name))
    }

    /// Whether a zone is the cluster's policy zone, or that of a list or a group.
    pub(super) fn is_managed(&self, origin: &Name) -> bool {
        *origin == policy_zone() || self.before.has_zone(origin) || self.new_zones.contains(origin)
    }
}

fn write<K: PolicyKind>(
    writer: &mut PolicyWriter<'_>,
    before: &BTreeMap<String, K>,
    changed: &Changed<K>,
) -> Result<(), TableError> {
    changed.iter().try_for_each(|(key, after)| writer.write(key, before.get(key), after.as_ref()))
}
