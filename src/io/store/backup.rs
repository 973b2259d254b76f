//! Backups: the whole content of a store at one moment, in one file that can be checked for damage.
//!
//! A backup is a stream of blocks: a head, all rows of all tables, and a hash over everything. It is written from a
//! snapshot of the database, so edits continue in the meantime. Restoring it makes a new store with the same zones but
//! with a new actor, because the old actor's numbers may have been used since.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, BufReader, Read, Write};
use std::path::{Path, PathBuf};

use grapevine_configuration::registry;
use grapevine_dns::codec;
use grapevine_dns::zone::Name;
use grapevine_replication::STORE_FORMAT;
use grapevine_replication::{Facts, Replica};
use redb::backends::{FileBackend, InMemoryBackend};
use redb::{Builder, Database, ReadTransaction, ReadableDatabase, ReadableTable, WriteTransaction};
use serde::{Deserialize, Serialize};

use super::rows::{FILE_BASELINES, META, META_FACTS, META_HOME, RowKey, TABLES, transact};
use super::{StoreError, database, home, load, migrate};
use crate::private_file;

/// The first bytes of a backup. The digit rises when an older version could misread the rest.
const MAGIC: &[u8] = b"grapevine backup 1\n";
/// The most bytes of one block. It is larger than any chunk of a zone's state.
const MAX_BLOCK: usize = 256 << 20;
/// The length of the hash at the end.
const HASH: usize = 32;

/// Information about a backup.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BackupHead {
    /// The time at which it was taken, in milliseconds since 1970.
    pub taken_ms: u64,
    /// The name of the node; empty if it did not run.
    pub node: String,
    /// The name of its cluster; empty if the node did not run.
    pub cluster: String,
    /// The format of the rows.
    format: u32,
}

impl BackupHead {
    /// A backup of this node, taken now.
    pub fn new(taken_ms: u64, node: &str, cluster: &str) -> BackupHead {
        BackupHead { taken_ms, node: node.to_owned(), cluster: cluster.to_owned(), format: STORE_FORMAT }
    }
}

/// A zone in a backup.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct BackupZone {
    /// Its origin.
    pub origin: Name,
    /// Its serial.
    pub serial: u32,
    /// The number of records that it serves, including the SOA.
    pub records: usize,
}

/// The reason why a backup was not made or not restored.
#[derive(Debug, thiserror::Error)]
pub enum BackupError {
    /// The file cannot be read or written.
    #[error("cannot {action} {}: {source}", path.display())]
    File {
        /// The action that failed.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// It is not a backup.
    #[error("{} is not a backup of grapevine", path.display())]
    Foreign {
        /// The file.
        path: PathBuf,
    },
    /// It was written by a newer release.
    #[error("{} is a backup of a newer grapevine (format {found}, this binary reads {STORE_FORMAT}): upgrade this one",
        path.display())]
    Newer {
        /// The file.
        path: PathBuf,
        /// Its format.
        found: u32,
    },
    /// Bytes are missing or changed.
    #[error("the backup {} is damaged ({what}): take another one", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// The errors.
        what: String,
    },
    /// The directory to restore into is not empty.
    #[error("{} is not empty; move it away, or restore into a new directory", path.display())]
    NotEmpty {
        /// The directory.
        path: PathBuf,
    },
    /// The node has not joined or started a cluster.
    #[error("the node of {} has not received its cluster's zones yet, so the backup would be empty; use another node", path.display())]
    NoZones {
        /// The data directory.
        path: PathBuf,
    },
    /// The store could not be read.
    #[error("the store cannot be read: {0}")]
    Snapshot(Box<redb::Error>),
    /// The receiver of the backup is gone.
    #[error("the backup cannot be written: {0}")]
    Output(#[from] io::Error),
    /// The new store could not be made.
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn snapshot_error(error: impl Into<redb::Error>) -> BackupError {
    BackupError::Snapshot(Box::new(error.into()))
}

/// The content of the store at one moment. Later writes do not change it.
pub struct StoreSnapshot {
    transaction: ReadTransaction,
    /// The format of the rows.
    format: u32,
    /// The database and its lock, if nobody else keeps it open.
    _store: Option<(Database, File)>,
}

impl StoreSnapshot {
    pub(super) fn of(database: &Database) -> Result<StoreSnapshot, BackupError> {
        let transaction = database.begin_read().map_err(snapshot_error)?;
        Ok(StoreSnapshot { transaction, format: STORE_FORMAT, _store: None })
    }

    /// Takes a snapshot of a store that no process has open. The store of an earlier release stays in its format, so
    /// that a backup before an upgrade does not begin the upgrade.
    pub fn of_directory(data_dir: &Path) -> Result<StoreSnapshot, BackupError> {
        let missing = |source| BackupError::File { action: "read", path: data_dir.to_owned(), source };
        let path = data_dir.join(database::FILE);
        // A missing store must not be created.
        fs::metadata(&path).map_err(missing)?;
        let claim = home::claim(data_dir)?;
        let (database, format) = database::open_existing(&path, &database::open_file)?;
        let saved = load::load(&path, &database)?;
        if !saved.facts.initialised && saved.zones.is_empty() {
            return Err(BackupError::NoZones { path: data_dir.to_owned() });
        }
        let snapshot = StoreSnapshot::of(&database)?;
        Ok(StoreSnapshot { format, _store: Some((database, claim)), ..snapshot })
    }

    /// Writes the backup, block by block.
    pub fn write(&self, head: &BackupHead, out: &mut dyn Write) -> Result<(), BackupError> {
        let mut hasher = blake3::Hasher::new();
        let mut put = |bytes: &[u8]| {
            hasher.update(bytes);
            out.write_all(bytes)
        };
        put(MAGIC)?;
        let mut block = |bytes: &[u8]| put(&(bytes.len() as u32).to_be_bytes()).and_then(|()| put(bytes));
        block(&codec::encode(&BackupHead { format: self.format, ..head.clone() }))?;
        for (tag, table) in (0..).zip(TABLES) {
            for row in table.read(&self.transaction).map_err(snapshot_error)?.into_iter().flatten() {
                let (key, value) = row.map_err(snapshot_error)?;
                block(&codec::encode(&Row { tag, key, value }))?;
            }
        }
        // An empty block ends the rows.
        block(b"")?;
        out.write_all(hasher.finalize().as_bytes())?;
        Ok(out.flush()?)
    }
}

/// One row of one table.
#[derive(Serialize, Deserialize)]
struct Row {
    tag: u8,
    #[serde(with = "serde_bytes")]
    key: Vec<u8>,
    #[serde(with = "serde_bytes")]
    value: Vec<u8>,
}

/// A backup that was read and is complete.
#[derive(Debug)]
pub struct Backup {
    path: PathBuf,
    /// Its head.
    pub head: BackupHead,
    /// Its zones, by origin.
    pub zones: Vec<BackupZone>,
}

impl Backup {
    /// Reads a whole backup and checks all its bytes.
    pub fn read(path: &Path) -> Result<Backup, BackupError> {
        let damaged = |what: String| BackupError::Damaged { path: path.to_owned(), what };
        let database = Builder::new().create_with_backend(InMemoryBackend::new()).map_err(snapshot_error)?;
        let head = fill(path, &database)?;
        if head.format != STORE_FORMAT {
            migrate::convert(path, &database, head.format)?;
        }
        let saved = load::load(path, &database).map_err(|error| damaged(error.to_string()))?;
        let (replica, alarms) = Replica::load(saved, &registry::TABLES);
        if let Some(alarm) = alarms.into_iter().next() {
            return Err(damaged(alarm));
        }
        let zones = replica.metazone().origins().filter_map(|(origin, _)| {
            let zone = replica.serving(origin)?;
            let (serial, records) = (zone.state().soa().serial, zone.snapshot().unpacked_count());
            Some(BackupZone { origin: origin.clone(), serial, records })
        });
        let zones = zones.collect();
        Ok(Backup { path: path.to_owned(), head, zones })
    }

    /// Makes a store from it in a directory that is new or empty. The store has no actor, and knows no members except
    /// those that its node is told to join. It has the format of the backup, and is converted when its node starts.
    pub fn restore(&self, data_dir: &Path) -> Result<(), BackupError> {
        let failed = |action, source| BackupError::File { action, path: data_dir.to_owned(), source };
        let unfinished = data_dir.join(database::FILE).with_extension("new");
        // An attempt that failed or was interrupted leaves these files. A link is none of them.
        let leftovers = [unfinished.clone(), data_dir.join(home::LOCK_FILE)];
        let is_leftover =
            |it: &fs::DirEntry| leftovers.contains(&it.path()) && it.file_type().is_ok_and(|it| it.is_file());
        // The root of a new ext4 volume has this directory.
        let is_ignored = |it: fs::DirEntry| is_leftover(&it) || it.file_name() == "lost+found";
        match fs::read_dir(data_dir).map(|mut entries| entries.all(|entry| entry.is_ok_and(is_ignored))) {
            Ok(true) => {}
            Ok(false) => return Err(BackupError::NotEmpty { path: data_dir.to_owned() }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(failed("read", error)),
        }
        let _claim = home::claim(data_dir)?;
        let made = (|| -> Result<(), BackupError> {
            let file = private_file::create(&unfinished).map_err(|error| failed("write to", error))?;
            let database = Builder::new().create_with_backend(FileBackend::new(file)).map_err(snapshot_error)?;
            fill(&self.path, &database)?;
            transact(&database, renew).map_err(snapshot_error)?;
            database.close().map_err(snapshot_error)?;
            fs::rename(&unfinished, data_dir.join(database::FILE)).map_err(|error| failed("write to", error))?;
            home::sync_directory(data_dir).map_err(|error| failed("write to", error))
        })();
        if made.is_err() {
            // The next attempt would replace an unfinished file anyway.
            let _ = fs::remove_file(&unfinished);
        }
        made
    }
}

/// Removes from a restored store the facts that belong to the old node only.
fn renew(transaction: &WriteTransaction) -> Result<(), redb::Error> {
    let mut meta = transaction.open_table(META)?;
    let facts: Option<Facts> = meta.get(META_FACTS)?.and_then(|row| RowKey::Facts.decode(row.value()).ok());
    let facts = Facts { actor: None, peers: Vec::new(), ..facts.unwrap_or_default() };
    meta.insert(META_FACTS, RowKey::Facts.with_checksum(&codec::encode(&facts)).as_slice())?;
    meta.remove(META_HOME)?;
    // The zone files are elsewhere now, or gone.
    transaction.delete_table(FILE_BASELINES)?;
    Ok(())
}

/// Reads a backup into an empty database, in one transaction.
fn fill(path: &Path, database: &Database) -> Result<BackupHead, BackupError> {
    let file =
        File::open(path).map_err(|source| BackupError::File { action: "read", path: path.to_owned(), source })?;
    let mut blocks = BlockReader { path, input: BufReader::new(file), hasher: blake3::Hasher::new() };
    let mut magic = [0; MAGIC.len()];
    if blocks.fill(&mut magic).is_err() || magic != MAGIC {
        return Err(BackupError::Foreign { path: path.to_owned() });
    }
    let head = blocks.block()?.ok_or_else(|| blocks.damaged("it ends at once"))?;
    let head: BackupHead = codec::decode(&head).map_err(|_| BackupError::Foreign { path: path.to_owned() })?;
    if head.format > STORE_FORMAT {
        return Err(BackupError::Newer { path: path.to_owned(), found: head.format });
    }
    let encoded = std::iter::from_fn(|| blocks.block().transpose()).collect::<Result<Vec<_>, _>>()?;
    // Decoding trusts the lengths in a row, so the hash is verified first.
    blocks.prove()?;
    let mut rows: BTreeMap<u8, Vec<_>> = BTreeMap::new();
    for block in encoded {
        let Row { tag, key, value } = codec::decode_own(&block).map_err(|error| blocks.damaged(&error.to_string()))?;
        rows.entry(tag).or_default().push((key, value));
    }
    let write = |transaction: &WriteTransaction| {
        for (tag, table) in (0..).zip(TABLES) {
            table.write(transaction, Box::new(rows.remove(&tag).into_iter().flatten().map(Ok)))?;
        }
        Ok(())
    };
    transact(database, write).map_err(|error| blocks.damaged(&error.to_string()))?;
    database::read_format(path, database)?;
    Ok(head)
}

struct BlockReader<'p> {
    path: &'p Path,
    input: BufReader<File>,
    hasher: blake3::Hasher,
}

impl BlockReader<'_> {
    fn damaged(&self, what: &str) -> BackupError {
        BackupError::Damaged { path: self.path.to_owned(), what: what.to_owned() }
    }

    fn fill(&mut self, bytes: &mut [u8]) -> Result<(), BackupError> {
        self.input.read_exact(bytes).map_err(|error| match error.kind() {
            io::ErrorKind::UnexpectedEof => self.damaged("it is cut short"),
            _ => BackupError::File { action: "read", path: self.path.to_owned(), source: error },
        })?;
        self.hasher.update(bytes);
        Ok(())
    }

    fn block(&mut self) -> Result<Option<Vec<u8>>, BackupError> {
        let mut length = [0; 4];
        self.fill(&mut length)?;
        let length = u32::from_be_bytes(length) as usize;
        if length == 0 {
            return Ok(None);
        }
        if length > MAX_BLOCK {
            return Err(self.damaged("a block is longer than any can be"));
        }
        let mut block = vec![0; length];
        self.fill(&mut block)?;
        Ok(Some(block))
    }

    /// Checks that the bytes so far are those that were written, and that the file ends here.
    fn prove(&mut self) -> Result<(), BackupError> {
        let (expected, mut found) = (self.hasher.finalize(), [0; HASH]);
        self.fill(&mut found)?;
        let more = self.input.read(&mut [0]).unwrap_or(1);
        if expected.as_bytes() != &found || more > 0 {
            return Err(self.damaged("its bytes are not those that were written"));
        }
        Ok(())
    }
}
