//! Connects the mechanism of the tables to the readers of their old forms.

use std::collections::BTreeSet;

use grapevine_dns::zone::{Name, RecordKey, Zone};

use super::metazone::{self, Form};
use super::policy;
use crate::encryption::KeySealer;
use crate::tables::cell::Cell;
use crate::tables::slot::{Context, Decoded};
use crate::tables::{Author, OldForms, Schema, Trouble};

/// The records of the metazone and of the zone `rpz` that stand for rows.
pub(crate) struct OldRecords;

impl OldForms for OldRecords {
    fn table_at(&self, owner: &[u8]) -> Option<&'static str> {
        Form::at(owner).map(|form| form.table)
    }

    fn places(&self, record: &RecordKey, sealer: &KeySealer) -> Vec<(&'static str, String)> {
        metazone::places(record, sealer)
    }

    fn is_readable(&self, record: &RecordKey, sealer: &KeySealer) -> bool {
        metazone::plain(record, sealer).is_some()
    }

    fn cells(&self, schema: &Schema, records: &[&RecordKey], context: Context<'_>) -> Vec<Cell> {
        metazone::cells(schema, records, context)
    }

    fn lacks_instances(&self, schema: &Schema) -> bool {
        metazone::lacks_instances(schema)
    }

    fn resealed(&self, record: &RecordKey, sealer: &KeySealer) -> Option<(Trouble, RecordKey)> {
        metazone::resealed(record, sealer)
    }

    fn author_of(&self, record: &RecordKey, context: Context<'_>) -> Author {
        metazone::author_of(record, context)
    }

    fn author_records(
        &self,
        [removed, added]: [&BTreeSet<RecordKey>; 2],
        author: &dyn Fn(&RecordKey) -> Author,
        context: Context<'_>,
    ) -> (Vec<RecordKey>, Vec<RecordKey>) {
        metazone::author_notes(removed, added, author, context)
    }

    fn has_author(&self, owner: &[u8]) -> bool {
        metazone::is_author_note(owner)
    }

    fn with_authors_at(&self, metazone: &Zone, owners: &BTreeSet<Name>) -> Vec<RecordKey> {
        metazone::with_notes(metazone, owners)
    }

    fn return_marker(&self, schema: &Schema, key: &str, row: &Decoded<'_>) -> Option<RecordKey> {
        policy::is_moved(schema, row).then(|| policy::marker(schema, key))
    }

    fn has_late_cells(&self, row: &Decoded<'_>) -> bool {
        policy::has_late_cells(row)
    }
}
