//! Saves that race with a write-back.
//!
//! If a file is saved while this node writes a newer text into it, the save is swapped out and put back at once, see
//! [`atomic_write::exchange`]. A program that reads the file in between gets the node's text, and what it saves then replaces the
//! first save without containing it. So a racing save is also kept beside its file until the zone has it.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use grapevine_node::working_copy::{Arrival, FileEvent};

use super::atomic_write;
use super::checksum::Hash;
use super::read::{Reading, Unread, assemble};
use super::work::FileWork;
use super::work_budget::TooLong;
use super::write_journal::Texts;

/// One save.
#[derive(Debug)]
pub(super) struct RacingSave {
    /// The file that was saved.
    file: PathBuf,
    /// The link to its text.
    kept: PathBuf,
    /// The hash of the zone's texts with this one. `None` before they are read.
    hash: Option<Hash>,
}

impl FileWork {
    /// Looks for saves that raced with the last write of these files. If there are none, the write has ended.
    pub(super) fn find_racing_saves<'a>(&mut self, files: impl Iterator<Item = &'a Path>) {
        let saves = |file: &'a Path| {
            atomic_write::racing_saves(file).into_iter().map(|kept| RacingSave {
                file: file.to_owned(),
                kept,
                hash: None,
            })
        };
        let found: Vec<RacingSave> = files.flat_map(saves).collect();
        if found.is_empty() {
            return self.context.cache.end_rewrites(&self.origin);
        }
        let path = self.path();
        self.entry_at(&path, Arrival::Written).racing_saves = found;
    }

    /// The first racing save, if the file was replaced since by a text that was not made from it.
    pub(super) fn read_racing_save(&mut self, path: &Path) -> Result<Option<FileEvent>, TooLong> {
        while let Some(first) = self.entry.as_ref().and_then(|entry| entry.racing_saves.first()) {
            let (file, text) = (first.file.clone(), atomic_write::read_own(&first.kept));
            let Ok(text) = text else {
                self.forget_racing_save();
                continue;
            };
            let texts = Texts::from([(file.to_string_lossy().into_owned(), text.into())]);
            let saved = assemble(path, &self.origin, &texts, &self.context.includable, None, &self.budget);
            let (saved, now) = match (saved, self.read(path, None)) {
                (Err(Unread::TooLong), _) | (_, Err(Unread::TooLong)) => return Err(TooLong),
                (Ok(saved), Ok(now)) => (saved, now),
                // The look at the file says what is wrong.
                _ => return Ok(None),
            };
            let entry = self.entry_at(path, Arrival::Written);
            entry.racing_saves[0].hash = Some(saved.hash);
            if saved.hash == now.hash {
                entry.reading = Some(Box::new(now));
                return Ok(None);
            }
            let marker = |reading: &Reading| reading.parsed.as_ref().ok().and_then(|file| file.marker());
            if file != path || saved.parsed.is_err() {
                self.copy_racing_save();
            } else if marker(&saved) != marker(&now) {
                let arrival = entry.arrival;
                let event = self.event_of(path, saved);
                self.entry_at(path, arrival).arrival = arrival;
                return Ok(Some(event));
            }
            // With the same marker, the author went on from the save.
            self.forget_racing_save();
        }
        Ok(None)
    }

    /// Forgets the first racing save if the node has accepted it, or holds it.
    pub(super) fn end_racing_save(&mut self) {
        let Some(first) = self.entry.as_ref().and_then(|entry| entry.racing_saves.first()) else { return };
        if first.hash.is_none() || first.hash != self.copy.dealt_with(&self.origin) {
            return;
        }
        let is_replaced = || fs::read(&first.file).ok() != fs::read(&first.kept).ok();
        if self.copy.held(&self.origin).is_some() && is_replaced() {
            self.copy_racing_save();
        }
        self.forget_racing_save();
        self.reload_after(Duration::ZERO);
    }

    /// Copies the first racing save to a file that a user will find.
    fn copy_racing_save(&self) {
        let Some(first) = self.entry.as_ref().and_then(|entry| entry.racing_saves.first()) else { return };
        let kept =
            atomic_write::read_own(&first.kept).and_then(|text| atomic_write::copy_aside(&first.file, &text, "orig"));
        let file = first.file.display();
        match kept {
            Ok(kept) => tracing::warn!(
                zone = %self.origin, %file, kept = %kept.display(),
                "the file was saved twice while this node wrote to it, and only the later text counts; the earlier one was copied"
            ),
            Err(error) => tracing::error!(
                zone = %self.origin, %file, %error,
                "the file was saved twice while this node wrote to it, and the earlier text cannot be copied"
            ),
        }
    }

    fn forget_racing_save(&mut self) {
        let Some(entry) = self.entry.as_mut().filter(|entry| !entry.racing_saves.is_empty()) else { return };
        // If the link cannot be removed, the next start finds a save that the zone has already.
        let _ = fs::remove_file(entry.racing_saves.remove(0).kept);
        if entry.racing_saves.is_empty() {
            self.context.cache.end_rewrites(&self.origin);
        }
    }
}
