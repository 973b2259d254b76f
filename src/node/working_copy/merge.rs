//! Finds an author's changes by comparing a text with the one that the author started from.
//!
//! That base is the version in the marker, or the last save of the same copy on any node. Records that the author has not seen
//! are never removed.

use std::collections::BTreeSet;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use grapevine_dns::master::Marker;
use grapevine_dns::zone::{
    Change, Name, Record, RecordKey, Zone, is_cut_short, records_lost, serial_gt, served_serial,
};
use grapevine_replication::{ClientRequest, EditSource, FoundVersion, is_added_since};

use super::baseline::MAX_SAVE_RECORDS;
use super::machine::source;
use super::{Arrival, FileEffect, Hold, SavedText, Text, WorkingCopy, marker_of};
use crate::node::{Command, Edit};

impl WorkingCopy {
    /// The version that a marker names, if it is served or the file has contained it recently.
    pub(super) fn recent_version(&self, origin: &Name, marker: Marker) -> Option<Arc<Zone>> {
        let served = self.served(origin).filter(|served| marker_of(served) == marker);
        served.or_else(|| self.files.get(origin)?.shown(marker).cloned())
    }

    /// Merges a text that was made from a [recent version](Self::recent_version).
    pub(super) fn merge_recent(&mut self, saved: Box<SavedText>, version: &Zone, may_shrink: bool) -> Vec<FileEffect> {
        let later = self.served(saved.origin()).filter(|served| served.version() != version.version());
        self.merge(saved, version, |key| later.iter().any(|later| is_added_since(version, later, key)), may_shrink)
    }

    /// Merges a text that was made from a version in the history.
    pub(super) fn merge_found(
        &mut self,
        saved: Box<SavedText>,
        found: Arc<FoundVersion>,
        may_shrink: bool,
    ) -> Vec<FileEffect> {
        // The author has seen the additions of the earlier saves of this copy.
        let ids = saved.text.marker.map(|marker| [false, true].map(|is_included| Some(save_id(marker, is_included))));
        let own = found.saves.iter().filter(|(source, _)| ids.is_some_and(|ids| ids.contains(&source.copy_id())));
        let own =
            BTreeSet::from_iter(own.flat_map(|(_, it)| it.added.iter().map(|record| (it.after.serial, record.key()))));
        let is_unseen = |key: &RecordKey| {
            found.added_since.get(key).is_some_and(|serial| !own.contains(&(served_serial(*serial), key.clone())))
        };
        let saved = Box::new(SavedText { found: Some(Arc::clone(&found)), ..*saved });
        self.merge(saved, &found.zone, is_unseen, may_shrink)
    }

    /// Merges the changes of an author. `version` is the version that the text's marker names, and `added_since` says
    /// whether a record was added after it.
    pub(super) fn merge(
        &mut self,
        saved: Box<SavedText>,
        version: &Zone,
        added_since: impl Fn(&RecordKey) -> bool,
        may_shrink: bool,
    ) -> Vec<FileEffect> {
        let (origin, text) = (saved.origin().clone(), &saved.text);
        let restored = text.marker.and_then(|marker| {
            let is_put_back = self.file(&origin).is_put_back_to(marker) && version.has_same_content(&text.zone);
            if is_put_back { Some(marker) } else { saved.offset.as_ref().ok()?.restored }
        });
        if let Some(marker) = restored {
            return match saved.arrival {
                Arrival::Switched => self.revert(saved),
                _ => self.hold(&origin, Hold::restored(&origin, text.hash, marker.serial), Some(saved)),
            };
        }
        let offset = match &saved.offset {
            Ok(offset) => offset,
            Err(unknown) => {
                let hold = Hold::unknown_version(&origin, text.hash, &unknown.to_string());
                return self.hold(&origin, hold, Some(saved));
            }
        };
        let base = self.last_save(&saved, version).as_ref().unwrap_or(version).without_name_set();
        // Without a marker, the base is the previous text with its included files.
        let missed = if text.marker.is_some() { &offset.changes[..] } else { &[] };
        let seen = base.preview(missed);
        let mut changes = seen.unordered_diff(&text.zone);
        // The baseline must fit the main file's marker, so it has what the included files have missed.
        let merged = (!missed.is_empty()).then(|| Text { zone: Box::new(base.preview(&changes)), ..*text });
        // The author knows the records that only the base has.
        changes.retain(|change| !matches!(change, Change::Remove(key) if added_since(key) && version.has(key)));
        // A zone that has removed an RRset of a shared file stays without it, as with an exclusion.
        if let Some(served) = self.served(&origin).filter(|_| self.is_shared(&origin)) {
            let has = |zone: &Zone, it: &Record| zone.rrset(&it.owner, it.rtype).is_some();
            changes.retain(|change| !matches!(change, Change::Add(it) if has(version, it) && !has(&served, it)));
        }
        let (lost, records) = (records_lost(&changes), base.record_count());
        if !may_shrink && is_cut_short(lost, records) {
            return self.hold(&origin, Hold::shrunk(&origin, text.hash, lost, records), Some(saved));
        }
        let serial = Some(text.zone.soa().serial).filter(|wanted| serial_gt(*wanted, base.soa().serial));
        if changes.is_empty() && serial.is_none() {
            return self.accept(&saved, None, Some(version));
        }
        let concurrent = self.served(&origin).map(|served| other_replacements(&seen, &served, &text.zone));
        changes.extend(concurrent.into_iter().flatten().chain(offset.replacements.clone()).map(Change::Contest));
        let baseline = match changes.len() > MAX_SAVE_RECORDS {
            true => self.file(&origin).baseline.after_large_save(text),
            false => self.file(&origin).baseline.after(merged.as_ref().unwrap_or(text), Some(version)),
        };
        let source = EditSource { request: self.request_of(text, offset.is_saved), ..source(&saved) };
        // A later deployment of the file must remove these records, if it lacks them.
        let command = if text.marker.is_none() && self.is_shared(&origin) { Command::Amend } else { Command::Edit };
        self.ask(saved, command(Edit { zone: origin, changes, serial, source }), baseline)
    }

    /// The zone in the last save of the same copy: the last one on this node, and what later ones on other nodes have changed.
    fn last_save(&self, saved: &SavedText, version: &Zone) -> Option<Zone> {
        let marker = saved.text.marker?;
        let here = self.files.get(saved.origin()).and_then(|file| file.baseline.last_save(marker, version));
        let saves = saved.found.iter().flat_map(|found| &found.saves);
        let of_copy = saves.filter(|(source, _)| source.copy_id() == Some(marker.copy_id()));
        let later: Vec<_> = of_copy.take_while(|(source, _)| here.is_none() || source.node != *self.node).collect();
        let changes: Vec<Change> = later.iter().rev().flat_map(|(_, delta)| delta.changes()).collect();
        Some(here.as_ref().unwrap_or(version).preview(&changes))
    }

    /// Tells other nodes which copy an edit comes from. The id is unique, so that no save counts as the retry of another.
    fn request_of(&self, text: &Text, is_included: bool) -> Option<ClientRequest> {
        let hash = save_id(text.marker.filter(|marker| marker.writer.is_some())?, is_included);
        let here = self.marker(&*self.served(text.zone.origin())?).copy_id();
        Some(ClientRequest { id: format!("save-{}{}", HEXLOWER.encode(&here), HEXLOWER.encode(&text.hash[..4])), hash })
    }
}

/// Identifies the saves of a copy. Those of its included files have another id, because they do not travel with it.
fn save_id(marker: Marker, is_included: bool) -> [u8; 8] {
    marker.copy_id().map(|byte| if is_included { !byte } else { byte })
}

/// The records that others have put in the place of records which an author has removed too.
fn other_replacements(seen: &Zone, served: &Zone, saved: &Zone) -> Vec<RecordKey> {
    let changes = seen.unordered_diff(served);
    let is_removed_twice = |change: &Change| matches!(change, Change::Remove(key) if !saved.has(key));
    let rrsets = changes.chunk_by(Change::has_same_rrset).filter(|changes| changes.iter().any(is_removed_twice));
    let added =
        rrsets.flatten().filter_map(|change| if let Change::Add(record) = change { Some(record.key()) } else { None });
    added.filter(|key| !saved.has(key)).collect()
}
