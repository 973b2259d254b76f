//! Decides how each entry of a file must change for another content.

use std::collections::{BTreeSet, HashMap};

use crate::master::ZoneFile;
use crate::master::entry::{EntryKind, GenerateEntry, RecordEntry};
use crate::master::exclusion::concerns;
use crate::master::ttl::MAX_TTL;
use crate::zone::{Change, Name, Rdata, Record, RecordType, Soa, Zone};

/// The action for one record's entry.
#[derive(Clone)]
pub(super) enum Action {
    Keep,
    Remove,
    /// Replace its rdata.
    Replace(Rdata),
}

/// The change of an RRset.
#[derive(Default)]
pub(super) struct RrsetChange {
    /// Its new TTL.
    pub(super) ttl: u32,
    /// Whether the RRset's TTL changes.
    pub(super) ttl_differs: bool,
    removed: BTreeSet<Rdata>,
    added: BTreeSet<Rdata>,
}

/// The actions for all entries, by their index.
#[derive(Default)]
pub(super) struct Plan {
    pub(super) changes: HashMap<(Name, RecordType), RrsetChange>,
    pub(super) actions: HashMap<usize, Action>,
    pub(super) after: HashMap<usize, Vec<Record>>,
    pub(super) at_end: Vec<Record>,
    /// The excluded records that the zone has again.
    pub(super) restored: HashMap<(Name, RecordType), BTreeSet<Rdata>>,
    /// Whether the target is an overlay without an SOA record.
    drops_soa: bool,
}

impl Plan {
    /// The texts in `shared` belong to other zones too.
    pub(super) fn new(file: &ZoneFile, target: &Zone, shared: &BTreeSet<String>) -> Plan {
        let mut plan = Plan::default();
        plan.collect_changes(&file.zone, target);
        plan.drops_soa = file.zone().is_overlay() && target.soa().is_inherited();
        if file.zone().inherits_soa() && !plan.drops_soa {
            let (owner, soa) = (target.origin().clone(), target.soa());
            plan.at_end.push(Record { owner, rtype: RecordType::SOA, ttl: soa.ttl, rdata: soa.to_rdata() });
        }
        if !plan.changes.is_empty() {
            plan.place(file, shared);
        }
        plan
    }

    fn collect_changes(&mut self, content: &Zone, target: &Zone) {
        for change in content.diff(target) {
            let (owner, rtype, added, removed) = match change {
                Change::Add(record) => (record.owner, record.rtype, Some(record.rdata), None),
                Change::Remove(key) => (key.owner, key.rtype, None, Some(key.rdata)),
                Change::Ttl { owner, rtype, .. } => (owner, rtype, None, None),
                // Apart from the SOA, the difference of two zones consists of records.
                _ => continue,
            };
            let key = (owner, rtype);
            let ttl_in = |zone: &Zone| Some(zone.rrset(&key.0, key.1)?.ttl);
            let (old, new) = (ttl_in(content), ttl_in(target));
            let ttl = new.unwrap_or(0).min(MAX_TTL);
            let ttl_differs = new.and(old).is_some_and(|old| old != ttl);
            let change = self.changes.entry(key).or_default();
            (change.ttl, change.ttl_differs) = (ttl, ttl_differs);
            change.added.extend(added);
            change.removed.extend(removed);
        }
    }

    /// Decides about every entry of a changed RRset, and where new records go: in the place of a removed one, otherwise
    /// after the last entry of their RRset or of their owner in the main file, or at its end. An excluded record that returns is kept.
    fn place(&mut self, file: &ZoneFile, shared_texts: &BTreeSet<String>) {
        let mut last_of_rrset: HashMap<(Name, RecordType), usize> = HashMap::new();
        let mut last_of_owner: HashMap<Name, Option<usize>> =
            self.changes.keys().map(|key| (key.0.clone(), None)).collect();
        let mut shared_until = 0;
        for (index, entry) in file.entries().iter().enumerate() {
            let shared = index < shared_until;
            match &entry.kind {
                EntryKind::Include { included, end, .. }
                    if file.sources[*included as usize].is_shared(shared_texts) =>
                {
                    shared_until = shared_until.max(*end as usize);
                }
                EntryKind::Record(record) => {
                    let Some(last) = last_of_owner.get_mut(&record.owner) else { continue };
                    if entry.source == 0 {
                        *last = Some(index);
                    }
                    let key = (record.owner.clone(), record.rtype);
                    let Some(change) = self.changes.get_mut(&key) else { continue };
                    let action = change.decide(record, shared);
                    if entry.source == 0 {
                        last_of_rrset.insert(key, index);
                    }
                    self.actions.insert(index, action);
                }
                EntryKind::Excluded(record) => self.restore_if_added(&record.owner, record.rtype, &record.rdata),
                EntryKind::Generate(it) => {
                    it.excluded.iter().for_each(|(owner, rdata)| self.restore_if_added(owner, it.rtype, rdata));
                }
                _ => {}
            }
        }
        let mut keys: Vec<&(Name, RecordType)> = self.changes.keys().collect();
        keys.sort();
        for key in keys {
            let change = &self.changes[key];
            let anchor = last_of_rrset.get(key).copied().or(last_of_owner.get(&key.0).copied().flatten());
            let list = match anchor {
                Some(index) if !change.added.is_empty() => self.after.entry(index).or_default(),
                _ => &mut self.at_end,
            };
            list.extend(change.added.iter().map(|rdata| Record {
                owner: key.0.clone(),
                rtype: key.1,
                ttl: change.ttl,
                rdata: rdata.clone(),
            }));
        }
    }

    fn restore_if_added(&mut self, owner: &Name, rtype: RecordType, rdata: &Rdata) {
        let key = (owner.clone(), rtype);
        if self.changes.get_mut(&key).is_some_and(|change| change.added.remove(rdata)) {
            self.restored.entry(key).or_default().insert(rdata.clone());
        }
    }

    /// Whether the exclusion of this record ends.
    pub(super) fn restores(&self, owner: &Name, rtype: RecordType, rdata: &Rdata) -> bool {
        self.restored.get(&(owner.clone(), rtype)).is_some_and(|restored| restored.contains(rdata))
    }

    /// Removes the main file's replacements of excluded records if one of the `saved` included texts has them too. If a common file
    /// is distributed to all nodes, most of them get its changes by replication first. Other duplicates may be deliberate.
    pub(super) fn drop_duplicates(&mut self, file: &ZoneFile, target: &Zone, saved: &BTreeSet<String>) {
        if saved.is_empty() || file.exclusions.is_empty() {
            return;
        }
        let key = |record: &RecordEntry| {
            let (rrset, is_soa) = ((record.owner.clone(), record.rtype), record.rtype == RecordType::SOA);
            let stays = match is_soa {
                true => Soa::from_rdata(record.ttl, record.rdata.as_wire())?.is_same_but_serial(target.soa()),
                false => !self.changes.contains_key(&rrset),
            };
            stays.then(|| (rrset, record.ttl, (!is_soa).then(|| record.rdata.clone())))
        };
        let records = file.entries().iter().enumerate().filter_map(|(index, entry)| match &entry.kind {
            EntryKind::Record(record) | EntryKind::Excluded(record) => Some((index, entry.source as usize, record)),
            _ => None,
        });
        let main =
            records.clone().filter(|(_, source, it)| *source == 0 && concerns(&file.exclusions, &it.owner, it.rtype));
        let mut main: HashMap<_, usize> = main.filter_map(|(index, _, record)| Some((key(record)?, index))).collect();
        for (_, _, record) in records.filter(|(_, source, _)| saved.contains(&file.sources[*source].path)) {
            if let Some(duplicate) = key(record).and_then(|key| main.remove(&key)) {
                self.actions.insert(duplicate, Action::Remove);
                self.restored.entry((record.owner.clone(), record.rtype)).or_default().insert(record.rdata.clone());
            }
        }
    }

    /// Whether the new content has this record of the file.
    pub(super) fn keeps(&self, owner: &Name, rtype: RecordType, rdata: &Rdata) -> bool {
        // Usually the plan is empty, because only the serial changes.
        self.changes.is_empty()
            || self.changes.get(&(owner.clone(), rtype)).is_none_or(|change| !change.removed.contains(rdata))
    }

    /// The records of a `$GENERATE` with these repeated ones, and whether the new content has each.
    pub(super) fn generated<'a>(
        &'a self,
        generate: &'a GenerateEntry,
        repeats: &'a [(Name, Rdata)],
    ) -> impl Iterator<Item = (&'a (Name, Rdata), bool)> {
        let present = generate.records.iter().chain(repeats).map(|it| (it, self.keeps(&it.0, generate.rtype, &it.1)));
        present.chain(generate.excluded.iter().map(|it| (it, self.restores(&it.0, generate.rtype, &it.1))))
    }

    pub(super) fn soa_action(&self, target: &Zone, record: &RecordEntry) -> Action {
        let wanted = target.soa().to_rdata();
        match Soa::from_rdata(0, record.rdata.as_wire()) {
            _ if self.drops_soa => Action::Remove,
            Some(_) if record.rdata == wanted => Action::Keep,
            _ if record.repeats.is_some() => Action::Remove,
            _ => Action::Replace(wanted),
        }
    }
}

impl RrsetChange {
    fn decide(&mut self, record: &RecordEntry, shared: bool) -> Action {
        if let Some(known) = &record.repeats {
            // A repeated record follows the one that it repeats, unless its spelling is the one wanted now.
            let stays = !self.removed.contains(known) || self.added.remove(&record.rdata);
            return if stays { Action::Keep } else { Action::Remove };
        }
        if !self.removed.contains(&record.rdata) {
            return Action::Keep;
        }
        match if shared { None } else { self.added.pop_first() } {
            Some(rdata) => Action::Replace(rdata),
            None => Action::Remove,
        }
    }
}
