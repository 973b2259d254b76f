//! Shows the rows of the blocking tables as the TXT records that defined them in release 135870b, and applies edits of those.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use super::read::{IgnoredRecord, PolicyRecords, PolicyRows};
use super::record::PolicyRecord;
use super::write::{PolicyKind, TTL, word_record};
use crate::blocking::{GroupMember, Pause, policy_zone};
use crate::tables::{RowId, Tables};
use crate::zone::rdata::joined_strings;
use crate::zone::{Change, Rdata, Record, RecordType};

impl Tables {
    /// The records of each list, group, device and pause in the tables. URLs are not encrypted.
    pub fn policy_records(&self) -> BTreeMap<RowId, Vec<Record>> {
        let (rows, origin, mut all) =
            (PolicyRecords::default().rows(self), policy_zone(), BTreeMap::<_, Vec<_>>::new());
        let mut add = |place: PolicyRecord<'_>, words: Vec<String>| {
            let Some(owner) = place.owner(&origin) else { return };
            let record = |word: String| Record {
                owner: owner.clone(),
                rtype: RecordType::TXT,
                ttl: TTL,
                rdata: word_record(&word),
            };
            all.entry(place.row()).or_default().extend(words.into_iter().map(record));
        };
        for (name, list) in &rows.lists {
            add(PolicyRecord::Source(name), vec![list.source.clone()]);
            add(PolicyRecord::Allows(name), Vec::from_iter(list.is_allowlist.then(|| "yes".to_owned())));
            add(PolicyRecord::Scope(name), list.groups.clone());
            add(PolicyRecord::Hours(name), Vec::from_iter(list.hours.map(|hours| hours.to_label())));
        }
        // A row without words needs a record too.
        let words = |words: Option<BTreeSet<String>>| {
            words.filter(|it| !it.is_empty()).map_or(vec![String::new()], Vec::from_iter)
        };
        rows.groups.iter().for_each(|(name, group)| add(PolicyRecord::Group(name), words(group.words())));
        rows.devices.iter().for_each(|(name, device)| add(PolicyRecord::Device(name), words(device.words())));
        for (key, pause) in rows.pauses.iter().filter(|(_, pause)| pause.until_s > 0) {
            let end = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_secs(pause.until_s));
            Pause::records(key).into_iter().for_each(|place| add(place, vec![end.to_string()]));
        }
        all
    }

    /// The rows before and after an edit of their records, which must be all that define them. The error has the parts of the edit that
    /// cannot be read.
    pub fn edit_policy_records(&self, changes: &[Change]) -> Result<[PolicyRows; 2], Vec<IgnoredRecord>> {
        let mut records = Vec::from_iter(self.policy_records().into_values().flatten());
        let before = self.read_back(&records);
        // A URL can be encrypted, and a client has several spellings.
        let text = |rdata: &Rdata| {
            let text = self.open_url(&joined_strings(rdata.as_wire()).unwrap_or_default());
            GroupMember::read(&text).map_or(text, |client| client.to_string())
        };
        for change in changes {
            match change {
                Change::Add(record) => records.push(record.clone()),
                Change::AddDefault(key) => records.push(key.clone().with_ttl(TTL)),
                Change::Remove(key) => {
                    records.retain(|it| it.owner != key.owner || text(&it.rdata) != text(&key.rdata))
                }
                Change::RemoveRrset { owner, .. } | Change::RemoveOwner { owner } => {
                    records.retain(|it| it.owner != *owner)
                }
                _ => {}
            }
        }
        let after = self.read_back(&records);
        // The other records of a removed list or group go with it.
        let is_kept = |name: &str| after.lists.contains_key(name) || after.groups.contains_key(name);
        let is_orphan = |it: &IgnoredRecord| {
            it.record.split_once('.').is_some_and(|(name, _)| {
                !is_kept(name) && (before.lists.contains_key(name) || before.groups.contains_key(name))
            })
        };
        let unread =
            Vec::from_iter(after.ignored.iter().filter(|it| !before.ignored.contains(it) && !is_orphan(it)).cloned());
        if unread.is_empty() { Ok([before, after]) } else { Err(unread) }
    }

    /// The rows that these records alone define.
    fn read_back(&self, records: &[Record]) -> PolicyRows {
        let added = Vec::from_iter(records.iter().cloned().map(Change::Add));
        PolicyRecords::default().rows_after(&added, &Tables::new(Arc::clone(&self.sealer)))
    }
}
