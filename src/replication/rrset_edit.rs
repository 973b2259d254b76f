//! The part of a batch that changes one RRset.

use std::collections::BTreeSet;

use grapevine_dns::zone::{Change, Name, Rdata, RecordType};
use smallvec::SmallVec;

use crate::owner_state::{OwnerState, RrsetState};
use crate::state::ZoneState;
use crate::{Batch, TtlWrite};

/// The effect of an edit on one RRset. Each change is relative to the present state, and a repeated one counts once.
pub(super) struct RrsetEdit<'e> {
    pub(super) owner: &'e Name,
    pub(super) rtype: RecordType,
    /// The present content of the owner.
    pub(super) live: &'e OwnerState,
    /// The records after the edit, sorted.
    pub(super) rdatas: SmallVec<&'e Rdata, 4>,
    /// The TTL that the edit writes.
    pub(super) ttl: Option<u32>,
    pub(super) adds: bool,
    pub(super) removes: bool,
    /// Whether the edit names a record to remove that is gone already.
    pub(super) removes_missing: bool,
    /// The records that have replaced it, see [`Change::Contest`].
    pub(super) contested: BTreeSet<&'e Rdata>,
}

impl<'e> RrsetEdit<'e> {
    pub(super) fn new(owner: &'e Name, rtype: RecordType, live: &'e OwnerState) -> Self {
        let rdatas = live.records(rtype).iter().map(|record| &record.rdata).collect();
        let (ttl, adds, removes, removes_missing, contested) = Default::default();
        RrsetEdit { owner, rtype, live, rdatas, ttl, adds, removes, removes_missing, contested }
    }

    /// Adds a change of this RRset to the batch.
    pub(super) fn prepare(&mut self, change: &'e Change, state: &ZoneState, batch: &mut Batch) {
        let present = |rdata| self.live.get(self.rtype).and_then(|rrset| rrset.record(rdata));
        match change {
            Change::Add(record) if present(&record.rdata).is_some() => self.change_ttl(record.ttl),
            Change::Add(record) => {
                let Err(place) = self.rdatas.binary_search(&&record.rdata) else { return };
                self.rdatas.insert(place, &record.rdata);
                // Every added record comes with the TTL of its RRset, so that the TTL survives any concurrent edit.
                (self.ttl, self.adds) = (Some(record.ttl), true);
                batch.adds.push(record.key());
            }
            Change::Remove(key) => match (present(&key.rdata), self.rdatas.binary_search(&&key.rdata)) {
                (Some(record), Ok(place)) => {
                    self.rdatas.remove(place);
                    self.removes = true;
                    let mark = state.mark_of_removal(key, record, self.live).filter(|_| !batch.hlc.is_declaring());
                    batch.adds.extend(mark);
                    batch.removes.push((key.clone(), record.dots()));
                }
                (record, _) => self.removes_missing |= record.is_none(),
            },
            Change::Ttl { ttl, .. } => self.change_ttl(*ttl),
            Change::Contest(key) => self.contested.extend(present(&key.rdata).map(|record| &record.rdata)),
            // [`ZoneState::resolve`] has turned the others into these, so they only name the RRset.
            _ => {}
        }
    }

    /// Whether the edit changes anything.
    pub(super) fn has_effect(&self) -> bool {
        self.ttl.is_some() || self.removes
    }

    /// The TTL before the edit.
    pub(super) fn present_ttl(&self) -> Option<u32> {
        self.live.get(self.rtype).and_then(RrsetState::ttl)
    }

    /// The write of the TTL. The TTL of an RRset is removed with its last record.
    pub(super) fn ttl_write(&self) -> Option<TtlWrite> {
        (self.ttl.is_some() || self.removes && self.rdatas.is_empty()).then(|| TtlWrite {
            owner: self.owner.clone(),
            rtype: self.rtype,
            ttl: self.ttl,
            replaces: self.live.get(self.rtype).map_or_default(RrsetState::ttl_dots),
        })
    }

    fn change_ttl(&mut self, ttl: u32) {
        if !self.live.records(self.rtype).is_empty() && self.present_ttl() != Some(ttl) {
            self.ttl = Some(ttl);
        }
    }
}
