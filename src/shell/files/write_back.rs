//! Writes zones into their files. Only the lines that differ are changed, and a text that a person has just saved is
//! never overwritten.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::directory::{QUIET, ZoneFiles};
use super::effort::{Effort, TooLong};
use super::link::LinkTarget;
use super::open_writer::has_writer;
use super::read::{Earlier, Includable, Reading, Unread, assemble};
use super::rewrite::{Composed, Texts, rewrites};
use super::work::FileWork;
use super::{lock, write};
use crate::master::{Marker, ZoneFile, render};
use crate::pace::pause_after;
use crate::working_copy::{Arrival, FileEvent, marker_of};
use crate::zone::{Name, Zone};

/// How soon to repeat the write of a file that could not be written or is open in an editor.
const LATER: Duration = Duration::from_secs(1);

/// The longest pause after a write. Whoever looks into a large file on a slow disk expects the zone of now.
const MAX_REST: Duration = Duration::from_secs(10);

/// The directive that stands for many records.
const GENERATE: &[u8] = b"$GENERATE";

/// The most bytes of texts that wait for the files of their zones.
const MAX_FIRST_BYTES: usize = 256 << 20;

impl ZoneFiles {
    /// Keeps the text from which a zone is being made until its file is written. `None` if the zone was not made.
    pub(super) fn begin_with(&mut self, origin: Name, text: Option<Arc<[u8]>>) {
        self.first_texts.remove(&origin);
        let waiting: usize = self.first_texts.values().map(|text| text.len()).sum();
        match text {
            Some(text) if waiting + text.len() <= MAX_FIRST_BYTES => drop(self.first_texts.insert(origin, text)),
            Some(_) => tracing::warn!(zone = %origin, "too many zones are made at once: the new file has no comments"),
            None => {}
        }
    }
}

impl FileWork {
    /// Writes the zone into its file if the file is out of date. Returns the event that follows.
    pub(super) fn write_back(&mut self) -> Result<Option<FileEvent>, TooLong> {
        let Some(zone) = self.copy.to_write(&self.origin) else { return Ok(None) };
        self.effort.check(&zone)?;
        let began = Instant::now();
        let event = self.write_one(&zone)?;
        if !self.is_staged() {
            self.rest_after(event.as_ref(), began.elapsed());
        }
        Ok(event)
    }

    /// Sets the pause after an attempt to write that took this long.
    pub(super) fn rest_after(&mut self, event: Option<&FileEvent>, took: Duration) {
        let rest = match event {
            Some(FileEvent::Unwritable(_) | FileEvent::DiskFull(_)) => {
                self.outcome.is_outdated = true;
                LATER
            }
            _ => pause_after(took, Duration::ZERO).min(MAX_REST),
        };
        self.outcome.rests_until.get_or_insert(Instant::now() + rest);
    }

    /// Writes one zone into its file, unless the file must be read first.
    fn write_one(&mut self, zone: &Arc<Zone>) -> Result<Option<FileEvent>, TooLong> {
        let path = self.path();
        let Some(accepted) = self.copy.accepted(&self.origin) else {
            if path.is_symlink() && !path.exists() {
                return Ok(Some(FileEvent::Unwritable("it is a link that leads to no file".to_owned())));
            }
            if path.symlink_metadata().is_ok() {
                // The file was not read yet.
                self.entry_at(&path, Arrival::Found);
                self.look_again(Duration::ZERO);
                return Ok(None);
            }
            self.entry_at(&path, Arrival::Written);
            return Ok(self.write_new(&path, zone));
        };
        let earlier = self.earlier();
        let reading = match self.read(&path, earlier.as_ref()) {
            Ok(reading) if reading.hash == accepted => reading,
            Ok(_) | Err(Unread::Missing | Unread::Moving) => return Ok(self.look_first()),
            Err(Unread::TooLong) => return Err(TooLong),
            Err(Unread::Failed(error)) => return Ok(Some(FileEvent::Unwritable(error.to_string()))),
        };
        let Ok(file) = &reading.parsed else { return Ok(self.look_first()) };
        let marker = Some(marker_of(zone));
        if *file.zone() == **zone && file.marker() == marker {
            let entry = self.entry_at(&path, Arrival::Written);
            entry.sources.clone_from(&reading.sources);
            entry.keep_said(&reading, file, zone);
            self.around.cache.put_agreed(&self.origin, &reading, file);
            self.remark(file);
            return Ok(Some(FileEvent::Written { hash: reading.hash, zone: zone.clone() }));
        }
        let mut own = reading.sources.iter().filter(|source| !self.shared.contains(&source.name));
        if let Some(open) = own.find(|source| lock::is_locked(&source.path) || has_writer(&source.path)) {
            tracing::debug!(zone = %self.origin, file = open.name, "a program has the file open; the zone is written later");
            self.outcome.rests_until = Some(Instant::now() + LATER);
            self.outcome.is_outdated = true;
            return Ok(None);
        }
        let written = compose(&path, file, zone, marker, earlier.as_ref(), &self.shared).and_then(|composed| {
            if composed.anew {
                write::copy_aside(&path, &reading.text, "orig")?;
            }
            self.store_or_stage(&path, zone, composed)
        });
        Ok(self.event_of_write(written))
    }

    /// The event after a write. There is none yet if it is staged.
    pub(super) fn event_of_write(&mut self, written: io::Result<Option<FileEvent>>) -> Option<FileEvent> {
        match written {
            Ok(None) if self.is_staged() => None,
            Ok(None) if self.copy.accepted(&self.origin).is_none() => Some(FileEvent::Missing),
            Ok(None) => self.look_first(),
            Ok(event) => event,
            Err(error) if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => {
                Some(FileEvent::DiskFull(error.to_string()))
            }
            // The next look reports the directory.
            Err(_) if !self.around.directory.exists() => self.look_first(),
            Err(error) => Some(FileEvent::Unwritable(error.to_string())),
        }
    }

    /// The file has changed, so it must be read before anything is written. There is always a delay, so that a
    /// disagreement about a file cannot keep a processor busy.
    fn look_first(&mut self) -> Option<FileEvent> {
        self.look_again(QUIET);
        self.outcome.is_outdated = true;
        None
    }

    /// Creates the file of a zone that came from another node.
    fn write_new(&mut self, path: &Path, zone: &Arc<Zone>) -> Option<FileEvent> {
        let (marker, first_text) = (Some(marker_of(zone)), self.errands.first_text.take());
        let from_text = first_text.and_then(|text| adopted(path, zone, marker, &text));
        let composed = from_text.map_or_else(|| fresh(path, zone, marker), Ok);
        let written = composed.and_then(|composed| self.store_or_stage(path, zone, composed));
        self.event_of_write(written)
    }

    fn store_or_stage(&mut self, path: &Path, zone: &Arc<Zone>, composed: Composed) -> io::Result<Option<FileEvent>> {
        match self.can_stage(path, &composed) {
            true => self.stage(path, zone, composed).map(|()| None),
            false => self.store(path, zone, composed),
        }
    }

    /// Writes the texts of a zone, with the main file and its marker last. `None` if the file was saved by somebody
    /// else at this moment.
    pub(super) fn store(&mut self, path: &Path, zone: &Arc<Zone>, composed: Composed) -> io::Result<Option<FileEvent>> {
        let Composed { texts, before, reading, .. } = composed;
        if let Some(directory) = path.parent().filter(|_| self.origin.has_view())
            && let Err(error) = std::fs::create_dir(directory)
            && !directory.is_dir()
        {
            return Err(error);
        }
        let rewrites = rewrites(&reading.sources, &before, &texts);
        self.around.cache.put_rewrites(&self.origin, &rewrites)?;
        if !rewrites.is_empty() {
            self.around.cache.sync()?;
        }
        let written = write_texts(&reading, &before, &texts);
        self.stored(path, zone, &reading, written)
    }

    /// Records the result of a write. `written` is false if the file was saved meanwhile.
    pub(super) fn stored(
        &mut self,
        path: &Path,
        zone: &Arc<Zone>,
        reading: &Reading,
        written: io::Result<bool>,
    ) -> io::Result<Option<FileEvent>> {
        let around = Arc::clone(&self.around);
        // A write that succeeds has caught no save.
        let is_clean = matches!(written, Ok(true)) && self.entry.as_ref().is_none_or(|entry| entry.caught.is_empty());
        self.find_caught(reading.sources.iter().filter(|_| !is_clean).map(|source| &*source.path));
        let (true, Ok(file)) = (written?, &reading.parsed) else { return Ok(None) };
        let entry = self.entry_at(path, Arrival::Written);
        entry.sources.clone_from(&reading.sources);
        entry.keep_said(reading, file, zone);
        around.cache.put_text(&self.origin, reading);
        around.cache.put_agreed(&self.origin, reading, file);
        self.remark(file);
        around.metrics.files_written.inc();
        tracing::debug!(zone = %self.origin, serial = file.zone().soa().serial, "a zone file was updated");
        // Reads the attributes of the new files, which also shows whether somebody saved in the meantime.
        self.look_again(QUIET);
        Ok(Some(FileEvent::Written { hash: reading.hash, zone: zone.clone() }))
    }
}

/// Writes the texts, with the main file and its marker last. False if one of the files has changed.
fn write_texts(reading: &Reading, before: &Texts, texts: &Texts) -> io::Result<bool> {
    for source in reading.sources.iter().rev() {
        let Some(text) = texts.get(&source.name) else { continue };
        let old = before.get(&source.name).map(|text| &text[..]);
        if !write::exchange(&source.path, old, text)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The texts that make a file contain `target`. They are patched, or written anew if patching does not produce the
/// target. `earlier` is a version of the file with few differences. The texts in `shared` stay as they are, and so do
/// included files with hard links.
pub(super) fn compose(
    path: &Path,
    file: &ZoneFile,
    target: &Zone,
    marker: Option<Marker>,
    earlier: Option<&Earlier>,
    shared: &BTreeSet<String>,
) -> io::Result<Composed> {
    let has_hard_link = |name: &&str| matches!(LinkTarget::of(Path::new(name)), Some(LinkTarget::Inode(..)));
    let linked = file.sources().skip(1).map(|(name, _)| name).filter(has_hard_link).map(str::to_owned);
    let shared = linked.chain(shared.iter().cloned()).collect();
    let texts: Texts =
        file.patch_beside(target, marker, &shared).into_iter().map(|(name, text)| (name, text.into())).collect();
    let before: Texts = file.texts().map(|(name, text)| (name.to_owned(), text)).collect();
    let mut whole = before.clone();
    whole.extend(texts.clone());
    match proved(path, target, marker, whole, earlier) {
        Some(reading) => Ok(Composed { texts, before, reading, anew: false }),
        None => {
            tracing::error!(file = %path.display(), "a zone file could not be patched and is written as a whole");
            Ok(Composed { before, ..fresh(path, target, marker)? })
        }
    }
}

/// The text of a new file.
pub(super) fn fresh(path: &Path, target: &Zone, marker: Option<Marker>) -> io::Result<Composed> {
    let texts = Texts::from([(path.to_string_lossy().into_owned(), render(target, marker).into())]);
    match proved(path, target, marker, texts.clone(), None) {
        Some(reading) => Ok(Composed { texts, before: Texts::new(), reading, anew: true }),
        None => Err(io::Error::other("the zone cannot be written as a master file; please report it")),
    }
}

/// The text of a new file, from a text that the zone was made from. `None` if it cannot be used, or if it says no more than
/// the records.
fn adopted(path: &Path, target: &Zone, marker: Option<Marker>, text: &[u8]) -> Option<Composed> {
    let generates = || text.windows(GENERATE.len()).any(|part| part.eq_ignore_ascii_case(GENERATE));
    if !text.contains(&b';') && !generates() {
        return None;
    }
    let name = path.to_string_lossy();
    let file = ZoneFile::parse(&name, text, target.origin(), &mut |_| Err("it has one text".to_owned())).ok()?;
    let composed = compose(path, &file, target, marker, None, &BTreeSet::new()).ok()?;
    composed.texts.contains_key(&*name).then_some(Composed { before: Texts::new(), ..composed })
}

/// Parses the new texts and checks the result. `None` if they do not contain the right zone: such a file would be taken
/// for a person's edit.
fn proved(
    path: &Path,
    target: &Zone,
    marker: Option<Marker>,
    texts: Texts,
    earlier: Option<&Earlier>,
) -> Option<Reading> {
    let reading = assemble(path, target.origin(), &texts, &Includable::default(), earlier, &Effort::default()).ok()?;
    let file = reading.parsed.as_ref().ok()?;
    // The serial in an included file is not written.
    let is_same = file.zone() == target || reading.sources.len() > 1 && file.zone().has_same_content(target);
    (is_same && file.marker() == marker).then_some(reading)
}
