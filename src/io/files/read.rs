//! Reads one zone file and all files that it includes, at one moment.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::io::{self, Read};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::master::{Diagnostic, ZoneFile};
use grapevine_dns::zone::{Name, Zone};
use rustix::fs::OFlags;
use smallvec::SmallVec;

use super::access::{Access, Includable, Opened, open_regular};
use super::checksum::Hash;
use super::compressed_text::KeptText;
use super::open_writer::has_writer;
use super::work_budget::{LARGE, WorkBudget};
use crate::host::{sleep, system_time, unix_time};

/// The largest zone file: ten times the largest known one that is edited by hand or script. Without this limit, a
/// device or a log file that was linked into the directory could fill the memory.
pub const MAX_FILE_BYTES: u64 = 1 << 30;

/// The resolution of file times in whole seconds. If a file changed this shortly before it was read, it can change again without
/// a new time.
const CLOCK_STEP: Duration = Duration::from_secs(2);
/// The same for times with a fraction of a second on a local disk. They advance with each tick of the kernel, at least every 16 ms.
const FINE_CLOCK_STEP: Duration = Duration::from_millis(50);

/// The attributes of a file that show whether it has changed, without reading it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct FileStamp {
    device: u64,
    inode: u64,
    size: u64,
    modified: (i64, i64),
    changed: (i64, i64),
    /// Whether the file was read so soon after its change that the attributes are not reliable.
    fresh: bool,
}

impl FileStamp {
    fn of(metadata: &Metadata) -> FileStamp {
        let age = metadata.modified().ok().and_then(|time| system_time().duration_since(time).ok());
        // A file system without a device can be that of a file server, whose clock may be behind.
        let is_fine = metadata.mtime_nsec() != 0 && rustix::fs::major(metadata.dev()) != 0;
        let step = if is_fine { FINE_CLOCK_STEP } else { CLOCK_STEP };
        FileStamp {
            device: metadata.dev(),
            inode: metadata.ino(),
            size: metadata.size(),
            modified: (metadata.mtime(), metadata.mtime_nsec()),
            changed: (metadata.ctime(), metadata.ctime_nsec()),
            fresh: age.is_none_or(|age| age < step),
        }
    }

    /// The present attributes of the file. `None` if it does not exist.
    pub(super) fn now(path: &Path) -> Option<FileStamp> {
        fs::metadata(path).ok().filter(Metadata::is_file).map(|metadata| FileStamp::of(&metadata))
    }

    /// The length of the file in bytes.
    pub(super) fn length(self) -> usize {
        self.size.try_into().unwrap_or(usize::MAX)
    }

    /// Whether the file is a large one.
    pub(super) fn is_large(self) -> bool {
        self.size >= LARGE as u64
    }

    /// Whether a program has written to this very file since. A file that has replaced it does not count.
    fn was_written_to(self, now: FileStamp) -> bool {
        (now.device, now.inode) == (self.device, self.inode) && (now.size, now.modified) != (self.size, self.modified)
    }

    fn has_new_write(self, path: &Path) -> bool {
        FileStamp::now(path).is_some_and(|now| self.was_written_to(now))
    }

    /// Compares the attributes, regardless of when they were read.
    pub(super) fn has_same_attributes(self, other: FileStamp) -> bool {
        FileStamp { fresh: self.fresh, ..other } == self
    }

    /// Whether the file at this path certainly has not changed since it had these attributes.
    fn proves_unchanged(self, path: &Path) -> bool {
        !self.fresh && FileStamp::now(path).is_some_and(|now| self.has_same_attributes(now))
    }

    /// Whether a program has written or replaced the file since. A new link or mode does not count.
    pub(super) fn was_saved(self, now: FileStamp) -> bool {
        now.inode != self.inode || self.was_written_to(now)
    }
}

/// The time since one of a file's timestamps. It is zero if that is in the future.
fn age((seconds, nanoseconds): (i64, i64)) -> Duration {
    unix_time().saturating_sub(Duration::new(seconds.try_into().unwrap_or(0), nanoseconds.try_into().unwrap_or(0)))
}

/// One text of a zone file.
#[derive(Clone, Debug)]
pub(super) struct SourceFile {
    /// Its path. The places share it if they are equal.
    pub path: Arc<Path>,
    /// `None` if it was not read from its path.
    pub signature: Option<FileStamp>,
    /// The paths of its directory entries in the system's form: its own, and that of the link's target.
    pub places: SmallVec<Arc<Path>, 1>,
}

impl SourceFile {
    /// A text that was not read yet. Its links are not followed.
    pub(super) fn unread(path: &Path) -> SourceFile {
        let path = Arc::<Path>::from(path);
        SourceFile { places: [Arc::clone(&path)].into(), path, signature: None }
    }

    /// Its name in diagnostics and in patches.
    pub(super) fn name(&self) -> Cow<'_, str> {
        self.path.to_string_lossy()
    }

    /// The directory that contains the text. If the file is a link, that is its target's directory.
    pub(super) fn directory(&self) -> &Path {
        self.places.last().unwrap_or(&self.path).parent().unwrap_or(Path::new(""))
    }

    /// Whether the text may have changed since it was read.
    pub(super) fn may_have_changed(&self) -> bool {
        match self.signature {
            Some(signature) => !signature.proves_unchanged(&self.path),
            None => self.path.exists(),
        }
    }

    /// The same text with its present attributes. Links are resolved again only if those have changed.
    fn reread(&self, now: FileStamp) -> SourceFile {
        let is_same = self.signature.is_some_and(|then| then.has_same_attributes(now));
        match is_same && self.places[..] == *std::slice::from_ref(&self.path) {
            true => SourceFile { signature: Some(now), ..self.clone() },
            false => SourceFile::new(Arc::clone(&self.path), Some(now)),
        }
    }

    pub(super) fn new(path: Arc<Path>, signature: Option<FileStamp>) -> SourceFile {
        let real = || Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?));
        let own = real().filter(|real| *real != *path).map_or_else(|| Arc::clone(&path), Arc::from);
        SourceFile::placed(path, own, signature)
    }

    /// The main file of a zone. The path of the zone directory has no links, but that of a view's directory may.
    fn main(path: Arc<Path>, origin: &Name, signature: Option<FileStamp>) -> SourceFile {
        match origin.has_view() {
            true => SourceFile::new(path, signature),
            false => SourceFile::placed(Arc::clone(&path), path, signature),
        }
    }

    /// A text whose own directory entry has the path `own` in the system's form.
    fn placed(path: Arc<Path>, own: Arc<Path>, signature: Option<FileStamp>) -> SourceFile {
        let target = path.is_symlink().then(|| path.canonicalize().ok()).flatten();
        SourceFile { places: std::iter::once(own).chain(target.map(Arc::from)).collect(), path, signature }
    }
}

/// A zone file after it was read.
#[derive(Debug)]
pub(super) struct Reading {
    /// The file and all files that it includes, even missing ones.
    pub sources: Arc<[SourceFile]>,
    /// The hash of all texts.
    pub hash: Hash,
    /// The text of the file itself.
    pub text: Arc<[u8]>,
    /// The zone in the file.
    pub parsed: Result<ZoneFile, Vec<Diagnostic>>,
}

impl Reading {
    /// Whether this much may be read at once.
    pub(super) fn is_within(&self, budget: &WorkBudget) -> bool {
        let records = self.parsed.as_ref().map_or(0, |file| file.zone().record_count());
        budget.allows_bytes(self.text.len()) && budget.allows_records(records)
    }

    /// The first text that is empty, and was not known to be empty in an earlier reading.
    pub(super) fn emptied(&self, before: &[SourceFile]) -> Option<FileStamp> {
        let empty = |source: &SourceFile| source.signature.filter(|stamp| stamp.size == 0);
        let pairs = self.sources.iter().zip(before);
        pairs.filter(|(now, before)| now.path == before.path && empty(before).is_none()).find_map(|(now, _)| empty(now))
    }

    /// Whether a program has written to a text within `pause`, and still has it open or has written more since the read. The
    /// notification of that can arrive after a read has begun.
    pub(super) fn is_being_written(&self, pause: Duration) -> bool {
        // No program can backdate the ctime. In this order, a writer that finishes between the two checks is detected.
        self.stamps().any(|(path, stamp)| age(stamp.changed) < pause && (has_writer(path) || stamp.has_new_write(path)))
    }

    fn stamps(&self) -> impl Iterator<Item = (&Path, FileStamp)> {
        self.sources.iter().filter_map(|source| Some((&*source.path, source.signature?)))
    }

    /// Whether the file is large, and a program goes on writing it. Blocks until its last write is `pause` ago. Small files are
    /// not waited for: they are written in a moment, and a start must stay quick.
    pub(super) fn is_unfinished(&self, pause: Duration) -> bool {
        if self.stamps().map(|(_, stamp)| stamp.length()).sum::<usize>() < LARGE {
            return false;
        }
        sleep(pause.saturating_sub(self.stamps().map(|(_, stamp)| age(stamp.modified)).min().unwrap_or(pause)));
        self.stamps().any(|(path, stamp)| stamp.has_new_write(path))
    }
}

/// The reason why a file was not read.
#[derive(Debug)]
pub(super) enum Unread {
    /// It does not exist.
    Missing,
    /// It changed while it was read.
    Moving,
    /// It is too large for this worker.
    TooLong,
    /// It exists but cannot be read.
    Failed(io::Error),
}

/// An earlier version of a file with a single text.
#[derive(Debug)]
pub(super) struct Earlier {
    pub text: KeptText,
    /// The zone in it.
    pub zone: Zone,
}

/// Reads the file of a zone.
pub(super) fn read(
    path: &Path,
    origin: &Name,
    includable: &Includable,
    earlier: Option<&Earlier>,
    budget: &WorkBudget,
) -> Result<Reading, Unread> {
    let length = || FileStamp::now(path).map_or(0, FileStamp::length);
    if earlier.is_none() && !budget.allows_bytes(length()) {
        return Err(Unread::TooLong);
    }
    assemble(path, origin, &BTreeMap::new(), includable, earlier, budget)
}

/// Reads the file of a zone as if these texts were in the files with these names. If there is an earlier version, only
/// its changes are parsed.
pub(super) fn assemble(
    path: &Path,
    origin: &Name,
    texts: &BTreeMap<String, Arc<[u8]>>,
    includable: &Includable,
    earlier: Option<&Earlier>,
    budget: &WorkBudget,
) -> Result<Reading, Unread> {
    let access = Access { includable, origin, main: path };
    // There is one copy of each text, which the parser shares.
    let load = |name: &str, path: &Path| match texts.get(name) {
        Some(text) => Ok((text.clone(), None, None)),
        None => {
            let opened = access.open(path)?;
            read_opened(&opened.file, &opened.metadata).map(|(text, signature)| (text, Some(signature), Some(opened)))
        }
    };
    let refuse_secret = |opened: Option<Opened>| opened.map_or(Ok(()), |opened| access.refuse_secret(&opened));
    let name = path.to_string_lossy().into_owned();
    let (text, signature, opened) = load(&name, path).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => Unread::Missing,
        io::ErrorKind::Interrupted => Unread::Moving,
        _ => Unread::Failed(error),
    })?;
    let mut sources = vec![SourceFile::main(path.into(), origin, signature)];
    let mut hasher = blake3::Hasher::new();
    hasher.update(&text);
    if let Some(earlier) = earlier
        && let Some(hunks) = earlier.text.hunks(&text)
        && let Some(file) = ZoneFile::parse_changes(&name, text.clone(), &earlier.zone, &hunks)
    {
        return Ok(Reading { sources: sources.into(), hash: *hasher.finalize().as_bytes(), text, parsed: Ok(file) });
    }
    let (mut moving, mut length) = (false, text.len());
    if !budget.allows_bytes(length) {
        return Err(Unread::TooLong);
    }
    let mut include = |included: &str| {
        let path = Path::new(included);
        length += FileStamp::now(path).map_or(0, FileStamp::length);
        if !budget.allows_bytes(length) {
            return Err("it is read by another worker".to_owned());
        }
        let result =
            load(included, path).and_then(|(text, stamp, opened)| refuse_secret(opened).map(|()| (text, stamp)));
        let signature = result.as_ref().ok().and_then(|(_, signature)| *signature);
        sources.push(SourceFile::new(path.into(), signature));
        hash_included(&mut hasher, included);
        match result {
            Ok((text, _)) => {
                hash_text(&mut hasher, &text);
                Ok(text.to_vec())
            }
            Err(error) => {
                moving |= error.kind() == io::ErrorKind::Interrupted;
                Err(error.to_string())
            }
        }
    };
    let goes_on = |records: usize| budget.allows_records(records) && !budget.is_outdated();
    let parsed = ZoneFile::parse_while(&name, text.clone(), origin, &mut include, &goes_on);
    if moving || budget.is_outdated() {
        return Err(Unread::Moving);
    }
    let Some(parsed) = parsed.filter(|_| budget.allows_bytes(length)) else { return Err(Unread::TooLong) };
    if parsed.is_err() {
        refuse_secret(opened).map_err(Unread::Failed)?;
    }
    Ok(Reading { sources: sources.into(), hash: *hasher.finalize().as_bytes(), text, parsed })
}

/// Whether the texts of these files still have this hash. If so, returns the files with their present attributes. That
/// avoids parsing a known text, such as this node's own writes.
pub(super) fn still(origin: &Name, sources: &[SourceFile], hash: Hash) -> Option<Arc<[SourceFile]>> {
    let (main, included) = sources.split_first()?;
    let (file, metadata) = open_regular(&main.path, OFlags::empty()).ok()?;
    if main.signature.is_some_and(|then| then.size != metadata.size()) {
        return None;
    }
    let mut hasher = blake3::Hasher::new();
    let (text, signature) = read_opened(&file, &metadata).ok()?;
    hasher.update(&text);
    let mut now = vec![SourceFile::main(Arc::clone(&main.path), origin, Some(signature))];
    for source in included {
        let (text, signature) = read_source(&source.path).ok()?;
        hash_included(&mut hasher, &source.name());
        hash_text(&mut hasher, &text);
        now.push(source.reread(signature));
    }
    (*hasher.finalize().as_bytes() == hash).then(|| now.into())
}

/// The same files, if their attributes prove that they have not changed since they were read.
pub(super) fn unchanged(sources: &Arc<[SourceFile]>) -> Option<Arc<[SourceFile]>> {
    let is_same = |source: &SourceFile| source.signature.is_some() && !source.may_have_changed();
    sources.iter().all(is_same).then(|| Arc::clone(sources))
}

fn hash_included(hasher: &mut blake3::Hasher, name: &str) {
    hasher.update(&[0]).update(name.as_bytes());
}

fn hash_text(hasher: &mut blake3::Hasher, text: &[u8]) {
    hasher.update(&[0]).update(&(text.len() as u64).to_be_bytes()).update(text);
}

/// Reads a whole file with the limits for zone files: no device, and no endless file.
pub fn read_text(path: &Path) -> io::Result<Vec<u8>> {
    read_source(path).map(|(text, _)| text.to_vec())
}

fn read_source(path: &Path) -> io::Result<(Arc<[u8]>, FileStamp)> {
    let (file, metadata) = open_regular(path, OFlags::empty())?;
    read_opened(&file, &metadata)
}

/// Reads a whole file that was opened with these attributes. `Interrupted` after a concurrent write.
pub(super) fn read_opened(mut file: &File, before: &Metadata) -> io::Result<(Arc<[u8]>, FileStamp)> {
    let stamp = FileStamp::of(before);
    if before.size() > MAX_FILE_BYTES {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, format!("it is longer than {MAX_FILE_BYTES} bytes")));
    }
    // Read directly into the shared memory, because copying a large file takes most of the time.
    let mut text: Arc<[u8]> = std::iter::repeat_n(0, before.size() as usize).collect();
    let moving = || io::Error::from(io::ErrorKind::Interrupted);
    let bytes = Arc::get_mut(&mut text).ok_or_else(moving)?;
    file.read_exact(bytes).map_err(|error| match error.kind() {
        io::ErrorKind::UnexpectedEof => moving(),
        _ => error,
    })?;
    let is_whole = file.read(&mut [0])? == 0;
    let is_same = stamp.has_same_attributes(FileStamp::of(&file.metadata()?));
    if is_whole && is_same { Ok((text, stamp)) } else { Err(moving()) }
}

#[cfg(test)]
mod tests {
    use std::fs::FileTimes;
    use std::time::SystemTime;

    use super::*;

    /// Sets the time of a file's last write, and returns its attributes.
    fn dated(path: &Path, time: SystemTime) -> FileStamp {
        let file = File::options().write(true).open(path).expect("the file");
        file.set_times(FileTimes::new().set_modified(time)).expect("its time");
        FileStamp::now(path).expect("the file")
    }

    #[test]
    fn a_file_changed_within_a_step_of_its_clock_is_read_again_and_an_old_one_is_not() {
        let directory = tempfile::tempdir().expect("a directory");
        let [path, other] = ["a.zone", "b"].map(|name| directory.path().join(name));
        fs::write(&path, "one").expect("a file");
        // Whole seconds, as on FAT.
        let second = SystemTime::UNIX_EPOCH + Duration::from_secs(unix_time().as_secs());
        assert!(!dated(&path, second).proves_unchanged(&path), "as new as this it may change unnoticed");
        let fine = dated(&path, second - 2 * FINE_CLOCK_STEP);
        assert_eq!(fine.proves_unchanged(&path), rustix::fs::major(fine.device) != 0, "a local clock has short steps");
        let old = dated(&path, second - CLOCK_STEP);
        assert!(old.proves_unchanged(&path) && !old.proves_unchanged(&other));
        // With the same time and size, it can still be another file.
        fs::write(&other, "two").expect("a file");
        dated(&other, second - CLOCK_STEP);
        fs::rename(&other, &path).expect("a rename");
        assert!(!old.proves_unchanged(&path));
        // If the server's clock is ahead, its times prove nothing.
        assert!(!dated(&path, SystemTime::now() + Duration::from_hours(1)).proves_unchanged(&path));
    }

    #[test]
    fn of_what_did_not_change_it_says_what_it_said_before() {
        let origin: Name = "example.".parse().expect("a name");
        let head = "$TTL 60\n@ SOA ns hm 1 2 3 4 5\n@ NS ns.test.\n";
        let hosts: String =
            (0..20_000u32).map(|host| format!("h{host} A 10.0.{}.{}\n", host >> 8, host & 255)).collect();
        let reading = |text: String, earlier: Option<&Earlier>| {
            let texts = BTreeMap::from([("z".to_owned(), text.into_bytes().into())]);
            assemble(Path::new("z"), &origin, &texts, &Includable::default(), earlier, &WorkBudget::default())
                .expect("it is there")
        };
        let first = reading(format!("{head}{hosts}"), None);
        let file = first.parsed.expect("it is sound");
        let text = KeptText::new(&first.text, first.hash, file.plain_from(), None);
        // A record that is in no line proves that equal lines are not read again.
        let mut zone = file.zone().clone();
        let known = zone
            .get(b"\x02h1\x07example\x00")
            .and_then(|node| node.get(grapevine_dns::zone::RecordType::A))
            .expect("a host");
        let mut witness = grapevine_dns::zone::RrsetBuf::new(grapevine_dns::zone::RecordType::A, known.ttl, []);
        witness.push(&[192, 0, 2, 1]);
        zone.set(&"witness.example.".parse().expect("a name"), vec![witness]);
        let earlier = Earlier { text, zone };
        let changed = format!("{head}{}", hosts.replace("h9999 A 10.0.39.15\n", "h9999 A 192.0.2.9\n"));
        let again = reading(changed.clone(), Some(&earlier));
        assert_eq!(again.hash, reading(changed.clone(), None).hash);
        let zone = again.parsed.expect("it is sound").zone().to_content();
        assert!(zone.rrsets.keys().any(|(owner, _)| owner.to_string() == "witness.example."));
        let wrong = reading(format!("{changed}x NONE\n"), Some(&earlier)).parsed.expect_err("there is no such type");
        assert_eq!((wrong[0].line, wrong.len()), (20_004, 1), "all of it is read to say where");
    }
}
