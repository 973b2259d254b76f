//! Applies the removals of records that were concurrent with their conversion into rows.
//!
//! The conversion waits for all members, but a node that was removed from the cluster can return with such an edit. It only
//! affects rows that are still as they were converted, so it applies once.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::imported::{is_converted, local_name};
use super::policy::{PolicyRecord, PolicyRecords};
use crate::blocking::{Group, Pause, Subscription, policy_zone};
use crate::devices::Device;
use crate::local::LocalRecord;
use crate::replica::{Batch, ZoneReplica};
use crate::tables::{Kind, RowChange, RowId, Tables};
use crate::zone::{Change, RecordKey};

/// The beginning of the ids of the change sets that convert records.
pub(crate) const CONVERSION: &str = "conversion";

/// The changes of rows that the log of the zone `rpz` or `imported` calls for.
pub(crate) fn late_removals(zone: &ZoneReplica, catalog: &ZoneReplica, tables: &Tables) -> Vec<RowChange> {
    let is_conversion = |batch: &&Batch| batch.source.set().is_some_and(|set| set.starts_with(CONVERSION));
    let (conversions, others): (Vec<_>, Vec<_>) = zone.newest_batches().map(|batch| &**batch).partition(is_conversion);
    // A command that moves a row removes its records too.
    let has_rows = |batch: &Batch| batch.source.request.as_ref().is_some_and(|it| catalog.requested(it).is_some());
    let mut changes = Vec::new();
    for conversion in conversions {
        let late = Vec::from_iter(
            others.iter().rev().filter(|batch| batch.is_concurrent_with(conversion) && !has_rows(batch)),
        );
        if late.is_empty() {
            continue;
        }
        let converted = BTreeSet::from_iter(conversion.removes.iter().map(|(key, _)| key));
        let mut left = converted.clone();
        for batch in late {
            batch.removes.iter().for_each(|(key, _)| _ = left.remove(key));
            left.extend(&batch.adds);
        }
        let removed = converted.difference(&left).copied();
        match conversion.zone == policy_zone() {
            true => changes.extend(of_policy(removed, &left, tables)),
            false => changes.extend(removed.filter_map(|key| of_local_name(key, tables))),
        }
    }
    changes
}

fn of_local_name(removed: &RecordKey, tables: &Tables) -> Option<RowChange> {
    let rows = tables.with_prefix::<LocalRecord>(&format!("{} ", local_name(&removed.owner)?));
    let is_same =
        |row: &LocalRecord| row.record().is_some_and(|it| it.rtype == removed.rtype && it.rdata == removed.rdata);
    rows.iter().find(|row| is_converted(row) && is_same(row)).map(|row| RowChange::discard::<LocalRecord>(&row.key()))
}

/// Gives the rows of the `removed` records the values of the records that are `left`.
fn of_policy<'r>(
    removed: impl Iterator<Item = &'r RecordKey>,
    left: &BTreeSet<&RecordKey>,
    tables: &Tables,
) -> Vec<RowChange> {
    fn change<K: Kind + PartialEq>(id: &RowId, wanted: &BTreeMap<String, K>, tables: &Tables) -> Option<RowChange> {
        let stored = tables.get::<K>(&id.key).filter(|_| id.schema().is::<K>())?;
        let is_copy = stored.author.is_none_or(|author| author.node.is_empty());
        let wanted = wanted.get(&id.key);
        (is_copy && wanted != Some(stored.value))
            .then(|| wanted.map_or_else(|| RowChange::discard::<K>(&id.key), RowChange::put))
    }
    let records = Vec::from_iter(left.iter().map(|key| Change::Add(RecordKey::clone(key).with_ttl(0))));
    let rows = PolicyRecords::default().rows_after(&records, &Tables::new(Arc::clone(&tables.sealer)));
    let ids =
        BTreeSet::from_iter(removed.filter_map(|key| PolicyRecord::at(key.owner.as_wire())).map(PolicyRecord::row));
    let of_row = |id: &RowId| {
        change::<Subscription>(id, &rows.lists, tables)
            .or_else(|| change::<Group>(id, &rows.groups, tables))
            .or_else(|| change::<Device>(id, &rows.devices, tables))
            .or_else(|| change::<Pause>(id, &rows.pauses, tables))
    };
    ids.iter().filter_map(of_row).collect()
}
