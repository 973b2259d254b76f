//! Work on the file of one zone, by a worker on a thread of its own. It can take long: a file can be large, or on a file
//! system that does not answer.
//!
//! A worker has the state of its zone and no access to any other. So nothing that happens here can delay another zone.
//! Everything that touches files or compares zones belongs here. The task in [`super::event_loop`] only assigns the work.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::master::Marker;
use grapevine_dns::zone::{Name, Zone};
use grapevine_membership::report::Decision;
use grapevine_node::node::Command;
use grapevine_node::working_copy::{Arrival, DirectoryKind, FileEvent, WorkingCopy};
use tokio::time::Instant;

use super::access::{Access, Includable, Location};
use super::cache::Cache;
use super::file_system::FileSystem;
use super::link::{IncludedFiles, LinkTarget};
use super::origin;
use super::permissions::Permissions;
use super::read::SourceFile;
use super::tracked_file::{KnownText, TrackedFile};
use super::work_budget::{TooLong, WorkBudget};
use super::write_journal::{self, Composed};
use crate::metrics::Metrics;

/// The context that the files of a directory share.
#[derive(Clone, Debug)]
pub(super) struct DirectoryContext {
    /// The directory as configured. If it is a link, its target can change.
    pub named: PathBuf,
    /// Its path without links.
    pub directory: PathBuf,
    pub kind: DirectoryKind,
    pub includable: Includable,
    pub cache: Cache,
    pub metrics: Arc<Metrics>,
    pub started: Instant,
}

/// The pending steps for a file, in this order.
#[derive(Debug, Default)]
pub(super) struct Steps {
    /// Pass these events to the working copy.
    pub events: VecDeque<FileEvent>,
    /// Read the file for the first time, to offer its zone to the cluster.
    pub offer: bool,
    /// Read the file if it has changed since it was read last.
    pub check: bool,
    /// Read the file.
    pub reload: bool,
    /// Execute a user's decision.
    pub decision: Option<Decision>,
    /// Write the zone into the file, whatever the file contains.
    pub restore: bool,
    /// Write the zone into the file, if it is out of date.
    pub write: bool,
    /// The text from which the zone was made, for a new file.
    pub first_text: Option<Arc<[u8]>>,
}

/// The task's follow-up actions after some work on a file.
#[derive(Debug, Default)]
pub(super) struct FollowUps {
    /// Commands for the node.
    pub commands: Vec<Command>,
    /// Versions to look up.
    pub sought: Vec<Marker>,
    /// When to read the file again, unless it is due already.
    pub reload_at: Option<Instant>,
    /// When to tell the working copy that some time has passed.
    pub retry_at: Option<Instant>,
    /// Whether the zone may have to be written into its file.
    pub is_outdated: bool,
    /// When the next write may begin.
    pub rests_until: Option<Instant>,
    /// Whether the next write may begin at once, because the file was just saved.
    pub is_awaited: bool,
    /// Whether the file may be held now for another reason than before.
    pub is_shown: bool,
    /// The warnings about the file, if they may have changed.
    pub warnings: Option<Vec<String>>,
    /// The results of decisions.
    pub replies: Vec<Result<String, String>>,
    /// Why the directory cannot be read.
    pub directory_error: Option<io::Error>,
    /// Whether the file was read, or is missing or unreadable.
    pub is_read: bool,
    /// Whether the zone was deleted, and its file moved away.
    pub is_gone: bool,
}

/// New texts that are beside their files.
#[derive(Debug)]
pub(super) struct StagedWrite {
    pub zone: Arc<Zone>,
    pub composed: Composed,
    /// The files by the names of their texts, the main file last, and the permissions that were copied for each.
    pub targets: Vec<(String, Location, Option<Permissions>)>,
    /// The result of the steps so far. False after a concurrent save.
    pub status: io::Result<bool>,
}

/// How far a worker has come with a file.
#[derive(Debug)]
pub(super) enum Progress {
    /// It has not touched the file.
    Untouched,
    /// It has done the steps that it can do.
    Begun,
    /// A write waits for the rest of its batch.
    Staged(Box<StagedWrite>),
}

/// The file of one zone in the hands of a worker.
#[derive(Debug)]
pub(super) struct FileWork {
    pub origin: Name,
    pub context: Arc<DirectoryContext>,
    /// Decides what to do about this file. It knows no other.
    pub copy: WorkingCopy,
    /// `None` if there is no file yet.
    pub entry: Option<TrackedFile>,
    pub includes: IncludedFiles,
    /// The file that the zone's file leads to, if it is a link.
    pub link: Option<LinkTarget>,
    /// The accepted text, if the steps read no other.
    pub text_before_write: Option<KnownText>,
    pub budget: WorkBudget,
    /// Whether a staged write waits for the commit of a batch.
    pub is_in_batch: bool,
    /// That of the zone directory, if the commit syncs all new texts there at once.
    pub file_system: Option<Arc<FileSystem>>,
    pub progress: Progress,
    /// The remaining steps. Any that are left at the end take too long for this worker.
    pub steps: Steps,
    pub outcome: FollowUps,
}

impl Steps {
    pub(super) fn is_empty(&self) -> bool {
        let Steps { events, offer, check, reload, decision, restore, write, first_text: _ } = self;
        events.is_empty() && decision.is_none() && !(offer | check | reload | restore | write)
    }

    /// Whether none of the steps can make the node accept a text.
    pub(super) fn are_only_writes(&self) -> bool {
        let Steps { events, offer, reload, decision, restore, check: _, write: _, first_text: _ } = self;
        let is_publication = |event: &FileEvent| matches!(event, FileEvent::Served { .. });
        events.iter().all(is_publication) && decision.is_none() && !(offer | reload | restore)
    }

    /// Adds steps that came later.
    pub(super) fn add(&mut self, later: Steps) {
        self.events.extend(later.events);
        self.offer |= later.offer;
        self.check |= later.check;
        self.reload |= later.reload;
        self.decision = later.decision.or(self.decision);
        self.restore |= later.restore;
        self.write |= later.write;
        self.first_text = later.first_text.or(self.first_text.take());
    }
}

impl FileWork {
    /// Does the steps, or as many of them as this worker can.
    pub(super) fn run(mut self) -> FileWork {
        self.progress = Progress::Begun;
        self.read_notes();
        // The cluster needs what was read for it.
        let is_offer = self.steps.offer;
        let _ = self.run_steps();
        // In a batch, an accepted text gets its marker at once. Thousands of parsed files would otherwise wait for that.
        let FollowUps { is_awaited, is_outdated, reload_at, .. } = self.outcome;
        let is_quiet = reload_at.is_none() && self.steps.is_empty() && !self.budget.is_outdated();
        if self.is_in_batch && !self.is_staged() && is_awaited && is_outdated && is_quiet {
            self.steps.write = true;
            let _ = self.run_steps();
        }
        self.outcome.is_outdated &= self.copy.to_write(&self.origin).is_some();
        let is_asked = self.copy.is_busy(&self.origin) || !self.steps.is_empty();
        let is_needed = is_offer || is_asked || self.outcome.is_outdated;
        if let Some(entry) = self.entry.as_mut().filter(|_| !is_needed) {
            entry.reading = None;
        }
        self.keep_former_includes();
        self.record_declared();
        self
    }

    /// Records whether a declared directory has the file, so that its deletion is held after a restart too.
    fn record_declared(&self) {
        let DirectoryContext { named, kind: DirectoryKind::Declared, cache, .. } = &*self.context else { return };
        match self.copy.accepted(&self.origin) {
            Some(hash) => cache.put_present(&self.origin, named, hash),
            None if self.entry.as_ref().is_some_and(|entry| entry.was_missing) => cache.end_agreement(&self.origin),
            None => {}
        }
    }

    /// Keeps other zones from writing the files that this one may include again once its text is read or corrected.
    fn keep_former_includes(&mut self) {
        let (origin, cache, Some(entry)) = (&self.origin, &self.context.cache, &mut self.entry) else { return };
        let is_pending = self.copy.is_busy(origin) || self.copy.held(origin).is_some() || entry.texts().is_empty();
        let load = || cache.included(origin, &entry.path).into_iter().map(|it| SourceFile::new(it, None)).collect();
        entry.formerly_included = is_pending.then(|| entry.formerly_included.clone().unwrap_or_else(load));
    }

    /// Does the steps in their order. One that takes too long stays pending, with those after it.
    fn run_steps(&mut self) -> Result<(), TooLong> {
        loop {
            if let Some(event) = self.steps.events.pop_front() {
                self.tell(event);
            } else if self.steps.offer {
                self.read_offer()?;
                self.steps.offer = false;
            } else if std::mem::take(&mut self.steps.check) {
                self.check();
            } else if self.steps.reload {
                let event = self.reload()?;
                self.steps.reload = false;
                self.outcome.is_read |= event.is_some();
                self.steps.events.extend(event);
            } else if let Some(decision) = self.steps.decision.take() {
                self.tell(FileEvent::Decided(decision));
            } else if self.steps.restore {
                let reply = self.restore()?;
                self.steps.restore = false;
                self.outcome.replies.push(reply.map_err(|error| error.to_string()));
            } else if self.steps.write {
                let event = self.write_back()?;
                self.steps.write = false;
                self.steps.events.extend(event);
            } else {
                return Ok(());
            }
        }
    }

    /// Reads the last known state of the file from the baseline from the node's last run, and completes a write that a crash
    /// interrupted.
    fn read_notes(&mut self) {
        let (origin, cache) = (&self.origin, &self.context.cache);
        let Some(entry) = self.entry.as_mut().filter(|entry| entry.has_notes) else { return };
        // The included files are loaded again, with the targets of their links.
        (entry.has_notes, entry.formerly_included) = (false, None);
        let rewrites = match cache.rewrites(origin) {
            Ok(rewrites) => rewrites,
            Err(error) => {
                let (kept, file) = (write_journal::keep_aside(&entry.path), entry.path.display());
                tracing::error!(zone = %origin, %file, %error, ?kept, "the record of a write that a crash interrupted cannot \
                    be read");
                return self.copy.note_interrupted_write(origin);
            }
        };
        if !rewrites.is_empty() {
            if let Err(error) = write_journal::undo(&rewrites) {
                tracing::error!(zone = %origin, %error, "the files of a zone cannot be put back as they were before a crash");
                return;
            }
            self.find_racing_saves(rewrites.iter().map(|rewrite| &*rewrite.path));
            // The last baseline of the file may describe the state before or after the interrupted write.
        } else if let Some(agreed) = cache.agreed(origin).filter(|agreed| agreed.is_of(&entry.path)) {
            self.copy.remember(origin, agreed.hash, agreed.marker());
        }
        if (self.copy.accepted(&self.origin).is_none() || self.copy.is_shared(&self.origin)) && !self.steps.offer {
            self.remember_text();
        }
    }

    /// The path of the file, or where it will be created.
    pub(super) fn path(&self) -> Arc<Path> {
        let path = self.entry.as_ref().map(|entry| Arc::clone(&entry.path));
        path.unwrap_or_else(|| self.context.directory.join(origin::file_name(&self.origin)).into())
    }

    /// The access of the zone with this main file.
    pub(super) fn access<'a>(&'a self, main: &'a Path) -> Access<'a> {
        Access { includable: &self.context.includable, origin: &self.origin, main }
    }

    /// The entry of the file, made if there is none.
    pub(super) fn entry_at(&mut self, path: &Path, arrival: Arrival) -> &mut TrackedFile {
        self.entry.get_or_insert_with(|| TrackedFile::new(path, arrival))
    }

    /// Reads the file again after `delay`.
    pub(super) fn reload_after(&mut self, delay: Duration) {
        self.outcome.reload_at = Some(Instant::now() + delay);
    }
}
