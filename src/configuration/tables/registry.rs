//! The tables that a program knows, and the reader of their old forms. Both are passed in, so this module names no table.

use std::collections::BTreeSet;
use std::fmt;

use grapevine_dns::zone::{Name, Record, RecordKey, Zone};
use grapevine_replication::MetazoneRows;

use super::cell::{Author, Cell, envelope_key, table_at};
use super::kind::{Role, Schema};
use super::slot::{Context, Decoded, Trouble};
use crate::encryption::KeySealer;

/// See the module.
pub struct Registry {
    pub(crate) schemas: &'static [Schema],
    pub(crate) old_forms: &'static dyn OldForms,
}

/// Translates the rows that earlier releases have stored as records. Owners are in wire form.
pub(crate) trait OldForms: Sync {
    /// The table whose old forms are at a name of the metazone.
    fn table_at(&self, owner: &[u8]) -> Option<&'static str>;
    /// The tables and keys that a record belongs to.
    fn places(&self, record: &RecordKey, sealer: &KeySealer) -> Vec<(&'static str, String)>;
    /// Whether a record is plain, or a cluster key decrypts it.
    fn is_readable(&self, record: &RecordKey, sealer: &KeySealer) -> bool;
    /// The cells that the records of one key stand for.
    fn cells(&self, schema: &Schema, records: &[&RecordKey], context: Context<'_>) -> Vec<Cell>;
    /// Whether all rows of a table have the empty instance in their old form, although they have others as cells.
    fn lacks_instances(&self, schema: &Schema) -> bool;
    /// The record encrypted with the present cluster key, if it has a secret and is not.
    fn resealed(&self, record: &RecordKey, sealer: &KeySealer) -> Option<(Trouble, RecordKey)>;
    /// The author of a record.
    fn author_of(&self, record: &RecordKey, context: Context<'_>) -> Author;
    /// The records of authors to remove and to add, together with these removed and added records.
    fn author_records(
        &self,
        records: [&BTreeSet<RecordKey>; 2],
        author: &dyn Fn(&RecordKey) -> Author,
        context: Context<'_>,
    ) -> (Vec<RecordKey>, Vec<RecordKey>);
    /// Whether a name of the metazone has the author of a record.
    fn has_author(&self, owner: &[u8]) -> bool;
    /// The records whose authors are at these names.
    fn with_authors_at(&self, metazone: &Zone, owners: &BTreeSet<Name>) -> Vec<RecordKey>;
    /// If a row was copied from the zone `rpz`, the cell that replaces it when an undo moves it back.
    fn return_marker(&self, schema: &Schema, key: &str, row: &Decoded<'_>) -> Option<RecordKey>;
    /// Whether a key has that marker, and other cells.
    fn has_late_cells(&self, row: &Decoded<'_>) -> bool;
}

impl Registry {
    /// The schema of a table, unless only a later release knows it.
    pub(crate) fn named(&self, table: &str) -> Option<&'static Schema> {
        self.schemas.iter().find(|schema| schema.table == table)
    }

    /// The schemas of the tables that users manage row by row.
    pub fn listed(&self) -> impl Iterator<Item = &'static Schema> + use<> {
        self.schemas.iter().filter(|schema| schema.role.is_configuration())
    }

    /// The tables and keys that a record of the metazone belongs to.
    pub(super) fn places(&self, record: &RecordKey, sealer: &KeySealer) -> Vec<(&'static Schema, String)> {
        match table_at(record.owner.as_wire()) {
            Some(table) => self.named(table).zip(envelope_key(record)).into_iter().collect(),
            None => {
                let places = self.old_forms.places(record, sealer).into_iter();
                places.filter_map(|(table, key)| Some((self.named(table)?, key))).collect()
            }
        }
    }
}

impl fmt::Debug for Registry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.schemas.iter().map(|schema| schema.table)).finish()
    }
}

impl MetazoneRows for Registry {
    fn is_logged(&self, owner: &[u8]) -> bool {
        let table = table_at(owner).or_else(|| self.old_forms.table_at(owner));
        table.is_some_and(|table| self.named(table).is_none_or(|schema| schema.role != Role::Internal))
    }

    fn is_policy_cell(&self, owner: &[u8]) -> bool {
        table_at(owner).and_then(|table| self.named(table)).is_some_and(Schema::is_policy)
    }

    fn row_counts(&self, removed: &[Record], added: &[Record]) -> [u64; 2] {
        let no_keys = KeySealer::default();
        let row = |record: &Record| {
            let Some(table) = table_at(record.owner.as_wire()) else {
                return Some((record.owner.to_string(), record.rdata.as_wire().to_vec()));
            };
            let record = record.key();
            let is_tombstone = Cell::decode(&record, &no_keys).is_ok_and(|cell| cell.value.is_none());
            let is_log = self.named(table).is_some_and(|schema| schema.is_log);
            Some((table.to_owned(), envelope_key(&record).filter(|_| !is_tombstone && !is_log)?.into_bytes()))
        };
        [removed, added].map(|records| records.iter().filter_map(row).collect::<BTreeSet<_>>().len() as u64)
    }
}
