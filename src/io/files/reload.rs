//! Reads one zone file for the working copy.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::Duration;

use grapevine_dns::master::ZoneFile;
use grapevine_dns::zone::{Zone, serial_gt};
use grapevine_node::working_copy::{Arrival, DirectoryKind, FileEvent, SavedText, Text, marker_of};
use tokio::time::Instant;

use super::checksum::Hash;
use super::delays::{MOVING, QUIET, UNDERWAY, UNSEEN};
use super::link::LinkTarget;
use super::read::{Earlier, FileStamp, Reading, SourceFile, Unread, read, still, unchanged};
use super::work::{DirectoryContext, FileWork};
use super::work_budget::{LARGE, TooLong};
use crate::account;

impl FileWork {
    /// Reads the file if anything has changed. Returns the event.
    pub(super) fn reload(&mut self) -> Result<Option<FileEvent>, TooLong> {
        let earlier = self.earlier();
        // If the file of a known zone is not in the directory, its usual path is checked.
        let path = self.path();
        let link = LinkTarget::of(&path);
        if link != self.link {
            // Other zones may have the new file. Without a link, this save was still made in the common text.
            let is_linked = link.is_some();
            self.link = link;
            if is_linked {
                self.entry_at(&path, Arrival::Found);
                self.reload_after(Duration::ZERO);
                return Ok(None);
            }
        }
        if let Some(event) = self.read_racing_save(&path)? {
            return Ok(Some(event));
        }
        let entry = self.entry_at(&path, Arrival::Found);
        let length = || FileStamp::now(&path).map_or(0, FileStamp::length);
        let sources = entry.sources.clone();
        if earlier.is_none() && !self.budget.allows_bytes(length()) {
            return Err(TooLong);
        }
        // If only the changes are parsed, finding none is as quick.
        if earlier.is_none()
            && sources.first().is_some_and(|main| main.path == path)
            && let Some(hash) = self.copy.dealt_with(&self.origin)
            && let Some(sources) = still(&self.origin, &sources, hash)
        {
            self.entry_at(&path, Arrival::Found).sources = sources;
            let is_accepted = self.copy.accepted(&self.origin) == Some(hash);
            return Ok(is_accepted.then_some(FileEvent::Unchanged));
        }
        if let Some(event) = self.recognised() {
            return Ok(Some(event));
        }
        let began = Instant::now();
        let reading = self.read_finished(&path, earlier.as_ref());
        tracing::debug!(zone = %self.origin, took_ms = began.elapsed().as_millis(), "a zone file was read");
        match reading {
            Err(Unread::TooLong) => Err(TooLong),
            Err(Unread::Missing) => match fs::read_dir(&self.context.directory) {
                Ok(_) => {
                    self.entry_at(&path, Arrival::Found).was_missing = true;
                    Ok(Some(FileEvent::Missing))
                }
                // If the directory is gone, the file does not count as missing: nothing is known about it.
                Err(error) => {
                    self.outcome.directory_error = Some(error);
                    Ok(None)
                }
            },
            Err(Unread::Moving) => {
                self.reload_after(MOVING);
                Ok(None)
            }
            Err(Unread::Failed(error)) => Ok(Some(FileEvent::Unreadable(error.to_string()))),
            Ok(reading) if self.entry_at(&path, Arrival::Found).awaits_writer(&reading, began, UNSEEN) => {
                self.reload_after(UNSEEN);
                Ok(None)
            }
            Ok(reading) => Ok(Some(self.event_of(&path, reading))),
        }
    }

    /// Reads the file for the first time, and keeps the result for the first reload.
    pub(super) fn read_offer(&mut self) -> Result<(), TooLong> {
        match self.read_finished(&self.path(), None) {
            Err(Unread::TooLong) => return Err(TooLong),
            Ok(reading) => {
                let DirectoryContext { named, kind, cache, .. } = &*self.context;
                match kind {
                    DirectoryKind::Edited if reading.text.len() < LARGE => cache.put_text(&self.origin, &reading),
                    // A large text would delay the first answer.
                    DirectoryKind::Edited => cache.put_present(&self.origin, named, Hash::default()),
                    DirectoryKind::Declared => {}
                }
                self.entry_at(&self.path(), Arrival::Found).reading = Some(Box::new(reading));
            }
            Err(Unread::Moving) => tracing::info!(
                zone = %self.origin, file = %self.path().display(),
                "a zone file is still being written, and is read when that has ended"
            ),
            // The first reload reports it.
            Err(_) => {}
        }
        Ok(())
    }

    /// Restores the offer of a file that the node's last run has read, but not yet marked. A save since then is an edit of it.
    /// So is a save of a shared file.
    pub(super) fn remember_text(&mut self) {
        let (Some(texts), path) = (self.kept_texts(), self.path().to_string_lossy().into_owned()) else { return };
        let mut include =
            |name: &str| texts.get(name).map(|text| text.to_vec()).ok_or_else(|| "it was not kept".to_owned());
        if let Ok(file) = ZoneFile::parse(&path, &texts[&path], &self.origin, &mut include) {
            match self.copy.is_shared(&self.origin) {
                false => self.copy.offer(file.zone(), file.marker()),
                true => {
                    self.copy.remember_shared(Text::of(&file, blake3::hash(&texts[&path]).into(), &Default::default()))
                }
            }
        }
    }

    /// Plans to read the file if it may have changed.
    pub(super) fn check(&mut self) {
        let sources = self.entry.as_ref().map_or_default(|entry| entry.sources.clone());
        if sources.is_empty() || sources.iter().any(SourceFile::may_have_changed) {
            self.reload_after(QUIET);
        }
    }

    pub(super) fn event_of(&mut self, path: &Path, reading: Reading) -> FileEvent {
        let (origin, bases) = (self.origin.clone(), self.context.cache.bases(&self.origin));
        let entry = self.entry_at(path, Arrival::Found);
        entry.sources.clone_from(&reading.sources);
        let arrival = std::mem::replace(&mut entry.arrival, Arrival::Written);
        let event = match &reading.parsed {
            Err(diagnostics) => FileEvent::Faulty { hash: reading.hash, diagnostics: diagnostics.clone() },
            Ok(file) => FileEvent::Read(Box::new(SavedText {
                text: Text::of(file, reading.hash, &bases),
                arrival,
                file: path.file_name().unwrap_or_default().to_string_lossy().into_owned(),
                who: fs::metadata(path).map_or_else(|_| String::new(), |metadata| account::name_of(metadata.uid())),
                offset: bases.offset(file),
                found: None,
            })),
        };
        if let Ok(file) = &reading.parsed
            && let Some(marker) = file.marker()
            && !file.zone().inherits_soa()
            && serial_gt(marker.serial, file.zone().soa().serial)
        {
            tracing::warn!(
                zone = %origin, serial = file.zone().soa().serial,
                "the file's serial counts as older than that of the version it was made from (RFC 1982), and is ignored: \
                 secondaries would stop transferring"
            );
        }
        if let Ok(file) = &reading.parsed {
            self.note_warnings(file);
        }
        self.entry_at(path, Arrival::Found).reading = Some(Box::new(reading));
        event
    }

    /// Whether the file of a served zone is unchanged since it agreed with the zone in the node's last run. Then it
    /// need not be read.
    fn recognised(&mut self) -> Option<FileEvent> {
        let entry = self.entry.as_mut().filter(|entry| entry.sources.is_empty())?;
        let is_written = self.context.kind == DirectoryKind::Edited && !self.copy.is_shared(&self.origin);
        // The cache does not know whether the marker says that the zone is private.
        let served = self.copy.served(&self.origin).filter(|zone| is_written && !self.copy.marker(zone).is_private)?;
        let agreed = self.context.cache.agreed(&self.origin).filter(|agreed| agreed.is_of(&entry.path))?;
        let sources = still(&self.origin, &agreed.sources(), agreed.hash)?;
        let is_large = matches!(&sources[..], [only] if only.signature.is_some_and(FileStamp::is_large));
        let agrees = agreed.marker() == Some(marker_of(&served)) && served.is_unedited_since(agreed.serial);
        entry.last_parsed = (is_large && agrees && agreed.serial == served.soa().serial)
            .then(|| Box::new((agreed.hash, Zone::clone(&served))));
        entry.sources = sources;
        entry.arrival = Arrival::Written;
        entry.reading = None;
        self.remember_warnings();
        Some(if agrees { FileEvent::Written { hash: agreed.hash, zone: served } } else { FileEvent::Unchanged })
    }

    /// The state of a large file that was accepted or written last, if only the changes since then must be parsed.
    pub(super) fn earlier(&self) -> Option<Earlier> {
        let (hash, zone) = *self.entry.as_ref()?.last_parsed.clone()?;
        let text = self.context.cache.text(&self.origin).filter(|text| text.is_plain() && text.hash() == hash)?;
        Some(Earlier { text, zone })
    }

    /// Reads the file, unless a program is in the middle of writing it.
    fn read_finished(&mut self, path: &Path, earlier: Option<&Earlier>) -> Result<Reading, Unread> {
        let reading = self.read(path, earlier)?;
        if !reading.is_being_written(UNDERWAY) {
            return Ok(reading);
        }
        // The save ends while the node runs, even if it began earlier.
        self.entry_at(path, Arrival::Written).arrival = Arrival::Written;
        Err(Unread::Moving)
    }

    /// Reads the file, unless it was read a moment ago and has not changed.
    pub(super) fn read(&mut self, path: &Path, earlier: Option<&Earlier>) -> Result<Reading, Unread> {
        let known = self
            .entry
            .as_mut()
            .and_then(|entry| entry.reading.take_if(|reading| reading.is_within(&self.budget) || earlier.is_some()));
        if let Some(mut reading) = known
            && reading.sources.first().is_some_and(|main| *main.path == *path)
            && let Some(sources) =
                unchanged(&reading.sources).or_else(|| still(&self.origin, &reading.sources, reading.hash))
        {
            reading.sources = sources;
            return Ok(*reading);
        }
        let reading = read(path, &self.origin, &self.context.includable, earlier, &self.budget)?;
        // No notification says whether the writer of a file from before the start has closed it.
        let is_found = self.entry.as_ref().is_some_and(|entry| entry.arrival == Arrival::Found);
        if is_found && reading.is_unfinished(UNSEEN) { Err(Unread::Moving) } else { Ok(reading) }
    }
}
