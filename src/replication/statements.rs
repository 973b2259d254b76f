//! Statements: what clients said that whole RRsets should be.
//!
//! `record set` and deployments state whole RRsets. If two of them do so without having seen each other, the records of
//! both are live after the merge, and neither client got what it stated. So each statement that changes an RRset leaves a mark
//! ([`crate::marks`]) with its content, in place of the marks that its author had seen. Several marks about one RRset
//! therefore come from concurrent statements that differ; equal ones leave equal marks. They stay until an edit that has seen
//! them states the RRset anew, removes a record of it, or sets its TTL. An edit that only adds records decides nothing.
//!
//! A saved file states the RRsets in which it replaces records. If such a record is gone because another statement has replaced
//! it, the author has not seen that statement, and its mark stays. In a contested RRset, a save replaces only the statements
//! whose records it removes. If the other replacement was no statement, as with an undo, the save leaves a mark for it too.
//!
//! The marks about the apex are at a name below it, because those at the apex itself say how the zone is signed.

use std::collections::BTreeSet;

use grapevine_dns::zone::rdata::canonical;
use grapevine_dns::zone::{Name, Rdata, RecordKey, RecordType, Zone};

use crate::owner_state::{LiveRecord, OwnerState};
use crate::rrset_edit::RrsetEdit;
use crate::state::ZoneState;
use crate::{Batch, Dot};

/// The label of the name with the marks about the apex. No one uses it.
const APEX: &[u8] = b"\0";
/// The longest rdata of any record. A mark about more data than that would be about an RRset that no answer can hold.
const MAX_RDATA: usize = u16::MAX as usize;
/// The most statements of one edit that leave marks, so that a deployment which changes a zone of a million names does not need
/// twice the memory. Of a larger one, the first are compared with others.
pub(super) const MAX_STATEMENTS: usize = 100_000;

/// Which RRsets an edit states as a whole.
#[derive(Clone, Copy)]
pub(super) enum Stating<'e> {
    Nothing,
    /// These, as its client says.
    Whole(&'e BTreeSet<(Name, RecordType)>),
    /// Those in which it replaces records, as a saved file does.
    Replacements,
    /// The same, but only against a statement that its author has not seen. This is for edits that the node repeats.
    ContestedReplacements,
}

/// An RRset as a client stated it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatedRrset {
    /// The owner.
    pub owner: Name,
    /// The type.
    pub rtype: RecordType,
    /// The TTL in seconds. 0 without records.
    pub ttl: u32,
    /// The records in canonical form. Without any, the client removed the RRset.
    pub rdatas: BTreeSet<Rdata>,
}

impl StatedRrset {
    pub(super) fn new<'a>(
        owner: &Name,
        rtype: RecordType,
        ttl: Option<u32>,
        rdatas: impl Iterator<Item = &'a [u8]>,
    ) -> StatedRrset {
        let rdatas: BTreeSet<Rdata> = rdatas.map(|rdata| Rdata::new(canonical(rtype, rdata))).collect();
        let ttl = ttl.filter(|_| !rdatas.is_empty()).unwrap_or_default();
        StatedRrset { owner: owner.clone(), rtype, ttl, rdatas }
    }

    /// The mark of the statement; `None` if it would be too long for a record.
    pub(super) fn mark(&self, zone: &Name) -> Option<RecordKey> {
        let mut rdata = [RecordType::RESERVED.0.to_be_bytes(), self.rtype.0.to_be_bytes()].concat();
        rdata.extend_from_slice(&self.ttl.to_be_bytes());
        for record in &self.rdatas {
            rdata.extend_from_slice(&u16::try_from(record.as_wire().len()).ok()?.to_be_bytes());
            rdata.extend_from_slice(record.as_wire());
        }
        let owner = place(zone, &self.owner).filter(|_| rdata.len() <= MAX_RDATA)?;
        Some(RecordKey { owner, rtype: RecordType::RESERVED, rdata: Rdata::new(rdata) })
    }

    /// The statement of a mark at this owner; `None` if the mark is about something else.
    pub(super) fn read(zone: &Name, owner: &Name, mark: &[u8]) -> Option<StatedRrset> {
        let rest = mark.strip_prefix(&RecordType::RESERVED.0.to_be_bytes()).filter(|_| owner != zone)?;
        let (rtype, rest) = rest.split_first_chunk()?;
        let (ttl, mut rest) = rest.split_first_chunk()?;
        let mut rdatas = BTreeSet::new();
        while let Some((length, tail)) = rest.split_first_chunk() {
            let (rdata, tail) = tail.split_at_checked(u16::from_be_bytes(*length).into())?;
            rdatas.insert(Rdata::new(rdata));
            rest = tail;
        }
        let owner = if is_place_of_apex(zone, owner) { zone.clone() } else { owner.clone() };
        let (rtype, ttl) = (RecordType(u16::from_be_bytes(*rtype)), u32::from_be_bytes(*ttl));
        rest.is_empty().then_some(StatedRrset { owner, rtype, ttl, rdatas })
    }
}

/// The name with the marks about an owner. `None` if the apex is too long for a name below it.
fn place(zone: &Name, owner: &Name) -> Option<Name> {
    if owner == zone { zone.child(APEX).ok() } else { Some(owner.clone()) }
}

fn is_place_of_apex(zone: &Name, owner: &Name) -> bool {
    owner.labels().next() == Some(APEX) && owner.parent().as_ref() == Some(zone)
}

impl OwnerState {
    /// The marks with statements, each with the type that it is about. The owner is not the apex.
    pub(super) fn statements(&self) -> impl Iterator<Item = (&LiveRecord, RecordType)> {
        self.records(RecordType::RESERVED).iter().filter_map(|mark| {
            let about = mark.rdata.as_wire().strip_prefix(&RecordType::RESERVED.0.to_be_bytes())?;
            Some((mark, RecordType(u16::from_be_bytes(*about.first_chunk()?))))
        })
    }

    /// The types about which there are several statements. The owner is not the apex.
    pub(super) fn contested(&self) -> BTreeSet<RecordType> {
        let mut last = None;
        // Marks are sorted by their content, which begins with the type.
        let repeated = self.statements().filter(|(_, rtype)| last.replace(*rtype) == Some(*rtype));
        repeated.map(|(_, rtype)| rtype).collect()
    }
}

impl ZoneState {
    /// The live marks about an RRset, each with its edits. `live` is the content of its owner.
    pub(super) fn marks_about(&self, owner: &Name, rtype: RecordType, live: &OwnerState) -> Vec<(RecordKey, Vec<Dot>)> {
        if *owner == self.zone {
            return place(&self.zone, owner)
                .map_or_else(Vec::new, |place| self.marks_about(&place, rtype, &self.live(&place)));
        }
        let key = |rdata: &Rdata| RecordKey { owner: owner.clone(), rtype: RecordType::RESERVED, rdata: rdata.clone() };
        live.statements()
            .filter(|(_, about)| *about == rtype)
            .map(|(mark, _)| (key(&mark.rdata), mark.dots()))
            .collect()
    }

    /// Removes the marks about RRsets that an earlier deployment removed and this one does not state either. `live` is the
    /// content of their owner.
    pub(super) fn forget_removed(
        &self,
        owner: &Name,
        live: &OwnerState,
        is_stated: impl Fn(&Name, RecordType) -> bool,
        batch: &mut Batch,
    ) {
        for (mark, rtype) in live.statements() {
            let Some(statement) = StatedRrset::read(&self.zone, owner, mark.rdata.as_wire()) else { continue };
            let about = &statement.owner;
            let is_over = statement.rdatas.is_empty() && self.rrset(about, rtype).is_none() && !is_stated(about, rtype);
            if is_over && !live.contested().contains(&rtype) {
                let key = RecordKey { owner: owner.clone(), rtype: RecordType::RESERVED, rdata: mark.rdata.clone() };
                batch.removes.push((key, mark.dots()));
            }
        }
    }

    /// Adds the mark of an edit that states an RRset, and removes the marks that the edit supersedes. Returns whether it is a
    /// statement.
    pub(super) fn note_statement(&self, edit: &RrsetEdit<'_>, stating: Stating<'_>, batch: &mut Batch) -> bool {
        let RrsetEdit { owner, rtype, live, .. } = *edit;
        let marks = self.marks_about(owner, rtype, live);
        let replaces = edit.adds && (edit.removes || edit.removes_missing);
        // Such an author has seen neither the statements nor the records that they have added.
        let is_outdated = marks.len() > 1 || marks.len() == 1 && edit.removes_missing;
        let (is_stated, is_outdated) = match stating {
            Stating::Nothing => (false, false),
            Stating::Whole(whole) => {
                ((edit.has_effect() || marks.len() > 1) && whole.contains(&(owner.clone(), rtype)), false)
            }
            Stating::Replacements => (replaces, is_outdated),
            Stating::ContestedReplacements => (replaces && is_outdated, is_outdated),
        };
        if !is_stated || self.served().is_hidden() {
            if edit.removes || edit.has_effect() && !edit.adds {
                batch.removes.extend(marks);
            }
            return false;
        }
        if marks.is_empty() && edit.removes_missing && !edit.contested.is_empty() {
            let present = live.records(rtype).iter().map(|record| record.rdata.as_wire());
            batch.adds.extend(StatedRrset::new(owner, rtype, edit.present_ttl(), present).mark(&self.zone));
        }
        let removed = live.records(rtype).iter().filter(|record| edit.rdatas.binary_search(&&record.rdata).is_err());
        let is_superseded = |(mark, dots): &(RecordKey, Vec<Dot>)| {
            let mut added = removed.clone().filter(|record| record.dots().iter().any(|dot| dots.contains(dot)));
            StatedRrset::read(&self.zone, &mark.owner, mark.rdata.as_wire()).is_none_or(|stated| {
                added.any(|record| stated.rdatas.contains(&Rdata::new(canonical(rtype, record.rdata.as_wire()))))
            })
        };
        let (unseen, seen): (Vec<_>, Vec<_>) = marks.into_iter().partition(|mark| is_outdated && !is_superseded(mark));
        let is_unseen = |record: &LiveRecord| {
            edit.contested.contains(&record.rdata)
                || unseen.iter().any(|(_, dots)| record.dots().iter().all(|dot| dots.contains(dot)))
        };
        let stated =
            edit.rdatas.iter().filter(|rdata| !live.get(rtype).and_then(|it| it.record(rdata)).is_some_and(is_unseen));
        let statement =
            StatedRrset::new(owner, rtype, edit.ttl.or(edit.present_ttl()), stated.map(|rdata| rdata.as_wire()));
        batch.removes.extend(seen);
        batch.adds.extend(statement.mark(&self.zone));
        true
    }
}

/// The statement of a declared zone about an RRset. `None` if the zone lacks it.
pub(super) fn declared(zone: &Zone, owner: &Name, rtype: RecordType) -> Option<StatedRrset> {
    let rrset = zone.rrset(owner, rtype)?;
    Some(StatedRrset::new(owner, rtype, Some(rrset.ttl), rrset.rdatas()))
}

impl Batch {
    /// The statements of the edit.
    pub fn statements(&self) -> Vec<StatedRrset> {
        let marks = self.adds.iter().filter(|key| key.rtype == RecordType::RESERVED);
        marks.filter_map(|key| StatedRrset::read(&self.zone, &key.owner, key.rdata.as_wire())).collect()
    }
}

#[cfg(test)]
mod tests;
