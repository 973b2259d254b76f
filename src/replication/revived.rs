//! Removed records that a merge brings back, although no client has added them again. A node removes them with an ordinary edit.
//! Until then, usually for a few milliseconds, they are served.
//!
//! - A client that gets no answer repeats its request at another node, which is cut off from the first. Both add the same records,
//!   and a later removal has seen only one of the additions.
//! - A dynamic update or an undo in a view copies an inherited RRset into the overlay, while another one deletes a record of it.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Change, Name, Rdata, RecordKey, RecordType, Zone};

use crate::owner_cache::OwnerCache;
use crate::{Batch, Dot, Replica, ZoneReplica};

impl Batch {
    /// Marks the records of the base that a revert copies into a view or deletes from a copy, as a dynamic update does.
    pub(super) fn mark_disinherited(&mut self, base: &Zone, before: &Zone) {
        let removals = self.removes.iter().map(|(key, _)| Change::Remove(key.clone()));
        let changes = removals.chain(self.adds.iter().map(|key| Change::Add(key.clone().with_ttl(0))));
        let after = before.preview(&Vec::from_iter(changes.filter(|it| it.rtype() != Some(RecordType::RESERVED))));
        for owner in BTreeSet::from_iter(self.named_records().map(|key| key.owner.clone())) {
            let Some((new, in_base)) = after.get(owner.as_wire()).zip(base.get(owner.without_view().as_wire())) else {
                continue;
            };
            let displaced = in_base.rrsets().filter(|it| !it.rtype.is_directive() && new.displaces(it.rtype));
            let key = |rtype, rdata| RecordKey { owner: owner.clone(), rtype, rdata: Rdata::new(rdata) };
            let keys = Vec::from_iter(displaced.flat_map(|it| it.rdatas().map(move |rdata| key(it.rtype, rdata))));
            // An undo also restores records that users have written in the view, and those are no copy.
            let is_copy = new.get(RecordType::HIDE).is_some() || keys.iter().any(|key| after.has(key));
            let was_inherited = |rtype| before.get(owner.as_wire()).is_none_or(|old| !old.displaces(rtype));
            let is_marked =
                |key: &RecordKey| is_copy && (was_inherited(key.rtype) || before.has(key) && !after.has(key));
            self.removes.extend(keys.into_iter().filter(is_marked).map(|key| (key, Vec::new())));
        }
    }

    /// The records of the base zone that an update or a revert has copied into a view, or else those that it has deleted there.
    /// Both are removals without dots.
    pub(super) fn disinherited(&self, is_copy: bool) -> BTreeSet<&RecordKey> {
        let all = BTreeSet::from_iter(self.removes.iter().filter(|(_, dots)| dots.is_empty()).map(|(key, _)| key));
        let copies = BTreeSet::from_iter(self.adds.iter().filter(|key| all.contains(key)));
        if is_copy { copies } else { &all - &copies }
    }

    /// The deleted ones that a concurrent update has copied, each with the dot of that one.
    pub(super) fn copied_by(&self, other: &Batch) -> Vec<(RecordKey, Dot)> {
        self.disinherited(false)
            .intersection(&other.disinherited(true))
            .map(|key| ((*key).clone(), other.dot))
            .collect()
    }
}

impl ZoneReplica {
    fn revived(&self) -> BTreeSet<RecordKey> {
        let (state, mut revived) = (self.state(), BTreeSet::new());
        let owners = OwnerCache::new(state);
        for [one, other] in self.log().repeated() {
            let has_one_left = |key: &&RecordKey| match owners.stamps(key)[..] {
                [left] => left.dot == one.dot || left.dot == other.dot,
                _ => false,
            };
            // Marks are not served, and the next declaration removes them.
            let is_record = |key: &&RecordKey| key.rtype != RecordType::RESERVED;
            let others: BTreeSet<&RecordKey> = other.adds.iter().collect();
            let added_twice = one.adds.iter().filter(is_record).filter(|key| others.contains(key));
            revived.extend(added_twice.filter(has_one_left).cloned());
        }
        let mut copies = BTreeMap::<&RecordKey, Vec<Dot>>::new();
        self.log().copied().iter().for_each(|(key, dot)| copies.entry(key).or_default().push(*dot));
        for (key, dots) in copies {
            let stamps = owners.stamps(key);
            revived.extend((!stamps.is_empty() && stamps.iter().all(|it| dots.contains(&it.dot))).then(|| key.clone()));
        }
        let is_apex_ns = |key: &RecordKey| key.rtype == RecordType::NS && key.owner == *state.zone();
        if revived.iter().filter(|key| is_apex_ns(key)).count() == state.rdatas(state.zone(), RecordType::NS).len() {
            // A zone keeps its last name servers.
            revived.retain(|key| !is_apex_ns(key));
        }
        revived
    }
}

impl Replica {
    /// The edit that removes the revived records of a zone; empty if there are none.
    pub fn withdrawal(&self, origin: &Name) -> Vec<Change> {
        let revived = self.serving(origin).map_or_default(ZoneReplica::revived);
        revived.into_iter().map(Change::Remove).collect()
    }
}
