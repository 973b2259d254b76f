//! The entries of shared texts. They cannot be changed, so the main file excludes those that differ, and has their new form.
//!
//! A text that inherits its first owner or its TTLs from the lines before its `$INCLUDE` means something else once those change.
//! Only then do its records replace the `$INCLUDE`.

use std::ops::Range;

use super::PatchWalk;
use super::plan::Action;
use crate::master::entry::{EntryKind, GenerateEntry, RecordEntry};
use crate::master::exclusion::{record_text, rrset_text};
use crate::master::lexer::line_end;
use crate::zone::{Name, Rdata, Record, RecordType, Soa};

impl PatchWalk<'_> {
    pub(super) fn shared_record(&mut self, record: &RecordEntry, action: Action) {
        self.pass(record);
        let new = self.after(record, action);
        if new != Some((record.ttl, record.rdata.clone())) {
            self.exclude(&record.owner, record.rtype, &record.rdata, new);
        }
    }

    /// The TTL and the rdata of a record in the new text.
    fn after(&mut self, record: &RecordEntry, action: Action) -> Option<(u32, Rdata)> {
        match action {
            Action::Remove => None,
            Action::Keep => Some((self.wanted_ttl(record), record.rdata.clone())),
            Action::Replace(new) => Some((self.wanted_ttl(record), new)),
        }
    }

    pub(super) fn shared_generate(&mut self, generate: &GenerateEntry) {
        let GenerateEntry { rtype, ttl, ttl_stated, .. } = *generate;
        self.pass_ttl(ttl, ttl_stated, None);
        for ((owner, rdata), stays) in self.plan.generated(generate, &generate.repeats) {
            let wanted = stays.then(|| self.wanted_ttl_of(owner, rtype, ttl));
            if wanted != Some(ttl) {
                self.exclude(owner, rtype, rdata, wanted.map(|ttl| (ttl, rdata.clone())));
            }
        }
    }

    /// Follows an entry that stays as it is.
    fn pass(&mut self, record: &RecordEntry) {
        let before = self.owner.replace(record.owner.clone());
        self.is_misread |= !record.owner_stated && before != self.owner;
        let soa = (record.rtype == RecordType::SOA).then(|| Soa::from_rdata(0, record.rdata.as_wire())).flatten();
        self.pass_ttl(record.ttl, record.ttl_stated, soa.map(|soa| soa.minimum));
    }

    fn pass_ttl(&mut self, ttl: u32, is_stated: bool, soa_minimum: Option<u32>) {
        if is_stated {
            self.ttl.stated(ttl);
        } else {
            self.is_misread |= self.ttl.implied(soa_minimum) != ttl;
        }
    }

    /// Replaces the `$INCLUDE` at the start of these entries by their records.
    pub(super) fn inline(&mut self, range: Range<usize>) {
        let (include, mut records) = (&self.entries[range.start], Vec::new());
        let mut keep =
            |owner: &Name, rtype, (ttl, rdata)| records.push(Record { owner: owner.clone(), rtype, ttl, rdata });
        for (index, entry) in range.clone().zip(&self.entries[range]) {
            match &entry.kind {
                EntryKind::Excluded(it) if !self.plan.restores(&it.owner, it.rtype, &it.rdata) => {}
                EntryKind::Record(record) | EntryKind::Excluded(record) if record.repeats.is_none() => {
                    if let Some(new) = self.after(record, self.action(index, entry, record)) {
                        keep(&record.owner, record.rtype, new);
                    }
                }
                EntryKind::Generate(generate) => {
                    for ((owner, rdata), _) in self.plan.generated(generate, &[]).filter(|(_, stays)| *stays) {
                        let ttl = self.wanted_ttl_of(owner, generate.rtype, generate.ttl);
                        keep(owner, generate.rtype, (ttl, rdata.clone()));
                    }
                }
                _ => {}
            }
        }
        let end = line_end(&self.file.sources[include.source as usize].text);
        let lines: String = records.iter().map(|record| self.line(None, record) + end).collect();
        self.edits[include.source as usize].replace(include.range(), lines);
    }

    /// Excludes a record. `new` is the TTL and the rdata that take its place.
    fn exclude(&mut self, owner: &Name, rtype: RecordType, rdata: &Rdata, new: Option<(u32, Rdata)>) {
        if new.is_some() && !self.plan.changes.get(&(owner.clone(), rtype)).is_some_and(|change| change.ttl_differs) {
            // It was the first entry of its RRset, so the next one decides the TTL now.
            self.begun.remove(&(owner.clone(), rtype));
        }
        let text = if self.excludes_rrset(owner, rtype) {
            rrset_text(owner, rtype)
        } else {
            record_text(owner, rtype, rdata.as_wire())
        };
        if self.excluded.insert(text) {
            self.moved.extend(new.map(|(ttl, rdata)| Record { owner: owner.clone(), rtype, ttl, rdata }));
        }
    }

    /// Whether the zone takes no record of an RRset from included texts, whatever they get later: it has removed the RRset, or the
    /// type allows only one record.
    fn excludes_rrset(&self, owner: &Name, rtype: RecordType) -> bool {
        matches!(rtype, RecordType::SOA | RecordType::CNAME | RecordType::DNAME)
            || self.target.rrset(owner, rtype).is_none()
            || self.keeps_rrset_excluded(owner, rtype)
    }

    /// The exclusion of an RRset lasts until the zone has one of its included records again.
    pub(super) fn keeps_rrset_excluded(&self, owner: &Name, rtype: RecordType) -> bool {
        let exclusions = &self.file.exclusions;
        !exclusions.is_empty()
            && exclusions.contains_key(&rrset_text(owner, rtype))
            && !self.plan.restored.contains_key(&(owner.clone(), rtype))
    }
}
