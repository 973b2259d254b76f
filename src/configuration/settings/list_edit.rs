//! The change of a list as operations on single elements, so that it applies to whatever the list has when it is stored.

use std::collections::{HashMap, HashSet};

use super::table::elements;
use crate::tables::OrderedSet;

/// The elements that a change removes and adds, each in TOML. It leaves all others alone.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ListEdit {
    pub(crate) removed: Vec<String>,
    added: Vec<String>,
    /// The wanted order. Empty if the elements keep theirs, and the new ones are appended.
    order: Vec<String>,
}

impl ListEdit {
    /// The edit from the value that its author saw to the wanted one. A value that is not a list has no elements.
    pub fn between(seen: Option<&str>, wanted: Option<&str>) -> ListEdit {
        let [seen, wanted] = [seen, wanted].map(|value| elements(value).unwrap_or_default());
        let [removed, added] = [(&seen, &wanted), (&wanted, &seen)].map(|(one, other)| {
            let other = HashSet::<&String>::from_iter(other);
            Vec::from_iter(one.iter().filter(|element| !other.contains(element)).cloned())
        });
        let edit = ListEdit { removed, added, order: Vec::new() };
        if edit.apply(seen) == wanted { edit } else { ListEdit { order: wanted, ..edit } }
    }

    /// The list after the edit.
    pub(crate) fn apply(&self, list: Vec<String>) -> Vec<String> {
        let mut list = OrderedSet::from_iter(list);
        for element in &self.removed {
            list.remove(element);
        }
        list.extend(self.added.iter().cloned());
        let (mut list, ranks) = (list.into_vec(), HashMap::<&String, usize>::from_iter(self.order.iter().zip(0..)));
        list.sort_by_cached_key(|element| ranks.get(element).copied().unwrap_or(usize::MAX));
        list
    }
}
