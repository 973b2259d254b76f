//! Keeps edits from changing the address records of aliases in their legacy form ([`super::legacy_aliases`]). Without notes
//! about such aliases it does nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use super::{Batch, SoaChange};
use crate::zone::{Change, Name, RecordKey, RecordType, address_in};

/// The addresses that only their aliases change, by the names that have them.
#[derive(Debug, Default)]
pub(super) struct SparedAddresses(pub(super) BTreeMap<Name, BTreeSet<IpAddr>>);

impl SparedAddresses {
    fn has(&self, key: &RecordKey) -> bool {
        let of_owner = self.0.get(&key.owner);
        of_owner.is_some_and(|known| address_in(key.rtype, key.rdata.as_wire()).is_some_and(|it| known.contains(&it)))
    }

    /// The batch of an edit without changes of these addresses, unless it removes their alias. `None` if nothing is left.
    pub(super) fn spare(&self, mut batch: Batch) -> Option<Batch> {
        if self.0.is_empty() || batch.source.is_derived() {
            return Some(batch);
        }
        let is_alias = |key: &&RecordKey| key.rtype == RecordType::ALIAS;
        let kept: BTreeSet<Name> = batch.adds.iter().filter(is_alias).map(|key| key.owner.clone()).collect();
        let gone = batch.removes.iter().map(|(key, _)| key).filter(is_alias).map(|key| key.owner.clone());
        let gone: BTreeSet<Name> = gone.filter(|owner| !kept.contains(owner)).collect();
        let is_spared = |key: &RecordKey| !gone.contains(&key.owner) && self.has(key);
        let mut spared = BTreeSet::new();
        batch.removes.retain(|(key, _)| {
            let is_left_out = is_spared(key);
            spared.extend(is_left_out.then(|| (key.owner.clone(), key.rtype)));
            !is_left_out
        });
        batch.adds.retain(|key| !is_spared(key));
        // The TTL goes with the last record only.
        batch.ttls.retain(|write| {
            let rrset = (write.owner.clone(), write.rtype);
            let has_record = batch.adds.iter().any(|key| (&key.owner, key.rtype) == (&rrset.0, rrset.1));
            !spared.contains(&rrset) || write.ttl.is_some() && has_record
        });
        let is_empty = batch.adds.is_empty()
            && batch.removes.is_empty()
            && batch.ttls.is_empty()
            && batch.soa == SoaChange::default()
            && batch.floor.is_none();
        (!is_empty).then_some(batch)
    }

    /// The changes that a person is told.
    pub(super) fn told(&self, changes: &mut Vec<Change>) {
        changes.retain(|change| match change {
            Change::Add(record) => !self.has(&record.key()),
            Change::Remove(key) => !self.has(key),
            _ => true,
        });
    }
}
