//! The data directory. It is created if it is missing, locked for one process at a time, and distinguished from a copy
//! of itself.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use grapevine_dns::codec;
use grapevine_replication::Facts;
use redb::{Database, ReadableDatabase, ReadableTable};
use tokio::time::Instant;

use super::StoreError;
use super::rows::{META, META_FACTS, META_HOME, RowKey, transact};
use crate::private_file;

/// The lock file of the directory. It contains the process number of the last holder and is not deleted.
pub(super) const LOCK_FILE: &str = "grapevine.lock";

/// How long to wait for a directory that is in use. A process that was killed just now, as before a restart, holds its
/// locks until the system has cleaned up.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// The time between two attempts.
const PAUSE: Duration = Duration::from_millis(20);

/// Repeats an attempt until it succeeds, fails for another reason than a directory in use, or takes too long.
pub(super) fn retry<T>(mut attempt: impl FnMut() -> Result<T, StoreError>) -> Result<T, StoreError> {
    let deadline = Instant::now() + LOCK_TIMEOUT;
    loop {
        match attempt() {
            Err(StoreError::InUse { .. }) if Instant::now() < deadline => std::thread::sleep(PAUSE),
            result => return result,
        }
    }
}

/// Creates the directory and locks it for this process until the returned file is dropped.
pub(super) fn claim(data_dir: &Path) -> Result<File, StoreError> {
    private_file::create_directory(data_dir).map_err(StoreError::directory("create data directory", data_dir))?;
    let path = data_dir.join(LOCK_FILE);
    let mut file = private_file::options()
        .create(true)
        .truncate(false)
        .open(&path)
        .map_err(StoreError::directory("open", &path))?;
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            return Err(StoreError::InUse { path: data_dir.to_owned(), holder: holder(&mut file) });
        }
        Err(TryLockError::Error(error)) => return Err(StoreError::directory("lock", &path)(error)),
    }
    // The number is only for the message of the next process that tries. On a full disk the file may stay empty.
    let _ = file.set_len(0).and_then(|()| write!(file, "{}", std::process::id()));
    Ok(file)
}

/// Writes the directory itself to disk, so that created and renamed files survive a power cut.
pub(super) fn sync_directory(data_dir: &Path) -> io::Result<()> {
    File::open(data_dir)?.sync_all()
}

/// Distinguishes the store's file from any copy of it: the machine, the file's number, and its time of creation, or its
/// device where the file system does not know that time. A copy of a whole machine has the same fingerprint. It is
/// detected when its node meets others.
fn fingerprint(path: &Path) -> Result<Vec<u8>, StoreError> {
    let metadata = fs::metadata(path).map_err(StoreError::directory("read", path))?;
    let machine = fs::read("/etc/machine-id").unwrap_or_default();
    let born = metadata.created().ok().and_then(|moment| moment.duration_since(UNIX_EPOCH).ok());
    let place = born.map_or_else(|| metadata.dev().into(), |born| born.as_nanos());
    Ok(fingerprint_of(&machine, metadata.ino(), place))
}

fn fingerprint_of(machine: &[u8], inode: u64, place: u128) -> Vec<u8> {
    let mut hasher = blake3::Hasher::new();
    hasher.update(machine).update(&inode.to_be_bytes()).update(&place.to_be_bytes());
    hasher.finalize().as_bytes()[..16].to_vec()
}

/// Whether the store was last opened as another file. A store that was never opened has no fingerprint yet.
pub(super) fn is_copy(path: &Path, database: &Database) -> Result<bool, StoreError> {
    let read = || -> Result<Option<Vec<u8>>, redb::Error> {
        let meta = database.begin_read()?.open_table(META)?;
        Ok(meta.get(META_HOME)?.map(|row| row.value().to_vec()))
    };
    let damaged = |error: redb::Error| StoreError::Damaged { path: path.to_owned(), what: error.to_string() };
    let here = fingerprint(path)?;
    Ok(read().map_err(damaged)?.is_some_and(|home| home != here))
}

/// Stores the fingerprint of the file if it is new, and with it the facts, if any.
pub(super) fn remember(path: &Path, database: &Database, facts: Option<&Facts>) -> Result<(), StoreError> {
    let here = fingerprint(path)?;
    let write = || -> Result<(), redb::Error> {
        let known = database.begin_read()?.open_table(META)?.get(META_HOME)?.is_some_and(|row| row.value() == here);
        if known {
            return Ok(());
        }
        transact(database, |transaction| {
            let mut meta = transaction.open_table(META)?;
            meta.insert(META_HOME, here.as_slice())?;
            if let Some(facts) = facts
                && meta.get(META_FACTS)?.is_some()
            {
                meta.insert(META_FACTS, RowKey::Facts.with_checksum(&codec::encode(facts)).as_slice())?;
            }
            Ok(())
        })
    };
    write().map_err(|error| StoreError::Write { path: path.to_owned(), source: Box::new(error) })
}

/// Distinguishes a file from all others of this machine while it is open: its device and its number.
pub(super) fn file_id(path: &Path) -> io::Result<(u64, u64)> {
    fs::metadata(path).map(|metadata| (metadata.dev(), metadata.ino()))
}

fn holder(file: &mut File) -> String {
    let mut text = String::new();
    match file.read_to_string(&mut text) {
        Ok(_) if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) => format!(" (process {text})"),
        _ => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_golden_fingerprint() {
        let mut golden = grapevine_dns::codec::golden::Golden::stored("home");
        golden.bytes("the fingerprint of a store's file", &fingerprint_of(b"machine", 300, 7));
        golden.check();
    }
}
