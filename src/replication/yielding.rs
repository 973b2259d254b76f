//! Zones that a node imported from its files before it knew its cluster. As long as nobody edits one, it yields to that cluster.
//!
//! The batch that lists such zones also adds a fact to the metazone. The zones of a cluster that was started because no other could be
//! found are *tentative* until a user edits anything. Such a zone yields to a deletion, and to another incarnation unless that is
//! tentative and younger. A zone that was *copied* from a file with a marker has a fact with the file's serial, and yields to a newer
//! deletion. All nodes stop serving a zone that yields, and one removes it from the metazone.
//!
//! A copy also loses to an incarnation that is newer than its file, whether it was edited or not. It stays listed as a conflict,
//! because a marker does not show whether a user has changed the file.

use grapevine_dns::zone::{Change, Name, Record, RecordKey, RecordType, Zone, rdata};

use crate::metazone::{TTL, below_ext, change_shared_facts, zone_label};
use crate::{EditOrigin, ListedZone, Metazone, Replica, SharedFactKind, Stamp, ZoneReplica};

/// The fact that a zone is copied from a file with a marker.
pub fn copy_fact(content: &Zone) -> Change {
    let (owner, rdata) = (copy_fact_owner(content.origin()), rdata::txt(&[content.soa().serial.to_string()]));
    Change::Add(Record { owner, rtype: RecordType::TXT, ttl: TTL, rdata })
}

fn copy_fact_owner(origin: &Name) -> Name {
    below_ext("copied").child(zone_label(origin).as_bytes()).expect("a short name")
}

impl Replica {
    /// Whether an incarnation yields.
    pub(super) fn yields(&self, member: &ListedZone) -> bool {
        let stub = self.metazone().stub(&member.origin);
        let mut others = self.metazone().of(&member.origin).filter(|other| other.incarnation != member.incarnation);
        let is_unedited = |zone: &&ZoneReplica| zone.state().version().total() == 1;
        if !self.listed_zone(member.incarnation).as_ref().is_some_and(is_unedited) {
            return false;
        }
        let is_tentative = |member: &ListedZone| {
            self.listed_zone(member.incarnation).as_ref().is_none_or(is_unedited)
                && self.note_of(member, &SharedFactKind::Tentative.owner()).is_some()
        };
        (stub.is_some() || others.any(|other| !is_tentative(other) || self.since(other) < self.since(member)))
            && is_tentative(member)
            || stub.is_some_and(|stub| self.copied_at(member).is_some_and(|serial| stub.serial >= serial))
    }

    /// Whether an incarnation was copied from a file that is older than another incarnation. Of two copies, the one that was
    /// listed first is the original.
    pub fn is_outdated_copy(&self, zone: &ZoneReplica) -> bool {
        let Some(copy) = self.metazone().get(zone.state().incarnation()) else { return false };
        let Some(serial) = self.copied_at(copy) else { return false };
        let is_original = |it: &&ListedZone| self.copied_at(it).is_none() || self.since(it) < self.since(copy);
        let originals = self.metazone().of(&copy.origin).filter(is_original);
        originals.filter_map(|it| self.listed_zone(it.incarnation)).any(|it| it.state().serial() >= serial)
    }

    /// The serial of the file that an incarnation was copied from.
    fn copied_at(&self, member: &ListedZone) -> Option<u64> {
        self.note_of(member, &copy_fact_owner(&member.origin))?.parse().ok()
    }

    /// When an incarnation was first listed.
    fn since(&self, member: &ListedZone) -> Option<Stamp> {
        self.metazone_state().stamps(&member.listing()).iter().min().copied()
    }

    /// The incarnations of a name that yield.
    pub(super) fn yielding(&self, origin: &Name) -> impl Iterator<Item = &ListedZone> {
        self.metazone().of(origin).filter(|member| self.yields(member))
    }

    /// Whether the incarnation that was last removed from the metazone has yielded to another. A replacement adds a listing with
    /// the same batch, and a user's removal is not the system's.
    pub fn has_yielded(&self, origin: &Name) -> bool {
        let is_listing = |key: &RecordKey| {
            Metazone::member(&key.owner, key.rtype, &key.rdata).is_some_and(|it| it.origin == *origin)
        };
        let mut batches = self.metazone_zone().newest_batches();
        let removal = batches.find(|batch| batch.removes.iter().any(|(key, _)| is_listing(key)));
        removal.is_some_and(|batch| batch.adds.is_empty() && batch.source.origin == EditOrigin::System)
            && self.metazone().of(origin).next().is_some()
    }

    /// A fact at this name, if every batch that lists an incarnation has added one. Several nodes can import the same file.
    fn note_of(&self, member: &ListedZone, owner: &Name) -> Option<String> {
        let facts = self.metazone_state().rrset(owner, RecordType::TXT)?.records;
        let listed = self.metazone_state().stamps(&member.listing());
        let added = listed.iter().map(|stamp| facts.iter().find(|fact| fact.stamps.contains(stamp)));
        rdata::joined_strings(added.collect::<Option<Vec<_>>>()?.first()?.rdata.as_wire())
    }

    /// The changes after which no known incarnation of a zone yields.
    pub(super) fn end_yielding(&self, origin: &Name) -> impl Iterator<Item = Change> {
        let tentative = change_shared_facts(SharedFactKind::Tentative, &self.facts(SharedFactKind::Tentative), &[]);
        tentative.into_iter().chain(self.remove_copy_facts(origin))
    }

    pub(super) fn remove_copy_facts(&self, origin: &Name) -> impl Iterator<Item = Change> {
        self.metazone_state().remove_texts(copy_fact_owner(origin))
    }

    /// The facts of one kind.
    pub fn facts(&self, kind: SharedFactKind) -> Vec<String> {
        let facts = self.metazone_state().rdatas(&kind.owner(), RecordType::TXT);
        facts.iter().filter_map(|fact| rdata::joined_strings(fact.as_wire())).collect()
    }
}
