//! Decides which file is next, hands it to a worker, and collects the result.

use std::collections::{BTreeMap, HashSet};
use std::path::Path;
use std::sync::Arc;

use grapevine_dns::zone::Name;
use grapevine_node::working_copy::{DirectoryKind, FileEvent, HoldReason, WorkingCopy};
use grapevine_replication::FileBaseline;
use tokio::time::Instant;

use super::batch::{MAX_BATCH, MIN_BATCH};
use super::directory::ZoneFiles;
use super::node_requests::Requests;
use super::rescan::TextsOfZones;
use super::tracked_file::TrackedFile;
use super::watcher::WatchedDirectories;
use super::work::{FileWork, FollowUps, Progress, Steps};
use super::workers::Lane;

impl ZoneFiles {
    /// Adds an event for a file. `is_urgent` if a client waits for what follows.
    pub(super) fn tell(&mut self, origin: &Name, event: FileEvent, is_urgent: bool) {
        let steps = Steps { events: [event].into(), ..Steps::default() };
        self.add_steps(origin, steps, is_urgent);
    }

    pub(super) fn add_steps(&mut self, origin: &Name, steps: Steps, is_urgent: bool) {
        self.steps.entry(origin.clone()).or_default().add(steps);
        if is_urgent {
            self.urgent.insert(origin.clone());
        }
    }

    /// Gives work to all free workers. `may_ask` allows work that leads to more commands for the node.
    pub(super) fn dispatch(&mut self, now: Instant, may_ask: bool) {
        while self.workers.is_free(Lane::Large, now)
            && let Some(origin) = self.next_large(now)
        {
            self.large_since.remove(&origin);
            let steps = self.large.remove(&origin).unwrap_or_default();
            self.lend(origin, Lane::Large, steps);
        }
        self.workers.relieve_batches(now);
        while self.workers.is_free_for_batch() && self.is_crowded(now, may_ask) {
            let mut seen = HashSet::new();
            let origins = self.waiting(now, may_ask).filter(|origin| seen.insert(*origin)).take(MAX_BATCH);
            let origins: Vec<Name> = origins.cloned().collect();
            let files = origins.into_iter().map(|origin| (self.steps_of(&origin, now), origin)).collect();
            self.lend_batch(files);
        }
        while self.workers.is_free(Lane::Small, now)
            && let Some(origin) = self.next(now, may_ask)
        {
            let steps = self.steps_of(&origin, now);
            self.lend(origin, Lane::Small, steps);
        }
    }

    fn next_large(&self, now: Instant) -> Option<Name> {
        self.large_since.due(now).find(|origin| !self.workers.have(origin)).cloned()
    }

    /// The first time after `now` at which there may be more work, if nothing else happens.
    pub(super) fn next_due(&self, now: Instant, may_ask: bool) -> Option<Instant> {
        let asking = [&self.due, &self.retries].map(|schedule| schedule.after(now).filter(|_| may_ask));
        asking.into_iter().chain([self.outdated.after(now), self.workers.next_free(now)]).flatten().min()
    }

    /// The next file for a single worker. In a long queue, only urgent files get one; the others are left to a batch.
    fn next(&self, now: Instant, may_ask: bool) -> Option<Name> {
        let is_left = || self.workers.have_batch() && self.is_crowded(now, may_ask);
        let urgent = self.urgent.iter().find(|origin| !self.workers.have(origin));
        urgent.or_else(|| self.waiting(now, may_ask).next().filter(|_| !is_left())).cloned()
    }

    fn is_crowded(&self, now: Instant, may_ask: bool) -> bool {
        self.waiting(now, may_ask).nth(MIN_BATCH - 1).is_some()
    }

    /// The files with work for now, some of them repeatedly. A save comes before files that have waited since the start,
    /// and before writes.
    fn waiting(&self, now: Instant, may_ask: bool) -> impl Iterator<Item = &Name> {
        // The file that was saved last comes first. The others may have waited since the start.
        let asking = may_ask.then(|| self.due.due(now).rev().chain(self.retries.due(now)));
        let writes = self.may_write().then(|| self.outdated.due(now));
        let writes = writes.into_iter().flatten().filter(|origin| self.due.get(origin).is_none());
        let all = asking.into_iter().flatten().chain(self.steps.keys()).chain(writes);
        all.filter(|origin| !self.workers.have(origin) && !self.urgent.contains(*origin))
    }

    /// Whether the state of the directory is known well enough to write into it.
    fn may_write(&self) -> bool {
        self.held.directory().is_none() && self.wanted_views == self.views
    }

    /// Everything that can be done for a file now.
    fn steps_of(&mut self, origin: &Name, now: Instant) -> Steps {
        self.urgent.remove(origin);
        let mut steps = self.steps.remove(origin).unwrap_or_default();
        let is_due = |at: Option<Instant>| at.is_some_and(|at| at <= now);
        if is_due(self.retries.get(origin)) {
            self.retries.remove(origin);
            steps.events.push_back(FileEvent::Retry);
        }
        if is_due(self.due.get(origin)) {
            self.due.remove(origin);
            steps.reload = true;
        }
        // A save has precedence over any write, and reading it leads back to the write.
        if is_due(self.outdated.get(origin)) && self.due.get(origin).is_none() && self.may_write() {
            self.outdated.remove(origin);
            steps.write = true;
            steps.first_text = self.first_texts.remove(origin);
        }
        steps
    }

    pub(super) fn lend(&mut self, origin: Name, lane: Lane, steps: Steps) {
        let work = self.take_out(origin, lane, steps);
        self.workers.start(lane, work);
    }

    pub(super) fn lend_batch(&mut self, files: Vec<(Steps, Name)>) {
        let files = files.into_iter().map(|(steps, origin)| self.take_out(origin, Lane::Small, steps)).collect();
        self.workers.start_batch(files);
    }

    /// Separates the state of a file for a worker.
    fn take_out(&mut self, origin: Name, lane: Lane, steps: Steps) -> FileWork {
        let text_before_write = self.known_text(&origin).filter(|_| steps.are_only_writes());
        let (includes, shared) = (self.entries.included(&origin), self.shared_file(&origin));
        let link = self.entries.link(&origin).cloned();
        let (context, mut copy, entry) =
            (Arc::clone(&self.context), self.copy.lend(&origin), self.entries.lend(&origin));
        let outcome = FollowUps { is_shown: copy.share(&origin, shared), ..FollowUps::default() };
        let budget = lane.budget();
        FileWork {
            origin,
            context,
            copy,
            entry,
            includes,
            link,
            text_before_write,
            budget,
            is_in_batch: false,
            file_system: None,
            progress: Progress::Untouched,
            steps,
            outcome,
        }
    }

    pub(super) fn put_back(&mut self, origin: &Name, copy: WorkingCopy, entry: Option<TrackedFile>) {
        if let Some(entry) = entry.as_ref().filter(|_| self.context.kind == DirectoryKind::Declared) {
            self.entries
                .declared
                .extend(entry.texts().iter().skip(1).flat_map(|source| &source.places).map(Arc::as_ref));
        }
        self.copy.reclaim(copy);
        self.entries.reclaim(origin, entry);
        for zone in self.entries.sole_readers.drain(..) {
            self.outdated.set_if_none(&zone, Instant::now());
        }
    }

    /// Takes a file back from its worker, and does what follows.
    pub(super) fn reclaim(&mut self, work: FileWork, requests: &mut Requests) {
        let FileWork { origin, copy, entry, mut steps, outcome, link, progress, .. } = work;
        // The cluster has the other zones by now. This one follows as soon as the file is read.
        steps.offer = false;
        let link = link.filter(|_| entry.is_some());
        if entry.is_none() {
            // The other zones that had the file may be written into it again.
            self.link(&origin, None);
        }
        self.put_back(&origin, copy, entry);
        self.link(&origin, link);
        if outcome.is_read {
            self.entries.unread.remove(&origin);
        }
        if self.copy.served(&origin).is_some() {
            self.entries.faulty.remove(&origin);
        } else if self.copy.held(&origin).is_some_and(|hold| hold.cause == HoldReason::Errors) {
            self.entries.faulty.insert(origin.clone());
        }
        self.may_share |= self.entries.has_includes(&origin) || self.copy.is_shared(&origin);
        let now = Instant::now();
        if matches!(progress, Progress::Untouched) {
            self.postpone(&origin, steps, now);
        } else if !steps.is_empty() {
            self.large.entry(origin.clone()).or_default().add(steps);
            self.large_since.set_if_none(&origin, now);
        }
        outcome.commands.into_iter().for_each(|command| requests.ask(&origin, command));
        outcome.sought.into_iter().for_each(|marker| requests.find(&origin, marker));
        for reply in outcome.replies {
            if let Some(client) = self.deciding.remove(&origin) {
                // The client may have stopped waiting. The decision was executed anyway.
                let _ = client.send(reply);
            }
        }
        if let Some(error) = outcome.directory_error {
            self.directory_trouble(&error);
        }
        if outcome.is_gone {
            requests.forget(FileBaseline { zone: origin.clone(), baseline: None });
            // A save that is under way keeps its time.
            let reading = outcome.reload_at.is_none().then_some(&mut self.due);
            for schedule in [&mut self.retries, &mut self.outdated].into_iter().chain(reading) {
                schedule.remove(&origin);
            }
        }
        if outcome.is_shown {
            self.show(&origin);
        }
        if let Some(warnings) = if outcome.is_gone { Some(Vec::new()) } else { outcome.warnings } {
            self.warnings.set(&origin, warnings);
        }
        outcome.reload_at.iter().for_each(|at| self.due.set_if_none(&origin, *at));
        outcome.retry_at.iter().for_each(|at| self.retries.set(&origin, *at));
        if outcome.is_awaited {
            self.pace.hurry(&origin);
        }
        if let Some(until) = outcome.rests_until {
            self.pace.note_write(&origin, now, until);
        }
        if outcome.is_outdated {
            self.outdated.set(&origin, self.pace.next_write(&origin, now));
        }
    }

    /// Schedules steps again that a batch has not begun.
    fn postpone(&mut self, origin: &Name, mut steps: Steps, now: Instant) {
        if std::mem::take(&mut steps.reload) {
            // It goes behind the saves that have come since.
            self.due.set_if_none(origin, self.context.started);
        }
        if std::mem::take(&mut steps.write) {
            self.outdated.set_if_none(origin, now);
        }
        self.first_texts.extend(steps.first_text.take().map(|text| (origin.clone(), text)));
        steps.add(self.steps.remove(origin).unwrap_or_default());
        if !steps.is_empty() {
            self.steps.insert(origin.clone(), steps);
        }
    }

    /// Updates the entry of the file in the list of held files.
    pub(super) fn show(&mut self, origin: &Name) {
        let path = self.path_of(origin);
        let hold = self.copy.held(origin).filter(|_| !self.entries.is_fragment(origin));
        if self.held.set(origin, &path, hold)
            && let Some(hold) = hold
        {
            self.context.metrics.files_held.inc();
            tracing::warn!(zone = %origin, file = %path.display(), reason = hold.reason, "a zone file is held");
        }
        let kept = self.copy.kept(origin);
        if self.held.set_kept(origin, &path, kept.clone()) {
            tracing::warn!(zone = %origin, file = %path.display(), reason = kept, "a save did not remove everything");
        }
    }

    /// Starts the scans that are planned.
    pub(super) fn start_rescans(&mut self, watched: &Arc<WatchedDirectories>) {
        let wanted = self.rescans.take();
        if wanted.is_empty() {
            return;
        }
        let mut texts: BTreeMap<&Path, TextsOfZones> =
            wanted.iter().map(|(directory, _)| (directory.as_path(), Vec::new())).collect();
        // Usually all texts are in one directory. Then their paths need not be read here.
        let only = self.entries.directories().next().filter(|_| self.entries.directories().nth(1).is_none());
        for (origin, entry) in self.entries.iter() {
            let mut last = Path::new("");
            for directory in entry.sources.iter().map(|source| only.unwrap_or_else(|| source.directory())) {
                if directory != last
                    && let Some(texts) = texts.get_mut(directory)
                {
                    texts.push((origin.clone(), Arc::clone(&entry.sources)));
                }
                last = directory;
            }
        }
        let texts: Vec<TextsOfZones> =
            wanted.iter().map(|(directory, _)| texts.remove(directory.as_path()).unwrap_or_default()).collect();
        for (wanted, texts) in wanted.into_iter().zip(texts) {
            let zones = (wanted.0 == self.context.directory).then(|| self.zones_wanted());
            self.rescans.start(wanted, texts, zones, Arc::clone(watched));
        }
    }
}
