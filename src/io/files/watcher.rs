//! Notifications from the kernel that files have changed (inotify(7)). Some can be lost, so they only trigger reading.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::future::poll_fn;
use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Once};
use std::time::Duration;

use parking_lot::Mutex;
use rustix::fs::inotify::{self, CreateFlags, ReadFlags, WatchFlags};
use tokio::io::unix::AsyncFd;
use tokio::sync::mpsc;

use super::atomic_write::is_temporary;
use crate::host::simulation;
use crate::watched::watch_to_read;

/// The events of interest. Opening and reading are not among them: the node itself does that several times for each save.
const CHANGES: WatchFlags =
    WatchFlags::ALL_EVENTS.difference(WatchFlags::OPEN.union(WatchFlags::ACCESS).union(WatchFlags::CLOSE_NOWRITE));

/// The most bytes of events that are read at once. The others wait in the kernel's queue.
const BUFFER_BYTES: usize = 32 << 10;

/// How long events are left in the kernel's queue after some that concern only this node's temporary files. Each write causes
/// several, and waking up for each would switch threads as often.
const PAUSE: Duration = Duration::from_millis(5);

/// A notification.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Hint {
    /// A change of this path.
    At(PathBuf, FileChange),
    /// Notifications were lost.
    Lost,
}

/// The kind of a change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum FileChange {
    /// The change is complete: the file was closed after writing, renamed to another name, or removed.
    Done,
    /// Another file was renamed to this path, so its text is complete.
    Placed,
    /// A program is writing to it.
    Underway,
    /// The mode, owner or times of the file changed, as when a tool finishes its work on it. The text may be unchanged.
    Attributes,
}

impl FileChange {
    fn of(events: ReadFlags) -> FileChange {
        match events {
            _ if events.contains(ReadFlags::MOVED_TO) => FileChange::Placed,
            _ if events.intersects(ReadFlags::CREATE | ReadFlags::MODIFY) => FileChange::Underway,
            _ if events.contains(ReadFlags::ATTRIB) => FileChange::Attributes,
            _ => FileChange::Done,
        }
    }
}

/// Receives the notifications.
pub(super) struct Watcher {
    /// The files that a simulation has replaced.
    simulated: mpsc::UnboundedReceiver<PathBuf>,
    /// The descriptor of the notifications in the runtime. `None` during a [`PAUSE`].
    registered: Option<AsyncFd<OwnedFd>>,
    /// The directories that are watched.
    pub(super) directories: Arc<WatchedDirectories>,
}

/// Watches directories.
#[derive(Default)]
pub(super) struct WatchedDirectories {
    /// `None` if the system cannot watch. Then only the regular scans find changes.
    inotify: Option<OwnedFd>,
    /// The paths of each watch descriptor. Bind mounts and links give one directory several paths.
    paths: Mutex<BTreeMap<i32, BTreeSet<PathBuf>>>,
}

impl Watcher {
    pub(super) fn start() -> Watcher {
        let (sender, simulated) = mpsc::unbounded_channel();
        if let Some(simulation) = simulation() {
            simulation.watch_files(Box::new(move |path| drop(sender.send(path))));
            return Watcher { simulated, registered: None, directories: Arc::default() };
        }
        let inotify = inotify::init(CreateFlags::CLOEXEC | CreateFlags::NONBLOCK).inspect_err(|error| {
            tracing::warn!(%error, "the system cannot watch directories; zone files are scanned every few seconds");
        });
        let directories = Arc::new(WatchedDirectories { inotify: inotify.ok(), ..Default::default() });
        Watcher { simulated, registered: None, directories }
    }

    /// Waits for notifications, or for ever if the system cannot watch.
    pub(super) async fn next(&mut self) -> Vec<Hint> {
        while let Some(inotify) = &self.directories.inotify {
            if self.registered.is_none() {
                tokio::time::sleep(PAUSE).await;
                static WARNING: Once = Once::new();
                let registered = inotify.try_clone().and_then(watch_to_read).inspect_err(|error| {
                    WARNING.call_once(|| tracing::warn!(%error, "cannot wait for saves; the next scan finds them"));
                });
                self.registered = registered.ok();
            }
            let Some(registered) = &self.registered else { break };
            let Ok(mut ready) = poll_fn(|context| registered.poll_read_ready(context)).await else { break };
            match self.directories.read() {
                Some(hints) if hints.is_empty() => self.registered = None,
                Some(hints) => return hints,
                None => ready.clear_ready(),
            }
        }
        match self.simulated.recv().await {
            Some(path) => vec![Hint::At(path, FileChange::Placed)],
            None => std::future::pending().await,
        }
    }

    /// Notifications that have arrived already.
    pub(super) fn arrived(&mut self) -> Vec<Hint> {
        let simulated = std::iter::from_fn(|| self.simulated.try_recv().ok());
        self.directories.read().unwrap_or_else(|| simulated.map(|path| Hint::At(path, FileChange::Placed)).collect())
    }
}

impl WatchedDirectories {
    /// Watches the directory that is at this path now. Blocks while its file system does not answer.
    pub(super) fn watch(&self, path: &Path) {
        let Some(inotify) = &self.inotify else { return };
        // Without `MASK_ADD`, the kernel clears the mask of an existing watch for a moment, and can lose an event.
        let added = inotify::add_watch(inotify, path, CHANGES | WatchFlags::MASK_ADD);
        match added {
            Ok(watch) if !self.paths.lock().entry(watch).or_default().insert(path.to_owned()) => return,
            Err(error) if path.exists() => {
                tracing::warn!(path = %path.display(), %error, "cannot watch a directory of zone files");
            }
            _ => {}
        }
        self.retain(|watch, known| known != path || added == Ok(watch));
    }

    /// Stops watching all directories but these.
    pub(super) fn keep(&self, is_kept: impl Fn(&Path) -> bool) {
        self.retain(|_, path| is_kept(path));
    }

    fn retain(&self, is_kept: impl Fn(i32, &Path) -> bool) {
        let Some(inotify) = &self.inotify else { return };
        self.paths.lock().retain(|watch, paths| {
            paths.retain(|path| is_kept(*watch, path));
            if paths.is_empty() {
                // The kernel has removed the watch already if the directory is gone.
                let _ = inotify::remove_watch(inotify, *watch);
            }
            !paths.is_empty()
        });
    }

    /// Reads one buffer of events. `None` if there are none.
    fn read(&self) -> Option<Vec<Hint>> {
        let (mut buffer, mut hints) = ([MaybeUninit::uninit(); BUFFER_BYTES], Vec::new());
        let mut events = inotify::Reader::new(self.inotify.as_ref()?, &mut buffer);
        loop {
            let event = events.next().ok()?;
            hints.extend(event.events().contains(ReadFlags::QUEUE_OVERFLOW).then_some(Hint::Lost));
            let name = event.file_name().map(|name| OsStr::from_bytes(name.to_bytes()));
            for directory in self.paths.lock().get(&event.wd()).into_iter().flatten() {
                let path = name.map_or_else(|| directory.clone(), |name| directory.join(name));
                hints.extend((!is_temporary(&path)).then(|| Hint::At(path, FileChange::of(event.events()))));
            }
            if events.is_buffer_empty() {
                return Some(hints);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::FileChange::{Done, Placed, Underway};
    use super::*;

    fn watching(directory: &Path) -> Watcher {
        let watcher = Watcher::start();
        watcher.directories.watch(directory);
        watcher
    }

    #[tokio::test]
    async fn writes_and_renames_are_notified_and_reads_are_not() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut watcher = watching(directory.path());
        let [old, new] = ["old", "new"].map(|name| directory.path().join(name));
        fs::write(&old, "text").expect("a file");
        fs::rename(&old, &new).expect("a rename");
        let expected = [(&old, Underway), (&old, Underway), (&old, Done), (&old, Done), (&new, Placed)];
        assert_eq!(watcher.next().await, expected.map(|(path, change)| Hint::At(path.clone(), change)));
        fs::read(&new).expect("the file");
        assert_eq!(watcher.directories.read(), None);
    }

    #[tokio::test]
    async fn only_a_save_ends_the_wait_after_the_events_of_temporary_files() {
        let directory = tempfile::tempdir().expect("a directory");
        let mut watcher = watching(directory.path());
        let [temporary, file] = [".a.zone.grapevine", "a.zone"].map(|name| directory.path().join(name));
        fs::write(&temporary, "text").expect("a file");
        assert!(tokio::time::timeout(4 * PAUSE, watcher.next()).await.is_err());
        fs::rename(&temporary, &file).expect("a rename");
        assert_eq!(watcher.next().await, [Hint::At(file, Placed)]);
    }

    #[tokio::test]
    async fn a_directory_that_replaces_another_is_watched_in_its_place() {
        let parent = tempfile::tempdir().expect("a directory");
        let [zones, moved] = ["zones", "moved"].map(|name| parent.path().join(name));
        fs::create_dir(&zones).expect("a directory");
        let mut watcher = watching(&zones);
        fs::rename(&zones, &moved).expect("a rename");
        assert_eq!(watcher.arrived(), [Hint::At(zones.clone(), Done)]);
        fs::create_dir(&zones).expect("a directory");
        watcher.directories.watch(&zones);
        fs::create_dir(moved.join("a")).expect("a directory");
        fs::create_dir(zones.join("b")).expect("a directory");
        assert_eq!(watcher.arrived(), [Hint::At(zones.join("b"), Underway)]);
        watcher.directories.keep(|_| false);
        fs::create_dir(zones.join("c")).expect("a directory");
        assert_eq!(watcher.arrived(), []);
    }

    #[tokio::test]
    async fn an_overflow_of_the_queue_is_reported() {
        let directory = tempfile::tempdir().expect("a directory");
        let watcher = watching(directory.path());
        let limit = fs::read_to_string("/proc/sys/fs/inotify/max_queued_events").expect("the limit");
        // Each write causes two events.
        for _ in 0..=limit.trim().parse::<u32>().expect("a number") / 2 {
            fs::write(directory.path().join("a"), "").expect("a file");
        }
        assert_eq!(std::iter::from_fn(|| watcher.directories.read()).flatten().last(), Some(Hint::Lost));
    }
}
