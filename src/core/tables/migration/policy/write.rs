//! Stores rows of the blocking configuration: in their tables, or during an upgrade in the records that define them.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use super::late::marker;
use super::{PolicyRecord, PolicyRecords};
use crate::blocking::{EXEMPT, Group, GroupMember, ListRefresh, Pause, Subscription, policy_zone};
use crate::devices::Device;
use crate::encryption::KeySealer;
use crate::tables::{Kind, RowChange, RowId, TableDraft, TableError, Trouble};
use crate::zone::rdata::txt;
use crate::zone::{Change, Name, Rdata, Record, RecordKey, RecordType};

/// The TTL of new records in seconds.
const TTL: u32 = 300;

/// A kind that release 135870b stores in the zone `rpz`.
pub trait PolicyKind: Kind + PartialEq {
    /// The records of the row with a key.
    fn records(key: &str) -> Vec<PolicyRecord<'_>>;

    /// The texts of one of them. Each is a record, so that concurrent changes merge element by element.
    fn texts(&self, record: PolicyRecord<'_>, sealer: &KeySealer) -> Vec<String>;

    /// Whether records can hold this row.
    fn fits_records(&self) -> bool {
        true
    }
}

/// See the module.
pub struct PolicyWriter<'d> {
    rows: &'d mut TableDraft,
    records: &'d PolicyRecords,
    /// Whether rows that only records define stay records. A node that skips a release can delete one of them
    /// concurrently, which would have no effect on a copy in the table.
    keeps_records: bool,
    changes: Vec<Change>,
}

impl<'d> PolicyWriter<'d> {
    /// Begins with the present tables and records.
    pub fn new(rows: &'d mut TableDraft, records: &'d PolicyRecords, keeps_records: bool) -> PolicyWriter<'d> {
        PolicyWriter { rows, records, keeps_records, changes: Vec::new() }
    }

    /// Changes the row with a key, at most once. `before` is its value in the table and the records together.
    pub fn write<K: PolicyKind>(&mut self, key: &str, before: Option<&K>, after: Option<&K>) -> Result<(), TableError> {
        let (id, origin) = (RowId::of::<K>(key), policy_zone());
        let tables = self.rows.tables().clone();
        let (has_row, is_late) = (tables.has_key(&id), tables.has_trouble::<K>(key, Trouble::Late));
        if !has_row && !is_late && before.is_some() && before == after {
            return Ok(());
        }
        let is_kept =
            self.keeps_records && !has_row && !is_late && before.is_some() && after.is_some_and(K::fits_records);
        for (record, owner) in K::records(key).into_iter().filter_map(|it| Some((it, it.owner(&origin)?))) {
            let [old, new] = [before, after].map(|row| row.map(|row| row.texts(record, &tables.sealer)));
            if !is_kept || old != new {
                self.set_texts(&owner, &new.filter(|_| is_kept).unwrap_or_default());
            }
        }
        if is_kept {
            return Ok(());
        }
        if is_late {
            self.rows.edit(&Vec::from_iter(tables.records(&id).cloned()), after.map(|_| marker(&id)).as_slice());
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

    fn set_texts(&mut self, owner: &Name, texts: &[String]) {
        let rrset = self.records.zone.as_ref().and_then(|zone| zone.get(owner.as_wire())?.get(RecordType::TXT));
        let old: BTreeSet<Rdata> = rrset.into_iter().flat_map(|rrset| rrset.rdatas()).map(Rdata::new).collect();
        let new: BTreeSet<Rdata> = texts.iter().map(|text| txt(&[text])).collect();
        let key = |rdata: &Rdata| RecordKey { owner: owner.clone(), rtype: RecordType::TXT, rdata: rdata.clone() };
        let add = |RecordKey { owner, rtype, rdata }| Change::Add(Record { owner, rtype, ttl: TTL, rdata });
        self.changes.extend(old.difference(&new).map(key).map(Change::Remove));
        self.changes.extend(new.difference(&old).map(key).map(add));
    }
}

impl PolicyKind for Subscription {
    fn fits_records(&self) -> bool {
        !self.is_off
    }

    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Source(key), PolicyRecord::Allows(key), PolicyRecord::Scope(key), PolicyRecord::Hours(key)]
    }

    fn texts(&self, record: PolicyRecord<'_>, sealer: &KeySealer) -> Vec<String> {
        match record {
            PolicyRecord::Allows(_) => Vec::from_iter(self.is_allowlist.then(|| "yes".to_owned())),
            PolicyRecord::Scope(_) => self.groups.clone(),
            PolicyRecord::Hours(_) => Vec::from_iter(self.hours.map(|hours| hours.to_label())),
            _ => vec![sealer.seal_url(&self.source).unwrap_or_else(|| self.source.clone())],
        }
    }
}

impl PolicyKind for ListRefresh {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Wanted(key)]
    }

    fn texts(&self, _: PolicyRecord<'_>, _: &KeySealer) -> Vec<String> {
        vec![self.requested.clone()]
    }
}

impl PolicyKind for Group {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Group(key)]
    }

    fn texts(&self, _: PolicyRecord<'_>, _: &KeySealer) -> Vec<String> {
        self.clients.iter().map(GroupMember::to_string).chain(self.is_exempt.then(|| EXEMPT.to_owned())).collect()
    }
}

impl PolicyKind for Device {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Device(key)]
    }

    fn texts(&self, _: PolicyRecord<'_>, _: &KeySealer) -> Vec<String> {
        self.addresses.iter().map(GroupMember::short_text).collect()
    }
}

impl PolicyKind for Pause {
    fn records(key: &str) -> Vec<PolicyRecord<'_>> {
        vec![PolicyRecord::Pause(Some(key).filter(|key| *key != Pause::ALL_CLIENTS))]
    }

    fn texts(&self, _: PolicyRecord<'_>, _: &KeySealer) -> Vec<String> {
        let end = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(self.until_s));
        Vec::from_iter((self.until_s > 0).then(|| end.to_string()))
    }
}
