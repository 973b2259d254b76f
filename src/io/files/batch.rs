//! Work on many small files in one thread, as after the first start with thousands of zones. Their write-backs share
//! the syncs of the texts, of the cache and of the directory.
//!
//! A batch holds no file for long. It returns those that it has not begun in time, and if a file blocks its thread, the
//! others can be taken from it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use super::file_system::FileSystem;
use super::staged_write::commit;
use super::work::{FileWork, Progress};

/// The most files in a batch.
pub(super) const MAX_BATCH: usize = 128;
/// Fewer files get a worker each.
pub(super) const MIN_BATCH: usize = 32;
/// This many texts are synced one by one. A sync of the file system also waits for the writes of other programs.
const SINGLE_SYNCS: usize = 4;
/// After this time, a batch begins no further file.
const MAX_TIME: Duration = Duration::from_millis(200);

/// The files of a batch that no thread has at the moment.
#[derive(Debug)]
pub(super) struct Batch {
    began: Instant,
    queues: Mutex<Queues>,
}

#[derive(Debug)]
struct Queues {
    waiting: VecDeque<FileWork>,
    /// Files whose new text is beside them.
    staged: Vec<FileWork>,
    done: Vec<FileWork>,
    /// When the last file was begun.
    advanced: Instant,
}

impl Batch {
    pub(super) fn new(waiting: VecDeque<FileWork>) -> Batch {
        let began = Instant::now();
        let queues = Queues { waiting, staged: Vec::new(), done: Vec::new(), advanced: began };
        Batch { began, queues: Mutex::new(queues) }
    }

    /// When the last file was begun.
    pub(super) fn advanced(&self) -> Instant {
        self.queues.lock().advanced
    }

    /// Works on the files, and returns all that were not taken meanwhile.
    pub(super) fn run(&self) -> Vec<FileWork> {
        let mut shared = None;
        while let Some(work) = self.next() {
            let open = || FileSystem::open(&work.context.directory).map(Arc::new);
            let has_many_writes = self.queues.lock().staged.len() >= SINGLE_SYNCS;
            let file_system = if has_many_writes { shared.get_or_insert_with(open).clone() } else { None };
            let work = FileWork { is_in_batch: true, file_system, ..work }.run();
            let queues = &mut *self.queues.lock();
            if matches!(work.progress, Progress::Staged(_)) { &mut queues.staged } else { &mut queues.done }.push(work);
        }
        let mut done = self.commit();
        done.append(&mut self.take_rest());
        done
    }

    /// Takes the files that are done or not begun.
    pub(super) fn take_rest(&self) -> Vec<FileWork> {
        let Queues { waiting, done, .. } = &mut *self.queues.lock();
        done.drain(..).chain(waiting.drain(..)).collect()
    }

    /// Whether files wait for [`Batch::commit`].
    pub(super) fn has_staged(&self) -> bool {
        !self.queues.lock().staged.is_empty()
    }

    /// Commits the staged writes, and returns their files.
    pub(super) fn commit(&self) -> Vec<FileWork> {
        let mut staged = std::mem::take(&mut self.queues.lock().staged);
        commit(&mut staged);
        staged.into_iter().map(FileWork::resume).collect()
    }

    fn next(&self) -> Option<FileWork> {
        let mut queues = self.queues.lock();
        queues.advanced = Instant::now();
        (queues.advanced < self.began + MAX_TIME).then(|| queues.waiting.pop_front()).flatten()
    }
}
