//! Stores rows of the blocking configuration in their tables, and deletes their records.

use grapevine_dns::zone::{Change, Rdata, RecordKey, RecordType};

use super::late::marker;
use super::{PolicyRecord, PolicyRecords};
use crate::devices::Device;
use crate::policy::{Group, ListRefresh, Pause, Subscription, policy_zone};
use crate::tables::{Kind, RowChange, RowId, TableDraft, TableError, Trouble};

/// A kind that earlier releases store in the zone `rpz`.
pub trait PolicyKind: Kind + PartialEq {
    /// The records of the row with a key.
    fn records(key: &str) -> Vec<PolicyRecord<'_>>;
}

/// See the module.
pub struct PolicyWriter<'d> {
    rows: &'d mut TableDraft,
    records: &'d PolicyRecords,
    is_conversion: bool,
    changes: Vec<Change>,
}

impl<'d> PolicyWriter<'d> {
    /// Begins with the present tables and records. Only a conversion moves a row that does not change.
    pub fn new(rows: &'d mut TableDraft, records: &'d PolicyRecords, is_conversion: bool) -> PolicyWriter<'d> {
        PolicyWriter { rows, records, is_conversion, changes: Vec::new() }
    }

    /// Changes the row with a key, at most once. `before` is its value in the table and the records together.
    pub fn write<K: PolicyKind>(&mut self, key: &str, before: Option<&K>, after: Option<&K>) -> Result<(), TableError> {
        let (id, origin) = (RowId::of::<K>(key), policy_zone());
        let tables = self.rows.tables().clone();
        let (has_row, is_late) = (tables.has_key(&id), tables.has_trouble::<K>(key, Trouble::Late));
        if !self.is_conversion && !has_row && before.is_some() && before == after {
            return Ok(());
        }
        for owner in K::records(key).into_iter().filter_map(|record| record.owner(&origin)) {
            let rrset = self.records.zone.as_ref().and_then(|zone| zone.rrset(&owner, RecordType::TXT));
            let key = |rdata| RecordKey { owner: owner.clone(), rtype: RecordType::TXT, rdata: Rdata::new(rdata) };
            self.changes.extend(rrset.into_iter().flat_map(|rrset| rrset.rdatas()).map(key).map(Change::Remove));
        }
        if is_late {
            self.rows.edit(
                &Vec::from_iter(tables.records(&id).cloned()),
                after.map(|_| marker(tables.schema(&id), key)).as_slice(),
            );
        }
        // The change starts from a copy, so that its removals leave tombstones and win over the copy of another node.
        if let Some(before) = before.filter(|_| !has_row) {
            let author = std::mem::take(&mut self.rows.author);
            let copied = self.rows.change(&RowChange::put(before));
            self.rows.author = author;
            copied?;
        }
        self.rows.change(&after.map_or_else(|| RowChange::discard::<K>(key), RowChange::put)).map(drop)
    }

    /// The changes of the zone `rpz`.
    pub fn finish(self) -> Vec<Change> {
        self.changes
    }
}

impl PolicyKind for Subscription {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Source(key), PolicyRecord::Allows(key), PolicyRecord::Scope(key), PolicyRecord::Hours(key)]
    }
}

impl PolicyKind for ListRefresh {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Wanted(key)]
    }
}

impl PolicyKind for Group {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Group(key)]
    }
}

impl PolicyKind for Device {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Device(key)]
    }
}

impl PolicyKind for Pause {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        match key {
            Pause::ALL_CLIENTS => vec![PolicyRecord::Pause(None)],
            // No release has stored this pause as a record.
            Pause::UNGROUPED => Vec::new(),
            group => vec![PolicyRecord::Pause(Some(group))],
        }
    }
}
