//! Applies the removals of records that were concurrent with their move into rows, by a conversion or by a command.
//!
//! A command moves a row at once, and a node that was removed from the cluster can return after the conversion. A removal only
//! affects values that are still as they were moved, so it applies once.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Change, Name, RecordKey};
use grapevine_replication::{Batch, ClientRequest, Dot, EditOrigin, EditSource, ZoneReplica};
use serde_json::Value;

use super::imported::{is_converted, local_name, stored_rows};
use super::policy::{PolicyRecord, PolicyRecords, is_moved};
use crate::devices::Device;
use crate::local::LocalRecord;
use crate::policy::{Group, Pause, Subscription, policy_zone};
use crate::tables::cell::is_cell;
use crate::tables::kind::{from_fields, to_fields};
use crate::tables::slot::Decoded;
use crate::tables::{Kind, Row, RowChange, RowId, Tables};

/// The beginning of the ids of the change sets that convert records.
pub const CONVERSION: &str = "conversion";

/// The beginning of the id of the change set that applies the removals of an edit to the rows.
pub fn late_removal_set(zone: &Name, edit: Dot) -> String {
    format!("late-{zone}{}-{}.", edit.actor, edit.seq)
}

/// The changes of rows for the first edit in the log of `rpz` or `imported` that needs some, and their source.
pub fn late_removals(
    zone: &ZoneReplica,
    metazone: &ZoneReplica,
    tables: &Tables,
    wall_ms: u64,
) -> Option<(Vec<RowChange>, EditSource)> {
    let rows_of =
        |batch: &Batch| metazone.requested(batch.source.request.as_ref()?).filter(|it| it.adds.iter().any(is_cell));
    let is_move = |batch: &&Batch| is_conversion(&batch.source) || rows_of(batch).is_some();
    let (moves, mut edits): (Vec<_>, Vec<_>) = zone.newest_batches().map(|batch| &**batch).partition(is_move);
    // An older change set can be a move whose rows have left the metazone's log.
    let oldest = metazone.newest_batches().last().map(|batch| batch.hlc);
    let may_be_move = |batch: &Batch| batch.source.is_atomic() && oldest.is_none_or(|oldest| batch.hlc < oldest);
    edits.reverse();
    moves.iter().filter(|moved| !moved.removes.is_empty()).find_map(|moved| {
        let unseen = Vec::from_iter(edits.iter().copied().filter(|edit| !moved.deps.contains(edit.dot)));
        let is_late = |edit: &Batch| edit.is_concurrent_with(moved) && !may_be_move(edit);
        let (edit, changes) =
            first_removal(moved, || rows_of(moved).map_or(&[][..], |it| &it.adds), &unseen, is_late, tables)?;
        let request = Some(ClientRequest::of_set(&late_removal_set(&edit.zone, edit.dot), wall_ms));
        Some((changes, EditSource { who: edit.source.who.clone(), request, ..EditSource::new(EditOrigin::Api) }))
    })
}

/// The first late edit whose removals still have to be applied to the rows of a move, and the changes of those rows. The move
/// has added the `cells`, and has not seen the `edits`.
fn first_removal<'b>(
    moved: &Batch,
    cells: impl Fn() -> &'b [RecordKey],
    edits: &[&'b Batch],
    is_late: impl Fn(&Batch) -> bool,
    tables: &Tables,
) -> Option<(&'b Batch, Vec<RowChange>)> {
    let mut late = edits.iter().copied().filter(|edit| is_late(edit)).peekable();
    late.peek()?;
    let records = BTreeSet::from_iter(moved.removes.iter().map(|(key, _)| key));
    let mut left = records.clone();
    for edit in edits {
        edit.removes.iter().filter(|_| is_late(edit)).for_each(|(key, _)| _ = left.remove(key));
        left.extend(&edit.adds);
    }
    late.find_map(|edit| {
        let removed =
            edit.removes.iter().map(|(key, _)| key).filter(|key| records.contains(key) && !left.contains(key));
        let changes = match moved.zone == policy_zone() {
            true => of_policy(removed, [&records, &left], tables),
            false => of_local_names(removed, cells(), tables),
        };
        (!changes.is_empty()).then_some((edit, changes))
    })
}

fn is_conversion(source: &EditSource) -> bool {
    source.origin == EditOrigin::System && source.set().is_some_and(|set| set.starts_with(CONVERSION))
}

/// Removes the rows of the `removed` records, if a conversion has written them, or the move that added the `cells`.
fn of_local_names<'r>(
    removed: impl Iterator<Item = &'r RecordKey>,
    cells: &[RecordKey],
    tables: &Tables,
) -> Vec<RowChange> {
    let cells = BTreeSet::from_iter(cells);
    let is_copy = |row: &Row<'_, LocalRecord>| {
        is_converted(row) || tables.records(&RowId::of::<LocalRecord>(&row.key())).all(|cell| cells.contains(cell))
    };
    let change = |removed: &RecordKey| {
        let is_same =
            |row: &LocalRecord| row.record().is_some_and(|it| it.rtype == removed.rtype && it.rdata == removed.rdata);
        let rows = stored_rows(&local_name(&removed.owner)?, tables);
        rows.iter().find(|row| is_same(row) && is_copy(row)).map(|row| RowChange::discard::<LocalRecord>(&row.key()))
    };
    removed.filter_map(change).collect()
}

/// Changes the rows of the `removed` records by the difference between the records that were moved and those that are left.
fn of_policy<'r>(
    removed: impl Iterator<Item = &'r RecordKey>,
    records: [&BTreeSet<&RecordKey>; 2],
    tables: &Tables,
) -> Vec<RowChange> {
    let ids =
        BTreeSet::from_iter(removed.filter_map(|key| PolicyRecord::at(key.owner.as_wire())).map(PolicyRecord::row));
    if ids.is_empty() {
        return Vec::new();
    }
    let [moved, left] = records.map(|records| {
        let records = Vec::from_iter(records.iter().map(|key| Change::Add(RecordKey::clone(key).with_ttl(0))));
        PolicyRecords::default().rows_after(&records, &tables.emptied())
    });
    let of_row = |id: &RowId| {
        merged::<Subscription>(id, [&moved.lists, &left.lists], tables)
            .or_else(|| merged::<Group>(id, [&moved.groups, &left.groups], tables))
            .or_else(|| merged::<Device>(id, [&moved.devices, &left.devices], tables))
            .or_else(|| merged::<Pause>(id, [&moved.pauses, &left.pauses], tables))
    };
    ids.iter().filter_map(of_row).collect()
}

/// A three-way merge in which every value that was written since the move wins. A removed row stays if its lists have changed since.
fn merged<K: Kind + PartialEq>(id: &RowId, rows: [&BTreeMap<String, K>; 2], tables: &Tables) -> Option<RowChange> {
    let stored = tables.get::<K>(&id.key).filter(|_| id.is::<K>())?.value;
    let [moved, left] = rows.map(|rows| rows.get(&id.key).map(to_fields));
    let decoded = Decoded::new(tables.schema(id), tables.records(id), tables.context());
    let moved = moved.filter(|_| is_moved(tables.schema(id), &decoded))?;
    let written = decoded.cells.iter().filter(|(cell, _)| !cell.is_copy());
    let written = BTreeSet::from_iter(written.map(|(cell, _)| (&cell.register.field, cell.register.element.clone())));
    let mut fields = to_fields(stored);
    for (name, old) in &moved {
        let new = left.as_ref().map(|left| left.get(name).unwrap_or(&Value::Null));
        if let Some(Value::Array(elements)) = fields.get_mut(name) {
            let texts = |list: &Value| BTreeSet::from_iter(list.as_array().into_iter().flatten().map(Value::to_string));
            let removed = &texts(old) - &new.map_or_default(texts);
            elements.retain(|it| !removed.contains(&it.to_string()) || written.contains(&(name, Some(it.to_string()))));
        } else if new != Some(old) && !written.contains(&(name, None)) {
            // A flag of a removed row, such as the exemption of a group, is off.
            fields.extend(new.cloned().or_else(|| old.is_boolean().then(|| false.into())).map(|it| (name.clone(), it)));
        }
    }
    let has_elements = fields.values().any(|value| value.as_array().is_some_and(|list| !list.is_empty()));
    if left.is_none() && !has_elements && written.iter().all(|(_, element)| element.is_none()) {
        return Some(RowChange::discard::<K>(&id.key));
    }
    from_fields::<K>(&fields).filter(|row| row != stored && row.check().is_ok()).as_ref().map(RowChange::put)
}
