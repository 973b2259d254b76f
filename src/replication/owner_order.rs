//! Groups the parts of an edit by owner, so that each owner is unpacked once.
//!
//! Owners keep the order in which they first appear. A large save lists them in the order of memory; sorting them by name would
//! make each access a cache miss.

use std::hash::{BuildHasherDefault, Hasher};

use grapevine_dns::zone::{Name, NameHash};
use indexmap::IndexSet;

/// The owners of an edit, numbered from 0.
pub(super) struct OwnerOrder<'e>(IndexSet<&'e Name, BuildHasherDefault<TableHasher>>);

impl<'e> OwnerOrder<'e> {
    pub(super) fn with_capacity(owners: usize) -> Self {
        OwnerOrder(IndexSet::with_capacity_and_hasher(owners, BuildHasherDefault::default()))
    }

    /// The parts with the numbers of their owners, sorted by those. The parts of one owner keep their order.
    pub(super) fn sort<T>(&mut self, parts: impl IntoIterator<Item = (&'e Name, T)>) -> Vec<(usize, T)> {
        let mut last = 0;
        let mut numbered = Vec::from_iter(parts.into_iter().map(|(owner, part)| {
            let predicted = [last, last + 1].into_iter().find(|number| self.0.get_index(*number) == Some(&owner));
            last = predicted.unwrap_or_else(|| self.0.insert_full(owner).0);
            (last, part)
        }));
        numbered.sort_by_key(|(number, _)| *number);
        numbered
    }

    /// The owners by their numbers.
    pub(super) fn into_owners(self) -> Vec<&'e Name> {
        self.0.into_iter().collect()
    }
}

/// Hashes a name as a zone's table does, so that names in the order of that table fill the index sequentially.
#[derive(Default)]
struct TableHasher(u64);

impl Hasher for TableHasher {
    fn write(&mut self, name: &[u8]) {
        self.0 = NameHash::of(name).bits();
    }

    fn finish(&self) -> u64 {
        self.0
    }
}
