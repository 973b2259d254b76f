//! A disk that becomes full, and one that fails in other ways.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

use grapevine_replication::WriteSet;
use redb::backends::FileBackend;
use redb::{BackendError, Builder, Database, DatabaseError, StorageBackend};
use tokio::sync::mpsc;

use super::*;
use crate::store::database::{CACHE_BYTES, Opener};

/// A file on a disk with this number of free blocks.
#[derive(Debug)]
struct SmallDisk {
    file: FileBackend,
    disk: Arc<Disk>,
}

#[derive(Debug)]
pub(super) struct Disk {
    free_blocks: AtomicUsize,
    /// The blocks of the file.
    blocks: Mutex<BTreeSet<u64>>,
    read_bytes: AtomicUsize,
}

const BLOCK: u64 = 4096;

impl SmallDisk {
    fn open(path: &Path, disk: Arc<Disk>) -> Result<Database, DatabaseError> {
        let file = fs::OpenOptions::new().read(true).write(true).open(path)?;
        Builder::new()
            .set_cache_size(CACHE_BYTES)
            .set_check_integrity_on_open(true)
            .create_with_backend(SmallDisk { file: FileBackend::new(file), disk })
    }
}

impl StorageBackend for SmallDisk {
    fn len(&self) -> Result<u64, BackendError> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        self.disk.read_bytes.fetch_add(out.len(), Ordering::SeqCst);
        self.file.read(offset, out)
    }

    // As on a real file system, making a file longer takes no space, but writing to it does.
    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let lost = self.disk.blocks.lock().expect("no panic").split_off(&len.div_ceil(BLOCK));
        self.disk.free_blocks.fetch_add(lost.len(), Ordering::SeqCst);
        self.file.set_len(len)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        for (index, bytes) in (0u64..).zip(data.chunks(BLOCK as usize)) {
            let at = offset + index * BLOCK;
            if self.disk.blocks.lock().expect("no panic").insert(at / BLOCK)
                && self.disk.free_blocks.try_update(Ordering::SeqCst, Ordering::SeqCst, |n| n.checked_sub(1)).is_err()
            {
                self.disk.blocks.lock().expect("no panic").remove(&(at / BLOCK));
                return Err(io::Error::from(io::ErrorKind::StorageFull).into());
            }
            self.file.write(at, bytes)?;
        }
        Ok(())
    }

    fn close(&self) -> Result<(), BackendError> {
        self.file.close()
    }
}

impl Disk {
    /// Sets the number of free blocks.
    pub(super) fn leave(&self, blocks: usize) {
        self.free_blocks.store(blocks, Ordering::SeqCst);
    }

    /// The bytes that were read since the last call.
    pub(super) fn take_read_bytes(&self) -> usize {
        self.read_bytes.swap(0, Ordering::SeqCst)
    }
}

/// A disk with the store of a directory.
pub(super) fn small_disk_for(directory: &TempDir) -> Arc<Disk> {
    let used = fs::metadata(directory.path().join("grapevine.redb")).expect("the file").len().div_ceil(BLOCK);
    Arc::new(Disk {
        free_blocks: AtomicUsize::new(usize::MAX / 2),
        blocks: Mutex::new((0..used).collect()),
        read_bytes: AtomicUsize::new(0),
    })
}

pub(super) fn small_disk() -> (TempDir, Store, Arc<Disk>) {
    let directory = directory();
    drop(Store::open(directory.path()).expect("a new store"));
    let disk = small_disk_for(&directory);
    let (store, _) = Store::open_with(directory.path(), opener(&disk)).expect("the store opens");
    (directory, store, disk)
}

pub(super) fn opener(disk: &Arc<Disk>) -> Box<Opener> {
    let disk = disk.clone();
    Box::new(move |path: &Path, _verify| SmallDisk::open(path, disk.clone()))
}

/// Leaves space for small edits, but not for a large one.
pub(super) const SCARCE: usize = 256;

fn large(position: u64) -> Write {
    Write::Journal { position, batch: batch(ZONE, position, 8 << 20) }
}

#[test]
fn on_a_full_disk_an_edit_is_refused_and_what_was_kept_stays() {
    let (directory, mut store, disk) = small_disk();
    store.commit(&[&[journal(ZONE, 0)]]).expect("there is space");
    disk.free_blocks.store(SCARCE, Ordering::SeqCst);
    let message = store.commit(&[&[large(1)]]).expect_err("the disk is full").to_string();
    assert!(message.contains("free some space"), "{message}");
    store.commit(&[&[large(1)]]).expect_err("it still is");
    let free = disk.free_blocks.load(Ordering::SeqCst);
    assert!(free > SCARCE / 2, "the failed writes keep all but {free} of {SCARCE} blocks");
    store.commit(&[&[journal(ZONE, 1)]]).expect("a small one fits");
    disk.free_blocks.store(usize::MAX / 2, Ordering::SeqCst);
    store.commit(&[&[large(2)]]).expect("there is space again");
    let (_store, saved) = reopen(store, &directory);
    assert_eq!(positions(&saved), [0, 1, 2]);
}

#[test]
fn a_store_opens_and_reads_on_a_full_disk() {
    let (directory, mut store, disk) = small_disk();
    store.commit(&[&[journal(ZONE, 0)]]).expect("there is space");
    disk.free_blocks.store(SCARCE, Ordering::SeqCst);
    store.commit(&[&[large(1)]]).expect_err("the disk is full");
    drop(store);
    disk.free_blocks.store(0, Ordering::SeqCst);
    let (_store, saved) = Store::open_with(directory.path(), opener(&disk)).expect("the store opens");
    assert_eq!(positions(&saved), [0]);
}

#[test]
fn the_writer_refuses_what_does_not_fit_and_nothing_else() {
    let (directory, store, disk) = small_disk();
    disk.free_blocks.store(SCARCE, Ordering::SeqCst);
    let other = IncarnationId([8; 16]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
    let (writer, first, second) = runtime.block_on(async {
        let (requests, waiting) = mpsc::channel::<WriteSet<u64>>(8);
        let (sender, mut reports) = mpsc::channel(8);
        let writer = Writer::start(store, waiting, sender, Default::default()).expect("a thread");
        let mut ask = async |wanted: Vec<(u64, Write)>| {
            let count = wanted.len();
            for (id, write) in wanted {
                requests.send(WriteSet { id, writes: vec![write] }).await.expect("the store serves");
            }
            let mut results = Vec::new();
            while results.len() < count {
                let (id, result) = reports.recv().await.expect("a report");
                results.push((id, result.is_ok()));
            }
            results
        };
        let first = ask(vec![(1, large(0)), (2, journal(ZONE, 1)), (3, journal(other, 0))]).await;
        disk.free_blocks.store(usize::MAX / 2, Ordering::SeqCst);
        (writer, first, ask(vec![(4, large(0)), (5, journal(ZONE, 1))]).await)
    });
    assert_eq!(first, [(1, false), (2, true), (3, true)]);
    assert_eq!(second, [(4, true), (5, true)]);
    let (_store, saved) = reopen(writer.close(), &directory);
    assert_eq!(positions(&saved), [0, 1, 0]);
}
