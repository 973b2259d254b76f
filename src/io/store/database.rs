//! Opens the file of the store. A new one gets its name only when it is complete, and an old one is checked before it
//! is used.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use grapevine_replication::STORE_FORMAT;
use grapevine_replication::{Facts, HistoryError, HistoryPage, HistoryQuery, StoredState, Write};
use redb::{
    Builder, CompactionMode, Database, DatabaseError, ReadableDatabase, ReadableTable, StorageError, TableHandle,
    WriteTransaction,
};
use rustix::io::Errno;
use tokio::sync::watch;
use tokio::time::Instant;

use super::room::{self, Refusal};
use super::rows::{CHUNKS, HEADS, JOURNAL, META, META_FORMAT, META_LIST_FILES, META_VALIDATES, TABLES, transact};
use super::{BackupError, Retention, StoreError, StoreSnapshot, commit, history, home, load, migrate};
use crate::expiry_clock::ExpiryClock;
use crate::host::wall_ms;
use crate::private_file;

/// The file in the data directory.
pub(super) const FILE: &str = "grapevine.redb";

/// Memory for redb's page cache. The replica keeps the state in memory, so the store is rarely read; this is enough for
/// the upper levels of its trees.
pub(super) const CACHE_BYTES: usize = 4 << 20;

/// Opens a database file, and verifies every page first if asked to. Tests replace it with a failing disk.
pub(super) type Opener = dyn Fn(&Path, Verify) -> Result<Database, DatabaseError> + Send;

/// Whether to verify every page of a database before it is used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verify {
    /// At start: the file may have changed since it was closed.
    All,
    /// After a failed write: this process had the file open all the time.
    Nothing,
}

/// The journal and the state of a node on disk. A data directory belongs to one process at a time.
pub struct Store {
    path: PathBuf,
    /// The device and the number of the file.
    file_id: (u64, u64),
    /// The last write that did not fit on the disk, until one succeeds.
    refusal: Option<Refusal>,
    /// `None` after a failed write: redb then needs the file to be closed, and the next commit opens it again.
    database: Option<Database>,
    opener: Box<Opener>,
    retention: Retention,
    oldest: Option<history::OldestEntry>,
    clock: ExpiryClock,
    /// The facts that are on disk.
    facts: watch::Sender<Facts>,
    /// Kept open for its lock.
    claim: File,
}

impl Store {
    /// Opens the store in a data directory and reads its whole content. Creates both if they are missing.
    pub fn open(data_dir: &Path) -> Result<(Store, StoredState), StoreError> {
        Store::open_with(data_dir, Box::new(open_file))
    }

    /// The file of the store in a data directory.
    pub fn path_in(data_dir: &Path) -> PathBuf {
        data_dir.join(FILE)
    }

    pub(super) fn open_with(data_dir: &Path, opener: Box<Opener>) -> Result<(Store, StoredState), StoreError> {
        let claim = home::retry(|| home::claim(data_dir))?;
        let path = data_dir.join(FILE);
        if let Err(error) = fs::metadata(&path) {
            match error.kind() {
                io::ErrorKind::NotFound => create(data_dir, &path, make_tables)?,
                _ => return Err(StoreError::directory("read", &path)(error)),
            }
        }
        let (database, format) = open_existing(&path, &opener)?;
        if format != STORE_FORMAT {
            migrate::convert(&path, &database, format)?;
            tracing::info!(
                file = %path.display(), from = format, to = STORE_FORMAT,
                "the store of an earlier release was converted; that release cannot read it any more"
            );
        }
        let mut saved = load::load(&path, &database)?;
        if home::is_copy(&path, &database)? {
            tracing::warn!(
                directory = %data_dir.display(),
                "this data directory is a copy, or was moved from elsewhere: this node continues as a new actor, so \
                 that no edit of it is taken for one of the original"
            );
            saved.facts.actor = None;
        }
        home::remember(&path, &database, Some(&saved.facts))?;
        let file_id = home::file_id(&path).map_err(StoreError::directory("read", &path))?;
        let store = Store {
            path,
            file_id,
            refusal: None,
            database: Some(database),
            opener,
            retention: Retention::default(),
            oldest: None,
            clock: ExpiryClock::new(0, wall_ms(), Instant::now()),
            facts: watch::Sender::new(saved.facts.clone()),
            claim,
        };
        Ok((store, saved))
    }

    /// Writes all groups, in order, in one transaction. After `Ok` all of them are on disk, after an error none is.
    /// After a failure, as on a full disk, the store can be used again once the cause is gone.
    pub fn commit(&mut self, groups: &[&[Write]]) -> Result<(), StoreError> {
        let bytes = room::bytes(groups);
        if self.refusal.is_some_and(|refusal| refusal.is_repeated_by(bytes, self.data_dir())) {
            let source = Box::new(redb::Error::Io(Errno::NOSPC.into()));
            return Err(StoreError::Write { path: self.path.clone(), source });
        }
        self.keep_place()?;
        let database = self.take_database()?;
        let length = self.file_length();
        let retention = self.present_retention();
        let apply = |transaction: &WriteTransaction| commit::apply(transaction, groups, retention, &mut self.oldest);
        let failure = match transact(&database, apply) {
            Ok(()) => {
                self.database = Some(database);
                self.refusal = self.refusal.and_then(|refusal| refusal.after_success(bytes));
                for write in groups.iter().copied().flatten() {
                    if let Write::Facts(facts) = write {
                        self.facts.send_replace(facts.clone());
                    }
                }
                return Ok(());
            }
            Err(failure) => failure,
        };
        // The entries that the transaction has removed are back.
        self.oldest = None;
        drop(database);
        if self.file_length() > length {
            self.release_space();
        }
        self.refusal = is_full(&failure).then(|| Refusal::of(bytes, self.data_dir()));
        Err(StoreError::Write { path: self.path.clone(), source: Box::new(failure) })
    }

    /// The limits of the history for the next write. Entries expire by age only while the wall clock is trusted.
    fn present_retention(&mut self) -> Retention {
        let keep = Duration::from_millis(self.retention.keep_ms);
        self.clock.observe(wall_ms(), Instant::now(), keep);
        let keep_ms = if self.clock.is_settled(keep) { self.retention.keep_ms } else { u64::MAX };
        room::limit(Retention { keep_ms, ..self.retention }, self.data_dir())
    }

    /// The list of the local files of blocklists, which backups carry along. `None` in the store of an earlier release.
    pub fn list_files(&self) -> Option<Vec<u8>> {
        let meta = self.database.as_ref()?.begin_read().ok()?.open_table(META).ok()?;
        Some(meta.get(META_LIST_FILES).ok()??.value().to_vec())
    }

    /// Replaces that list.
    pub fn set_list_files(&mut self, list: &[u8]) -> Result<(), StoreError> {
        let database = self.take_database()?;
        transact(&database, |transaction| Ok(transaction.open_table(META)?.insert(META_LIST_FILES, list).map(drop)?))
            .map_err(|error| StoreError::Write { path: self.path.clone(), source: Box::new(error) })?;
        self.database = Some(database);
        Ok(())
    }

    /// The node's facts, each time that they are stored.
    pub fn facts(&self) -> watch::Receiver<Facts> {
        self.facts.subscribe()
    }

    /// Changes the limits of the history, from the next write on.
    pub fn retain(&mut self, retention: Retention) {
        self.retention = retention;
    }

    /// Reads entries of the history, the newest first, or says why that is impossible.
    pub fn history(&mut self, query: &HistoryQuery) -> Result<HistoryPage, HistoryError> {
        let database = self.take_database().map_err(|error| HistoryError::Store(error.into()))?;
        let page = history::read(&database, query).map_err(|error| HistoryError::Store(error.into()));
        self.database = Some(database);
        page
    }

    /// The present content of the store. It can be read while the store is written.
    pub fn snapshot(&mut self) -> Result<StoreSnapshot, BackupError> {
        let database = self.take_database()?;
        let snapshot = StoreSnapshot::of(&database);
        self.database = Some(database);
        snapshot
    }

    /// The open database. The caller puts it back unless a write fails.
    fn take_database(&mut self) -> Result<Database, StoreError> {
        self.database.take().map_or_else(|| self.reopen(), Ok)
    }

    fn reopen(&self) -> Result<Database, StoreError> {
        home::retry(|| (self.opener)(&self.path, Verify::Nothing).map_err(|error| explain(&self.path, error)))
    }

    fn data_dir(&self) -> &Path {
        self.path.parent().expect("the file is in the data directory")
    }

    /// Makes sure that writes go to the file that the next start will read. If the file was deleted, it is written
    /// again.
    fn keep_place(&mut self) -> Result<(), StoreError> {
        match home::file_id(&self.path) {
            Ok(id) if id == self.file_id => Ok(()),
            Ok(_) => Err(StoreError::Replaced { path: self.path.clone() }),
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.make_anew(error),
            Err(error) => Err(StoreError::directory("read", &self.path)(error)),
        }
    }

    /// Writes the whole content of the deleted file, which is still open, into a new one.
    fn make_anew(&mut self, missing: io::Error) -> Result<(), StoreError> {
        let path = self.path.clone();
        let Some(old) = &self.database else { return Err(StoreError::directory("read", &path)(missing)) };
        // If only the store's file is gone, this process still holds the lock.
        self.claim.unlock().map_err(StoreError::directory("unlock", self.data_dir()))?;
        self.claim = home::claim(self.data_dir())?;
        create(self.data_dir(), &path, |new| copy_tables(old, new))?;
        let new = self.reopen()?;
        home::remember(&path, &new, None)?;
        self.file_id = home::file_id(&path).map_err(StoreError::directory("read", &path))?;
        self.database = Some(new);
        tracing::warn!(
            directory = %self.data_dir().display(),
            "the store was deleted while this node was running; it was created again with all of this node's data"
        );
        Ok(())
    }

    /// Returns the space that a failed write has taken on a full disk. Others, such as the zone files, may need it
    /// more. If that fails too, the space stays with the file for a later write.
    fn release_space(&mut self) {
        if let Ok(mut database) = self.reopen()
            && database.compact(CompactionMode::Balanced).is_ok()
        {
            self.database = Some(database);
        }
    }

    fn file_length(&self) -> u64 {
        fs::metadata(&self.path).map_or(0, |metadata| metadata.len())
    }
}

/// Opens a store that exists, in any format that can be read, and checks it. Returns the format.
pub(super) fn open_existing(path: &Path, opener: &Opener) -> Result<(Database, u32), StoreError> {
    // redb accepts an empty file as a new database. This store never leaves an empty file.
    if fs::metadata(path).map_err(StoreError::directory("read", path))?.len() == 0 {
        return Err(StoreError::Foreign { path: path.to_owned() });
    }
    let database = home::retry(|| opener(path, Verify::All).map_err(|error| explain(path, error)))?;
    let format = read_format(path, &database)?;
    Ok((database, format))
}

/// Makes a store under another name and renames it, so that a crash leaves either no store or a complete one.
fn create(
    data_dir: &Path,
    path: &Path,
    make: impl FnOnce(&WriteTransaction) -> Result<(), redb::Error>,
) -> Result<(), StoreError> {
    let unfinished = path.with_extension("new");
    let fill = || -> Result<(), redb::Error> {
        let database = Builder::new().set_cache_size(CACHE_BYTES).create(&unfinished)?;
        transact(&database, make)?;
        Ok(database.close()?)
    };
    // If no file can be created at all, the cause is the directory and not the disk.
    private_file::create(&unfinished).map_err(StoreError::directory("create", &unfinished))?;
    fill().map_err(|source| StoreError::Write { path: unfinished.clone(), source: Box::new(source) })?;
    fs::rename(&unfinished, path).map_err(StoreError::directory("create", path))?;
    home::sync_directory(data_dir).map_err(StoreError::directory("write to", data_dir))
}

/// The tables of an empty store.
fn make_tables(transaction: &WriteTransaction) -> Result<(), redb::Error> {
    transaction.open_table(META)?.insert(META_FORMAT, STORE_FORMAT.to_be_bytes().as_slice())?;
    transaction.open_table(META)?.insert(META_LIST_FILES, b"[]".as_slice())?;
    transaction.open_table(META)?.insert(META_VALIDATES, b"".as_slice())?;
    transaction.open_table(JOURNAL)?;
    transaction.open_table(HEADS)?;
    transaction.open_table(CHUNKS)?;
    history::index(transaction)
}

/// Copies all tables of another store.
fn copy_tables(from: &Database, to: &WriteTransaction) -> Result<(), redb::Error> {
    let from = from.begin_read()?;
    TABLES.iter().try_for_each(|table| table.read(&from)?.map_or(Ok(()), |rows| table.write(to, rows)))
}

/// Opens a database file. At start every page is verified. The node reads the whole file then anyway, and with an
/// unnoticed loss at the end of the journal it would use the number of a batch again.
pub(super) fn open_file(path: &Path, verify: Verify) -> Result<Database, DatabaseError> {
    Builder::new().set_cache_size(CACHE_BYTES).set_check_integrity_on_open(verify == Verify::All).open(path)
}

fn is_full(error: &redb::Error) -> bool {
    matches!(error, redb::Error::Io(error) if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded))
}

/// Explains why the file could not be opened, for the user who must repair it.
fn explain(path: &Path, error: DatabaseError) -> StoreError {
    let path = path.to_owned();
    match error {
        DatabaseError::DatabaseAlreadyOpen | DatabaseError::LockProtocolMismatch => {
            let path = path.parent().unwrap_or(&path).to_owned();
            StoreError::InUse { path, holder: String::new() }
        }
        DatabaseError::Storage(StorageError::Io(error)) => match error.kind() {
            io::ErrorKind::InvalidData => StoreError::Foreign { path },
            io::ErrorKind::UnexpectedEof => StoreError::Damaged { path, what: "the file is cut short".to_owned() },
            io::ErrorKind::PermissionDenied | io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::IsADirectory => {
                StoreError::Directory { action: "open", path, source: error }
            }
            _ => StoreError::Write { path, source: Box::new(error.into()) },
        },
        DatabaseError::Storage(StorageError::Corrupted(what)) => StoreError::Damaged { path, what },
        DatabaseError::UpgradeRequired(found) => {
            StoreError::Damaged { path, what: format!("redb file format {found} is not supported") }
        }
        other => StoreError::Write { path, source: Box::new(other.into()) },
    }
}

/// Reads the format row. A database without it belongs to another program.
pub(super) fn read_format(path: &Path, database: &Database) -> Result<u32, StoreError> {
    let damaged = |error: redb::Error| StoreError::Damaged { path: path.to_owned(), what: error.to_string() };
    let foreign = || StoreError::Foreign { path: path.to_owned() };
    let transaction = database.begin_read().map_err(|error| damaged(error.into()))?;
    let mut tables = transaction.list_tables().map_err(|error| damaged(error.into()))?;
    if !tables.any(|table| table.name() == META.name()) {
        return Err(foreign());
    }
    let meta = transaction.open_table(META).map_err(|_| foreign())?;
    let row = meta.get(META_FORMAT).map_err(|error| damaged(error.into()))?.ok_or_else(foreign)?;
    let found = row.value().try_into().map(u32::from_be_bytes).map_err(|_| foreign())?;
    let path = path.to_owned();
    match found {
        migrate::OLDEST..=STORE_FORMAT => Ok(found),
        found if found > STORE_FORMAT => Err(StoreError::Newer { path, found }),
        found => Err(StoreError::Older { path, found }),
    }
}
