//! Changes of a row that were concurrent with its conversion into records: by an undo of its move, or by an earlier release.
//!
//! The conversion leaves a marker in the table. Cells that arrive beside it apply on top of the records, until a node stores the result.

use std::collections::BTreeMap;

use grapevine_dns::zone::RecordKey;

use crate::migration::metazone::{old_cell, row_cells};
use crate::tables::cell::{Cell, PRESENCE, Register};
use crate::tables::kind::{from_fields, to_fields};
use crate::tables::merge::Registers;
use crate::tables::slot::Decoded;
use crate::tables::{Author, Kind, RowId, Schema, Tables, Trouble};

/// The field of the marker. Rows ignore fields that begin with `_`.
const CONVERTED: &str = "_converted";

/// The marker of a row, which is the same on all nodes.
pub(crate) fn marker(schema: &Schema, key: &str) -> RecordKey {
    let cell = old_cell(Register::new("", CONVERTED, None), Some("true".to_owned()), &Author::default());
    cell.encode(schema, key, None).expect("plain cells need no key")
}

/// Whether a row was copied from records.
pub(crate) fn is_moved(schema: &Schema, decoded: &Decoded<'_>) -> bool {
    schema.is_policy() && decoded.cells.iter().any(|(cell, _)| cell.register.field == PRESENCE && cell.is_copy())
}

impl Tables {
    /// Whether a row has been converted into records.
    pub fn is_converted(&self, id: &RowId) -> bool {
        let marker = marker(self.schema(id), &id.key);
        !self.has_key(id) && self.records(id).any(|record| *record == marker)
    }
}

/// Whether a key has the marker and other cells.
pub(crate) fn has_late_cells(decoded: &Decoded<'_>) -> bool {
    let markers = decoded.cells.iter().filter(|(cell, _)| cell.register.field == CONVERTED).count();
    (1..decoded.cells.len()).contains(&markers)
}

/// Applies the late cells of a table to the rows that the records define.
pub(super) fn apply_late_cells<K: Kind>(rows: &mut BTreeMap<String, K>, tables: &Tables) {
    for id in tables.with_trouble(Trouble::Late).filter(|id| id.is::<K>()) {
        let Some(row) = rows.remove(&id.key) else { continue };
        let schema = tables.schema(id);
        let copy = row_cells(schema, "", &to_fields(&row), &Author::default());
        let copy = Vec::from_iter(copy.into_iter().map(|cell| Cell { is_old: false, ..cell }));
        let late = Decoded::new(schema, tables.records(id), tables.context());
        let cells = copy.iter().chain(late.cells.iter().map(|(cell, _)| cell));
        if let Some(image) = Registers::new(schema, cells).rows().into_iter().next() {
            let merged = image.and_then(|image| from_fields::<K>(&image.fields)).filter(|row| row.check().is_ok());
            rows.insert(id.key.clone(), merged.unwrap_or(row));
        }
    }
}
