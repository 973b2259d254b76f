//! Decodes the cells of a history entry into the rows that it changed, without secrets.

use std::collections::BTreeMap;

use grapevine_dns::zone::ZoneDelta;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cell::{Cell, PRESENCE};
use super::kind::{Permission, Role};
use super::listing::shown;
use super::store::Tables;

/// The change of one row of the cluster's configuration.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ChangedRow {
    /// Its table, such as `user` or `blocklist`.
    pub table: String,
    /// Its key.
    pub key: String,
    /// Whether the row is new, changed or removed.
    pub verb: RowVerb,
    /// The values that it lost, by field. A list has only the elements that differ.
    pub before: BTreeMap<String, Vec<Value>>,
    /// The values that it gained. A secret is `null`.
    pub after: BTreeMap<String, Vec<Value>>,
    /// The permission that a client needs to see it.
    #[serde(skip)]
    pub read_by: Option<Permission>,
}

/// The effect of a change on a row.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RowVerb {
    /// The row is new.
    Added,
    /// Some of its fields differ.
    #[default]
    Changed,
    /// The row no longer exists.
    Removed,
}

impl Tables {
    /// The rows that an edit of the metazone has changed. Rows in old forms are omitted.
    pub fn changed_rows(&self, delta: &ZoneDelta) -> Vec<ChangedRow> {
        // Each row comes with whether it existed before and after, as far as the edit shows that.
        let mut rows = BTreeMap::<_, (ChangedRow, [bool; 2])>::new();
        for (is_added, record) in
            delta.removed.iter().map(|it| (false, it)).chain(delta.added.iter().map(|it| (true, it)))
        {
            let record = record.key();
            let Some((schema, key)) = self.places(&record).pop() else { continue };
            if schema.role == Role::Internal || schema.is_log {
                continue;
            }
            // The first change of a migrated row also copies its other cells.
            let cell = Cell::decode(&record, &self.sealer).ok().filter(|cell| !cell.is_copy());
            let Some(Cell { register, value: Some(value), .. }) = cell else { continue };
            let (row, exists) = rows.entry((schema.table, key)).or_default();
            row.read_by = Some(schema.read_by);
            exists[usize::from(is_added)] |= register.field == PRESENCE;
            let Some(field) = schema.field(&register.field) else { continue };
            let value = register.element.unwrap_or(value).parse().ok().filter(|_| field.is_listed);
            let side = if is_added { &mut row.after } else { &mut row.before };
            side.entry(field.name.to_owned()).or_default().push(shown(field, value.unwrap_or_default()));
        }
        let finish = |((table, key), (row, exists)): ((&str, String), (ChangedRow, [bool; 2]))| {
            let verb = match exists {
                [false, true] => RowVerb::Added,
                [true, false] => RowVerb::Removed,
                _ => RowVerb::Changed,
            };
            ChangedRow { table: table.to_owned(), key, verb, ..row }
        };
        rows.into_iter().map(finish).collect()
    }
}
