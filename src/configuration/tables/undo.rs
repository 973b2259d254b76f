//! The inverse of a change in the history.
//!
//! An undo is exact or refused. It requires the fields that the change wrote to be as it left them, and leaves other fields
//! alone. It compares values, so a later change that was undone itself does not stand in its way. [`RowDelta::reverted_by`] finds
//! the values that were removed and written again.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_dns::zone::{Record, RecordKey, ZoneDelta};
use grapevine_replication::MetazoneRows;

use super::cell::{Cell, PRESENCE, Register, Unreadable, is_cell};
use super::draft::{RowChange, TableDraft, TableError};
use super::kind::{Fields, Kind, Permission, Role, Schema, from_fields};
use super::merge::Image;
use super::registry::Registry;
use super::slot::{Context, Decoded};
use super::store::{RowId, Tables};

/// The net effect of a change on the tables.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RowDelta {
    pub(super) removed: BTreeSet<RecordKey>,
    pub(super) added: BTreeSet<RecordKey>,
}

/// The change of one row by an undo.
pub struct Reversal {
    /// The change.
    pub change: RowChange,
    schema: &'static Schema,
    present: Option<Fields>,
    /// Whether the restored row is not among the present ones.
    is_new: bool,
}

impl Reversal {
    /// The present row and the restored one, if they are of this kind.
    pub fn rows<K: Kind>(&self) -> Option<(Option<K>, Option<K>)> {
        (self.change.id.table == K::TABLE).then(|| (self.present.as_ref().and_then(from_fields), self.change.written()))
    }

    /// The row.
    pub fn id(&self) -> &RowId {
        &self.change.id
    }

    /// A description of the change.
    pub fn describe(&self) -> String {
        (self.schema.describe)(self.present.as_ref(), self.change.row.as_ref().map(|(_, fields)| fields))
    }

    /// The credential whose earlier access is restored, such as `token ci`.
    pub fn restored_credential(&self) -> Option<String> {
        (self.schema.role == Role::Credential && self.is_new).then(|| self.id().to_string())
    }
}

impl RowDelta {
    /// Adds the next edit of the metazone that belongs to the change.
    pub fn append(&mut self, edit: &ZoneDelta, registry: &Registry) {
        let keys = |records: &'_ [Record]| -> Vec<RecordKey> {
            records.iter().filter(|record| registry.is_logged(record.owner.as_wire())).map(Record::key).collect()
        };
        self.record(keys(&edit.removed), keys(&edit.added));
    }

    /// Adds the removal of some records, and then the addition of others.
    pub(super) fn record(&mut self, removed: Vec<RecordKey>, added: Vec<RecordKey>) {
        self.removed.extend(removed.into_iter().filter(|record| !self.added.remove(record)));
        self.added.extend(added.into_iter().filter(|record| !self.removed.remove(record)));
    }

    /// Its part in the blocking configuration.
    pub fn of_policy(mut self, registry: &Registry) -> RowDelta {
        for side in [&mut self.removed, &mut self.added] {
            side.retain(|it| registry.is_policy_cell(it.owner.as_wire()));
        }
        self
    }

    /// The rows that it changed, except those of later releases.
    pub fn ids(&self, tables: &Tables) -> BTreeSet<RowId> {
        let places = self.removed.iter().chain(&self.added).flat_map(|record| tables.places(record));
        places.map(|(schema, key)| RowId::in_table(schema, key)).collect()
    }

    /// The permission to make the change, and to undo it.
    pub fn permission(&self, registry: &Registry) -> Permission {
        let mut records = self.removed.iter().chain(&self.added).peekable();
        let is_policy =
            records.peek().is_some() && records.all(|record| registry.is_policy_cell(record.owner.as_wire()));
        if is_policy { Permission::EditPolicy } else { Permission::Admin }
    }

    /// The whole rows that the change removed. `tables` supplies the cluster keys.
    pub fn removed(&self, tables: &Tables) -> Tables {
        rows_in(&self.removed, tables)
    }

    /// The whole rows that it added.
    pub fn added(&self, tables: &Tables) -> Tables {
        rows_in(&self.added, tables)
    }

    /// Whether the change wrote to a table.
    pub fn writes<K: Kind>(&self, tables: &Tables) -> bool {
        self.added.iter().flat_map(|record| tables.places(record)).any(|(schema, _)| schema.is::<K>())
    }

    /// The changes that undo it in these tables, except those of [`Role::Managed`]. A row that is already restored needs none.
    pub fn inverse(&self, tables: &Tables) -> Result<Vec<Reversal>, TableError> {
        if self.removed.iter().chain(&self.added).any(|it| is_cell(it) && tables.places(it).is_empty()) {
            return Err(TableError::LaterChange);
        }
        self.by_row(tables).into_iter().filter_map(|(id, sides)| reversal(tables, id, &sides).transpose()).collect()
    }

    /// The rows in which a later change has removed something that this one added, or added something that this one removed.
    pub fn reverted_by(&self, later: &RowDelta, tables: &Tables) -> BTreeSet<RowId> {
        let is_tombstone = |it: &&RecordKey| Cell::decode(it, &tables.sealer).is_ok_and(|cell| cell.value.is_none());
        let written = BTreeSet::from_iter(later.added.iter().map(|it| (&it.owner, is_tombstone(&it))));
        let reverted =
            self.added.intersection(&later.removed).filter(|it| written.contains(&(&it.owner, !is_tombstone(it))));
        RowDelta { added: reverted.cloned().collect(), ..RowDelta::default() }.ids(tables)
    }

    /// The removed and the added records of each row.
    fn by_row(&self, tables: &Tables) -> BTreeMap<RowId, [Vec<&RecordKey>; 2]> {
        let mut by_row = BTreeMap::<RowId, [Vec<&RecordKey>; 2]>::new();
        for (side, records) in [&self.removed, &self.added].into_iter().enumerate() {
            for record in records {
                for (schema, key) in
                    tables.places(record).into_iter().filter(|(schema, _)| schema.role.is_configuration())
                {
                    by_row.entry(RowId::in_table(schema, key)).or_default()[side].push(record);
                }
            }
        }
        by_row
    }
}

pub(super) fn rows_in(records: &BTreeSet<RecordKey>, tables: &Tables) -> Tables {
    let mut rows = tables.emptied();
    rows.apply(&[], &Vec::from_iter(records.iter().cloned()));
    rows
}

fn reversal(tables: &Tables, id: RowId, sides: &[Vec<&RecordKey>; 2]) -> Result<Option<Reversal>, TableError> {
    let (schema, context) = (tables.schema(&id), tables.context());
    let written = Decoded::new(schema, sides.iter().flatten().copied(), context);
    if written.has(Unreadable::Locked) {
        return Err(TableError::Rotated(schema.noun));
    }
    let registers: BTreeSet<&Register> = written.cells.iter().map(|(cell, _)| &cell.register).collect();
    let present = Decoded::new(schema, tables.records(&id), context);
    // The present row without the registers that the change wrote.
    let untouched = present.cells.iter().filter(|(cell, _)| !registers.contains(&cell.register));
    // A row that the change added as cells can have been rewritten in its old form.
    let is_whole = !written.old.is_empty() || registers.iter().any(|register| register.field == PRESENCE);
    let old_forms = present.old.iter().copied().filter(|_| !is_whole);
    let base: Vec<&RecordKey> = untouched.filter_map(|(_, record)| *record).chain(old_forms).collect();
    let with =
        |side: &Vec<&RecordKey>| readable(&Decoded::new(schema, base.iter().chain(side).copied(), context), schema);
    let (Some(mut before), Some(after), Some(now)) = (with(&sides[0]), with(&sides[1]), readable(&present, schema))
    else {
        return Err(TableError::Later(id));
    };
    let is_same =
        |one: &[Image], other: &[Image]| one.iter().map(|it| &it.fields).eq(other.iter().map(|it| &it.fields));
    // The change has added the row, and later ones have added elements, which would go with it.
    let added = || readable(&Decoded::new(schema, sides[1].iter().copied(), context), schema).unwrap_or_default();
    if schema.role != Role::Credential && before.is_empty() && !now.is_empty() && !is_same(&added(), &now) {
        return Err(TableError::ChangedSince(id));
    }
    if schema.is_policy() && !before.is_empty() && after.is_empty() && now.is_empty() {
        return restoration((schema, id), &present, sides, context).map(Some);
    }
    // Another user has made the same change concurrently, and has not undone it.
    let (own, others): (Vec<_>, Vec<_>) = present
        .cells
        .iter()
        .filter(|(cell, _)| !cell.is_old)
        .partition(|(_, record)| record.is_some_and(|it| sides[1].contains(&it)));
    let own: BTreeSet<&Register> = own.into_iter().map(|(cell, _)| &cell.register).collect();
    let is_shared =
        !before.is_empty() && others.iter().any(|(cell, _)| own.contains(&cell.register) && cell.value.is_some());
    if is_shared || before.len() > 1 || before.iter().any(|image| !image.overruled.is_empty()) {
        return Err(TableError::Ambiguous(id));
    }
    // The removal of a row that records of `rpz` define leaves only a tombstone here.
    if schema.is_policy() && [&before, &after, &now].iter().all(|images| images.is_empty()) {
        return Ok(None);
    }
    if is_same(&before, &after) || !is_same(&now, &before) && !is_same(&now, &after) {
        return Err(TableError::ChangedSince(id));
    }
    if is_same(&now, &before) {
        return Ok(None);
    }
    // A removed row can have been changed concurrently, or restored, changed and removed again. Its earlier state can have a
    // password or a permission that was revoked then.
    let is_by_other = |(cell, record): &(Cell, Option<&RecordKey>)| {
        before.iter().any(|image| image.instance == cell.register.instance)
            && record.is_none_or(|it| !sides[1].contains(&it))
    };
    if now.is_empty() && present.cells.iter().any(is_by_other) {
        return Err(TableError::Ambiguous(id));
    }
    let row = before.pop();
    let is_new = row.as_ref().is_some_and(|row| now.iter().all(|image| image.fields != row.fields));
    let present = now.into_iter().next().map(|image| image.fields);
    Ok(Some(Reversal { change: RowChange::revert(id, row), schema, present, is_new }))
}

/// Restores a removed row of the blocking configuration, with the changes that were concurrent with its removal.
fn restoration(
    (schema, id): (&'static Schema, RowId),
    present: &Decoded<'_>,
    [removed, added]: &[Vec<&RecordKey>; 2],
    context: Context<'_>,
) -> Result<Reversal, TableError> {
    let added = BTreeSet::from_iter(added.iter().copied());
    let concurrent =
        Vec::from_iter(present.cells.iter().filter(|(_, record)| record.is_some_and(|it| !added.contains(it))));
    let replaced = BTreeSet::from_iter(concurrent.iter().map(|(cell, _)| &cell.register));
    let earlier = Decoded::new(schema, removed.iter().copied(), context);
    let kept = earlier.cells.iter().filter(|(cell, _)| !replaced.contains(&cell.register));
    let merged = Decoded::new(schema, kept.chain(concurrent).filter_map(|(_, record)| *record), context);
    // Without an image, another change has removed the row too.
    let Some(image) = readable(&merged, schema).and_then(|mut images| images.pop()) else {
        return Err(TableError::Ambiguous(id));
    };
    Ok(Reversal { change: RowChange::revert(id, Some(image)), schema, present: None, is_new: true })
}

fn readable(decoded: &Decoded<'_>, schema: &Schema) -> Option<Vec<Image>> {
    decoded.images(schema).into_iter().collect()
}

impl TableDraft {
    /// Undoes a change.
    pub fn undo(&mut self, delta: &RowDelta) -> Result<(), TableError> {
        delta.inverse(&self.tables)?.iter().try_for_each(|reversal| self.change(&reversal.change).map(drop))
    }
}
