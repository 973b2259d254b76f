//! Looks for changes in the directories that contain texts of zone files. It finds what no notification tells, as on
//! network file systems.
//!
//! Each directory is looked at on a thread of its own. If one does not answer, the others still do.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::{Name, ViewName};
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::link::LinkTarget;
use super::listing::{self, KnownZones, Listing};
use super::read::SourceFile;
use super::tasks::next_result;
use super::watcher::{FileChange, WatchedDirectories};
use crate::host::spawn_blocking_in;

/// The texts of some zones.
pub(super) type TextsOfZones = Vec<(Name, Arc<[SourceFile]>)>;

/// The groups of views that have one directory. `None` stands for the zones outside all views.
pub(super) type LinkedViews = Vec<Vec<Option<ViewName>>>;

/// The result of a scan.
pub(super) enum FoundIn {
    Directory(Rescan),
    /// A file that changed, and its zone if it is a zone file.
    File {
        path: PathBuf,
        change: FileChange,
        zone: Option<Name>,
        link: Option<LinkTarget>,
    },
}

/// The result of scanning a directory.
pub(super) struct Rescan {
    directory: PathBuf,
    pub began: Instant,
    /// How long to wait before changed files are read.
    pub delay: Duration,
    /// The zones with a text here that may have changed since it was read.
    pub changed: Vec<Name>,
    /// The zone files, if this is the directory for them.
    pub zones: Option<ZonesFound>,
}

/// The state of the directory of zone files.
pub(super) struct ZonesFound {
    /// Its path without links.
    pub path: PathBuf,
    pub listing: io::Result<Listing>,
    /// The files that were not known and are links, by their zones.
    pub links: Vec<(Name, LinkTarget)>,
    /// The views whose directories were listed.
    pub views: BTreeSet<ViewName>,
    pub linked_views: LinkedViews,
}

/// How to scan the directory of zone files.
pub(super) struct ZonesWanted {
    /// The directory as configured. If it is a link, its target can change.
    pub named: PathBuf,
    pub known: KnownZones,
    /// The views whose directories to list.
    pub views: BTreeSet<ViewName>,
}

impl Rescan {
    /// Scans a directory, and watches it from now on.
    pub(super) fn new(
        directory: PathBuf,
        delay: Duration,
        texts: TextsOfZones,
        zones: Option<ZonesWanted>,
        watched: Option<&WatchedDirectories>,
    ) -> Rescan {
        let began = Instant::now();
        // Without a target, the link is just being changed or the directory is gone. The old target is used in the
        // meantime.
        let target = zones.as_ref().and_then(|zones| zones.named.canonicalize().ok());
        let path = target.unwrap_or_else(|| directory.clone());
        // Changes after this moment are notified.
        watched.iter().for_each(|watched| watched.watch(&path));
        let zones = zones.map(|wanted| {
            for view in &wanted.views {
                watched.iter().for_each(|watched| watched.watch(&path.join(view.as_str())));
            }
            let listing = listing::list_with(&path, &wanted.views, &wanted.known);
            let files = listing.iter().flat_map(|listing| &listing.files);
            let new = files.filter(|(_, file)| !wanted.known.files.contains_key(file.as_os_str()));
            let counted = new.inspect(|_| wanted.known.count());
            let links = counted.filter_map(|(zone, file)| Some((zone.clone(), LinkTarget::of(file)?))).collect();
            ZonesFound { linked_views: linked_views(&path, &wanted.views), path, listing, links, views: wanted.views }
        });
        // A zone with one text is here because of that text.
        let has_changed = |texts: &[SourceFile]| {
            texts.iter().any(|text| (texts.len() == 1 || text.directory() == directory) && text.may_have_changed())
        };
        let changed = texts.into_iter().filter(|(_, texts)| has_changed(texts)).map(|(origin, _)| origin);
        Rescan { began, delay, changed: changed.collect(), zones, directory }
    }
}

fn linked_views(directory: &Path, views: &BTreeSet<ViewName>) -> LinkedViews {
    let mut by_directory = BTreeMap::from([(directory.to_owned(), vec![None])]);
    // A link to a view's directory also counts without a view of its name, because a removed view can be restored.
    let entries = views.first().and_then(|_| directory.read_dir().ok()).into_iter().flatten().flatten();
    let links = entries.filter_map(|entry| {
        let (name, target) =
            (entry.file_name().to_str()?.parse().ok()?, directory.join(entry.path().read_link().ok()?));
        views.iter().any(|view| directory.join(view.as_str()) == target).then_some(name)
    });
    for view in views.union(&links.collect()) {
        let path = directory.join(view.as_str());
        // The target of a link may be the directory that another view gets with its first file.
        let real = path.canonicalize().or_else(|_| path.read_link().map(|target| directory.join(target)));
        by_directory.entry(real.unwrap_or(path)).or_default().push(Some(view.clone()));
    }
    by_directory.into_values().filter(|views| views.len() > 1).collect()
}

/// Directories and files that are being looked at, or will be.
#[derive(Default)]
pub(super) struct Rescans {
    running: JoinSet<FoundIn>,
    /// The directories that are being looked at, with the time of the start.
    busy: BTreeMap<PathBuf, Instant>,
    /// Directories to scan, and how long to wait before changed files are read.
    wanted: BTreeMap<PathBuf, Duration>,
    /// The files that are being looked at, and their last changes.
    files: BTreeMap<PathBuf, FileChange>,
}

impl Rescans {
    /// Plans a scan of a directory.
    pub(super) fn want(&mut self, directory: &Path, delay: Duration) {
        let known = self.wanted.entry(directory.to_owned()).or_insert(delay);
        *known = delay.min(*known);
    }

    /// The directories that can be looked at now, each with its delay.
    pub(super) fn take(&mut self) -> Vec<(PathBuf, Duration)> {
        self.wanted.extract_if(.., |directory, _| !self.busy.contains_key(directory)).collect()
    }

    /// Scans a directory.
    pub(super) fn start(
        &mut self,
        (directory, delay): (PathBuf, Duration),
        texts: TextsOfZones,
        zones: Option<ZonesWanted>,
        watched: Arc<WatchedDirectories>,
    ) {
        self.busy.insert(directory.clone(), Instant::now());
        spawn_blocking_in(&mut self.running, move || {
            FoundIn::Directory(Rescan::new(directory, delay, texts, zones, Some(&watched)))
        });
    }

    /// Looks whether a file that has changed is a zone file.
    pub(super) fn identify(&mut self, path: &Path, view: Option<ViewName>, change: FileChange) {
        if self.files.insert(path.to_owned(), change).is_none() {
            let path = path.to_owned();
            spawn_blocking_in(&mut self.running, move || {
                let (zone, link) = (listing::zone_of(&path, view.as_ref()), LinkTarget::of(&path));
                FoundIn::File { zone, link, path, change }
            });
        }
    }

    /// Waits for a result, or for ever if nothing is being looked at.
    pub(super) async fn next(&mut self) -> FoundIn {
        let mut found = next_result(&mut self.running).await;
        match &mut found {
            FoundIn::Directory(rescan) => _ = self.busy.remove(&rescan.directory),
            FoundIn::File { path, change, .. } => *change = self.files.remove(path).unwrap_or(*change),
        }
        found
    }

    /// The directories that have not answered after this time, with the time since which they are looked at.
    pub(super) fn slow(&self, after: Duration) -> impl Iterator<Item = (&PathBuf, Instant)> {
        let slow = self.busy.iter().filter(move |(_, since)| since.elapsed() >= after);
        slow.map(|(directory, since)| (directory, *since))
    }
}
