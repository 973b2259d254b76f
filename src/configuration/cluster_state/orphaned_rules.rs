//! The access rules that the PowerDNS API set concurrently with the deletion of their zone. They permit nothing, so that a new
//! zone with the name does not inherit them. They apply again after an undo of the deletion, or if the metadata is set again.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Name, ZoneSet};
use grapevine_replication::{has_annotations, zone_annotations};

use super::metadata_rules::grants;
use crate::access::{AccessRule, Rule};
use crate::system_tables::DeletedZone;
use crate::tables::{Kind, RowId, Tables};

/// See the module.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct OrphanedRules {
    /// Also has the other zones with a deleted predecessor and rules from the API, because their annotations can change without a row.
    by_zone: BTreeMap<Name, BTreeSet<String>>,
}

impl OrphanedRules {
    /// Those in a later version of the zones, in which these rows have changed.
    pub(super) fn after(&self, zones: &ZoneSet, tables: &Tables, changed: &BTreeSet<RowId>) -> OrphanedRules {
        if !has_annotations(zones) {
            return OrphanedRules::default();
        }
        let zone_of = |id: &RowId| match id.table {
            Rule::TABLE => id.key.parse::<AccessRule>().ok()?.zone().cloned(),
            DeletedZone::TABLE => Some(tables.get::<DeletedZone>(&id.key)?.origin.clone()),
            _ => None,
        };
        let orphans = |zone: Name| {
            let deleted =
                tables.with_prefix::<DeletedZone>(&format!("{zone} ")).into_iter().rfind(|it| !it.is_restored)?;
            let grants = Some(grants(&zone, &zone_annotations(zones, &zone))).filter(|grants| !grants.is_empty())?;
            let (outdated, current): (Vec<_>, Vec<_>) =
                grants.into_iter().partition(|(_, known)| known.is_some_and(|known| known < deleted.generation));
            let is_orphan =
                |rule: &String| tables.get::<Rule>(rule).is_some() && current.iter().all(|(it, _)| it != rule);
            Some((zone, outdated.into_iter().map(|(rule, _)| rule).filter(is_orphan).collect()))
        };
        let candidates = BTreeSet::from_iter(changed.iter().filter_map(zone_of).chain(self.by_zone.keys().cloned()));
        OrphanedRules { by_zone: candidates.into_iter().filter_map(orphans).collect() }
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &String> {
        self.by_zone.values().flatten()
    }

    pub(super) fn contains(&self, rule: &str) -> bool {
        self.by_zone.values().any(|rules| rules.contains(rule))
    }
}
