//! Executes the actions of the working copy. This is the only place where they are matched.

use std::collections::VecDeque;
use std::path::Path;
use std::{fs, io};

use grapevine_dns::master::Marker;
use grapevine_dns::zone::{Name, served_serial};
use grapevine_node::node::{Applied, CommandError};
use grapevine_node::working_copy::{Arrival, FileEffect, FileEvent, WriteObstacle};
use tokio::time::Instant;

use super::atomic_write;
use super::delays::QUIET;
use super::read::read_opened;
use super::work::{FileWork, Steps};

impl FileWork {
    /// Passes an event to the working copy and executes the actions that follow.
    pub(super) fn tell(&mut self, event: FileEvent) {
        let mut events = VecDeque::from([event]);
        while let Some(event) = events.pop_front() {
            log(&self.origin, &event);
            let effects = self.copy.handle(&self.origin, event, self.context.started.elapsed());
            self.end_racing_save();
            for effect in effects {
                events.extend(self.execute(effect));
            }
        }
    }

    /// Executes an action. Returns the event that it causes.
    fn execute(&mut self, effect: FileEffect) -> Option<FileEvent> {
        let outcome = &mut self.outcome;
        match effect {
            FileEffect::Ask(command) => {
                // The command's baseline is newer, and can be stored although a crash prevents the answer.
                self.context.cache.end_agreement(&self.origin);
                outcome.commands.push(*command);
            }
            FileEffect::Find(marker) => outcome.sought.push(marker),
            FileEffect::Reload(delay) => self.reload_after(delay),
            FileEffect::Wait(delay) => outcome.retry_at = Some(Instant::now() + delay),
            FileEffect::Accepted => self.accepted(),
            FileEffect::Outdated => outcome.is_outdated = true,
            FileEffect::KeepAside => return Some(self.keep_aside()),
            FileEffect::MoveAside => self.move_aside(),
            FileEffect::Restore => self.steps.restore = true,
            FileEffect::Shown => outcome.is_shown = true,
            FileEffect::Reply(result) => outcome.replies.push(result),
        }
        None
    }

    /// Keeps a text that was accepted.
    fn accepted(&mut self) {
        if let Some(entry) = &mut self.entry
            && let Some(reading) = entry.reading.take()
        {
            if let Ok(file) = &reading.parsed
                && self.copy.accepted(&self.origin) == Some(reading.hash)
            {
                entry.keep_parsed(&reading, file, file.zone());
                self.context.cache.put_text(&self.origin, &reading);
                // The text replaces whatever a crash has left of an earlier write.
                if entry.racing_saves.is_empty() {
                    self.context.cache.end_rewrites(&self.origin);
                }
            }
            entry.reading = Some(reading);
        }
        // A shared file is never written, so its included texts are recorded here.
        if let Some(reading) = self.entry.as_ref().and_then(|entry| entry.reading.as_ref())
            && self.copy.is_shared(&self.origin)
            && self.copy.accepted(&self.origin) == Some(reading.hash)
            && let Err(error) = self.record_bases(None, reading)
        {
            tracing::warn!(zone = %self.origin, %error, "cannot keep the included texts of a shared zone file");
        }
        // The saves of a shared file leave its marker behind.
        if self.copy.ignores_marker(&self.origin) {
            self.context.cache.end_agreement(&self.origin);
        }
        // The author wants to see the new serial in the file, and may save again on top of it.
        self.outcome.is_awaited = true;
    }

    /// Copies the text of a file that was never part of the cluster's zone, before the zone replaces it.
    fn keep_aside(&mut self) -> FileEvent {
        let reading = self.entry.as_ref().and_then(|entry| entry.reading.as_ref());
        let Some(Ok(file)) = reading.map(|reading| &reading.parsed) else {
            return FileEvent::KeptAside;
        };
        let copies: io::Result<Vec<String>> = file
            .sources()
            .map(|(name, text)| Ok(atomic_write::copy_aside(Path::new(name), text, "orig")?.display().to_string()))
            .collect();
        match copies {
            Ok(kept) => {
                tracing::warn!(
                    zone = %self.origin, kept = kept.join(", "),
                    "the cluster has this zone with other content, which is kept; the file's text was copied, save the \
                     records again that are missing"
                );
                FileEvent::KeptAside
            }
            Err(error) => FileEvent::Unwritable(
                WriteObstacle::Access,
                format!("its text differs from the cluster's zone and cannot be copied: {error}"),
            ),
        }
    }

    /// Moves the file of a deleted zone away, so that the zone does not come back. A new text without a marker
    /// stays, and creates the zone again: it can have been saved after the deletion.
    fn move_aside(&mut self) {
        let (origin, path, entry) = (&self.origin, self.path(), self.entry.take());
        // A decision still gets its answer.
        self.steps = Steps { decision: self.steps.decision, ..Steps::default() };
        self.outcome.is_gone = true;
        let moved = match self.access(&path).open_to_replace(&path).and_then(|it| read_opened(&it.file, &it.metadata)) {
            Ok((text, stamp))
                if entry.as_ref().is_some_and(|it| it.has_unread_save(stamp)) && Marker::find(&text).is_none() =>
            {
                self.context.cache.forget(origin);
                self.entry_at(&path, Arrival::Written);
                return self.reload_after(QUIET);
            }
            Ok((text, _)) => atomic_write::copy_aside(&path, &text, "deleted")
                .and_then(|aside| fs::remove_file(&path).map(|()| aside)),
            // Only the link is renamed, and its target is not copied.
            Err(_) => atomic_write::rename_aside(&path, "deleted-link"),
        };
        match moved {
            Ok(aside) => {
                tracing::info!(zone = %origin, kept = %aside.display(), "the zone was deleted, and its file was \
                    renamed")
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                tracing::info!(zone = %origin, "the zone was deleted")
            }
            Err(error) => {
                tracing::error!(zone = %origin, file = %path.display(), %error, "the zone was deleted, but its file \
                    cannot be renamed");
            }
        }
        self.context.cache.forget(origin);
    }
}

/// Writes the result of a save to the log.
fn log(origin: &Name, event: &FileEvent) {
    match event {
        FileEvent::Answered(Ok(Applied { changed: true, serial, .. })) => {
            tracing::info!(zone = %origin, serial = served_serial(*serial), "a saved zone file was accepted");
        }
        FileEvent::Answered(Err(error @ (CommandError::Invalid(_) | CommandError::NotStored(_)))) => {
            tracing::debug!(zone = %origin, %error, "a saved zone file was not accepted");
        }
        _ => {}
    }
}
