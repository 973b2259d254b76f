//! Pending changes of one policy zone, on top of its current version. The zone is never copied.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordKey, RecordType, Zone};
use indexmap::IndexMap;

use super::generated_zone::POLICY_TTL;

type Rrsets = BTreeMap<RecordType, BTreeSet<Rdata>>;

/// A policy zone with pending changes.
#[derive(Debug, Default)]
pub(super) struct RecordDraft {
    /// `None` if the zone does not exist yet.
    base: Option<Arc<Zone>>,
    /// The names that were accessed, in that order, with all their RRsets.
    owners: IndexMap<Name, Rrsets>,
    /// The owners of rules with schedules, `NAME.SCHEDULE.rpz-time.ORIGIN`, by the labels of their names. Otherwise removing
    /// a name would cost a lookup for each schedule. It can have owners whose records were removed since.
    timed_owners: BTreeMap<Vec<Vec<u8>>, BTreeSet<Name>>,
    /// Whether `timed_owners` has those of `base`.
    has_stored_timed: bool,
}

impl RecordDraft {
    pub(super) fn new(base: Option<Arc<Zone>>) -> RecordDraft {
        RecordDraft { base, ..RecordDraft::default() }
    }

    /// The zone without the pending changes.
    pub(super) fn base(&self) -> Option<&Zone> {
        self.base.as_deref()
    }

    /// All RRsets of a name, to read or change.
    fn at(&mut self, owner: &Name) -> &mut Rrsets {
        self.owners.entry(owner.clone()).or_insert_with(|| stored(self.base.as_deref(), owner))
    }

    /// The TXT records of a name, to read or change.
    pub(super) fn texts(&mut self, owner: &Name) -> &mut BTreeSet<Rdata> {
        self.at(owner).entry(RecordType::TXT).or_default()
    }

    /// Replaces an RRset by one record.
    pub(super) fn set(&mut self, owner: &Name, rtype: RecordType, rdata: Rdata) {
        self.at(owner).insert(rtype, BTreeSet::from([rdata]));
    }

    /// Removes all records of a name. Returns whether it had any.
    pub(super) fn clear(&mut self, owner: &Name) -> bool {
        let is_stored = self.base.as_ref().is_some_and(|zone| zone.get(owner.as_wire()).is_some());
        (is_stored || self.owners.contains_key(owner))
            && std::mem::take(self.at(owner)).values().any(|rdatas| !rdatas.is_empty())
    }

    /// Records that this owner has a rule with a schedule. `timed` is the name above all schedules.
    pub(super) fn note_timed(&mut self, owner: &Name, timed: &Name) {
        let length = owner.label_count().saturating_sub(timed.label_count() + 1);
        if length > 0 && owner.is_at_or_below(timed) {
            let key = owner.labels().take(length).map(<[u8]>::to_vec).collect();
            self.timed_owners.entry(key).or_default().insert(owner.clone());
        }
    }

    /// Removes the rules for a name in all schedules. Returns whether there were any.
    pub(super) fn clear_timed(&mut self, name: &Name, timed: &Name) -> bool {
        // The first call indexes the stored rules.
        if !std::mem::replace(&mut self.has_stored_timed, true)
            && let Some(zone) = self.base.clone().filter(|zone| zone.get(timed.as_wire()).is_some())
        {
            for entry in zone.iter().filter(|entry| entry.owner().ends_with(timed.as_wire())) {
                self.note_timed(&entry.name(), timed);
            }
        }
        let exact = Vec::from_iter(name.labels().map(<[u8]>::to_vec));
        let below = [&[b"*".to_vec()], &exact[..]].concat();
        let owners = Vec::from_iter([exact, below].iter().filter_map(|key| self.timed_owners.remove(key)).flatten());
        owners.iter().filter(|owner| self.clear(owner)).count() > 0
    }

    /// The net changes. Records that stay are not among them, so concurrent edits on other nodes merge record by record.
    pub(super) fn finish(self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (owner, after) in self.owners {
            let before = stored(self.base.as_deref(), &owner);
            changes.extend(only_in(&before, &after).map(|(rtype, rdata)| match rtype {
                // A concurrent rule for the name can be shadowed, and would apply instead.
                RecordType::CNAME => Change::RemoveRrset { owner: owner.clone(), rtype },
                _ => Change::Remove(RecordKey { owner: owner.clone(), rtype, rdata }),
            }));
            let record = |(rtype, rdata)| Record { owner: owner.clone(), rtype, ttl: POLICY_TTL, rdata };
            changes.extend(only_in(&after, &before).map(record).map(Change::Add));
        }
        changes
    }
}

fn stored(zone: Option<&Zone>, owner: &Name) -> Rrsets {
    let rrsets = zone.and_then(|zone| zone.get(owner.as_wire())).into_iter().flat_map(|entry| entry.rrsets());
    rrsets.map(|rrset| (rrset.rtype, rrset.rdatas().map(Rdata::new).collect())).collect()
}

/// The records of `these` that `others` lacks.
fn only_in<'r>(these: &'r Rrsets, others: &'r Rrsets) -> impl Iterator<Item = (RecordType, Rdata)> + 'r {
    these.iter().flat_map(move |(rtype, rdatas)| {
        let is_missing = move |rdata: &&Rdata| others.get(rtype).is_none_or(|known| !known.contains(*rdata));
        rdatas.iter().filter(is_missing).map(|rdata| (*rtype, rdata.clone()))
    })
}
