//! Work on many small files in one thread, as after the first start with thousands of zones. Their write-backs share
//! the waits for the disk (group commit).
//!
//! A file that blocks its thread holds up no other: a second thread can take over the rest of the batch.

use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::work::{FileWork, Surroundings};

/// The most files in a batch. They take some tens of milliseconds.
pub(super) const MAX_BATCH: usize = 256;
/// Fewer files are handled one by one, because a batch syncs the whole file system.
pub(super) const MIN_BATCH: usize = 32;

/// The magic numbers of ext4, XFS, Btrfs, F2FS, tmpfs and overlayfs (statfs(2)). On other file systems, such as NFS and
/// FUSE, syncfs(2) does not replace an fsync(2) of each file.
const SYNCED_AS_A_WHOLE: [u32; 6] = [0xef53, 0x5846_5342, 0x9123_683e, 0xf2f5_2010, 0x0102_1994, 0x794c_7630];

/// The files of a batch that no thread has at the moment.
#[derive(Debug)]
pub(super) struct Batch {
    around: Arc<Surroundings>,
    queues: Mutex<Queues>,
}

#[derive(Debug, Default)]
struct Queues {
    waiting: VecDeque<FileWork>,
    /// Files whose new text is beside them, but not on disk yet.
    staged: Vec<FileWork>,
    done: Vec<FileWork>,
}

impl Batch {
    pub(super) fn new(around: Arc<Surroundings>, waiting: VecDeque<FileWork>) -> Batch {
        Batch { around, queues: Mutex::new(Queues { waiting, ..Queues::default() }) }
    }

    /// Whether another thread would find nothing to do or to return.
    pub(super) fn is_empty(&self) -> bool {
        let Queues { waiting, staged, done } = &*self.queues();
        waiting.is_empty() && staged.is_empty() && done.is_empty()
    }

    /// Works on all files that no other thread has, and returns the finished ones.
    pub(super) fn run(&self) -> Vec<FileWork> {
        let directory = open_if_synced_as_a_whole(&self.around.directory);
        while let Some(work) = self.next() {
            let work = FileWork { may_stage: directory.is_some(), ..work }.run();
            let queues = &mut *self.queues();
            if work.staged.is_some() { &mut queues.staged } else { &mut queues.done }.push(work);
        }
        let staged = std::mem::take(&mut self.queues().staged);
        let mut done = if staged.is_empty() { Vec::new() } else { self.commit(directory.as_ref(), staged) };
        done.append(&mut self.queues().done);
        done
    }

    /// Syncs the new texts and the records of the writes, replaces the files, and syncs their directory.
    fn commit(&self, directory: Option<&File>, mut staged: Vec<FileWork>) -> Vec<FileWork> {
        let directory = || directory.ok_or_else(|| io::Error::other("the directory cannot be opened"));
        let synced = directory().and_then(|it| Ok(rustix::fs::syncfs(it)?)).and_then(|()| self.around.cache.sync());
        staged.iter_mut().for_each(|work| work.place_staged(&synced));
        let synced = directory().and_then(File::sync_all);
        staged.into_iter().map(|work| work.end_staged(&synced)).collect()
    }

    fn next(&self) -> Option<FileWork> {
        self.queues().waiting.pop_front()
    }

    fn queues(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn open_if_synced_as_a_whole(directory: &Path) -> Option<File> {
    let directory = File::open(directory.join(".")).ok()?;
    SYNCED_AS_A_WHOLE.contains(&(rustix::fs::fstatfs(&directory).ok()?.f_type as u32)).then_some(directory)
}
