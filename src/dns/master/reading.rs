//! The ways to read a master file and to inspect it. `changes` reads it again, and `patch` changes it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::entry::{Entry, EntryKind};
use super::exclusion::excluded_record;
use super::parser::Parser;
use super::{Diagnostic, ZoneFile};
use crate::zone::{Change, Name, Rdata, RecordKey, RecordType, Zone};

impl ZoneFile {
    /// Reads the master file of the zone `origin`. `path` names the file in diagnostics. `include` returns the text of
    /// an included file by its path, which is resolved against the directory of the including file.
    ///
    /// If there are errors, all diagnostics are returned, with the warnings, in the order of the text.
    pub fn parse(
        path: &str,
        text: &[u8],
        origin: &Name,
        include: &mut dyn FnMut(&str) -> Result<Vec<u8>, String>,
    ) -> Result<ZoneFile, Vec<Diagnostic>> {
        ZoneFile::parse_while(path, text.into(), origin, include, &|_| true).expect("nothing stops it")
    }

    /// Like [`ZoneFile::parse`], with a shared text, so that a large one is in memory once. `goes_on` is called from time
    /// to time with the number of records so far. Once it returns false, reading stops, and the result is `None`.
    pub fn parse_while(
        path: &str,
        text: Arc<[u8]>,
        origin: &Name,
        include: &mut dyn FnMut(&str) -> Result<Vec<u8>, String>,
        goes_on: &dyn Fn(usize) -> bool,
    ) -> Option<Result<ZoneFile, Vec<Diagnostic>>> {
        let mut parser = Parser::new(origin.clone(), include);
        parser.goes_on = goes_on;
        parser.run(path, text)
    }

    /// Reads a blocklist, which is untrusted. It cannot include files, and may generate `max_bytes` of text. Records whose
    /// owners are too long are skipped.
    pub fn parse_list(text: &[u8], origin: &Name, max_bytes: usize) -> Result<ZoneFile, Vec<Diagnostic>> {
        let mut include = |_: &str| Err("a list cannot include other files".to_owned());
        let mut parser = Parser::new(origin.clone(), &mut include);
        (parser.max_generated_bytes, parser.skips_long_owners) = (max_bytes, true);
        parser.run("the list", text.into()).expect("nothing stops it")
    }

    /// All entries in the order in which they take effect.
    pub(super) fn entries(&self) -> &[Entry] {
        self.entries.get_or_init(|| Parser::entries_of(&self.sources, self.zone().origin(), false))
    }

    /// The entries up to the SOA, of which even a large file has few.
    pub(super) fn entries_to_soa(&self) -> Vec<Entry> {
        Parser::entries_of(&self.sources, self.zone().origin(), true)
    }

    /// Whether an included text is one of `shared`, or is included more than once.
    pub fn is_shared(&self, path: &str, shared: &BTreeSet<String>) -> bool {
        self.sources.iter().any(|source| source.path == path && source.is_shared(shared))
    }

    /// The first shared text with a record that these changes remove or alter.
    pub fn shared_text_of(&self, changes: &[Change], shared: &BTreeSet<String>) -> Option<&str> {
        let altered = BTreeSet::from_iter(changes.iter().filter_map(|change| match change {
            Change::Remove(key) => Some((key.owner.without_view(), key.rtype, Some(&key.rdata))),
            Change::Ttl { owner, rtype, .. } => Some((owner.without_view(), *rtype, None)),
            Change::Soa(_) => Some((self.zone.origin().clone(), RecordType::SOA, None)),
            _ => None,
        }));
        // An added record sets the TTL of its RRset.
        let added =
            changes.iter().filter_map(|change| if let Change::Add(record) = change { Some(record) } else { None });
        let ttls = BTreeMap::from_iter(added.map(|record| ((record.owner.without_view(), record.rtype), record.ttl)));
        let is_altered = |owner: &Name, rtype, ttl, rdata: &Rdata| {
            ttls.get(&(owner.clone(), rtype)).is_some_and(|new| *new != ttl)
                || [Some(rdata), None].into_iter().any(|rdata| altered.contains(&(owner.clone(), rtype, rdata)))
        };
        let entries = self.entries().iter().filter(|entry| match &entry.kind {
            EntryKind::Record(it) | EntryKind::Excluded(it) => is_altered(&it.owner, it.rtype, it.ttl, &it.rdata),
            EntryKind::Generate(it) => {
                it.records.iter().any(|(owner, rdata)| is_altered(owner, it.rtype, it.ttl, rdata))
            }
            _ => false,
        });
        let mut sources = entries.map(|entry| &self.sources[entry.source as usize]);
        sources.find(|source| source.is_shared(shared)).map(|source| source.path.as_str())
    }

    /// The records that the main file excludes, and that no included text has any more.
    pub fn unused_exclusions(&self) -> Vec<RecordKey> {
        self.unused_exclusions.iter().filter_map(|text| excluded_record(text, self.zone().origin())).collect()
    }

    /// The records that the main file has in the place of [unused exclusions](Self::unused_exclusions).
    pub fn replacements(&self) -> Vec<RecordKey> {
        let rrsets = BTreeSet::from_iter(self.unused_exclusions().into_iter().map(|key| (key.owner, key.rtype)));
        let entries = if rrsets.is_empty() { &[] } else { self.entries() };
        let records = entries.iter().filter(|entry| entry.source == 0).filter_map(|entry| {
            let EntryKind::Record(record) = &entry.kind else { return None };
            let owner = record.owner.in_view(self.zone().origin().view().as_ref()).ok()?;
            Some(RecordKey { owner, rtype: record.rtype, rdata: record.rdata.clone() })
        });
        records.filter(|key| rrsets.contains(&(key.owner.clone(), key.rtype))).collect()
    }

    /// The records that the file would have with these texts in the place of included ones. They need not form a valid zone.
    pub fn zone_with(&self, texts: &BTreeMap<&str, Vec<u8>>) -> Option<Zone> {
        let zone = Parser::zone_of(&self.sources, self.zone().origin(), texts);
        match self.zone().origin().view() {
            Some(view) => zone.in_view(&view).ok(),
            None => Some(zone),
        }
    }
}
