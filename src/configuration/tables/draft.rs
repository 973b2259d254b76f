//! A series of changes of rows, each checked against the result of those before it. They become one edit of the metazone.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use grapevine_dns::zone::{Change, Record, RecordKey};
use serde_json::Value;

use super::cell::{Author, Cell, Unreadable, is_sealed};
use super::kind::{Fields, InvalidRow, Kind, Secrecy, from_fields, to_fields};
use super::merge::Image;
use super::slot::{CredentialId, Decoded, Trouble};
use super::slot_edit::SlotEdit;
use super::store::{RowId, Tables};
use super::undo::RowDelta;

/// The most bytes of a stored cell, which is rdata.
const MAX_CELL: usize = 65_000;

/// Why a row cannot be changed. The draft must be dropped.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum TableError {
    /// The key is in use.
    #[error("there is a {0} already")]
    Exists(RowId),
    /// The key is not in use.
    #[error("there is no {0}")]
    Missing(RowId),
    /// The row is invalid.
    #[error(transparent)]
    Invalid(InvalidRow),
    /// One value is too long.
    #[error("a value of {0} is longer than {MAX_CELL} bytes")]
    TooLong(RowId),
    /// The row has a secret, and the cluster has no key.
    #[error("the cluster has no key to seal it with")]
    NoKey,
    /// A later release has written the row.
    #[error("{0} was written by a later release; change it on an upgraded node")]
    Later(RowId),
    /// An undo does not find the row as the change left it.
    #[error("{0} has changed since; undo the later change first")]
    ChangedSince(RowId),
    /// An undo would restore a conflict, or a state that another change has replaced.
    #[error("{0} has had other changes that this undo would revert; add or set it again instead")]
    Ambiguous(RowId),
    /// An undo needs a secret that cannot be decrypted.
    #[error("its {0} is encrypted with a cluster key that has since been rotated; make the opposite change instead")]
    Rotated(&'static str),
    /// An undo concerns a table of a later release.
    #[error("a later release made the change; undo it on an upgraded node")]
    LaterChange,
}

/// A change of one row of any kind.
#[derive(Clone, PartialEq, Eq)]
pub struct RowChange {
    pub(super) id: RowId,
    /// The instance, if the key has none yet, and the fields. `None` removes the row.
    pub(super) row: Option<(Option<String>, Fields)>,
    /// Whether the key must be in use, or must not be.
    pub(super) exists: Option<bool>,
    /// Whether the change restores an earlier state.
    is_revert: bool,
}

impl RowChange {
    /// Adds a row whose key is not in use.
    pub fn insert<K: Kind>(row: &K) -> RowChange {
        RowChange { exists: Some(false), ..RowChange::put(row) }
    }

    /// Adds or changes a row. This resolves its conflicts.
    pub fn put<K: Kind>(row: &K) -> RowChange {
        let id = RowId::of::<K>(&row.key());
        RowChange { id, row: Some((row.instance(), to_fields(row))), exists: None, is_revert: false }
    }

    /// Changes a row that exists. Concurrent values that all apply stay, unless it has a new value for their field.
    pub fn update<K: Kind>(row: &K) -> RowChange {
        RowChange { exists: Some(true), ..RowChange::put(row) }
    }

    /// Removes a row that exists.
    pub fn remove<K: Kind>(key: &str) -> RowChange {
        RowChange { exists: Some(true), ..RowChange::discard::<K>(key) }
    }

    /// Removes a row if it exists.
    pub fn discard<K: Kind>(key: &str) -> RowChange {
        RowChange { id: RowId::of::<K>(key), row: None, exists: None, is_revert: false }
    }

    /// Restores an earlier state of a row.
    pub(super) fn revert(id: RowId, row: Option<Image>) -> RowChange {
        RowChange { id, row: row.map(|image| (Some(image.instance), image.fields)), exists: None, is_revert: true }
    }

    /// The row, if this writes one of the kind.
    pub fn written<K: Kind>(&self) -> Option<K> {
        self.row.as_ref().filter(|_| self.id.table == K::TABLE).and_then(|(_, fields)| from_fields(fields))
    }

    /// The key, if this removes a row of the kind.
    pub fn removed<K: Kind>(&self) -> Option<&str> {
        (self.id.table == K::TABLE && self.row.is_none()).then_some(&self.id.key)
    }
}

/// Without the fields, which have secrets.
impl fmt::Debug for RowChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RowChange").field("id", &self.id).finish_non_exhaustive()
    }
}

/// The tables after some changes.
#[derive(Debug)]
pub struct TableDraft {
    before: Tables,
    pub(crate) tables: Tables,
    pub(crate) author: Author,
    changed: BTreeSet<RowId>,
    delta: RowDelta,
    /// The authors of re-encrypted records in old forms.
    kept_authors: BTreeMap<RecordKey, Author>,
}

impl TableDraft {
    /// Begins with these tables.
    pub fn new(mut tables: Tables, author: Author) -> TableDraft {
        tables.hide(&BTreeSet::new());
        let (delta, changed, kept_authors) = Default::default();
        TableDraft { before: tables.clone(), tables, author, changed, delta, kept_authors }
    }

    /// The tables with the changes so far.
    pub fn tables(&self) -> &Tables {
        &self.tables
    }

    /// Makes a change. Returns its description, which is empty if the row is unchanged.
    pub fn change(&mut self, change: &RowChange) -> Result<String, TableError> {
        self.change_dropping(change, &[])
    }

    /// The same, and records the removal of these list elements even if the row lacks them, so that it wins over a concurrent
    /// addition.
    pub(crate) fn change_dropping(&mut self, change: &RowChange, dropped: &[Value]) -> Result<String, TableError> {
        let RowChange { id, row, exists, is_revert } = change;
        let (schema, tables) = (self.tables.schema(id), self.tables.clone());
        let old_forms = tables.registry.old_forms;
        let decoded = Decoded::new(schema, tables.records(id), tables.context());
        let images = decoded.images(schema);
        let is_later = tables.slot(id).is_some_and(|slot| slot.troubles.contains(&Trouble::Later));
        match (exists, row) {
            (Some(true), _) if images.is_empty() => return Err(TableError::Missing(id.clone())),
            (Some(false), _) if !images.is_empty() => return Err(TableError::Exists(id.clone())),
            (_, Some(_)) if is_later => return Err(TableError::Later(id.clone())),
            (_, None) if images.is_empty() => return Ok(String::new()),
            _ => {}
        }
        let fields = row.as_ref().map(|(_, fields)| fields);
        if let Some(row) = fields.and_then(schema.read) {
            row.check().map_err(TableError::Invalid)?;
        }
        let before = images.iter().flatten().next().map(|image| &image.fields);
        let is_settled = matches!(&images[..], [Some(image)] if image.overruled.is_empty());
        if is_settled && before == fields && !decoded.has(Unreadable::Locked) {
            return Ok(String::new());
        }
        if *is_revert
            && row.is_none()
            && let Some(marker) = old_forms.return_marker(schema, &id.key, &decoded)
        {
            // The row returns to the zone `rpz`, so a tombstone would delete concurrent changes.
            self.edit(&Vec::from_iter(tables.records(id).cloned()), &[marker]);
        } else {
            let mut edit = SlotEdit::new(schema, &decoded, &self.author);
            match row {
                Some((instance, fields)) => edit.write(instance.as_deref(), fields, dropped, *exists == Some(true)),
                None => edit.remove_all(old_forms),
            }
            let (removed, cells) = edit.finish();
            let added = cells.iter().map(|cell| self.encode(id, cell)).collect::<Result<Vec<_>, _>>()?;
            self.edit(&removed, &added);
        }
        let description = (schema.describe)(before, fields);
        Ok(if description.is_empty() && is_later { format!("{id} removed") } else { description })
    }

    fn encode(&self, id: &RowId, cell: &Cell) -> Result<RecordKey, TableError> {
        let schema = self.tables.schema(id);
        let encode = |seals: bool| cell.encode(schema, &id.key, seals.then_some(&self.tables.sealer));
        let record = match cell.secrecy(schema) {
            Secrecy::Plain => encode(false),
            Secrecy::Sealed => encode(true),
            Secrecy::SealedUrls => encode(true).or_else(|| encode(false)),
        };
        match record.ok_or(TableError::NoKey)? {
            record if record.rdata.as_wire().len() > MAX_CELL => Err(TableError::TooLong(id.clone())),
            record => Ok(record),
        }
    }

    /// Encrypts the secrets that have a former cluster key with the present one, or the URLs that are not encrypted. All nodes
    /// make the same edit.
    pub fn reseal(&mut self, trouble: Trouble) {
        let tables = self.tables.clone();
        for id in tables.with_trouble(trouble) {
            let schema = tables.schema(id);
            let decoded = Decoded::new(schema, tables.records(id), tables.context());
            let mut pairs = Vec::new();
            for (cell, old) in decoded.cells.iter().filter(|(cell, _)| cell.secrecy(schema) != Secrecy::Plain) {
                let old = old.filter(|old| is_sealed(old) == (trouble == Trouble::OldKey));
                pairs.extend(old.cloned().zip(cell.encode(schema, &id.key, Some(&tables.sealer))));
            }
            for old in decoded.old {
                if let Some((_, new)) =
                    tables.registry.old_forms.resealed(old, &tables.sealer).filter(|(own, _)| *own == trouble)
                {
                    self.kept_authors.insert(new.clone(), tables.registry.old_forms.author_of(old, tables.context()));
                    pairs.push((old.clone(), new));
                }
            }
            let (removed, added): (Vec<_>, Vec<_>) = pairs.into_iter().filter(|(old, new)| old != new).unzip();
            self.edit(&removed, &added);
        }
    }

    /// Deletes the tombstones from before a time.
    pub fn expire_tombstones(&mut self, time_ms: u64) {
        let tables = self.tables.clone();
        for id in tables.with_tombstones_before(time_ms) {
            let schema = tables.schema(id);
            let decoded = Decoded::new(schema, tables.records(id), tables.context());
            let expired = decoded.tombstones().filter(|(at_ms, _)| *at_ms < time_ms).map(|(_, record)| record.clone());
            let is_removed = decoded.old.is_empty() && decoded.images(schema).is_empty();
            let is_old = || decoded.cells.iter().all(|(cell, _)| cell.author.at_ms < time_ms);
            // Concurrent changes of a removed row go with its tombstone.
            let removed: Vec<_> =
                if is_removed && is_old() { tables.records(id).cloned().collect() } else { expired.collect() };
            self.edit(&removed, &[]);
        }
    }

    pub(crate) fn edit(&mut self, removed: &[RecordKey], added: &[RecordKey]) {
        self.changed.extend(self.tables.apply(removed, added));
        self.delta.record(removed.to_vec(), added.to_vec());
    }

    /// The credentials that the changes revoke.
    pub fn revoked(&self) -> BTreeSet<CredentialId> {
        self.before.revoked_in(&self.tables, &self.changed)
    }

    /// Whether the changes concern the blocking configuration.
    pub fn changes_policy(&self) -> bool {
        self.changed.iter().any(|id| self.tables.schema(id).is_policy())
    }

    /// The edit of the metazone.
    pub fn finish(self) -> Vec<Change> {
        let RowDelta { mut removed, mut added } = self.delta;
        let author = |record: &RecordKey| self.kept_authors.get(record).unwrap_or(&self.author).clone();
        let (old_notes, new_notes) =
            self.before.registry.old_forms.author_records([&removed, &added], &author, self.before.context());
        removed.extend(old_notes);
        added.extend(new_notes);
        let add = |RecordKey { owner, rtype, rdata }| Change::Add(Record { owner, rtype, ttl: 0, rdata });
        removed.into_iter().map(Change::Remove).chain(added.into_iter().map(add)).collect()
    }
}
