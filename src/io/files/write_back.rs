//! Writes zones into their files. Only the lines that differ are changed, and a text that a user has just saved is
//! never overwritten.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::master::Marker;
use grapevine_dns::zone::{Name, Zone};
use grapevine_node::working_copy::{Arrival, FileEvent, WriteObstacle};
use tokio::time::Instant;

use super::atomic_write;
use super::compose::{InvalidZone, adopted, fresh};
use super::delays::QUIET;
use super::directory::ZoneFiles;
use super::open_writer::is_open;
use super::read::{Reading, Unread};
use super::work::FileWork;
use super::work_budget::TooLong;
use super::write_journal::Composed;
use crate::pace::pause_after;

/// How soon to repeat the write of a file that could not be written or is open in an editor.
const LATER: Duration = Duration::from_secs(1);

/// The longest pause after a write. Users expect the current zone also in a large file on a slow disk.
const MAX_REST: Duration = Duration::from_secs(10);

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
        self.budget.check(&zone)?;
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
            Some(FileEvent::Unwritable(..)) => {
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
                return Ok(Some(FileEvent::Unwritable(
                    WriteObstacle::Access,
                    "it is a link that leads to no file".to_owned(),
                )));
            }
            if self.copy.has_had_file(&self.origin) || path.symlink_metadata().is_ok() {
                // The file was not read yet, or its absence was not handled.
                self.entry_at(&path, Arrival::Found);
                self.reload_after(Duration::ZERO);
                return Ok(None);
            }
            self.entry_at(&path, Arrival::Written);
            return Ok(self.write_new(&path, zone));
        };
        let earlier = self.earlier();
        let reading = match self.read(&path, earlier.as_ref()) {
            Ok(reading) if reading.hash == accepted => reading,
            Ok(_) | Err(Unread::Missing | Unread::Moving) => return Ok(self.reload_first()),
            Err(Unread::TooLong) => return Err(TooLong),
            Err(Unread::Failed(error)) => {
                return Ok(Some(FileEvent::Unwritable(WriteObstacle::Access, error.to_string())));
            }
        };
        let Ok(file) = &reading.parsed else { return Ok(self.reload_first()) };
        // With another node's marker, saves here would count as later saves of that node's file, and replace them.
        let own = self.copy.marker(zone);
        let foreign = file.marker().filter(|it| *it == own && it.has_other_writer(own));
        let is_claim = foreign.is_some() && self.entry_at(&path, Arrival::Written).may_claim();
        let marker = Marker { is_private: own.is_private, ..foreign.filter(|_| !is_claim).unwrap_or(own) };
        let has_marker = file.marker().is_some_and(|it| it == own && it.is_private == own.is_private);
        let is_same = *file.zone() == **zone && has_marker && !is_claim;
        if is_same && reading.sources.len() == 1 {
            return Ok(self.agree(zone, &reading));
        }
        // The first marker does not wait for included files. Without it, their next save would be a deployment of the zone.
        let needs_only_marker = file.marker().is_none() && file.zone().has_same_content(zone);
        let sources = if needs_only_marker { &reading.sources[..1] } else { &reading.sources };
        let mut unshared = sources.iter().filter(|source| !self.includes.shared.contains(&*source.name()));
        if let Some(open) = unshared.find(|source| is_open(&source.path)) {
            tracing::debug!(zone = %self.origin, file = &*open.name(), "a program has the file open; the zone is written later");
            return Ok(self.postpone());
        }
        self.entry_at(&path, Arrival::Written).claims.extend(is_claim.then(Instant::now));
        let written = match self.compose(file, zone, marker, earlier.as_ref()) {
            Ok(composed) if self.may_be_shared(&composed) => return Ok(self.postpone()),
            composed => composed.and_then(|composed| {
                if composed.anew {
                    atomic_write::copy_aside(&path, &reading.text, "orig")?;
                }
                self.record_bases(Some(file), &composed.reading)?;
                if composed.texts.is_empty() { Ok(self.agree(zone, &reading)) } else { self.write(zone, composed) }
            }),
        };
        Ok(self.event_of_write(written))
    }

    /// Whether an included file would be written that a zone may include whose file is not read yet.
    fn may_be_shared(&self, composed: &Composed) -> bool {
        let mut written = composed.reading.sources[1..].iter().filter(|it| composed.texts.contains_key(&*it.name()));
        written.any(|source| !self.includes.exclusive.contains(&*source.name()))
    }

    fn postpone(&mut self) -> Option<FileEvent> {
        self.outcome.rests_until = Some(Instant::now() + LATER);
        self.outcome.is_outdated = true;
        None
    }

    /// Records that the files contain this version of the zone.
    pub(super) fn agree(&mut self, zone: &Arc<Zone>, reading: &Reading) -> Option<FileEvent> {
        let file = reading.parsed.as_ref().ok()?;
        let entry = self.entry_at(&self.path(), Arrival::Written);
        entry.sources.clone_from(&reading.sources);
        entry.keep_parsed(reading, file, zone);
        self.context.cache.put_agreed(&self.origin, reading, file);
        self.note_warnings(file);
        Some(FileEvent::Written { hash: reading.hash, zone: zone.clone() })
    }

    /// The event after a write. There is none yet if it is staged.
    pub(super) fn event_of_write(&mut self, written: io::Result<Option<FileEvent>>) -> Option<FileEvent> {
        match written {
            Ok(None) if self.is_staged() => None,
            Ok(None) if self.copy.accepted(&self.origin).is_none() => Some(FileEvent::Missing),
            Ok(None) => self.reload_first(),
            Ok(event) => event,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => self.reload_first(),
            // The next scan reports the directory.
            Err(_) if !self.context.directory.exists() => self.reload_first(),
            Err(error) => {
                let obstacle = match error.kind() {
                    io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => WriteObstacle::DiskFull,
                    _ if error.get_ref().is_some_and(|cause| cause.is::<InvalidZone>()) => WriteObstacle::InvalidZone,
                    _ => WriteObstacle::Access,
                };
                Some(FileEvent::Unwritable(obstacle, error.to_string()))
            }
        }
    }

    /// The file has changed, so it must be read before anything is written. There is always a delay, so that a
    /// disagreement about a file cannot keep a processor busy.
    fn reload_first(&mut self) -> Option<FileEvent> {
        self.reload_after(QUIET);
        self.outcome.is_outdated = true;
        None
    }

    /// Creates the file of a zone that came from another node.
    fn write_new(&mut self, path: &Path, zone: &Arc<Zone>) -> Option<FileEvent> {
        let (marker, first_text) = (self.copy.marker(zone), self.steps.first_text.take());
        let from_text = first_text.and_then(|text| adopted(path, zone, marker, &text));
        let composed =
            from_text.or_else(|| self.undeleted(path, zone, marker)).map_or_else(|| fresh(path, zone, marker), Ok);
        let written = composed.and_then(|mut composed| {
            composed.model = composed.model.or_else(|| private_predecessor(path));
            self.write(zone, composed)
        });
        self.event_of_write(written)
    }
}

/// The file of a deleted zone of the same name, unless all users could read it, or others than its owner could write it. A zone
/// that returns with other content stays private, and an unrelated one gets no former editors.
fn private_predecessor(path: &Path) -> Option<PathBuf> {
    atomic_write::last_aside(path, "deleted")
        .filter(|deleted| deleted.symlink_metadata().is_ok_and(|it| it.mode() & 0o026 == 0))
}
