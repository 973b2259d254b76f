//! Stores of earlier releases, from `tests/releases`: converted whole or not at all.

use std::process::Command;

use grapevine_configuration::registry::TABLES;
use grapevine_replication::{Digest, HistoryQuery, Replica};

use super::disk::{SCARCE, opener, small_disk_for};
use super::*;
use crate::store::{database, load};

/// The data directory of a node of `eff50b8`, which wrote format 3.
pub(super) fn old_directory() -> TempDir {
    let directory = directory();
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/releases/eff50b8/data.tar.xz");
    let status = Command::new("tar")
        .args(["-xJf", archive, "--strip-components=2", "node3/data/grapevine.redb"])
        .current_dir(directory.path())
        .status();
    assert!(status.is_ok_and(|status| status.success()), "tar cannot unpack {archive}");
    directory
}

/// The format of the store in a directory.
fn format(directory: &TempDir) -> u32 {
    let path = directory.path().join("grapevine.redb");
    database::open_existing(&path, &database::open_file).expect("the store opens").1
}

/// The digest of all zones. Equal stores have equal ones.
pub(super) fn root(saved: StoredState) -> Digest {
    let (replica, alarms) = Replica::load(saved, &TABLES);
    assert_eq!(alarms, [""; 0]);
    replica.root()
}

fn is_odd(saved: &StoredState) -> impl Iterator<Item = bool> {
    saved.zones.iter().flat_map(|zone| zone.journal.iter().map(|(_, batch)| batch.hlc.0 % 2 == 1))
}

#[test]
fn the_times_of_a_store_of_format_3_become_even() {
    let directory = old_directory();
    let path = directory.path().join("grapevine.redb");
    let (database, format) = database::open_existing(&path, &database::open_file).expect("the store opens");
    let before = load::load(&path, &database).expect("it is whole");
    drop(database);
    assert!(format == 3 && is_odd(&before).filter(|odd| *odd).count() > 10, "odd times were usual in format 3");
    let (mut store, after) = Store::open(directory.path()).expect("it is converted");
    assert!(!is_odd(&after).any(|odd| odd));
    let query = HistoryQuery { set: None, zone: None, older_than: None, limit: 1000 };
    let page = store.history(&query).expect("the history");
    let made: Vec<_> = page.entries.iter().filter_map(|(_, entry)| entry.cause.made()).collect();
    assert!(made.len() > 40 && made.iter().all(|made| made.hlc.0 % 2 == 0 && made.serial > 0), "{made:#?}");
}

#[test]
fn a_store_that_cannot_be_converted_on_a_full_disk_stays_as_it_was() {
    let directory = old_directory();
    let expected = root(Store::open(old_directory().path()).expect("it is converted").1);
    let disk = small_disk_for(&directory);
    let mut refused = 0;
    for free in [0, 1, 3, 10, 30, SCARCE, 10 * SCARCE] {
        disk.leave(free);
        match Store::open_with(directory.path(), opener(&disk)) {
            Ok((_, saved)) => {
                assert_eq!(root(saved), expected, "{free} free blocks");
                assert_eq!(format(&directory), STORE_FORMAT);
                assert!(refused > 0, "it fitted into {free} blocks");
                return;
            }
            Err(error) => {
                assert!(error.to_string().contains("was not changed"), "{free} free blocks: {error}");
                assert_eq!(format(&directory), 3, "{free} free blocks");
                refused += 1;
            }
        }
    }
    panic!("it is never converted");
}

#[test]
fn a_backup_of_a_stopped_old_node_does_not_convert_its_store() {
    let directory = old_directory();
    let path = directory.path().join("backup");
    let mut file = fs::File::create(&path).expect("a file");
    let snapshot = StoreSnapshot::of_directory(directory.path()).expect("a snapshot");
    snapshot.write(&BackupHead::new(1, "", ""), &mut file).expect("a backup");
    drop(snapshot);
    assert_eq!(format(&directory), 3);
    let restored = directory.path().join("restored");
    let backup = Backup::read(&path).expect("it is whole");
    assert_eq!(backup.zones.len(), 8);
    backup.restore(&restored).expect("a new directory");
    let (_store, saved) = Store::open(&restored).expect("it opens");
    assert_eq!(root(saved), root(Store::open(directory.path()).expect("it opens").1));
}
