//! Everything that is stored under one key of a table, and the typed rows that it stands for.

use std::any::Any;
use std::collections::{BTreeSet, HashSet};
use std::ops::Deref;
use std::sync::Arc;

use grapevine_dns::codec;
use grapevine_dns::zone::{RecordKey, Zone};
use serde::{Deserialize, Serialize};

use super::cell::{Author, Cell, Unreadable, is_cell, is_sealed};
use super::kind::{AnyRow, Kind, Role, Schema, Secrecy};
use super::merge::{Image, Overruled, Registers};
use super::registry::OldForms;
use crate::encryption::KeySealer;

/// A row with its origin.
#[derive(Debug)]
pub struct Row<'t, K> {
    /// The row.
    pub value: &'t K,
    /// The author of its latest change. Old forms may have none.
    pub author: Option<&'t Author>,
    /// The concurrent values that do not apply.
    pub overruled: &'t [Overruled],
}

impl<K> Deref for Row<'_, K> {
    type Target = K;

    fn deref(&self) -> &K {
        self.value
    }
}

/// Identifies one token, user, TSIG key or rule from its creation to its removal. If it is created again, it has another id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct CredentialId(pub [u8; 16]);

/// A state of a key that needs attention.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Trouble {
    /// Concurrent changes disagree.
    Conflict,
    /// Concurrent changes have merged into an invalid row, which does not apply.
    Invalid,
    /// A row is from a later release, and does not apply.
    Later,
    /// It has changes that were concurrent with its conversion into records of the zone `rpz`.
    Late,
    /// No cluster key decrypts a part of it.
    Locked,
    /// A part of it is encrypted with a former cluster key.
    OldKey,
    /// A URL with a secret is not encrypted.
    Unsealed,
}

pub(super) struct StoredRow {
    pub(super) value: Arc<dyn AnyRow>,
    pub(super) author: Author,
    pub(super) overruled: Vec<Overruled>,
    /// Identifies this version of a credential.
    pub(super) credential: Option<CredentialId>,
}

impl StoredRow {
    pub(super) fn typed<K: Kind>(&self) -> Option<Row<'_, K>> {
        let value = (&*self.value as &dyn Any).downcast_ref()?;
        Some(Row { value, author: Some(&self.author).filter(|author| author.at_ms > 0), overruled: &self.overruled })
    }
}

/// The records of a key, decoded.
#[derive(Default)]
pub(crate) struct Decoded<'r> {
    /// The cells, each with its record. Those that are translated from old forms have none.
    pub(crate) cells: Vec<(Cell, Option<&'r RecordKey>)>,
    /// The records in old forms that can be decrypted.
    pub(super) old: Vec<&'r RecordKey>,
    pub(super) unreadable: Vec<(Unreadable, &'r RecordKey)>,
}

/// The context for decoding records.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(super) old_forms: &'static dyn OldForms,
    pub(crate) sealer: &'a KeySealer,
    /// Has the authors of old forms.
    pub(crate) metazone: Option<&'a Zone>,
}

impl<'r> Decoded<'r> {
    pub(crate) fn new(schema: &Schema, records: impl IntoIterator<Item = &'r RecordKey>, context: Context<'_>) -> Self {
        let mut decoded = Decoded::default();
        for record in records {
            match is_cell(record).then(|| Cell::decode(record, context.sealer)) {
                Some(Ok(cell)) => decoded.cells.push((cell, Some(record))),
                Some(Err(why)) => decoded.unreadable.push((why, record)),
                None if context.old_forms.is_readable(record, context.sealer) => decoded.old.push(record),
                None => decoded.unreadable.push((Unreadable::Locked, record)),
            }
        }
        decoded
            .cells
            .extend(context.old_forms.cells(schema, &decoded.old, context).into_iter().map(|cell| (cell, None)));
        decoded
    }

    pub(super) fn registers<'c>(&'c self, schema: &'c Schema) -> Registers<'c> {
        Registers::new(schema, self.cells.iter().map(|(cell, _)| cell))
    }

    pub(super) fn has(&self, why: Unreadable) -> bool {
        self.unreadable.iter().any(|(own, _)| *own == why)
    }

    /// The rows, and `None` for each that this release cannot read.
    pub(crate) fn images(&self, schema: &Schema) -> Vec<Option<Image>> {
        if self.has(Unreadable::Later) { vec![None] } else { self.registers(schema).rows() }
    }

    /// The tombstones that hide nothing at present, each with its time.
    pub(super) fn tombstones(&self) -> impl Iterator<Item = (u64, &'r RecordKey)> {
        let is_tombstone = |(cell, _): &&(Cell, _)| cell.value.is_none();
        let (tombstones, values): (Vec<_>, Vec<_>) = self.cells.iter().partition(is_tombstone);
        let mut registers = HashSet::<_>::from_iter(tombstones.iter().map(|(cell, _)| &cell.register));
        for (cell, _) in values {
            registers.remove(&cell.register);
        }
        let unused = tombstones.into_iter().filter(move |(cell, _)| registers.contains(&cell.register));
        unused.filter_map(|(cell, record)| Some((cell.author.at_ms, (*record)?)))
    }
}

/// See the module.
pub(super) struct Slot {
    pub(super) records: BTreeSet<RecordKey>,
    pub(super) rows: Vec<StoredRow>,
    pub(super) troubles: BTreeSet<Trouble>,
    /// The time of its oldest tombstone that may expire.
    pub(super) oldest_tombstone_ms: Option<u64>,
}

impl Slot {
    pub(crate) fn new(schema: &Schema, key: &str, records: BTreeSet<RecordKey>, context: Context<'_>) -> Slot {
        let decoded = Decoded::new(schema, &records, context);
        let (mut rows, mut troubles) = (Vec::new(), sealing_troubles(schema, key, &decoded, context));
        let images = decoded.images(schema);
        if images.is_empty() && context.old_forms.has_late_cells(&decoded) {
            troubles.insert(Trouble::Late);
        }
        for image in images {
            match image.and_then(|image| Some(((schema.read)(&image.fields)?, image))) {
                None if decoded.has(Unreadable::Locked) => {}
                None => drop(troubles.insert(Trouble::Later)),
                Some((value, _)) if value.check().is_err() => drop(troubles.insert(Trouble::Invalid)),
                Some((value, image)) => {
                    let credential = (schema.role == Role::Credential).then(|| credential_id(schema, &image));
                    rows.push(StoredRow { value, author: image.author, overruled: image.overruled, credential });
                }
            }
        }
        if schema.has_conflicts && (rows.len() > 1 || rows.iter().any(|row| !row.overruled.is_empty())) {
            troubles.insert(Trouble::Conflict);
        }
        let oldest_tombstone_ms = decoded.tombstones().map(|(at_ms, _)| at_ms).min();
        Slot { rows, troubles, oldest_tombstone_ms, records }
    }
}

fn sealing_troubles(schema: &Schema, key: &str, decoded: &Decoded<'_>, context: Context<'_>) -> BTreeSet<Trouble> {
    let Context { old_forms, sealer, .. } = context;
    let of_cell = |(cell, record): &(Cell, Option<&RecordKey>)| {
        let record = record.filter(|_| cell.secrecy(schema) != Secrecy::Plain)?;
        if !is_sealed(record) {
            return Some(Trouble::Unsealed);
        }
        (cell.encode(schema, key, Some(sealer)).as_ref() != Some(record)).then_some(Trouble::OldKey)
    };
    let of_old = decoded.old.iter().filter_map(|record| Some(old_forms.resealed(record, sealer)?.0));
    let locked = decoded.has(Unreadable::Locked).then_some(Trouble::Locked);
    decoded.cells.iter().filter_map(of_cell).chain(of_old).chain(locked).collect()
}

/// It includes the time of the last change, so a credential that is restored or added again is not revoked.
fn credential_id(schema: &Schema, image: &Image) -> CredentialId {
    let fields = serde_json::Value::Object(image.fields.clone()).to_string();
    let material = codec::encode(&(schema.table, image.author.at_ms, fields));
    let hash = blake3::derive_key("grapevine 2026 id of a credential", &material);
    CredentialId(*hash.first_chunk().expect("32 bytes have 16"))
}
