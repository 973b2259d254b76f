//! The bytes of the rows of a store, and of a backup.

use std::collections::BTreeMap;

use grapevine_dns::codec::golden::Golden;
use grapevine_replication::{Cause, FileBaseline, HistoryEntry, HistoryHead, HistoryQuery};
use redb::{ReadTransaction, ReadableDatabase};

use super::*;
use crate::store::rows::{self, CheckpointHead, TABLES};

/// The length of the checksum before the content of a row.
const CHECKSUM: usize = 8;

/// Every row of a store as bytes, by the number of its table and its key.
fn all_rows(transaction: &ReadTransaction) -> BTreeMap<(u8, Vec<u8>), Vec<u8>> {
    let mut all = BTreeMap::new();
    for (number, table) in (0..).zip(TABLES) {
        for row in table.read(transaction).expect("rows").expect("the table") {
            let (key, value) = row.expect("a row");
            all.insert((number, key), value);
        }
    }
    all
}

/// A store with rows in all tables.
fn filled(directory: &TempDir) -> Store {
    let zone: Name = "example.".parse().expect("a name");
    let entry = HistoryEntry {
        zone: zone.clone(),
        incarnation: Some(ZONE),
        before: Some(300),
        after: Some(301),
        version: [7; 8],
        at_ms: 1_700_000_000_000,
        cause: Cause::State,
        removed: 0,
        added: 1,
        delta: None,
    };
    let head = HistoryHead { incarnation: Some(ZONE), version: VersionVector::new(), serial: 301, count: 1 };
    let facts = Facts { actor: Some(ActorId([3; 16])), generation: 300, initialised: true, peers: Vec::new() };
    let (mut store, _) = Store::open(directory.path()).expect("a new store");
    let writes = [
        checkpoint(ZONE, 0, 0, state(1)),
        journal(ZONE, 0),
        Write::History { entry: Arc::new(entry), head },
        Write::Facts(facts),
        Write::FileBaseline(FileBaseline { zone, baseline: Some(b"a note".as_slice().into()) }),
    ];
    for write in &writes {
        // Another kind of write needs a row here if it makes one.
        match write {
            Write::Journal { .. } | Write::Checkpoint { .. } | Write::History { .. } => {}
            Write::Facts(_) | Write::FileBaseline(_) | Write::Erase { .. } | Write::Forget { .. } => {}
        }
    }
    store.commit(&[&writes]).expect("a commit");
    store
}

/// Turns a row into the bytes to compare.
type ReadRow = dyn Fn(&[u8]) -> Vec<u8>;

#[test]
fn the_golden_rows_of_a_store() {
    let mut golden = Golden::stored("rows");
    golden.value("CheckpointHead", &CheckpointHead { position: 300, chunks: 2 });
    let directory = directory();
    drop(filled(&directory));
    let database = Database::open(directory.path().join("grapevine.redb")).expect("a database");
    let transaction = database.begin_read().expect("a transaction");
    let whole = |row: &[u8]| row.to_vec();
    let unpacked = |row: &[u8]| lz4_flex::block::decompress_size_prepended(&row[CHECKSUM..]).expect("it is compressed");
    for ((table, key), row) in &all_rows(&transaction) {
        let (what, read): (_, &ReadRow) = match (table, &key[..]) {
            // It depends on the machine.
            (0, key) if key == rows::META_HOME.as_bytes() => continue,
            // The golden rows are those of format 4, whose encodings format 5 keeps.
            (0, key) if key == rows::META_FORMAT.as_bytes() => {
                assert_eq!(*row, 5_u32.to_be_bytes(), "a new format needs its own golden values");
                golden.bytes("a fact, table 0, key format", &4_u32.to_be_bytes());
                continue;
            }
            (0, key) if key == rows::META_HISTORY.as_bytes() => ("Totals", &whole),
            (0, _) => ("a fact", &whole),
            (1, _) => ("a batch", &whole),
            (2, _) => ("a CheckpointHead", &whole),
            (3, _) => ("a chunk", &unpacked),
            (4, _) => ("an entry of the history", &unpacked),
            (5, _) => ("the place of an entry", &whole),
            (6, _) => ("HeadRow", &whole),
            (7, _) => ("a note about a file", &whole),
            (table, _) => panic!("table {table} is new: name its rows"),
        };
        golden.readable(&format!("{what}, table {table}, key {}", key.escape_ascii()), row, read);
    }
    golden.check();
}

#[test]
fn the_golden_backup() {
    let mut golden = Golden::stored("backups");
    let directory = directory();
    let mut bytes = Vec::new();
    let head = BackupHead::new(1_700_000_000_000, "ns1", "home");
    filled(&directory).snapshot().expect("a snapshot").write(&head, &mut bytes).expect("a backup");
    golden.readable("BackupHead, Row: a backup", &bytes, |bytes| {
        let path = directory.path().join("backup");
        fs::write(&path, bytes).expect("a file");
        let backup = Backup::read(&path).expect("a backup");
        let restored = tempfile::tempdir().expect("a directory");
        backup.restore(restored.path()).expect("it is restored");
        let (mut store, mut saved) = Store::open(restored.path()).expect("a store");
        let has_mark = bytes.windows(9).any(|key| key == rows::META_VALIDATES.as_bytes());
        assert_eq!(std::mem::take(&mut saved.predates_validation), !has_mark);
        let history =
            store.history(&HistoryQuery { set: None, zone: None, older_than: None, limit: 9 }).expect("a history");
        // The formats differ: the golden backup has format 4.
        let BackupHead { taken_ms, node, cluster, .. } = &backup.head;
        format!("{taken_ms} {node} {cluster}\n{:?}\n{saved:?}\n{history:?}", backup.zones).into_bytes()
    });
    golden.check();
}
