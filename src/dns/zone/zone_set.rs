//! The zones that a node answers from, found by the longest match.

use std::collections::BTreeSet;
use std::sync::Arc;

use hashbrown::HashTable;
use hashbrown::hash_table::Entry;

use super::labels::{Labels, label_at};
use super::view_name::ViewName;
use super::{Name, NameHash, Zone};

const ENDINGS: usize = 32;

/// A small hash of a name's last character, which it shares with the origins above it, except the root.
fn ending(wire: &[u8]) -> usize {
    wire.last_chunk().map_or(0, |[last, _]| usize::from(*last) % ENDINGS)
}

/// An immutable set of zones. The replica publishes one after every change.
#[derive(Clone, Debug, Default)]
pub struct ZoneSet {
    /// The zones by the hashes of their origins.
    zones: HashTable<Arc<Zone>>,
    /// One bit for each number of labels that an origin has. Suffixes with other numbers of labels are not looked up.
    /// It is indexed by [`ending`], so that the metazone and reverse zones do not slow down other queries.
    lengths: [u128; ENDINGS],
    /// In the set of a view: its name, and the base zones, which apply where it has none of its own.
    view: Option<(ViewName, Arc<ZoneSet>)>,
    may_observe: bool,
    /// Whether the node lacks its cluster's zones or settings, so that any other name could be the cluster's.
    pub is_incomplete: bool,
    /// The zones that are private according to their files or the node's last run, while the metazone does not know that.
    pub remembered_private: Arc<BTreeSet<Name>>,
}

impl ZoneSet {
    /// A set of these zones. If two have the same origin, the later one counts.
    pub fn new(zones: impl IntoIterator<Item = Arc<Zone>>) -> ZoneSet {
        let mut set = ZoneSet::default();
        for zone in zones {
            set.insert(zone);
        }
        set
    }

    /// The set of a view. Its cost does not depend on the number of base zones.
    pub fn of_view(view: ViewName, base: &Arc<ZoneSet>) -> ZoneSet {
        ZoneSet { lengths: base.lengths, view: Some((view, Arc::clone(base))), ..ZoneSet::default() }
    }

    /// The view whose clients get these zones.
    pub fn view(&self) -> Option<&ViewName> {
        self.view.as_ref().map(|(view, _)| view)
    }

    /// The zones for clients without a view.
    pub fn base(&self) -> &ZoneSet {
        self.view.as_ref().map_or(self, |(_, base)| base)
    }

    /// Adds a zone, or replaces the one with its origin.
    pub fn insert(&mut self, zone: Arc<Zone>) {
        match zone.origin().label_count() {
            0 => self.lengths = self.lengths.map(|bits| bits | 1),
            count => self.lengths[ending(zone.origin().as_wire())] |= 1 << count,
        }
        self.may_observe |= zone.has_aliases() || zone.has_checks() || zone.has_observations() || zone.has_digest();
        let hash = zone.origin_hash().bits();
        let same = |known: &Arc<Zone>| known.origin() == zone.origin();
        match self.zones.entry(hash, same, |known| known.origin_hash().bits()) {
            Entry::Occupied(mut entry) => *entry.get_mut() = zone,
            Entry::Vacant(entry) => drop(entry.insert(zone)),
        }
    }

    /// The zone whose origin is the longest suffix of a lower-cased wire-form name.
    pub fn find(&self, wire: &[u8]) -> Option<&Arc<Zone>> {
        self.find_by(wire, &Labels::of(wire))
    }

    /// Like [`ZoneSet::find`], for a name with known labels.
    #[inline]
    pub fn find_by(&self, wire: &[u8], labels: &Labels) -> Option<&Arc<Zone>> {
        let mut lengths = self.lengths[ending(wire)];
        let mut found = if lengths & 1 == 0 { None } else { self.at(NameHash::ROOT, b"\x00") };
        let mut hash = NameHash::ROOT;
        for start in labels.rev() {
            lengths >>= 1;
            if lengths == 0 {
                break;
            }
            hash = hash.child(label_at(wire, start));
            if lengths & 1 != 0 {
                found = self.at(hash, &wire[start..]).or(found);
            }
        }
        found
    }

    /// False if no zone has an ALIAS, a CHECK, a ZONEMD or an observation. Periodic jobs then need not visit each zone.
    pub fn may_observe(&self) -> bool {
        self.may_observe
    }

    /// The zone with this origin.
    pub fn get(&self, origin: &Name) -> Option<&Arc<Zone>> {
        self.at(NameHash::of(origin.as_wire()), origin.as_wire())
    }

    /// Every zone in no particular order. In the set of a view, only those that differ from the base.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Zone>> {
        self.zones.iter()
    }

    /// The same for simulators and fuzzers. The program lists zones by their kinds, in a snapshot.
    #[doc(hidden)]
    pub fn iter_in_tests(&self) -> impl Iterator<Item = &Arc<Zone>> {
        self.iter()
    }

    /// The number of zones.
    pub fn len(&self) -> usize {
        self.zones.len()
    }

    /// Whether there are no zones.
    pub fn is_empty(&self) -> bool {
        self.zones.is_empty()
    }

    #[inline(always)]
    fn at(&self, hash: NameHash, origin: &[u8]) -> Option<&Arc<Zone>> {
        let is_meant = |zone: &Arc<Zone>| zone.origin().as_wire() == origin;
        self.zones.find(hash.bits(), is_meant).or_else(|| self.view.as_ref()?.1.zones.find(hash.bits(), is_meant))
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Rdata, Soa};
    use super::*;

    fn zone(origin: &str, serial: u64) -> Arc<Zone> {
        let root = Rdata::new([0u8].as_slice());
        let soa =
            Soa { ttl: 60, mname: root.clone(), rname: root, serial: 0, refresh: 1, retry: 1, expire: 1, minimum: 1 };
        Arc::new(Zone::new(origin.parse().expect("a name"), soa, serial))
    }

    #[test]
    fn the_longest_origin_counts_and_the_later_of_two_zones() {
        let found = |set: &ZoneSet, name: &str| {
            let name: Name = name.parse().expect("a name");
            set.find(name.as_wire()).map(|zone| (zone.origin().to_string(), zone.serial()))
        };
        let mut set = ZoneSet::new([zone("a.b.example.", 1), zone("example.", 1), zone("example.", 2)]);
        assert_eq!(set.len(), 2);
        assert_eq!(found(&set, "x.a.b.example."), Some(("a.b.example.".to_owned(), 1)));
        assert_eq!(found(&set, "a.b.example."), Some(("a.b.example.".to_owned(), 1)));
        assert_eq!(found(&set, "b.example."), Some(("example.".to_owned(), 2)));
        assert_eq!(found(&set, "."), None);
        set.insert(zone(".", 3));
        assert_eq!(found(&set, "b.other."), Some((".".to_owned(), 3)));
        assert_eq!(found(&set, "."), Some((".".to_owned(), 3)));
    }
}
