//! An index of the rules with schedules in one policy zone, by the name that they are about.
//!
//! Such a rule has the owner `NAME.SCHEDULE.rpz-time.ORIGIN`. Without the index, removing a name would cost a lookup for each
//! schedule of the zone.

use std::collections::{BTreeMap, BTreeSet};

use crate::zone::{Name, Zone};

/// The labels of an owner before that of its schedule.
pub type Key = Vec<Vec<u8>>;

/// The owners of rules with schedules. It can have owners whose records were removed since.
#[derive(Debug, Default)]
pub(super) struct TimedRules {
    owners: BTreeMap<Key, BTreeSet<Name>>,
    has_stored_rules: bool,
}

impl TimedRules {
    /// Adds the owner of a rule. `timed` is the name above all schedules.
    pub(super) fn add(&mut self, owner: &Name, timed: &Name) {
        let length = owner.label_count().saturating_sub(timed.label_count() + 1);
        if length > 0 && owner.is_at_or_below(timed) {
            let key = owner.labels().take(length).map(<[u8]>::to_vec).collect();
            self.owners.entry(key).or_default().insert(owner.clone());
        }
    }

    /// Removes and returns the owners of all rules for a name and for the names below it. The first call reads `stored`.
    pub(super) fn take(&mut self, name: &Name, timed: &Name, stored: Option<&Zone>) -> Vec<Name> {
        if !std::mem::replace(&mut self.has_stored_rules, true) {
            let entries = stored.filter(|zone| zone.get(timed.as_wire()).is_some()).into_iter().flat_map(Zone::iter);
            for entry in entries.filter(|entry| entry.owner().ends_with(timed.as_wire())) {
                self.add(&entry.name(), timed);
            }
        }
        let exact: Key = name.labels().map(<[u8]>::to_vec).collect();
        let below = [&[b"*".to_vec()], &exact[..]].concat();
        [exact, below].iter().filter_map(|key| self.owners.remove(key)).flatten().collect()
    }
}
