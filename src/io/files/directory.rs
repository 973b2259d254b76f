//! A directory of zone files: the list of files, and when each must be read again.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use std::{fs, io};

use grapevine_dns::zone::{Name, ViewName, ZoneSet};
use grapevine_node::working_copy::{Arrival, DirectoryKind, HoldReason, WorkingCopy, replicated_zones};
use grapevine_replication::FileBaseline;
use hashbrown::HashMap;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::access::Includable;
use super::cache::Cache;
use super::checksum::Hash;
use super::delays::{PLACED, QUIET, UNDERWAY, UNSEEN};
use super::file_index::FileIndex;
use super::held::HeldFiles;
use super::link::{DeclaredPaths, LinkTarget};
use super::listing::{ExistingZones, KnownZones, view_of_directory};
use super::origin::{self, FileNameKind};
use super::rescan::{FoundIn, LinkedViews, Rescan, Rescans, ZonesFound, ZonesWanted};
use super::schedule::Schedule;
use super::warnings::Warnings;
use super::watcher::FileChange as Touch;
use super::work::{DirectoryContext, Steps};
use super::workers::Workers;
use super::write_pace::WritePace;
use super::{FilesError, editor_lock};
use crate::metrics::Metrics;
use crate::ports::{Published, PublishedZones};
use crate::secret_files::SecretFiles;

/// The arguments of [`ZoneFiles::open`].
#[derive(Debug)]
pub struct DirectoryOptions {
    /// The name of the node.
    pub node: String,
    /// The directory.
    pub zones: PathBuf,
    /// The kind of directory.
    pub kind: DirectoryKind,
    /// Other directories from which its files may include files.
    pub include: Vec<PathBuf>,
    /// The files that are never read.
    pub secrets: SecretFiles,
    /// The files that are never written. All directories of a node have the same.
    pub declared: DeclaredPaths,
    /// The directory of the cache.
    pub cache: PathBuf,
    /// The store's baselines of the files.
    pub baselines: Arc<[FileBaseline]>,
    /// The zones in the store at the start of the node.
    pub stored: Arc<ZoneSet>,
    /// Whether the node has never had zones. Then the directory is created if it is missing.
    pub is_new: bool,
    /// The cluster's configuration, for its views and its private zones.
    pub cluster: Arc<Published>,
    /// The counters.
    pub metrics: Arc<Metrics>,
    /// Counts the files while they are listed.
    pub listed: Arc<AtomicUsize>,
}

/// The zone files of one directory.
pub struct ZoneFiles {
    pub(super) cluster: Arc<Published>,
    /// The views whose directories the last scan has listed.
    pub(super) views: BTreeSet<ViewName>,
    /// The views by now. The directory of a new one may be a link to that of any zone.
    pub(super) wanted_views: BTreeSet<ViewName>,
    pub(super) linked_views: LinkedViews,
    /// Whether any zone has had a shared file or an included one.
    pub(super) may_share: bool,
    pub(super) context: Arc<DirectoryContext>,
    /// Decides what to do about each file. A worker borrows the part of its zone.
    pub(super) copy: WorkingCopy,
    pub(super) entries: FileIndex,
    pub(super) held: HeldFiles,
    pub(super) warnings: Warnings,
    pub(super) workers: Workers,
    pub(super) rescans: Rescans,
    /// Shared by the scans until the next zones are published.
    pub(super) existing: OnceLock<Arc<ExistingZones>>,
    /// When the last complete scan of the directory began, and how long it took.
    pub(super) scanned_at: Option<Instant>,
    pub(super) scan_took: Duration,
    /// When to read each file.
    pub(super) due: Schedule,
    /// When to tell the working copy that some time has passed.
    pub(super) retries: Schedule,
    /// Zones that may have to be written into their files, and when that may begin.
    pub(super) outdated: Schedule,
    /// When files that were written recently may be written again.
    pub(super) pace: WritePace,
    /// The other pending steps for each file.
    pub(super) steps: BTreeMap<Name, Steps>,
    /// The zones in `steps` for which a client waits.
    pub(super) urgent: BTreeSet<Name>,
    /// The pending steps for large files, and since when they wait.
    pub(super) large: BTreeMap<Name, Steps>,
    pub(super) large_since: Schedule,
    /// Zones that the node has just made from their files, and that were not served yet when this task last looked.
    pub(super) unseen: BTreeSet<Name>,
    /// The texts from which zones are being made that have no file yet.
    pub(super) first_texts: BTreeMap<Name, Arc<[u8]>>,
    /// The channels to clients that wait for the result of a decision.
    pub(super) deciding: BTreeMap<Name, oneshot::Sender<Result<String, String>>>,
}

/// The views that exist, or whose overlays still do.
fn views_of(cluster: &PublishedZones) -> BTreeSet<ViewName> {
    cluster.overlays().filter_map(|zone| zone.origin().view()).chain(cluster.views().names().iter().cloned()).collect()
}

impl ZoneFiles {
    /// Opens a directory of zone files and lists it. On a node that has had zones, a missing directory is reported, and no
    /// zone is deleted. This can take long.
    pub fn open(options: DirectoryOptions) -> Result<ZoneFiles, FilesError> {
        let DirectoryOptions { zones, kind, declared, cache, stored, cluster, metrics, .. } = options;
        let unusable = |source| FilesError::Directory { path: zones.clone(), source };
        let cache = Cache::open(cache.clone()).map_err(|source| FilesError::Cache { path: cache, source })?;
        let named = std::path::absolute(&zones).map_err(unusable)?;
        if options.is_new && kind == DirectoryKind::Edited {
            fs::create_dir_all(&named).map_err(unusable)?;
            fs::read_dir(&named).map_err(unusable)?;
        }
        let directory = named.canonicalize().unwrap_or_else(|_| named.clone());
        declared.extend((kind == DirectoryKind::Declared).then_some(&*directory));
        let includable = Includable { directories: options.include.into(), secrets: options.secrets };
        let started = Instant::now();
        let mut files = ZoneFiles {
            wanted_views: views_of(&cluster.load()),
            cluster,
            views: BTreeSet::new(),
            linked_views: Vec::new(),
            may_share: false,
            context: Arc::new(DirectoryContext { named, directory, kind, includable, cache, metrics, started }),
            copy: WorkingCopy::new(&options.node, kind, &options.baselines, &stored),
            entries: FileIndex::new(declared),
            held: HeldFiles::default(),
            warnings: Warnings::default(),
            workers: Workers::default(),
            rescans: Rescans::default(),
            existing: OnceLock::new(),
            scanned_at: None,
            scan_took: Duration::ZERO,
            due: Schedule::default(),
            retries: Schedule::default(),
            outdated: Schedule::default(),
            pace: WritePace::default(),
            steps: BTreeMap::new(),
            urgent: BTreeSet::new(),
            large: BTreeMap::new(),
            large_since: Schedule::default(),
            unseen: BTreeSet::new(),
            first_texts: BTreeMap::new(),
            deciding: BTreeMap::new(),
        };
        for zone in files.copy.unread() {
            tracing::error!(%zone, "the note about a zone file cannot be read: the file is handled as if it had been written \
                while this node did not run");
        }
        let mut wanted = files.zones_wanted();
        wanted.known.listed = options.listed;
        let rescan = Rescan::new(files.context.directory.clone(), Duration::ZERO, Vec::new(), Some(wanted), None);
        files.rescanned(rescan);
        files.remember_missing(&stored);
        Ok(files)
    }

    /// Remembers the files of stored zones that were here and are gone. They are held, and not written anew.
    fn remember_missing(&mut self, stored: &ZoneSet) {
        let DirectoryContext { named, kind, cache, .. } = &*self.context;
        let is_declared = *kind == DirectoryKind::Declared;
        if is_declared {
            // A later zone with the name of a deleted one is not from this directory.
            let is_gone = |origin: &&Name| stored.get(origin).is_none() && !self.entries.contain(origin);
            cache.origins().iter().filter(is_gone).for_each(|origin| cache.forget(origin));
        }
        for origin in replicated_zones(stored).map(|zone| zone.origin()) {
            if self.entries.contain(origin) || origin.view().is_some_and(|view| !self.views.contains(&view)) {
                continue;
            }
            let path = self.path_of(origin);
            let (hash, marker) = match cache.agreed(origin) {
                Some(agreed) if agreed.is_of(named) || agreed.is_beside(&path) => (agreed.hash, agreed.marker()),
                // The file was read, but has never had a marker. Any text that returns is a save.
                None if !is_declared && !self.copy.has_had_file(origin) && cache.text(origin).is_some() => {
                    (Hash::default(), None)
                }
                _ => continue,
            };
            self.copy.remember(origin, hash, marker);
            if is_declared {
                self.entries.add(origin, &path, Arrival::Written);
            }
        }
    }

    /// Plans a scan of all directories. Files that may have changed are read after `delay`.
    pub(super) fn rescan(&mut self, delay: Duration) {
        self.rescans.want(&self.context.directory, delay);
        for directory in self.entries.directories() {
            self.rescans.want(directory, delay);
        }
    }

    /// Renews what the scans know of the published zones.
    pub(super) fn note_published(&mut self) {
        self.existing.take();
        self.wanted_views = views_of(&self.cluster.load());
        self.check_views();
    }

    /// Plans a scan if the views have changed since the last one.
    fn check_views(&mut self) {
        if self.wanted_views != self.views {
            self.rescans.want(&self.context.directory, QUIET);
        }
    }

    /// The view whose directory this is.
    pub(super) fn view_at(&self, directory: &Path) -> Option<ViewName> {
        view_of_directory(directory, &self.views).filter(|_| directory.parent() == Some(&self.context.directory))
    }

    pub(super) fn zones_wanted(&self) -> ZonesWanted {
        let zones = self.existing.get_or_init(|| Arc::new(ExistingZones::new(self.copy.known().cloned().collect())));
        let mut files = HashMap::with_capacity(self.entries.len());
        files.extend(self.entries.paths().map(|(zone, path)| (path.into(), zone.clone())));
        let known = KnownZones { files, zones: Arc::clone(zones), listed: Arc::default() };
        ZonesWanted { named: self.context.named.clone(), known, views: self.wanted_views.clone() }
    }

    /// Takes what was found in a directory, or in a new file.
    pub(super) fn found(&mut self, found: FoundIn) {
        match found {
            FoundIn::Directory(rescan) => self.rescanned(rescan),
            FoundIn::File { path, change, zone, link } => {
                let Some(zone) = zone else { return };
                self.entries.add(&zone, &path, Arrival::Written);
                if self.entries.path(&zone) == Some(&path) {
                    self.link(&zone, link);
                }
                if self.entries.at(&path).next().is_some() {
                    self.touched(&path, change);
                } else {
                    // The zone has another file. The list of the directory says so.
                    self.rescans.want(&self.context.directory, QUIET);
                }
            }
        }
    }

    fn rescanned(&mut self, rescan: Rescan) {
        let at = Instant::now() + rescan.delay;
        for origin in &rescan.changed {
            self.due.set_if_none(origin, at);
        }
        let Some(ZonesFound { path, listing, links, views, linked_views }) = rescan.zones else { return };
        self.follow_link(path, at);
        let is_first = self.scanned_at.replace(rescan.began).is_none();
        self.scan_took = rescan.began.elapsed();
        let mut listing = match listing {
            Ok(listing) => listing,
            Err(error) => return self.directory_trouble(&error),
        };
        if self.held.set_directory(&self.context.directory, None) {
            tracing::info!(directory = %self.context.directory.display(), "the zone directory can be read again");
        }
        listing.ignored.retain(|path, _| !self.entries.is_included(path));
        let faulty = Vec::from_iter(self.entries.faulty.iter().filter(|zone| !self.workers.have(zone)).cloned());
        faulty.iter().for_each(|zone| self.show(zone));
        for path in self.held.set_ignored(&listing.ignored) {
            tracing::warn!(file = %path.display(), why = listing.ignored[&path], "a file in the zone directory is not \
                used");
        }
        let listed_before = std::mem::replace(&mut self.views, views);
        self.check_views();
        if std::mem::replace(&mut self.linked_views, linked_views) != self.linked_views {
            self.copy.known().filter(|zone| zone.has_view()).for_each(|zone| self.outdated.set_if_none(zone, at));
        }
        let cause = |origin: &Name| self.copy.held(origin).map(|hold| &hold.cause);
        for origin in self.entries.origins().filter(|origin| !listing.files.contains_key(*origin)) {
            if cause(origin) != Some(&HoldReason::Missing) {
                self.due.set_if_none(origin, at);
            }
        }
        for (origin, path) in listing.files {
            // A file that could not be read may have returned with the attributes that it had before, such as after its
            // disk was mounted again.
            let is_back = matches!(cause(&origin), Some(HoldReason::Missing | HoldReason::Unreadable));
            let known = self.entries.get(&origin).map(|entry| (*entry.path == *path, entry.sources.is_empty()));
            match known {
                Some((true, is_unread)) if !is_unread && !is_back => continue,
                Some((true, _)) => {}
                Some((false, _)) => self.entries.move_to(&origin, path, Arrival::Written),
                None if is_first || origin.view().is_some_and(|view| !listed_before.contains(&view)) => {
                    let included = self.context.cache.included(&origin, &path);
                    self.entries.add_found(&origin, &path, self.context.kind == DirectoryKind::Edited, &included);
                }
                None => self.entries.add(&origin, &path, Arrival::Written),
            }
            self.due.set_if_none(&origin, at);
        }
        for (zone, link) in links {
            // The link may have been replaced since the scan began, and the file may have been read since.
            if self.link(&zone, Some(link)) {
                self.due.set_if_none(&zone, at);
            }
        }
    }

    /// Records the file that a zone's file leads to, if it is a link. Zones that have no common file any more are written into
    /// their own. Returns whether that was not known.
    pub(super) fn link(&mut self, origin: &Name, link: Option<LinkTarget>) -> bool {
        let (now, touched) = (Instant::now(), self.entries.set_link(origin, link));
        touched.iter().for_each(|zone| self.outdated.set(zone, now));
        !touched.is_empty()
    }

    /// Follows the directory's link if it has another target than before. Some tools deploy each release into a
    /// directory of its own.
    fn follow_link(&mut self, now: PathBuf, at: Instant) {
        if now == self.context.directory {
            return;
        }
        tracing::info!(
            from = %self.context.directory.display(), to = %now.display(),
            "the zone directory is a link with a new target"
        );
        for origin in self.entries.origins().cloned().collect::<Vec<_>>() {
            // All files must be read, whatever the old directory contained.
            self.entries.switch_to(&origin, &now);
            self.due.set_if_none(&origin, at);
        }
        self.context = Arc::new(DirectoryContext { directory: now, ..DirectoryContext::clone(&self.context) });
    }

    pub(super) fn directory_trouble(&mut self, error: &io::Error) {
        let reason = format!(
            "the zone directory cannot be read: {error}; until it can, saves are not noticed; all zones are still \
             served"
        );
        if self.held.set_directory(&self.context.directory, Some(reason)) {
            tracing::error!(directory = %self.context.directory.display(), %error, "the zone directory cannot be read");
        }
    }

    /// Handles a notification about a path: the files with a text there are read again, as is a new file in the
    /// directory.
    pub(super) fn touched(&mut self, path: &Path, change: Touch) {
        let now = Instant::now();
        if let Some(file) = editor_lock::file_of(path) {
            // An editor opened or closed the file. A zone that waits to be written into it may be written now.
            for origin in self.entries.at(&file) {
                self.pace.hurry(origin);
                self.outdated.set(origin, now);
            }
            return;
        }
        if self.view_at(path).is_some() {
            self.rescans.want(&self.context.directory, UNSEEN);
        }
        let view = path.parent().and_then(|directory| self.view_at(directory));
        let is_listed = view.is_some() || path.parent() == Some(&self.context.directory);
        if is_listed && origin::form_of(path) != FileNameKind::Other && self.entries.at(path).next().is_none() {
            // Its content shows whether it is a zone file, and of which zone.
            return self.rescans.identify(path, view, change);
        }
        for origin in self.entries.at(path) {
            let has_one_text = self.entries.get(origin).is_some_and(|entry| entry.sources.len() < 2);
            match change {
                Touch::Placed if has_one_text => self.due.set(origin, now + PLACED),
                Touch::Done | Touch::Placed => self.due.set(origin, now + QUIET),
                Touch::Underway => self.due.set(origin, now + UNDERWAY),
                Touch::Attributes => {
                    self.due.set_if_none(origin, now + QUIET);
                    continue;
                }
            }
            self.workers.outdate(origin);
        }
    }

    /// The path of a zone's file, or where it will be created.
    pub(super) fn path_of(&self, origin: &Name) -> PathBuf {
        let path = self.entries.path(origin).map(Path::to_owned);
        path.unwrap_or_else(|| self.context.directory.join(origin::file_name(origin)))
    }

    /// Shows files and directories on which work takes long.
    pub(super) fn show_slow(&mut self, after: Duration) {
        let files = self.workers.slow(after).map(|(origin, since)| {
            let reason = "the file is still being read or written: it is very large, or its file system does not answer; until \
                          then the zone does not change";
            (self.path_of(origin), (origin.clone(), reason, since))
        });
        let directories = self.rescans.slow(after).map(|(directory, since)| {
            let reason = "the directory does not answer; until it does, saves there may not be noticed";
            (directory.clone(), (Name::root(), reason, since))
        });
        let slow: BTreeMap<PathBuf, (Name, &str, Instant)> = files.chain(directories).collect();
        for path in self.held.set_slow(slow) {
            tracing::warn!(path = %path.display(), "work on a zone file or its directory takes long");
        }
    }
}
