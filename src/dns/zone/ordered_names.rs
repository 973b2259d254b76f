//! A persistent set of names in canonical order. A denial of existence searches it (RFC 4034 §6.1).
//!
//! Names lie in chunks of some hundreds. A clone shares the chunks, and a change copies one chunk.

use std::sync::Arc;

use super::canonical_order::canonical_key_of;
use super::{Name, canonical_cmp};

/// The most names in a chunk before it is split: small enough to copy with each edit, large enough to keep the list of
/// chunks short.
const CHUNK: usize = 256;

/// A sorted set of names.
#[derive(Debug, Clone, Default)]
pub(super) struct OrderedNames {
    /// No chunk is empty. Each zone has several of these sets, and most of them never have a name.
    chunks: Option<Arc<Vec<Chunk>>>,
}

type Chunk = Arc<Vec<Name>>;

impl OrderedNames {
    /// A set of distinct names.
    pub(super) fn from_unsorted(mut names: Vec<Name>) -> OrderedNames {
        names.sort_by_cached_key(|name| canonical_key_of(name.as_wire()));
        let chunks = names.chunks(CHUNK).map(|chunk| Arc::new(chunk.to_vec()));
        OrderedNames { chunks: (!names.is_empty()).then(|| Arc::new(chunks.collect())) }
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.chunks().is_empty()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Name> {
        self.chunks().iter().flat_map(|chunk| chunk.iter())
    }

    /// The names from this one on.
    pub(super) fn from<'a>(&'a self, first: &'a Name) -> impl Iterator<Item = &'a Name> {
        let chunks = &self.chunks()[self.chunk_of(first.as_wire()).unwrap_or(0)..];
        chunks.iter().flat_map(move |chunk| &chunk[chunk.partition_point(|name| name < first)..])
    }

    /// Adds or removes a name.
    pub(super) fn set(&mut self, name: &Name, present: bool) {
        if self.is_empty() && !present {
            return;
        }
        let index = self.chunk_of(name.as_wire()).unwrap_or(0);
        let place = self.chunks().get(index).map(|chunk| chunk.binary_search(name));
        match (place, present) {
            (None, true) => self.chunks_mut().push(Arc::new(vec![name.clone()])),
            (Some(Err(at)), true) => self.insert(index, at, name),
            (Some(Ok(at)), false) => self.remove(index, at),
            _ => {}
        }
    }

    /// The name itself or the last one before it. For a name before the first one, that is the last one.
    pub(super) fn at_or_before(&self, wire: &[u8]) -> Option<&Name> {
        let Some(index) = self.chunk_of(wire) else { return self.chunks().last()?.last() };
        let chunk = &self.chunks()[index];
        let after = chunk.partition_point(|name| canonical_cmp(name.as_wire(), wire).is_le());
        after.checked_sub(1).map(|at| &chunk[at])
    }

    fn chunks(&self) -> &[Chunk] {
        self.chunks.as_deref().map_or(&[], Vec::as_slice)
    }

    fn chunks_mut(&mut self) -> &mut Vec<Chunk> {
        Arc::make_mut(self.chunks.get_or_insert_default())
    }

    /// The last chunk whose first name is not after `wire`.
    fn chunk_of(&self, wire: &[u8]) -> Option<usize> {
        self.chunks().partition_point(|chunk| canonical_cmp(chunk[0].as_wire(), wire).is_le()).checked_sub(1)
    }

    fn insert(&mut self, index: usize, at: usize, name: &Name) {
        let chunk = Arc::make_mut(&mut self.chunks_mut()[index]);
        chunk.insert(at, name.clone());
        if chunk.len() > CHUNK {
            let tail = chunk.split_off(CHUNK / 2);
            self.chunks_mut().insert(index + 1, Arc::new(tail));
        }
    }

    fn remove(&mut self, index: usize, at: usize) {
        let chunk = Arc::make_mut(&mut self.chunks_mut()[index]);
        chunk.remove(at);
        if chunk.is_empty() {
            self.chunks_mut().remove(index);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn it_behaves_as_a_sorted_set(steps in proptest::collection::vec((0..400u16, any::<bool>()), 0..1200)) {
            let (mut names, mut model) = (OrderedNames::default(), BTreeSet::new());
            let name = |n: u16| -> Name { format!("{}.{}.", n % 20, n / 20).parse().expect("a name") };
            for (n, present) in steps {
                names.set(&name(n), present);
                if present { model.insert(name(n)) } else { model.remove(&name(n)) };
            }
            for n in 0..400 {
                let expected = model.range(..=name(n)).next_back().or(model.last());
                prop_assert_eq!(names.at_or_before(name(n).as_wire()), expected);
            }
            prop_assert_eq!(names.is_empty(), model.is_empty());
        }
    }
}
