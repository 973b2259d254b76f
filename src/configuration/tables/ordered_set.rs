//! The elements of a list while a series of changes edits it. No change costs time in proportion to the list.

use std::collections::BTreeMap;

/// Distinct elements in the order of their insertion.
#[derive(Clone, Debug)]
pub struct OrderedSet<T> {
    positions: BTreeMap<T, usize>,
    next: usize,
}

impl<T: Ord> OrderedSet<T> {
    /// Whether the set contains the element.
    pub fn contains(&self, element: &T) -> bool {
        self.positions.contains_key(element)
    }

    /// The number of elements.
    pub fn count(&self) -> usize {
        self.positions.len()
    }

    /// Removes an element. Returns whether it was present.
    pub fn remove(&mut self, element: &T) -> bool {
        self.positions.remove(element).is_some()
    }

    /// Removes the elements that are not wanted.
    pub fn retain(&mut self, is_wanted: impl Fn(&T) -> bool) {
        self.positions.retain(|element, _| is_wanted(element));
    }

    /// The elements in their order.
    pub fn into_vec(self) -> Vec<T> {
        let by_position = BTreeMap::from_iter(self.positions.into_iter().map(|(element, at)| (at, element)));
        by_position.into_values().collect()
    }
}

/// Appends elements. One that is present keeps its place.
impl<T: Ord> Extend<T> for OrderedSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, elements: I) {
        for element in elements {
            self.positions.entry(element).or_insert(self.next);
            self.next += 1;
        }
    }
}

impl<T: Ord> FromIterator<T> for OrderedSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(elements: I) -> OrderedSet<T> {
        let mut set = OrderedSet { positions: BTreeMap::new(), next: 0 };
        set.extend(elements);
        set
    }
}
