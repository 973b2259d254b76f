//! The effect of an undo on the blocking configuration.

use std::collections::BTreeSet;

use super::config::{Blocking, Blocklist};
use crate::migration::IgnoredRecord;

impl Blocking {
    /// The lists whose downloaded rules are still those for an earlier configuration.
    pub fn stale_since(&self, earlier: &Blocking) -> impl Iterator<Item = &Blocklist> {
        self.lists.iter().filter(|list| {
            earlier.list(&list.name).is_some_and(|known| (&known.source, known.purpose) != (&list.source, list.purpose))
        })
    }

    /// The references between groups, devices and lists that are broken here, but not in an earlier configuration.
    pub fn broken_since(&self, earlier: &Blocking) -> impl Iterator<Item = &IgnoredRecord> {
        let known = BTreeSet::from_iter(earlier.ignored.iter().map(|ignored| &ignored.why));
        self.ignored[self.rows.ignored.len()..].iter().filter(move |ignored| !known.contains(&ignored.why))
    }
}
