//! The rows of Pi-hole's tables, with only the columns that an import needs. Their number is limited, because a row takes far
//! more memory than its text in an archive.

use std::collections::BTreeMap;
use std::fmt;

use rusqlite::config::DbConfig;
use rusqlite::types::ValueRef;
use rusqlite::{Connection, MAIN_DB};
use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::Value;

use super::TABLES;

/// The maximum total number of rows. A rule and its group are two rows.
const MAX_ROWS: usize = 600_000;
/// The maximum total size of the strings in a database's rows. A generated column can make them larger than the
/// database.
const MAX_TEXTS: usize = 64 << 20;
const COLUMNS: [&str; 12] = [
    "id",
    "type",
    "enabled",
    "name",
    "ip",
    "address",
    "domain",
    "comment",
    "group_id",
    "adlist_id",
    "domainlist_id",
    "client_id",
];

/// The values by column.
#[derive(Clone, Debug, Default)]
pub(super) struct Row(pub(super) Vec<(&'static str, Value)>);

/// Why the tables of a backup cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RowsError {
    /// A table in JSON is malformed.
    #[error("its {name} cannot be read: {error}")]
    Json { name: String, error: serde_json::Error },
    /// SQLite cannot read the database.
    #[error(transparent)]
    Database(#[from] rusqlite::Error),
    /// The rows exceed the size limit.
    #[error("its rows have more than {} MiB", MAX_TEXTS >> 20)]
    TooLarge,
    /// There are too many rows.
    #[error("the tables have more than {MAX_ROWS} rows; publish so many names as a blocklist instead")]
    TooManyRows,
}

impl Row {
    pub(super) fn get(&self, column: &str) -> Option<&Value> {
        self.0.iter().find(|(name, _)| *name == column).map(|(_, value)| value)
    }

    pub(super) fn set(&mut self, column: &'static str, value: Value) {
        self.0.retain(|(name, _)| *name != column);
        self.0.reserve_exact(1);
        self.0.push((column, value));
    }
}

/// Reads tables, and counts their rows.
#[derive(Default)]
pub(super) struct RowReader {
    count: usize,
}

impl RowReader {
    /// The rows of a table in JSON.
    pub(super) fn rows(&mut self, file: &[u8], name: &str) -> Result<Vec<Row>, RowsError> {
        let mut json = serde_json::Deserializer::from_slice(file);
        let rows = json.deserialize_seq(self).and_then(|rows| json.end().map(|()| rows));
        rows.map_err(|error| RowsError::Json { name: name.to_owned(), error })
    }

    /// The tables of a database.
    pub(super) fn tables(&mut self, mut database: Vec<u8>) -> Result<BTreeMap<String, Vec<Row>>, RowsError> {
        let mut connection = Connection::open_in_memory()?;
        // A view can generate rows without end.
        connection.set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_VIEW, false)?;
        // A database with a write-ahead log beside it says so here (SQLite's file format, 1.3.3), and is not opened in memory. In
        // a backup it is whole without one.
        if let Some(versions) = database.get_mut(18..20) {
            versions.fill(1);
        }
        connection.deserialize_read_exact(MAIN_DB, &database[..], database.len(), true)?;
        drop(database);
        let (mut tables, mut bytes) = (BTreeMap::new(), 0);
        for table in TABLES {
            let mut statement = connection.prepare(&format!("SELECT * FROM \"{table}\""))?;
            let columns: Vec<_> =
                COLUMNS.iter().filter_map(|name| Some((*name, statement.column_index(name).ok()?))).collect();
            let (mut found, mut rows) = (statement.query([])?, Vec::new());
            while let Some(found) = found.next()? {
                self.count_row()?;
                let mut row = Row::default();
                for (name, at) in &columns {
                    match found.get_ref(*at)? {
                        ValueRef::Integer(number) => row.set(name, number.into()),
                        ValueRef::Text(text) if bytes + text.len() > MAX_TEXTS => {
                            return Err(RowsError::TooLarge);
                        }
                        ValueRef::Text(text) => {
                            bytes += text.len();
                            row.set(name, String::from_utf8_lossy(text).into());
                        }
                        _ => {}
                    }
                }
                rows.push(row);
            }
            tables.insert(table.to_owned(), rows);
        }
        Ok(tables)
    }

    fn count_row(&mut self) -> Result<(), RowsError> {
        self.count += 1;
        if self.count > MAX_ROWS {
            return Err(RowsError::TooManyRows);
        }
        Ok(())
    }
}

impl<'de> Visitor<'de> for &mut RowReader {
    type Value = Vec<Row>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of rows")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Vec<Row>, A::Error> {
        let mut rows = Vec::new();
        while let Some(row) = elements.next_element_seed(Row::default())? {
            self.count_row().map_err(de::Error::custom)?;
            rows.push(row);
        }
        Ok(rows)
    }
}

impl<'de> DeserializeSeed<'de> for Row {
    type Value = Row;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Row, D::Error> {
        deserializer.deserialize_map(self)
    }
}

impl<'de> Visitor<'de> for Row {
    type Value = Row;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a row")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut columns: A) -> Result<Row, A::Error> {
        while let Some(name) = columns.next_key::<String>()? {
            match COLUMNS.into_iter().find(|known| *known == name) {
                Some(name) => self.set(name, columns.next_value::<Scalar>()?.0),
                None => drop(columns.next_value::<IgnoredAny>()?),
            }
        }
        Ok(self)
    }
}

/// A value that is neither an array nor an object.
struct Scalar(Value);

impl<'de> Deserialize<'de> for Scalar {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Scalar, D::Error> {
        let text = <&serde_json::value::RawValue>::deserialize(deserializer)?.get();
        if text.starts_with(['[', '{']) {
            return Err(de::Error::custom("a column has an array or an object"));
        }
        serde_json::from_str(text).map(Scalar).map_err(de::Error::custom)
    }
}
