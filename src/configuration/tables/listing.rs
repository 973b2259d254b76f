//! Lists the rows of any table without their secrets.

use std::collections::BTreeMap;

use grapevine_dns::zone::RecordKey;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::cell::{Author, Cell, table_at};
use super::kind::{Field, Fields, Kind, Schema, Secrecy};
use super::store::Tables;
use super::undo::rows_in;
use crate::encryption::shown_url;

/// A row of the cluster's configuration.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListedRow {
    /// Its key. After a conflict, several rows can have the same one.
    pub key: String,
    /// Its fields, without secrets.
    pub fields: BTreeMap<String, Value>,
    /// The user or token of its last change. Empty if that is unknown.
    pub who: String,
    /// The node that accepted that change. Empty if that is unknown.
    pub node: String,
    /// The time of that change in milliseconds since 1970. 0 if it is unknown.
    pub changed_ms: u64,
}

impl Tables {
    /// The rows of a table, in the order of their keys.
    pub(crate) fn listing(&self, schema: &Schema) -> Vec<ListedRow> {
        self.untyped(schema.table).map(|(key, row)| listed(schema, key, row.value.fields(), &row.author)).collect()
    }

    /// The same for these rows, which can have other values than the stored ones.
    pub(crate) fn listing_of(&self, schema: &Schema, rows: Vec<(&String, Fields)>) -> Vec<ListedRow> {
        let authors = BTreeMap::from_iter(self.untyped(schema.table).map(|(key, row)| (key, &row.author)));
        let unknown = Author::default();
        let row = |(key, fields): (&String, Fields)| {
            listed(schema, key, fields, authors.get(key).copied().unwrap_or(&unknown))
        };
        rows.into_iter().map(row).collect()
    }

    /// The key of a row and the element of its list, if a record of the metazone adds one.
    pub fn element_in<K: Kind, E: DeserializeOwned>(&self, record: &RecordKey) -> Option<(String, E)> {
        let (_, key) = self.places(record).pop().filter(|(schema, _)| schema.is::<K>())?;
        let cell = Cell::decode(record, &self.sealer).ok().filter(|cell| cell.value.is_some())?;
        Some((key, serde_json::from_str(&cell.register.element?).ok()?))
    }

    /// The rows of a table that are whole among these records of the metazone.
    pub fn rows_in<'r, K: Kind>(&self, records: impl Iterator<Item = &'r RecordKey>) -> Vec<K> {
        let cells = records.filter(|record| table_at(record.owner.as_wire()) == Some(K::TABLE));
        rows_in(&cells.cloned().collect(), self).all::<K>().map(|row| row.value.clone()).collect()
    }

    /// Describes a cell, such as `group kids: clients 192.0.2.1/32`. `None` if it has no value of its own.
    pub fn describe_cell(&self, record: &RecordKey) -> Option<String> {
        let (schema, key) = self.places(record).pop()?;
        let cell = Cell::decode(record, &self.sealer).ok()?;
        let (field, value) = (schema.field(&cell.register.field)?, cell.value?);
        let text = match shown(field, cell.register.element.unwrap_or(value).parse().ok()?) {
            Value::String(text) if text == key && cell.register.field == schema.fields[0].name => return None,
            Value::Null => return None,
            Value::String(text) => text,
            value => value.to_string(),
        };
        Some(format!("{} {key}: {} {text}", schema.noun, field.name))
    }
}

fn listed(schema: &Schema, key: &str, mut all: Fields, Author { at_ms, node, who }: &Author) -> ListedRow {
    let shown = |field: &Field| Some((field.name.to_owned(), shown(field, all.remove(field.name)?)));
    let fields = schema.fields.iter().filter(|field| field.is_listed).filter_map(shown).collect();
    ListedRow { key: key.to_owned(), fields, who: who.clone(), node: node.clone(), changed_ms: *at_ms }
}

/// A value without the secrets in its URLs.
pub(super) fn shown(field: &Field, value: Value) -> Value {
    match value {
        Value::String(url) if field.secrecy == Secrecy::SealedUrls => shown_url(&url).into(),
        Value::Array(elements) => elements.into_iter().map(|element| shown(field, element)).collect(),
        Value::Object(parts) => parts.into_iter().map(|(name, part)| (name, shown(field, part))).collect(),
        value => value,
    }
}
