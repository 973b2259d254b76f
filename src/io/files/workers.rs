//! The workers, each with the file of one zone. There are some for small files and some for large ones, so that a small
//! file never waits for a large one. When many files wait, a worker takes a whole [`Batch`].

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Name, NameMap};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::batch::Batch;
use super::tasks::{next_result, result_of};
use super::tracked_file::KnownText;
use super::work::FileWork;
use super::work_budget::WorkBudget;
use crate::host::spawn_blocking_in;

/// For which files a worker is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Lane {
    /// Files that take some milliseconds. Most of the time is that of the disk.
    Small,
    /// All others. Two of them at once, because each can need a lot of memory.
    Large,
}

/// The most workers in all, including those that wait for a file system that does not answer.
const MOST: usize = 64;

/// The most batches at once. One can be read while the other waits for the disk.
const BATCHES: usize = 2;

/// How long to wait for workers in the end.
const END_TIME: Duration = Duration::from_secs(2);

/// A file that a worker has.
#[derive(Debug)]
struct BusyFile {
    since: Instant,
    budget: WorkBudget,
    text_before_write: Option<KnownText>,
}

/// All workers.
#[derive(Debug, Default)]
pub(super) struct Workers {
    running: JoinSet<Vec<FileWork>>,
    /// Files that workers have returned, and that were not taken yet.
    finished: VecDeque<FileWork>,
    busy: NameMap<BusyFile>,
    /// The workers with a single file, and when they began.
    singles: NameMap<(Lane, Instant)>,
    /// The batches that are making progress.
    batches: Vec<Arc<Batch>>,
}

impl Lane {
    /// The limits for a piece of work in it.
    pub(super) fn budget(self) -> WorkBudget {
        if self == Lane::Small { WorkBudget::small() } else { WorkBudget::default() }
    }

    /// How many workers it has.
    fn size(self) -> usize {
        match self {
            Lane::Small => 4,
            Lane::Large => 2,
        }
    }

    /// After this time, another worker takes the place of one that has not finished.
    fn timeout(self) -> Duration {
        match self {
            Lane::Small => Duration::from_millis(100),
            Lane::Large => Duration::from_mins(1),
        }
    }
}

impl Workers {
    /// Whether a worker has the file of this zone.
    pub(super) fn have(&self, origin: &Name) -> bool {
        self.busy.contains_key(origin)
    }

    /// The accepted text of a file that a worker has only to write to it.
    pub(super) fn text_before_write(&self, origin: &Name) -> Option<&KnownText> {
        self.busy.get(origin)?.text_before_write.as_ref()
    }

    /// Whether another worker may start.
    pub(super) fn is_free(&self, lane: Lane, now: Instant) -> bool {
        self.running.len() < MOST && self.counted(lane, now).count() < lane.size()
    }

    /// Whether another batch may start. Batches on a slow disk leave some workers to other files.
    pub(super) fn is_free_for_batch(&self) -> bool {
        self.running.len() < MOST - Lane::Small.size() - Lane::Large.size() && self.batches.len() < BATCHES
    }

    /// Whether a batch is making progress.
    pub(super) fn have_batch(&self) -> bool {
        !self.batches.is_empty()
    }

    /// Whether no worker has a file.
    pub(super) fn are_idle(&self) -> bool {
        self.busy.is_empty()
    }

    /// Whether there are workers for small files that have not taken long yet, or files that they have returned.
    pub(super) fn are_busy(&self, now: Instant) -> bool {
        self.counted(Lane::Small, now).next().is_some() || self.have_batch() || !self.finished.is_empty()
    }

    /// When to look for a free worker again, even if none has finished.
    pub(super) fn next_free(&self, now: Instant) -> Option<Instant> {
        let ends = [Lane::Small, Lane::Large]
            .map(|lane| self.counted(lane, now).map(move |since| since + lane.timeout()).min());
        ends.into_iter().flatten().chain(self.batches.iter().map(|batch| stalls_at(batch))).min()
    }

    fn counted(&self, lane: Lane, now: Instant) -> impl Iterator<Item = Instant> {
        let of_lane = self.singles.values().filter(move |(its, _)| *its == lane).map(|(_, since)| *since);
        of_lane.filter(move |since| now.saturating_duration_since(*since) < lane.timeout())
    }

    /// Starts a worker for one file.
    pub(super) fn start(&mut self, lane: Lane, work: FileWork) {
        self.note_busy(&work);
        self.singles.insert(work.origin.clone(), (lane, Instant::now()));
        spawn_blocking_in(&mut self.running, move || vec![work.run()]);
    }

    /// Starts a worker for many small files.
    pub(super) fn start_batch(&mut self, files: VecDeque<FileWork>) {
        files.iter().for_each(|work| self.note_busy(work));
        let batch = Arc::new(Batch::new(files));
        self.batches.push(Arc::clone(&batch));
        spawn_blocking_in(&mut self.running, move || batch.run());
    }

    /// Takes the other files from each batch that one file holds up.
    pub(super) fn relieve_batches(&mut self, now: Instant) {
        for batch in self.batches.extract_if(.., |batch| now >= stalls_at(batch)) {
            self.finished.extend(batch.take_rest());
            if batch.has_staged() {
                spawn_blocking_in(&mut self.running, move || batch.commit());
            }
        }
    }

    fn note_busy(&mut self, work: &FileWork) {
        let (since, budget, text_before_write) = (Instant::now(), work.budget.clone(), work.text_before_write.clone());
        self.busy.insert(work.origin.clone(), BusyFile { since, budget, text_before_write });
    }

    /// Waits until all workers have finished, except those that take too long.
    pub(super) async fn finish(&mut self) {
        let all = async { while self.running.join_next().await.is_some() {} };
        // A later write is complete or has no effect, as after a crash.
        let _ = tokio::time::timeout(END_TIME, all).await;
    }

    /// Waits until a worker has finished, or for ever if there is none.
    pub(super) async fn next(&mut self) -> FileWork {
        loop {
            if let Some(work) = self.try_next() {
                return work;
            }
            let done = next_result(&mut self.running).await;
            self.done(done);
        }
    }

    /// A file whose worker has finished, if there is one already.
    pub(super) fn try_next(&mut self) -> Option<FileWork> {
        while self.finished.is_empty() {
            let done = result_of(self.running.try_join_next()?);
            self.done(done);
        }
        let work = self.finished.pop_front()?;
        self.busy.remove(&work.origin);
        self.singles.remove(&work.origin);
        Some(work)
    }

    fn done(&mut self, done: Vec<FileWork>) {
        self.finished.extend(done);
        // Only workers share a batch with this list.
        self.batches.retain(|batch| Arc::strong_count(batch) > 1);
    }

    /// Records that the file of a zone has changed. A worker that is reading it gives up.
    pub(super) fn outdate(&self, origin: &Name) {
        if let Some(worker) = self.busy.get(origin) {
            worker.budget.outdate();
        }
    }

    /// The zones whose workers have not finished after this time, with the time of their start.
    pub(super) fn slow(&self, after: Duration) -> impl Iterator<Item = (&Name, Instant)> {
        let slow = self.busy.iter().filter(move |(_, worker)| worker.since.elapsed() >= after);
        slow.map(|(origin, worker)| (origin, worker.since))
    }
}

/// When a batch counts as held up, unless it advances.
fn stalls_at(batch: &Batch) -> Instant {
    batch.advanced() + Lane::Small.timeout()
}
