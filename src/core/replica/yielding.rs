//! Zones that a node imported from its files before it knew its cluster. As long as nobody edits one, it yields to that cluster.
//!
//! The batch that lists such zones also adds a note to the catalog. The zones of a cluster that was started because no other could be
//! found are *tentative* until a user edits anything. Such a zone yields to a deletion, and to another incarnation unless that is
//! tentative and younger. A zone that was *copied* from a file with a marker yields to a deletion that is newer than the file.
//! All nodes stop serving a zone that yields, and one removes it from the catalog.
//!
//! A copy also loses to an incarnation that is newer than its file, whether it was edited or not. It stays listed as a conflict,
//! because a marker does not show whether a person has changed the file.

use super::catalog::change_catalog_notes;
use super::{Catalog, EditOrigin, ListedZone, NoteKind, Replica, Stamp, ZoneReplica};
use crate::zone::{Change, Name, RecordKey, RecordType, rdata};

impl Replica {
    /// Whether an incarnation yields.
    pub(super) fn yields(&self, member: &ListedZone) -> bool {
        let (stub, mut listed) = (self.catalog().stub(&member.origin), self.catalog().of(&member.origin));
        let is_unedited = |zone: &&ZoneReplica| zone.state().version().total() == 1;
        let Some(zone) = self.listed_zone(member.incarnation).filter(is_unedited) else { return false };
        let is_tentative = |member: &ListedZone| {
            self.listed_zone(member.incarnation).as_ref().is_none_or(is_unedited)
                && self.is_listed_with(member, NoteKind::Tentative)
        };
        (stub.is_some() || listed.any(|other| !is_tentative(other) || self.since(other) < self.since(member)))
            && is_tentative(member)
            || stub.is_some_and(|stub| stub.serial >= zone.state().serial())
                && self.is_listed_with(member, NoteKind::Copied)
    }

    /// Whether an incarnation was copied from a file that is older than another incarnation. Of two copies, the one that was
    /// listed first is the original.
    pub fn is_outdated_copy(&self, zone: &ZoneReplica) -> bool {
        let is_copied = |member: &ListedZone| self.is_listed_with(member, NoteKind::Copied);
        let Some(copy) = self.catalog().get(zone.state().incarnation()).filter(|it| is_copied(it)) else {
            return false;
        };
        let originals =
            self.catalog().of(&copy.origin).filter(|it| !is_copied(it) || self.since(it) < self.since(copy));
        let mut originals = originals.filter_map(|member| self.listed_zone(member.incarnation));
        originals.any(|original| original.state().serial().cast_signed() > zone.state().base)
    }

    /// When an incarnation was first listed.
    fn since(&self, member: &ListedZone) -> Option<Stamp> {
        self.catalog_state().stamps(&member.listing()).iter().min().copied()
    }

    /// The incarnations of a name that yield.
    pub(super) fn yielding(&self, origin: &Name) -> impl Iterator<Item = &ListedZone> {
        self.catalog().of(origin).filter(|member| self.yields(member))
    }

    /// Whether the incarnation that was last removed from the catalog has yielded to another. A replacement adds a listing with
    /// the same batch, and a user's removal is not the system's.
    pub fn has_yielded(&self, origin: &Name) -> bool {
        let is_listing =
            |key: &RecordKey| Catalog::member(&key.owner, key.rtype, &key.rdata).is_some_and(|it| it.origin == *origin);
        let mut batches = self.get(self.catalog_id()).into_iter().flat_map(ZoneReplica::newest_batches);
        let removal = batches.find(|batch| batch.removes.iter().any(|(key, _)| is_listing(key)));
        removal.is_some_and(|batch| batch.adds.is_empty() && batch.source.origin == EditOrigin::System)
            && self.catalog().of(origin).next().is_some()
    }

    /// Whether every batch that lists an incarnation has added a note of this kind. Several nodes can import the same file.
    fn is_listed_with(&self, member: &ListedZone, kind: NoteKind) -> bool {
        let Some(notes) = self.catalog_state().rrset(&kind.owner(), RecordType::TXT) else { return false };
        let listed = self.catalog_state().stamps(&member.listing());
        listed.iter().all(|stamp| notes.records.iter().any(|note| note.stamps.contains(stamp)))
    }

    /// The changes after which no known zone yields.
    pub(super) fn end_yielding(&self) -> impl Iterator<Item = Change> {
        [NoteKind::Tentative, NoteKind::Copied]
            .into_iter()
            .flat_map(|kind| change_catalog_notes(kind, &self.notes(kind), &[]))
    }

    /// The notes of one kind.
    pub fn notes(&self, kind: NoteKind) -> Vec<String> {
        let notes = self.catalog_state().rrset(&kind.owner(), RecordType::TXT).into_iter().flat_map(|it| it.records);
        notes.filter_map(|note| rdata::joined_strings(note.rdata.as_wire())).collect()
    }
}
