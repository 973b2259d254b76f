//! Follows changes of the catalog: which incarnations are listed, which are retired, and which zones are served.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Catalog, Replica, Write};
use crate::zone::{Change, Name, Record, RecordKey};

/// The most listed zones, and the most names, with which debug builds check a followed catalog against one that was read.
const MAX_CHECKED: usize = 50;
const MAX_CHECKED_NAMES: usize = 1000;

impl Replica {
    /// Follows a change of the catalog. If it only lists more zones, the others cost nothing: a cluster with thousands of
    /// zones still gets new ones quickly.
    pub(super) fn follow_catalog(&mut self) -> Vec<Write> {
        let before = self.served.clone();
        let now = self.catalog_snapshot().clone();
        let mut changes = self.listed_from.diff(&now);
        changes.retain(|change| match change {
            Change::Add(Record { owner, .. }) | Change::Remove(RecordKey { owner, .. }) => {
                Catalog::concerns_zones(owner.as_wire())
            }
            _ => true,
        });
        let added = changes.iter().map(|change| if let Change::Add(record) = change { Some(record) } else { None });
        let added: Option<Vec<&Record>> = added.collect();
        let origins = added.and_then(|added| self.list_more(&added));
        let Some(origins) = origins else {
            let mut writes = self.reread_catalog();
            writes.extend(self.record_all(&before));
            return writes;
        };
        self.listed_from = now.clone();
        Arc::make_mut(&mut self.served).insert(now);
        debug_assert!(
            self.listed.len() > MAX_CHECKED
                || self.listed_from.name_count() > MAX_CHECKED_NAMES
                || self.listed == Catalog::read(self.catalog_state()),
            "a followed catalog says the same as one that was read"
        );
        let mut writes = Vec::new();
        for origin in origins {
            writes.extend(self.serve(&origin));
            writes.extend(self.record_change(&origin, before.get(&origin)));
        }
        writes
    }

    /// Takes more zones into the list. Returns their names, or `None` if anything else follows from these records.
    fn list_more(&mut self, added: &[&Record]) -> Option<BTreeSet<Name>> {
        let (mut origins, mut adopted) = (BTreeSet::new(), std::mem::take(&mut self.adopted));
        for Record { owner, rtype, rdata, .. } in added {
            if Catalog::is_stub(owner) {
                return None;
            }
            if let Some(member) = Catalog::member(owner, *rtype, rdata) {
                let is_new =
                    self.served.get(&member.origin).is_none() && !self.retired.contains_key(&member.incarnation);
                adopted.remove(&member.incarnation);
                origins.insert(is_new.then_some(member.origin)?);
            }
        }
        if !adopted.is_empty() {
            return None;
        }
        added.iter().for_each(|record| self.listed.take_in(&record.owner, record.rtype, &record.rdata));
        Some(origins)
    }

    /// Reads the whole changed catalog: retires zones that are not listed any more, and updates the served zones. Returns
    /// the writes that delete old data.
    pub(super) fn reread_catalog(&mut self) -> Vec<Write> {
        (self.listed, self.listed_from) = (Catalog::read(self.catalog_state()), self.catalog_snapshot().clone());
        self.adopted.clear();
        let listed_again: Vec<_> = self.retired.keys().copied().filter(|id| self.listed.contains(*id)).collect();
        for incarnation in listed_again {
            if let Some(zone) = self.retired.remove(&incarnation) {
                // If it was fetched again meanwhile, that copy stays. Members send the edits that it lacks.
                self.zones.entry(incarnation).or_insert_with(|| Box::new(zone));
                self.reprint(incarnation);
            }
        }
        let gone: Vec<_> = self.zones.keys().copied().filter(|id| !self.listed.contains(*id)).collect();
        for incarnation in gone {
            if self.staged.contains_key(&incarnation) {
                self.overtaken.insert(incarnation);
            }
            let edited =
                self.zones.get(&incarnation).map(Box::as_ref).filter(|zone| zone.state().version().total() > 1);
            self.displaced.extend(edited.cloned());
            self.retired.extend(self.zones.remove(&incarnation).map(|zone| (incarnation, *zone)));
            self.reprint(incarnation);
        }
        self.serve_all()
    }
}
