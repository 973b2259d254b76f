//! A cache of the texts of zone files. It saves work: only the changes of a large file are parsed, a file that has not
//! changed since the last run is not read, and a rejected text can be replaced by the one before it, with its comments.
//!
//! The cache is in the data directory. Its small parts are in one [`CacheLog`]. Only a large text, the record of a write of
//! several texts, and the state of a blocklist are files in a directory of their zone. A part that cannot be read is reported
//! and removed. That loses no edit, except that older copies of included files are then no longer recognised.

use std::collections::{BTreeSet, HashSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use grapevine_dns::codec::{self, DecodeError};
use grapevine_dns::master::{Marker, ZoneFile};
use grapevine_dns::zone::Name;
use grapevine_node::working_copy::IncludeBases;
use parking_lot::Mutex;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::cache_log::{CacheLog, MAX_VALUE, Part};
use super::checksum::{Hash, checked, with_checksum};
use super::compressed_text::KeptText;
use super::read::{Reading, SourceFile};
use super::short_name::is_short;
use super::write_journal::Rewrite;
use super::{atomic_write, origin};
use crate::private_file;

/// The file of the log. No zone's directory has this name.
const LOG: &str = ".log";

/// The files that store format 3 has in the same form.
pub(super) const SINCE_FORMAT_3: [&str; 2] = [file_name(Part::Text), file_name(Part::Agreed)];

/// Longer texts are not kept: nobody edits a file with hundreds of millions of records.
const MAX_TEXT: usize = 256 << 20;

/// The texts of all zones.
#[derive(Clone, Debug)]
pub(super) struct Cache {
    root: PathBuf,
    contents: Arc<Mutex<Contents>>,
}

#[derive(Debug)]
struct Contents {
    log: CacheLog,
    /// Whether the log's directory entry is known to be on disk.
    is_linked: bool,
    /// The zones that have a directory.
    with_directory: HashSet<Name>,
}

/// Why the record of interrupted writes cannot be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum RewritesError {
    /// Its file cannot be read.
    #[error(transparent)]
    Read(#[from] io::Error),
    /// It fails its checksum.
    #[error("it fails its checksum")]
    Checksum,
    /// It cannot be decompressed.
    #[error(transparent)]
    Decompress(#[from] lz4_flex::block::DecompressError),
    /// It cannot be decoded.
    #[error(transparent)]
    Decode(#[from] DecodeError),
}

impl Cache {
    /// Opens the cache in a directory and creates the directory if it is missing.
    pub(super) fn open(root: PathBuf) -> io::Result<Cache> {
        private_file::create_directory(&root)?;
        let names = fs::read_dir(&root)?.map(|entry| Ok(entry?.file_name())).collect::<io::Result<Vec<_>>>()?;
        let with_directory = names.iter().filter_map(|name| name.to_str().filter(|name| !is_short(name)));
        let with_directory = with_directory.filter_map(origin::of_stem).collect();
        let contents = Contents { log: CacheLog::open(&root.join(LOG))?, is_linked: false, with_directory };
        let cache = Cache { root, contents: Arc::new(Mutex::new(contents)) };
        if let Err(error) = cache.migrate() {
            tracing::warn!(%error, "cannot merge the small files in the cache of zone files; the next start tries again");
        }
        Ok(cache)
    }

    /// Moves the small parts into the log that earlier releases kept as files.
    fn migrate(&self) -> io::Result<()> {
        let (origins, mut moved) = (Vec::from_iter(self.contents.lock().with_directory.iter().cloned()), Vec::new());
        for origin in &origins {
            for part in [Part::Text, Part::Agreed, Part::Warnings] {
                let path = self.path(origin, part);
                if path.metadata().is_ok_and(|file| file.len() <= MAX_VALUE as u64)
                    && let Ok(value) = fs::read(path)
                {
                    if part == Part::Agreed {
                        // A state without a file of warnings has none. Those in the log are from before a downgrade.
                        self.contents.lock().log.remove(origin, Part::Warnings)?;
                    }
                    self.contents.lock().log.put(origin, part, &value)?;
                    moved.push((origin, part));
                }
            }
        }
        if !moved.is_empty() {
            self.sync()?;
        }
        moved.into_iter().try_for_each(|(origin, part)| self.remove_file(origin, part))
    }

    /// Keeps the text of a zone's file that was accepted or written last. With it a rejected save can be undone with
    /// all comments in place, and only the changes of a large file must be parsed.
    pub(super) fn put_text(&self, origin: &Name, reading: &Reading) {
        let result = match &reading.parsed {
            Ok(file) if reading.text.len() <= MAX_TEXT => {
                let earlier = (reading.text.len() > MAX_VALUE).then(|| self.text(origin)).flatten();
                let hash = if reading.sources.len() == 1 { reading.hash } else { blake3::hash(&reading.text).into() };
                let text = KeptText::new(&reading.text, hash, file.plain_from(), earlier.as_ref());
                self.put(origin, Part::Text, &text.to_bytes())
            }
            _ => self.remove(origin, Part::Text),
        };
        if let Err(error) = result {
            tracing::debug!(zone = %origin, %error, "cannot keep the text of a zone file");
        }
    }

    /// The text of a zone's file that was accepted or written last.
    pub(super) fn text(&self, origin: &Name) -> Option<KeptText> {
        let loss = "until it is saved again, its comments are lost if a save is rejected";
        self.read(origin, Part::Text, loss, KeptText::open, KeptText::from_bytes)
    }

    /// Records that a file equals the version of its zone that its marker names, so that it need not be read at the
    /// next start.
    pub(super) fn put_agreed(&self, origin: &Name, reading: &Reading, file: &ZoneFile) {
        let sources = reading.sources.iter().map(|source| (source.name().into(), source.path.to_path_buf())).collect();
        let (marker, serial) = (file.marker(), file.zone().soa().serial);
        let of = marker.map(|marker| (marker.serial, marker.version));
        self.put_state(origin, &Agreed { sources, hash: reading.hash, marker: of, serial });
    }

    /// Records that the directory with this configured path has a file of the zone with this text, and without a marker. The path
    /// tells the records apart if the order of the directories changes.
    pub(super) fn put_present(&self, origin: &Name, directory: &Path, hash: Hash) {
        if !self.agreed(origin).is_some_and(|agreed| agreed.is_of(directory) && agreed.hash == hash) {
            let sources = vec![(String::new(), directory.to_owned())];
            self.put_state(origin, &Agreed { sources, hash, marker: None, serial: 0 });
        }
    }

    fn put_state(&self, origin: &Name, agreed: &Agreed) {
        if let Err(error) = self.put(origin, Part::Agreed, &with_checksum(codec::encode(agreed))) {
            tracing::debug!(zone = %origin, %error, "cannot keep the state of a zone file");
        }
    }

    /// Forgets the state of a file. The next start would take a save that restores its text for no change.
    pub(super) fn end_agreement(&self, origin: &Name) {
        if let Err(error) = self.remove(origin, Part::Agreed) {
            tracing::warn!(zone = %origin, %error, "cannot remove the outdated state of a zone file");
        }
    }

    /// The state of the file that agreed with the zone last.
    pub(super) fn agreed(&self, origin: &Name) -> Option<Agreed> {
        self.read_value(origin, Part::Agreed, "the file is read and compared with the zone")
    }

    /// Keeps the warnings about a file, which need not be read at the next start.
    pub(super) fn put_warnings(&self, origin: &Name, warnings: &[String]) {
        let written = match warnings {
            [] => self.remove(origin, Part::Warnings),
            _ => self.put(origin, Part::Warnings, &with_checksum(codec::encode(&warnings))),
        };
        if let Err(error) = written {
            tracing::debug!(zone = %origin, %error, "cannot keep the warnings about a zone file");
        }
    }

    /// The warnings about a file that were kept.
    pub(super) fn warnings(&self, origin: &Name) -> Vec<String> {
        let loss = "the status does not show its warnings until it is saved again";
        self.read_value(origin, Part::Warnings, loss).unwrap_or_default()
    }

    /// Keeps the bases of a zone's included files. They are on disk after [`Cache::sync`].
    pub(super) fn put_bases(&self, origin: &Name, bases: &IncludeBases) -> io::Result<()> {
        self.put(origin, Part::Bases, &with_checksum(codec::encode(bases)))
    }

    /// The bases of a zone's included files.
    pub(super) fn bases(&self, origin: &Name) -> IncludeBases {
        let loss = "an older copy of an included file is taken for an edit of the present one";
        self.read_value(origin, Part::Bases, loss).unwrap_or_default()
    }

    /// The files that the zone with this main file included when it was last written or accepted.
    pub(super) fn included(&self, origin: &Name, main: &Path) -> Vec<Arc<Path>> {
        // Earlier releases kept no bases, and a shared file never agrees.
        let agreed = self.agreed(origin).into_iter().flat_map(|it| it.sources).skip(1).map(|(_, path)| path);
        agreed.chain(self.bases(origin).paths().map(|name| main.with_file_name(name))).map(Arc::from).collect()
    }

    /// Records the texts of a write-back. It may begin after [`Cache::sync`].
    pub(super) fn put_rewrites(&self, origin: &Name, rewrites: &[Rewrite]) -> io::Result<()> {
        let value = || with_checksum(lz4_flex::block::compress_prepend_size(&codec::encode(&rewrites)));
        match rewrites {
            [] => self.remove(origin, Part::Rewrites),
            [one] if one.old_text.is_none() => self.put(origin, Part::Rewrites, &value()),
            // This record can revert files. Damage to the log must neither hide it nor bring it back.
            _ => atomic_write::replace(&self.new_file(origin, Part::Rewrites)?, &value())
                .and_then(|()| atomic_write::sync_directory_of(&self.directory(origin))),
        }
    }

    /// Waits until everything that was recorded is on disk.
    pub(super) fn sync(&self) -> io::Result<()> {
        let (file, is_linked) = {
            let contents = self.contents.lock();
            (contents.log.file(), contents.is_linked)
        };
        file.sync_data()?;
        if !is_linked {
            atomic_write::sync_directory_of(&self.root.join(LOG))?;
            self.contents.lock().is_linked = true;
        }
        Ok(())
    }

    /// The records of a write-back that was interrupted by a crash; empty if there was none.
    pub(super) fn rewrites(&self, origin: &Name) -> Result<Vec<Rewrite>, RewritesError> {
        let found = self.find(origin, Part::Rewrites, |path| fs::read(path).map(Some), |bytes| Some(bytes.to_vec()))?;
        let Some(bytes) = found else { return Ok(Vec::new()) };
        let packed = checked(&bytes).ok_or(RewritesError::Checksum)?;
        let plain = lz4_flex::block::decompress_size_prepended(packed)?;
        Ok(codec::decode_own(&plain)?)
    }

    /// Records that the write-back has ended.
    pub(super) fn end_rewrites(&self, origin: &Name) {
        // If the records cannot be removed, the next start finds them, and finds nothing to undo.
        let _ = self.remove(origin, Part::Rewrites);
    }

    /// The zones about which anything is kept.
    pub(super) fn origins(&self) -> BTreeSet<Name> {
        let contents = self.contents.lock();
        contents.log.origins().chain(&contents.with_directory).cloned().collect()
    }

    /// Removes everything about a zone.
    pub(super) fn forget(&self, origin: &Name) {
        if let Some(error) = Part::ALL.map(|part| self.remove(origin, part)).into_iter().find_map(Result::err) {
            tracing::warn!(zone = %origin, %error, "cannot remove the kept texts of a deleted zone");
        }
    }

    fn read_value<T: DeserializeOwned>(&self, origin: &Name, part: Part, loss: &str) -> Option<T> {
        let decode = |bytes: &[u8]| codec::decode_own(checked(bytes)?).ok();
        self.read(origin, part, loss, |path| Ok(decode(&fs::read(path)?)), decode)
    }

    /// Reads a part of the cache. If it is damaged, it is removed, and a warning says what that means.
    fn read<T>(
        &self,
        origin: &Name,
        part: Part,
        loss: &str,
        open: impl Fn(&Path) -> io::Result<Option<T>>,
        decode: impl Fn(&[u8]) -> Option<T>,
    ) -> Option<T> {
        self.find(origin, part, open, decode).unwrap_or_else(|why| {
            let cache = self.root.display();
            tracing::warn!(zone = %origin, %cache, %why, "what was kept about a zone file cannot be read: {loss}");
            // If it cannot be removed, it is reported again.
            let _ = self.remove(origin, part);
            None
        })
    }

    /// Reads a part from its file with `open`, or else from the log with `decode`. Both return `None` for damaged data.
    fn find<T>(
        &self,
        origin: &Name,
        part: Part,
        open: impl Fn(&Path) -> io::Result<Option<T>>,
        decode: impl Fn(&[u8]) -> Option<T>,
    ) -> io::Result<Option<T>> {
        let damaged = || io::Error::other("it is damaged");
        if self.has_directory(origin) {
            match open(&self.path(origin, part)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                result => return result?.ok_or_else(damaged).map(Some),
            }
        }
        let value = self.contents.lock().log.get(origin, part)?;
        value.map(|value| decode(&value).ok_or_else(damaged)).transpose()
    }

    /// Replaces a part, in the log if it fits.
    fn put(&self, origin: &Name, part: Part, value: &[u8]) -> io::Result<()> {
        if value.len() <= MAX_VALUE {
            self.contents.lock().log.put(origin, part, value)?;
            return self.remove_file(origin, part);
        }
        let replace = if part == Part::Bases { atomic_write::replace } else { atomic_write::replace_soon };
        replace(&self.new_file(origin, part)?, value)?;
        self.contents.lock().log.remove(origin, part)
    }

    fn remove(&self, origin: &Name, part: Part) -> io::Result<()> {
        let from_log = self.contents.lock().log.remove(origin, part);
        self.remove_file(origin, part).and(from_log)
    }

    /// Removes the file of a part, and the zone's directory with its last file.
    fn remove_file(&self, origin: &Name, part: Part) -> io::Result<()> {
        if !self.has_directory(origin) {
            return Ok(());
        }
        match fs::remove_file(self.path(origin, part)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
        if fs::remove_dir(self.directory(origin)).is_ok() {
            self.contents.lock().with_directory.remove(origin);
        }
        Ok(())
    }

    /// Creates the zone's directory, and returns the path for a part in it.
    fn new_file(&self, origin: &Name, part: Part) -> io::Result<PathBuf> {
        private_file::create_directory(&self.directory(origin))?;
        self.contents.lock().with_directory.insert(origin.clone());
        Ok(self.path(origin, part))
    }

    /// The short form of a long name does not tell its zone, so such a directory is not in the list.
    fn has_directory(&self, origin: &Name) -> bool {
        origin::is_too_long(origin) || self.contents.lock().with_directory.contains(origin)
    }

    fn path(&self, origin: &Name, part: Part) -> PathBuf {
        self.directory(origin).join(file_name(part))
    }

    fn directory(&self, origin: &Name) -> PathBuf {
        self.root.join(origin::stem(origin))
    }
}

/// The name of a part in the directory of its zone.
const fn file_name(part: Part) -> &'static str {
    match part {
        Part::Text => "text",
        Part::Agreed => "agreed",
        Part::Warnings => "warnings",
        Part::Rewrites => "rewrites",
        Part::Bases => "bases",
    }
}

/// A state of a zone's file in which it equalled the version that its marker names.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Agreed {
    /// The names and paths of its texts, the main file first.
    sources: Vec<(String, PathBuf)>,
    /// The hash of the texts.
    pub hash: Hash,
    /// The serial and the version in the marker.
    marker: Option<(u32, [u8; 8])>,
    /// The serial in its SOA record.
    pub serial: u32,
}

impl Agreed {
    /// Whether this state belongs to the file at this path.
    pub(super) fn is_of(&self, path: &Path) -> bool {
        self.sources.first().is_some_and(|(_, main)| main == path)
    }

    /// Whether the zone's main file is in the same directory as this path.
    pub(super) fn is_beside(&self, path: &Path) -> bool {
        self.sources.first().is_some_and(|(_, main)| main.parent() == path.parent())
    }

    /// The marker of the file.
    pub(super) fn marker(&self) -> Option<Marker> {
        self.marker.map(|(serial, version)| Marker::new(serial, version))
    }

    /// The texts, not read yet.
    pub(super) fn sources(&self) -> Vec<SourceFile> {
        self.sources.iter().map(|(_, path)| SourceFile::unread(path)).collect()
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::codec::golden::Golden;

    use super::*;

    #[test]
    fn the_golden_records_about_a_file() {
        let mut golden = Golden::stored("cache");
        let (origin, directory) = ("corp.example.".parse().expect("a name"), tempfile::tempdir().expect("a directory"));
        let cache = Cache::open(directory.path().to_owned()).expect("a cache");
        let main = PathBuf::from("/etc/zones/corp.example.zone");
        let (hash, marker) = ([9; 32], Some((2_026_010_100, [7; 8])));
        let agreed = Agreed { sources: vec![("main".to_owned(), main.clone())], hash, marker, serial: 2_026_010_100 };
        golden.value("Agreed", &agreed);
        let path = cache.path(&origin, Part::Rewrites);
        let rewrite = Rewrite { path: main, old: [1; 32], old_text: Some(b"the old text".to_vec()), new: [2; 32] };
        cache.put_rewrites(&origin, std::slice::from_ref(&rewrite)).expect("room");
        golden.value("Rewrite", &rewrite);
        golden.readable("Rewrite: their file", &fs::read(&path).expect("a file"), |bytes| {
            fs::write(&path, bytes).expect("a file");
            format!("{:?}", cache.rewrites(&origin).expect("they are read back")).into_bytes()
        });
        golden.bytes("bytes with a checksum", &with_checksum(b"bytes".to_vec()));
        golden.value("Warnings", &vec!["corp.example.zone:7:1: warning: the text".to_owned()]);
        for part in [Part::Text, Part::Agreed, Part::Warnings, Part::Rewrites] {
            let path = Cache { root: "files".into(), ..cache.clone() }.path(&origin, part);
            golden.text(&format!("the path of {}", file_name(part)), &path.display().to_string());
            cache.put(&origin, part, b"value").expect("room");
        }
        golden.bytes(&format!("the file {LOG}"), &fs::read(directory.path().join(LOG)).expect("a file"));
        golden.text("the part of the bases", &format!("{} {}", Part::Bases as u8, file_name(Part::Bases)));
        golden.check();
    }

    #[test]
    fn the_small_files_of_earlier_releases_move_into_the_log() {
        let (origin, directory) = ("corp.example.".parse().expect("a name"), tempfile::tempdir().expect("a directory"));
        let (root, own) = (directory.path(), directory.path().join("corp.example"));
        let text = KeptText::new(b"; comment\n", *blake3::hash(b"; comment\n").as_bytes(), None, None);
        // The second round follows a downgrade: the files are newer than the log.
        for warning in ["first", "second"] {
            fs::create_dir(&own).expect("a directory");
            fs::write(own.join("text"), text.to_bytes()).expect("a file");
            fs::write(own.join("warnings"), with_checksum(codec::encode(&vec![warning]))).expect("a file");
            for _ in 0..2 {
                let cache = Cache::open(root.to_owned()).expect("a cache");
                assert_eq!(cache.text(&origin).and_then(|kept| kept.text()).as_deref(), Some(&b"; comment\n"[..]));
                assert_eq!(cache.warnings(&origin), [warning]);
                assert!(!own.exists());
            }
        }
        fs::create_dir(&own).expect("a directory");
        fs::write(own.join("agreed"), b"a state without warnings").expect("a file");
        assert!(Cache::open(root.to_owned()).expect("a cache").warnings(&origin).is_empty());
    }

    #[test]
    fn only_a_large_part_has_a_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let open = || Cache::open(directory.path().to_owned()).expect("a cache");
        let long = format!("{0}.{0}.{0}.{1}.", "a".repeat(63), "b".repeat(60));
        for origin in ["corp.example.", "corp.example.@inside.", "0/25.2.0.192.in-addr.arpa.", ".", &long] {
            let origin = origin.parse().expect("a name");
            for length in [10, MAX_VALUE, 20, MAX_VALUE] {
                open().put_warnings(&origin, &["w".repeat(length)]);
                assert!(open().warnings(&origin) == ["w".repeat(length)], "{origin} {length}");
                assert_eq!(open().directory(&origin).exists(), length == MAX_VALUE, "{origin}");
            }
            open().forget(&origin);
            assert!(open().origins().is_empty() && !open().directory(&origin).exists(), "{origin}");
        }
    }
}
