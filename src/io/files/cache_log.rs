//! The small parts of the cache, for all zones in one append-only file.
//!
//! ```text
//! length (4 bytes, little-endian) | checksum | part (1 byte) | origin in wire form | value
//! ```
//!
//! The last record of a part counts, and an empty value removes the part. The log is compacted when most of it is
//! outdated.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grapevine_dns::zone::{Name, wire_name_len};

use super::atomic_write;
use super::checksum::{checked, with_checksum};
use crate::private_file;

/// The most bytes in a value.
pub(super) const MAX_VALUE: usize = 64 << 10;
/// The most bytes in a record, with a generous allowance for its header.
const MAX_RECORD: usize = MAX_VALUE + 512;
/// A smaller log is not compacted.
const MIN_COMPACTED: u64 = 256 << 10;
/// The size of a record's length field.
const LENGTH: usize = 4;

/// A kind of cache entry for a zone. The discriminants are a stored format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Part {
    /// The last text of its file.
    Text = 0,
    /// The state in which the file agreed with the zone.
    Agreed = 1,
    /// The warnings about the file.
    Warnings = 2,
    /// The texts of a running write-back.
    Rewrites = 3,
    /// The earlier texts of its included files.
    Bases = 4,
}

impl Part {
    pub(super) const ALL: [Part; 5] = [Part::Text, Part::Agreed, Part::Warnings, Part::Rewrites, Part::Bases];
}

/// The position of a record in the file. Its length is 0 if there is none.
#[derive(Clone, Copy, Debug, Default)]
struct Extent {
    start: u64,
    length: u32,
}

/// An open log, with the positions of its current records.
#[derive(Debug)]
pub(super) struct CacheLog {
    path: PathBuf,
    file: Arc<File>,
    index: HashMap<Name, [Extent; Part::ALL.len()]>,
    end: u64,
    /// The bytes of the records in the index.
    live: u64,
    /// The length at which compaction is tried next.
    compact_at: u64,
}

impl CacheLog {
    /// Opens or creates a log. It ends before the first damaged record, such as one that a power cut left incomplete.
    pub(super) fn open(path: &Path) -> io::Result<CacheLog> {
        let file = Arc::new(private_file::options().create(true).truncate(false).open(path)?);
        let mut reader = BufReader::new(Arc::clone(&file));
        let (path, index) = (path.to_owned(), HashMap::new());
        let mut log = CacheLog { path, file, index, end: 0, live: 0, compact_at: MIN_COMPACTED };
        let mut record = Vec::new();
        while read_record(&mut reader, &mut record).is_some()
            && let Some((part, origin, value)) = decode(&record)
        {
            log.advance(&Name::from_valid_wire(origin), part, record.len(), !value.is_empty());
        }
        let lost = log.file.metadata()?.len().saturating_sub(log.end);
        if lost > 0 {
            tracing::warn!(
                file = %log.path.display(), bytes = lost,
                "the end of the cache of zone files is damaged and was dropped: the affected files are read again"
            );
            log.file.set_len(log.end)?;
        }
        Ok(log)
    }

    /// The zones with any part.
    pub(super) fn origins(&self) -> impl Iterator<Item = &Name> {
        self.index.keys()
    }

    /// The value of a part.
    pub(super) fn get(&self, origin: &Name, part: Part) -> io::Result<Option<Vec<u8>>> {
        let Some(extent) = self.extent(origin, part) else { return Ok(None) };
        let record = self.record(extent)?;
        let (_, _, value) = decode(&record).ok_or_else(|| io::Error::other("it is damaged"))?;
        Ok(Some(value.to_vec()))
    }

    /// Replaces the value of a part with at most [`MAX_VALUE`] bytes. It survives a power cut once the file is synced.
    pub(super) fn put(&mut self, origin: &Name, part: Part, value: &[u8]) -> io::Result<()> {
        let body = with_checksum([&[part as u8], origin.as_wire(), value].concat());
        let record = [&(body.len() as u32).to_le_bytes()[..], &body].concat();
        if let Err(error) = self.file.write_all_at(&record, self.end) {
            // Otherwise the next start drops the fragment.
            let _ = self.file.set_len(self.end);
            return Err(error);
        }
        self.advance(origin, part, record.len(), !value.is_empty());
        if self.end >= self.compact_at.max(2 * self.live) {
            self.compact_at = MIN_COMPACTED;
            if let Err(error) = self.compact() {
                tracing::warn!(file = %self.path.display(), %error, "cannot compact the cache of zone files");
                self.compact_at = 2 * self.end;
            }
        }
        Ok(())
    }

    /// Removes a part. After an error it is gone until the next start.
    pub(super) fn remove(&mut self, origin: &Name, part: Part) -> io::Result<()> {
        if self.extent(origin, part).is_none() {
            return Ok(());
        }
        self.set(origin, part, Extent::default());
        self.put(origin, part, &[])
    }

    /// The file, so that it can be synced while others use the log.
    pub(super) fn file(&self) -> Arc<File> {
        Arc::clone(&self.file)
    }

    fn extent(&self, origin: &Name, part: Part) -> Option<Extent> {
        Some(self.index.get(origin)?[part as usize]).filter(|extent| extent.length > 0)
    }

    fn record(&self, extent: Extent) -> io::Result<Vec<u8>> {
        let mut record = vec![0; extent.length as usize];
        self.file.read_exact_at(&mut record, extent.start).map(|()| record)
    }

    /// Indexes the record at the end.
    fn advance(&mut self, origin: &Name, part: Part, length: usize, has_value: bool) {
        self.set(origin, part, Extent { start: self.end, length: if has_value { length as u32 } else { 0 } });
        self.end += length as u64;
    }

    fn set(&mut self, origin: &Name, part: Part, extent: Extent) {
        let extents = self.index.entry(origin.clone()).or_default();
        let old = std::mem::replace(&mut extents[part as usize], extent);
        self.live = self.live + u64::from(extent.length) - u64::from(old.length);
        if extents.iter().all(|extent| extent.length == 0) {
            self.index.remove(origin);
        }
    }

    /// Replaces the file with one that has only the current records.
    fn compact(&mut self) -> io::Result<()> {
        let temporary = self.path.with_extension("new");
        let copy = || {
            let file = private_file::options().create(true).truncate(true).open(&temporary)?;
            let mut writer = BufWriter::new(file);
            for extent in self.index.values().flatten().filter(|extent| extent.length > 0) {
                writer.write_all(&self.record(*extent)?)?;
            }
            let file = writer.into_inner()?;
            file.sync_data()?;
            fs::rename(&temporary, &self.path).map(|()| file)
        };
        // The disk may be full.
        let file = copy().inspect_err(|_| drop(fs::remove_file(&temporary)))?;
        (self.file, self.end) = (Arc::new(file), 0);
        for extent in self.index.values_mut().flatten() {
            extent.start = self.end;
            self.end += u64::from(extent.length);
        }
        atomic_write::sync_directory_of(&self.path)
    }
}

/// Reads the next record with its length field. `None` at the end, or if the length is impossible.
fn read_record(reader: &mut impl Read, record: &mut Vec<u8>) -> Option<()> {
    let mut field = [0; LENGTH];
    reader.read_exact(&mut field).ok()?;
    let length = Some(u32::from_le_bytes(field) as usize).filter(|length| *length <= MAX_RECORD)?;
    record.resize(LENGTH + length, 0);
    record[..LENGTH].copy_from_slice(&field);
    reader.read_exact(&mut record[LENGTH..]).ok()
}

/// The part, the origin and the value of a record. `None` if it is damaged.
fn decode(record: &[u8]) -> Option<(Part, &[u8], &[u8])> {
    let (part, rest) = checked(record.get(LENGTH..)?)?.split_first()?;
    let (origin, value) = rest.split_at(wire_name_len(rest).ok()?);
    Some((*Part::ALL.get(usize::from(*part))?, origin, value))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    type Model = BTreeMap<(usize, usize), Vec<u8>>;

    fn zone(number: usize) -> Name {
        format!("z{number}.example.").parse().expect("a name")
    }

    fn content(log: &CacheLog) -> Model {
        let keys = (0..3).flat_map(|number| Part::ALL.map(|part| (number, part)));
        let value = |(number, part)| Some(((number, part as usize), log.get(&zone(number), part).expect("a read")?));
        keys.filter_map(value).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn the_log_behaves_like_a_map_across_compactions_and_restarts(
            steps in proptest::collection::vec((0..3usize, 0..4usize, 0..4usize, 1..=MAX_VALUE), 0..80),
        ) {
            let directory = tempfile::tempdir().expect("a directory");
            let path = directory.path().join(".log");
            let (mut log, mut model) = (CacheLog::open(&path).expect("a log"), Model::new());
            for (at, (number, part, action, length)) in steps.into_iter().enumerate() {
                match action {
                    0 => log = CacheLog::open(&path).expect("a log"),
                    1 => {
                        log.remove(&zone(number), Part::ALL[part]).expect("room");
                        model.remove(&(number, part));
                    }
                    _ => {
                        log.put(&zone(number), Part::ALL[part], &vec![at as u8; length]).expect("room");
                        model.insert((number, part), vec![at as u8; length]);
                    }
                }
                prop_assert!(content(&log) == model, "after step {}", at);
                let live: usize = model.values().map(|value| value.len() + 32).sum();
                prop_assert!(path.metadata().expect("a file").len() <= MIN_COMPACTED.max(2 * live as u64));
            }
        }
    }

    #[test]
    fn a_damaged_log_keeps_the_records_before_the_damage_and_accepts_new_ones() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join(".log");
        let mut log = CacheLog::open(&path).expect("a log");
        log.put(&zone(0), Part::Text, b"first").expect("room");
        let first = log.end as usize;
        log.put(&zone(1), Part::Text, b"second").expect("room");
        let whole = fs::read(&path).expect("a file");
        for at in first..whole.len() {
            let mut flipped = whole.clone();
            flipped[at] ^= 0x80;
            for damaged in [&whole[..at], &flipped] {
                fs::write(&path, damaged).expect("a file");
                CacheLog::open(&path).expect("a log").put(&zone(2), Part::Text, b"third").expect("room");
                let expected = Model::from([((0, 0), b"first".to_vec()), ((2, 0), b"third".to_vec())]);
                assert_eq!(content(&CacheLog::open(&path).expect("a log")), expected, "damage at {at}");
            }
        }
    }
}
