//! A series of blocking changes, each checked against the result of those before it.
//!
//! The time is linear in the size of the changes: they work on indexes, and the records of a group are written once at the
//! end. After a refusal the draft must be dropped.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::blocking::{Blocking, Blocklist};
use super::change::{BlockingChange, ChangeRefused, CheckedChange};
use super::client_index::ClientIndex;
use super::record_draft::RecordDraft;
use super::records::policy_zone;
use crate::zone::{Name, Zone, ZoneSet};

/// The blocking configuration after some changes.
#[derive(Debug)]
pub struct BlockingDraft {
    /// The configuration before the first change.
    pub(super) before: Arc<Blocking>,
    /// All zones of the cluster.
    pub(super) zones: Arc<ZoneSet>,
    /// The time in milliseconds since 1970.
    pub(super) now_ms: u64,
    pub(super) lists: BTreeMap<String, Blocklist>,
    /// The zones of the lists and groups that the changes have set.
    pub(super) new_zones: BTreeSet<Name>,
    /// Built for the first change of a group or a device.
    pub(super) clients: Option<ClientIndex>,
    edits: BTreeMap<Name, ZoneEdit>,
    policy_zone: Name,
}

#[derive(Debug, Default)]
struct ZoneEdit {
    records: RecordDraft,
    notes: Vec<String>,
    said: String,
}

/// The texts about one change.
#[derive(Default)]
pub(super) struct ChangeTexts {
    /// The reason for the zone's history.
    pub(super) note: String,
    /// The result for the user, in whole lines.
    pub(super) said: String,
}

pub(super) type DraftResult = Result<ChangeTexts, ChangeRefused>;

impl BlockingDraft {
    /// Begins with the present configuration.
    pub fn new(blocking: Arc<Blocking>, zones: Arc<ZoneSet>, now_ms: u64) -> BlockingDraft {
        BlockingDraft {
            lists: blocking.lists.iter().map(|list| (list.name.clone(), list.clone())).collect(),
            before: blocking,
            zones,
            now_ms,
            new_zones: BTreeSet::new(),
            clients: None,
            edits: BTreeMap::new(),
            policy_zone: policy_zone(),
        }
    }

    /// Checks a change and adds it. `zone` is the present version of [`BlockingChange::zone`], if that exists.
    pub fn apply(&mut self, change: &BlockingChange, zone: Option<&Arc<Zone>>) -> Result<(), ChangeRefused> {
        let origin = change.zone();
        let begin = || ZoneEdit { records: RecordDraft::new(zone.cloned()), ..ZoneEdit::default() };
        self.edits.entry(origin.clone()).or_insert_with(begin);
        let ChangeTexts { note, said } = match change {
            BlockingChange::Names { place, names, action, hours } => self.names(place, names, *action, *hours),
            BlockingChange::SetList { name, source, purpose, groups, hours } => {
                self.set_list(name, source, *purpose, groups, *hours)
            }
            BlockingChange::RefreshLists(names) => self.refresh_lists(names),
            BlockingChange::RemoveList(name) => self.remove_list(name),
            BlockingChange::SetGroup { name, clients, exempt } => self.set_group(name, clients, *exempt),
            BlockingChange::RemoveGroup(name) => self.remove_group(name),
            BlockingChange::NameDevice { mark, addresses, name } => self.name_device(mark, addresses, name),
            BlockingChange::ForgetDevice(name) => self.forget_device(name),
            BlockingChange::Pause { group, seconds } => self.pause(group.as_deref(), *seconds),
            BlockingChange::Resume(group) => self.resume(group.as_deref()),
            BlockingChange::SeparateWords => self.separate_words(),
        }?;
        let edit = self.edits.entry(origin).or_default();
        edit.notes.extend(Some(note).filter(|note| !note.is_empty()));
        edit.said.push_str(&said);
        Ok(())
    }

    /// Whether a change is about this zone.
    pub fn edits(&self, zone: &Name) -> bool {
        self.edits.contains_key(zone)
    }

    /// The edit of each zone that a change was about.
    pub fn finish(mut self) -> BTreeMap<Name, CheckedChange> {
        self.write_groups();
        let finish = |(zone, ZoneEdit { records, notes, said })| {
            (zone, CheckedChange { records: records.finish(), note: notes.join(", "), said })
        };
        self.edits.into_iter().map(finish).collect()
    }

    /// The records of the zone that the present change edits.
    pub(super) fn records_of(&mut self, origin: &Name) -> &mut RecordDraft {
        &mut self.edits.get_mut(origin).expect("`apply` has added the zone of the change").records
    }

    /// The same for the cluster's policy zone.
    pub(super) fn records(&mut self) -> &mut RecordDraft {
        self.records_of(&self.policy_zone.clone())
    }

    pub(super) fn clients(&mut self) -> &mut ClientIndex {
        self.clients.get_or_insert_with(|| ClientIndex::of(&self.before))
    }

    pub(super) fn has_group(&self, name: &str) -> bool {
        self.clients.as_ref().map_or_else(|| self.before.group(name).is_some(), |clients| clients.has_group(name))
    }

    /// Whether a zone is the cluster's policy zone, or that of a list or a group.
    pub(super) fn is_managed(&self, origin: &Name) -> bool {
        *origin == self.policy_zone || self.before.has_zone(origin) || self.new_zones.contains(origin)
    }
}
