//! The tables of the store. Each row has a checksum that detects changed bytes.

use grapevine_dns::codec::{self, DecodeError};
use grapevine_replication::IncarnationId;
use redb::{Database, ReadOnlyTable, ReadTransaction, StorageError, TableDefinition, TableError, WriteTransaction};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// Facts about the store and the node: a few named rows. Later versions may add rows without a new format.
pub(super) const META: TableDefinition<'static, &'static str, &'static [u8]> = TableDefinition::new("grapevine");
/// Row of [`META`]: the format, a big-endian `u32`. Unsealed, so that every version can read it.
pub(super) const META_FORMAT: &str = "format";
/// Row of [`META`]: [`grapevine_replication::Facts`].
pub(super) const META_FACTS: &str = "facts";

/// Row of [`META`]: the fingerprint of this file, which distinguishes a copy from the original.
pub(super) const META_HOME: &str = "home";
/// Row of [`META`]: the `file://` sources of blocklists from before the upgrade that need no approval, as a JSON array.
pub(super) const META_LIST_FILES: &str = "list files";
/// Row of [`META`], without a value: the release that created the store validates forwarded answers by default.
pub(super) const META_VALIDATES: &str = "validates";

/// Batches by incarnation and position.
pub(super) const JOURNAL: TableDefinition<'static, (&'static [u8; 16], u64), &'static [u8]> =
    TableDefinition::new("journal");
/// [`CheckpointHead`]s by incarnation.
pub(super) const HEADS: TableDefinition<'static, &'static [u8; 16], &'static [u8]> =
    TableDefinition::new("checkpoint heads");
/// The chunks of checkpoints, by incarnation and index.
pub(super) const CHUNKS: TableDefinition<'static, (&'static [u8; 16], u64), &'static [u8]> =
    TableDefinition::new("checkpoint chunks");

/// The keys and the values of rows, as bytes.
pub(super) type RawRows = Box<dyn Iterator<Item = Result<(Vec<u8>, Vec<u8>), StorageError>>>;

/// A table of any types, for copying its rows.
pub(super) trait RawTable {
    /// Its rows. `None` if it does not exist.
    fn read(&self, transaction: &ReadTransaction) -> Result<Option<RawRows>, redb::Error>;
    /// Creates it with these rows.
    fn write(&self, transaction: &WriteTransaction, rows: RawRows) -> Result<(), redb::Error>;
}

impl<K: redb::Key + 'static, V: redb::Value + 'static> RawTable for TableDefinition<'static, K, V> {
    fn read(&self, transaction: &ReadTransaction) -> Result<Option<RawRows>, redb::Error> {
        let Some(table) = existing(transaction, *self)? else { return Ok(None) };
        Ok(Some(Box::new(table.range_owned(..)?.map(|row| {
            let (key, value) = row?;
            Ok((K::as_bytes(&key.value()).as_ref().to_vec(), V::as_bytes(&value.value()).as_ref().to_vec()))
        }))))
    }

    fn write(&self, transaction: &WriteTransaction, rows: RawRows) -> Result<(), redb::Error> {
        let mut table = transaction.open_table(*self)?;
        for row in rows {
            let (key, value) = row?;
            table.insert(K::from_bytes(&key), V::from_bytes(&value))?;
        }
        Ok(())
    }
}

/// The damage of a row. Each variant has the name of the row, from [`RowKey::describe`].
#[derive(Debug, thiserror::Error)]
pub(super) enum RowError {
    /// It fails its checksum.
    #[error("{0} fails its checksum")]
    Checksum(String),
    /// It does not exist.
    #[error("{0} is missing")]
    Missing(String),
    /// It cannot be decompressed.
    #[error("{row}: {error}")]
    Decompress { row: String, error: lz4_flex::block::DecompressError },
    /// It cannot be decoded.
    #[error("{row}: {error}")]
    Decode { row: String, error: DecodeError },
}

impl From<RowError> for redb::Error {
    fn from(error: RowError) -> redb::Error {
        redb::Error::Corrupted(error.to_string())
    }
}

/// All tables of the store. A new table must be appended here, or backups would not contain it. The index identifies a table in
/// backups and never changes.
pub(super) const TABLES: [&dyn RawTable; 10] = [
    &META,
    &JOURNAL,
    &HEADS,
    &CHUNKS,
    &HISTORY,
    &HISTORY_OF,
    &HISTORY_HEADS,
    &FILE_BASELINES,
    &HISTORY_OF_SETS,
    &HISTORY_NAME_SETS,
];

/// Opens a table. `None` if it does not exist, as before its first row or in a store of an earlier release.
pub(super) fn existing<K: redb::Key + 'static, V: redb::Value + 'static>(
    transaction: &ReadTransaction,
    table: TableDefinition<'static, K, V>,
) -> Result<Option<ReadOnlyTable<K, V>>, TableError> {
    match transaction.open_table(table) {
        Err(TableError::TableDoesNotExist(_)) => Ok(None),
        table => table.map(Some),
    }
}

/// Makes changes in one transaction, and waits until they are on disk. After an error, none of them is.
pub(super) fn transact(
    database: &Database,
    change: impl FnOnce(&WriteTransaction) -> Result<(), redb::Error>,
) -> Result<(), redb::Error> {
    let transaction = database.begin_write()?;
    change(&transaction)?;
    Ok(transaction.commit()?)
}

/// Row of [`META`]: the number of entries that the history has had, and their bytes.
pub(super) const META_HISTORY: &str = "history";
/// [`grapevine_replication::HistoryEntry`]s of all zones by number, compressed.
pub(super) const HISTORY: TableDefinition<'static, u64, &'static [u8]> = TableDefinition::new("history");
/// The numbers of a zone's entries, by its name in wire form, each with the length of its rows, or with 0 or 1 for an observation.
pub(super) const HISTORY_OF: TableDefinition<'static, (&'static [u8], u64), u64> =
    TableDefinition::new("history of zones");
/// The numbers of the entries of each change that can have several, by [`grapevine_replication::HistoryEntry::set_key`].
pub(super) const HISTORY_OF_SETS: TableDefinition<'static, ([u8; 8], u64), ()> =
    TableDefinition::new("history of sets");
/// The records of name sets that an entry has removed, by its number and an index, compressed.
pub(super) const HISTORY_NAME_SETS: TableDefinition<'static, (u64, u64), &'static [u8]> =
    TableDefinition::new("history of name sets");
/// The first entry of a zone's history, by its name in wire form.
pub(super) const HISTORY_HEADS: TableDefinition<'static, &'static [u8], &'static [u8]> =
    TableDefinition::new("history heads");

/// [`grapevine_replication::FileBaseline`]s by the zone's name in wire form.
pub(super) const FILE_BASELINES: TableDefinition<'static, &'static [u8], &'static [u8]> =
    TableDefinition::new("notes about zone files");

/// A checkpoint without its chunks.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct CheckpointHead {
    /// The number of journal entries that it contains.
    pub position: u64,
    /// The number of its chunks.
    pub chunks: u64,
}

/// The length of the checksum before each row. redb's own checksums detect a torn page. These detect a row that a disk
/// or a tool has changed or moved, and they do not depend on redb.
const CHECKSUM: usize = 8;

/// A row's identity. It is part of the checksum, so a row in the wrong place is detected like a changed one.
#[derive(Clone, Copy)]
pub(super) enum RowKey<'a> {
    Facts,
    Journal(IncarnationId, u64),
    Head(IncarnationId),
    Chunk(IncarnationId, u64),
    HistoryTotals,
    History(u64),
    HistoryHead(&'a [u8]),
    FileBaseline(&'a [u8]),
}

impl RowKey<'_> {
    /// The payload with its checksum before it.
    pub(super) fn with_checksum(self, payload: &[u8]) -> Vec<u8> {
        let mut row = Vec::with_capacity(CHECKSUM + payload.len());
        row.extend_from_slice(&self.checksum(payload));
        row.extend_from_slice(payload);
        row
    }

    /// The row of a value of about `size` bytes. A large value is not copied.
    pub(super) fn encode(self, value: &impl Serialize, size: usize) -> Vec<u8> {
        let mut row = codec::encode_after(Vec::with_capacity(size), &([0u8; CHECKSUM], value));
        let (checksum, payload) = row.split_at_mut(CHECKSUM);
        checksum.copy_from_slice(&self.checksum(payload));
        row
    }

    /// The payload of a row, or the name of the row if it has changed.
    pub(super) fn checked(self, row: &[u8]) -> Result<&[u8], RowError> {
        match row.split_at_checked(CHECKSUM) {
            Some((checksum, payload)) if checksum == self.checksum(payload) => Ok(payload),
            _ => Err(RowError::Checksum(self.describe())),
        }
    }

    /// The value in a row.
    pub(super) fn decode<T: DeserializeOwned>(self, row: &[u8]) -> Result<T, RowError> {
        codec::decode_own(self.checked(row)?).map_err(|error| self.undecodable(error))
    }

    /// The error for a payload that cannot be decoded.
    pub(super) fn undecodable(self, error: DecodeError) -> RowError {
        RowError::Decode { row: self.describe(), error }
    }

    /// The name of the row for display.
    pub(super) fn describe(self) -> String {
        match self {
            RowKey::Facts => "the row of facts".to_owned(),
            RowKey::Journal(incarnation, position) => format!("journal entry {position} of zone {incarnation}"),
            RowKey::Head(incarnation) => format!("the checkpoint of zone {incarnation}"),
            RowKey::Chunk(incarnation, index) => format!("chunk {index} of the checkpoint of zone {incarnation}"),
            RowKey::HistoryTotals => "the row of the history's totals".to_owned(),
            RowKey::History(number) => format!("entry {number} of the history"),
            RowKey::HistoryHead(_) => "a row that tells how far a history reaches".to_owned(),
            RowKey::FileBaseline(_) => "a note about a zone file".to_owned(),
        }
    }

    fn checksum(self, payload: &[u8]) -> [u8; CHECKSUM] {
        let (table, incarnation, index) = match self {
            RowKey::Facts => (0u8, IncarnationId([0; 16]), 0),
            RowKey::Journal(incarnation, position) => (1, incarnation, position),
            RowKey::Head(incarnation) => (2, incarnation, 0),
            RowKey::Chunk(incarnation, index) => (3, incarnation, index),
            RowKey::HistoryTotals => (4, IncarnationId([0; 16]), 0),
            RowKey::History(number) => (5, IncarnationId([0; 16]), number),
            RowKey::HistoryHead(_) => (6, IncarnationId([0; 16]), 0),
            RowKey::FileBaseline(_) => (7, IncarnationId([0; 16]), 0),
        };
        let name = if let RowKey::HistoryHead(name) | RowKey::FileBaseline(name) = self { name } else { &[] };
        let mut hasher = blake3::Hasher::new();
        hasher.update(&[table]).update(&incarnation.0).update(&index.to_be_bytes()).update(name).update(payload);
        *hasher.finalize().as_bytes().first_chunk().expect("32 bytes have 8")
    }
}
