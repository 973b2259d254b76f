//! The files of all zones, by zone and by path. With thousands of them, a notification about one must not require a
//! scan of all.

use std::collections::hash_map::{self, HashMap};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grapevine_dns::zone::{Name, NameMap};
use grapevine_node::working_copy::Arrival;
use smallvec::SmallVec;

use super::link::{DeclaredPaths, IncludedFiles, LinkTarget};
use super::read::SourceFile;
use super::tracked_file::TrackedFile;

/// The known files by zone. Workers borrow them one by one.
#[derive(Debug, Default)]
pub(super) struct FileIndex {
    entries: NameMap<Box<Slot>>,
    places: Places,
    /// The zones whose files are links, by the files that these lead to.
    links: HashMap<LinkTarget, BTreeSet<Name>>,
    /// The zones whose files were not read yet. They may include any file.
    pub unread: BTreeSet<Name>,
    /// The zones that do not exist, because their files have errors. Such a file may be meant only for an `$INCLUDE`.
    pub faulty: BTreeSet<Name>,
    /// The zones that have become the only reader of a file.
    pub sole_readers: Vec<Name>,
    pub declared: DeclaredPaths,
}

/// The place of one file.
#[derive(Debug, Default)]
struct Slot {
    /// `None` while a worker has it.
    file: Option<TrackedFile>,
    /// Its paths in [`Places`].
    places: SmallVec<Arc<Path>, 1>,
    /// The path that it has got while a worker had it, and how its text arrived there.
    moved: Option<Box<(PathBuf, Arrival)>>,
    /// The file that it leads to, if it is a link.
    link: Option<LinkTarget>,
    /// Its texts when it was last read.
    sources: Arc<[SourceFile]>,
    /// See [`TrackedFile::formerly_included`].
    formerly_included: Option<Arc<[SourceFile]>>,
}

impl Slot {
    fn path(&self) -> Option<&Path> {
        // While a worker has it, the path of the main file is the last one.
        self.file.as_ref().map(|file| &file.path).or(self.places.last()).map(Arc::as_ref)
    }
}

/// The zones with texts at each path, sorted: those of [`TrackedFile::places`] of each entry.
#[derive(Debug, Default)]
struct Places {
    origins: HashMap<Arc<Path>, SmallVec<Name, 1>>,
    /// The number of such paths in each directory.
    directories: BTreeMap<PathBuf, usize>,
}

impl FileIndex {
    pub(super) fn new(declared: DeclaredPaths) -> FileIndex {
        FileIndex { declared, ..FileIndex::default() }
    }

    /// The file of a zone, unless a worker has it.
    pub(super) fn get(&self, origin: &Name) -> Option<&TrackedFile> {
        self.entries.get(origin)?.file.as_ref()
    }

    /// The path of a zone's file.
    pub(super) fn path(&self, origin: &Name) -> Option<&Path> {
        self.entries.get(origin)?.path()
    }

    /// The paths of all zones' files.
    pub(super) fn paths(&self) -> impl Iterator<Item = (&Name, &Path)> {
        self.entries.iter().filter_map(|(origin, slot)| Some((origin, slot.path()?)))
    }

    /// Whether a zone's file is at this path, and has not moved while a worker had it.
    pub(super) fn stays_at(&self, origin: &Name, path: &Path) -> bool {
        self.path(origin) == Some(path) && self.entries.get(origin).is_some_and(|slot| slot.moved.is_none())
    }

    /// The number of zones that have a file or a worker.
    pub(super) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether a zone has a file.
    pub(super) fn contain(&self, origin: &Name) -> bool {
        self.entries.contains_key(origin)
    }

    /// The zones with files, in no particular order. A worker can also have a zone without one.
    pub(super) fn origins(&self) -> impl Iterator<Item = &Name> {
        self.paths().map(|(origin, _)| origin)
    }

    /// The files that no worker has.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&Name, &TrackedFile)> {
        self.entries.iter().filter_map(|(origin, slot)| Some((origin, slot.file.as_ref()?)))
    }

    /// Makes an entry for a zone that has none.
    pub(super) fn add(&mut self, origin: &Name, path: &Path, arrival: Arrival) {
        match self.entries.get_mut(origin) {
            None => {
                self.unread.insert(origin.clone());
                self.put(origin, TrackedFile::new(path, arrival));
            }
            // A worker has found no file until now.
            Some(slot) if slot.file.is_none() && slot.places.is_empty() => {
                slot.moved.get_or_insert_with(|| Box::new((path.to_owned(), arrival)));
            }
            Some(_) => {}
        }
    }

    /// Makes an entry for a file of the first scan. The files that it `included` in the node's last run are shared with it
    /// until it is read.
    pub(super) fn add_found(&mut self, origin: &Name, path: &Path, has_notes: bool, included: &[Arc<Path>]) {
        self.unread.insert(origin.clone());
        let formerly_included =
            (!included.is_empty()).then(|| included.iter().map(|it| SourceFile::unread(it)).collect());
        self.put(origin, TrackedFile { has_notes, formerly_included, ..TrackedFile::new(path, Arrival::Found) });
    }

    /// Moves a file to another directory, to which the directory's link points now.
    pub(super) fn switch_to(&mut self, origin: &Name, directory: &Path) {
        if let Some(name) = self.path(origin).and_then(Path::file_name) {
            let directory = origin.view().map_or_else(|| directory.to_owned(), |view| directory.join(view.as_str()));
            self.move_to(origin, directory.join(name), Arrival::Switched);
        }
    }

    /// Changes the path of a zone's file. With [`Arrival::Switched`] its text must be read, whatever it was before.
    pub(super) fn move_to(&mut self, origin: &Name, path: PathBuf, arrival: Arrival) {
        let Some(slot) = self.entries.get_mut(origin) else { return };
        match slot.file.take() {
            Some(file) => self.put(origin, moved(file, path, arrival)),
            None => slot.moved = Some(Box::new((path, arrival))),
        }
    }

    /// Hands the file of a zone to a worker. `None` if the zone has no file yet.
    pub(super) fn lend(&mut self, origin: &Name) -> Option<TrackedFile> {
        self.entries.entry(origin.clone()).or_default().file.take()
    }

    /// Takes the file back from a worker, or removes the entry if there is none.
    pub(super) fn reclaim(&mut self, origin: &Name, file: Option<TrackedFile>) {
        let change = self.entries.get_mut(origin).and_then(|slot| slot.moved.take()).map(|moved| *moved);
        let file = match (file, change) {
            (Some(file), Some((path, arrival))) => Some(moved(file, path, arrival)),
            (None, Some((path, arrival))) => Some(TrackedFile::new(&path, arrival)),
            (file, None) => file,
        };
        match file {
            Some(file) => self.put(origin, file),
            None => {
                self.set_link(origin, None);
                self.unread.remove(origin);
                self.faulty.remove(origin);
                let places = self.entries.remove(origin).unwrap_or_default().places;
                places.iter().for_each(|path| self.places.remove(origin, path));
                self.sole_readers.extend(places.iter().filter_map(|path| self.places.sole_reader(path)));
            }
        }
    }

    fn put(&mut self, origin: &Name, file: TrackedFile) {
        let slot = self.entries.entry(origin.clone()).or_default();
        if !file.places().eq(&slot.places) {
            slot.places.iter().for_each(|path| self.places.remove(origin, path));
            let before = std::mem::replace(&mut slot.places, file.places().cloned().collect());
            slot.places.iter().for_each(|path| self.places.add(origin, path));
            self.sole_readers
                .extend(before.iter().filter_map(|path| self.places.sole_reader(path)).filter(|it| it != origin));
        }
        slot.formerly_included.clone_from(&file.formerly_included);
        slot.sources = Arc::clone(file.texts());
        slot.file = Some(file);
    }

    /// The zones whose files have a text at this path, in the system's form of it.
    pub(super) fn at(&self, path: &Path) -> impl Iterator<Item = &Name> {
        self.places.origins.get(path).into_iter().flatten()
    }

    /// Whether the file at this path is included by a zone.
    pub(super) fn is_included(&self, path: &Path) -> bool {
        self.at(path).any(|zone| self.has_includes(zone) && self.path(zone) != Some(path))
    }

    /// Whether a file is only named like that of this zone, and is a part of others.
    pub(super) fn is_fragment(&self, origin: &Name) -> bool {
        self.faulty.contains(origin) && self.path(origin).is_some_and(|path| self.is_included(path))
    }

    pub(super) fn has_includes(&self, origin: &Name) -> bool {
        self.entries.get(origin).is_some_and(|slot| slot.sources.len() > 1)
    }

    /// Whether a zone includes the file at this path, or may do so again.
    fn includes(&self, origin: &Name, path: &Path) -> bool {
        let Some(slot) = self.entries.get(origin) else { return false };
        let included = slot.sources.iter().skip(1).chain(slot.formerly_included.as_deref().unwrap_or_default());
        included.flat_map(|source| &source.places).any(|place| **place == *path)
    }

    /// The files that a zone included when it was last read.
    pub(super) fn included(&self, origin: &Name) -> IncludedFiles {
        let mut included = IncludedFiles::default();
        for source in self.entries.get(origin).iter().flat_map(|slot| slot.sources.iter().skip(1)) {
            let has_other_reader = |path| self.at(path).any(|zone| zone != origin && !self.is_fragment(zone));
            if source.places.iter().any(|path| has_other_reader(path) || self.declared.contains(path)) {
                included.shared.insert(source.name().into());
            } else if self.unread.is_empty() {
                included.exclusive.insert(source.name().into());
            }
        }
        included
    }

    /// Records the file that a zone's file leads to, if it is a link. Returns the zones that may have gained or lost a common
    /// file by that.
    pub(super) fn set_link(&mut self, origin: &Name, link: Option<LinkTarget>) -> Vec<Name> {
        let Some(slot) = self.entries.get(origin).filter(|slot| slot.link != link) else { return Vec::new() };
        let (old, mut touched) = (slot.link.clone(), self.sharing(origin));
        if let Some(old) = old
            && let Some(zones) = self.links.get_mut(&old)
        {
            zones.remove(origin);
            if zones.is_empty() {
                self.links.remove(&old);
            }
        }
        if let Some(new) = &link {
            self.links.entry(new.clone()).or_default().insert(origin.clone());
        }
        if let Some(slot) = self.entries.get_mut(origin) {
            slot.link = link;
        }
        touched.extend(self.sharing(origin));
        touched.push(origin.clone());
        touched
    }

    /// The file that a zone's file leads to, if it is a link.
    pub(super) fn link(&self, origin: &Name) -> Option<&LinkTarget> {
        self.entries.get(origin)?.link.as_ref()
    }

    /// The other zones that have the same main file, or that include it.
    pub(super) fn sharing(&self, origin: &Name) -> Vec<Name> {
        let own = || self.path(origin).map(|path| LinkTarget::Path(path.to_owned()));
        let Some(target) = self.link(origin).cloned().or_else(own) else { return Vec::new() };
        let linked = self.links.get(&target).into_iter().flatten();
        let path = if let LinkTarget::Path(path) = &target { Some(path) } else { None };
        // The paths of a zone can still be those of a link that has been replaced.
        let reads = |zone: &&Name| path.is_some_and(|path| self.path(zone) == Some(path) || self.includes(zone, path));
        let readers = path.into_iter().flat_map(|path| self.at(path)).filter(reads);
        let others = linked.chain(readers.filter(|zone| self.link(zone) != Some(&target)));
        others.filter(|zone| *zone != origin).cloned().collect()
    }

    /// Whether a directory contains texts or may contain them.
    pub(super) fn use_directory(&self, path: &Path) -> bool {
        self.places.directories.contains_key(path)
    }

    /// The directories that contain texts or may contain them.
    pub(super) fn directories(&self) -> impl Iterator<Item = &Path> {
        self.places.directories.keys().map(PathBuf::as_path)
    }
}

fn moved(file: TrackedFile, path: PathBuf, arrival: Arrival) -> TrackedFile {
    let path = path.into();
    match arrival {
        Arrival::Switched => TrackedFile { sources: Arc::default(), arrival, path, ..file },
        _ => TrackedFile { path, ..file },
    }
}

impl Places {
    fn sole_reader(&self, path: &Path) -> Option<Name> {
        self.origins.get(path).filter(|origins| origins.len() == 1).map(|origins| origins[0].clone())
    }

    fn add(&mut self, origin: &Name, path: &Arc<Path>) {
        // Most paths belong to one zone, and only once.
        match self.origins.entry(Arc::clone(path)) {
            hash_map::Entry::Occupied(mut there) => {
                if let Err(at) = there.get().binary_search(origin) {
                    there.get_mut().insert(at, origin.clone());
                }
            }
            hash_map::Entry::Vacant(free) => {
                free.insert([origin.clone()].into());
                if let Some(directory) = path.parent() {
                    *self.directories.entry(directory.to_owned()).or_default() += 1;
                }
            }
        }
    }

    fn remove(&mut self, origin: &Name, path: &Path) {
        let Some(origins) = self.origins.get_mut(path) else { return };
        if let Ok(at) = origins.binary_search(origin) {
            origins.remove(at);
        }
        if !origins.is_empty() {
            return;
        }
        self.origins.remove(path);
        let Some(directory) = path.parent() else { return };
        if let Some(count) = self.directories.get_mut(directory) {
            *count -= 1;
            if *count == 0 {
                self.directories.remove(directory);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Name {
        text.parse().expect("a name")
    }

    fn at(entries: &FileIndex, path: &str) -> Vec<String> {
        entries.at(Path::new(path)).map(Name::to_string).collect()
    }

    fn directories(entries: &FileIndex) -> Vec<&Path> {
        entries.directories().collect()
    }

    /// Simulates a worker that reads the file.
    fn read(entries: &mut FileIndex, origin: &Name, paths: &[&str]) {
        let text = |path: &&str| SourceFile::unread(Path::new(path));
        let file = entries.lend(origin).expect("an entry");
        entries.reclaim(origin, Some(TrackedFile { sources: paths.iter().map(text).collect(), ..file }));
    }

    #[test]
    fn a_file_is_found_by_every_path_where_it_has_a_text_and_by_no_other() {
        let (a, b, mut entries) = (name("a."), name("b."), FileIndex::default());
        entries.add(&a, Path::new("/zones/a.zone"), Arrival::Found);
        entries.add(&b, Path::new("/zones/b.zone"), Arrival::Found);
        entries.add(&a, Path::new("/elsewhere/a.zone"), Arrival::Written);
        assert_eq!(&*entries.get(&a).expect("an entry").path, Path::new("/zones/a.zone"));
        assert_eq!(at(&entries, "/zones/a.zone"), ["a."]);
        assert_eq!(directories(&entries), [Path::new("/zones")]);
        for origin in [&a, &b] {
            read(&mut entries, origin, &["/zones/a.zone", "/shared/mail"]);
        }
        assert_eq!(at(&entries, "/shared/mail"), ["a.", "b."]);
        assert_eq!(
            entries.included(&a).shared,
            BTreeSet::from(["/shared/mail".to_owned()]),
            "and its own file stays its own"
        );
        assert_eq!(at(&entries, "/zones/a.zone"), ["a.", "b."]);
        assert_eq!(at(&entries, "/zones/b.zone"), ["b."]);
        assert_eq!(directories(&entries), [Path::new("/shared"), Path::new("/zones")]);
        read(&mut entries, &b, &[]);
        assert_eq!(at(&entries, "/shared/mail"), ["a."]);
        assert_eq!(at(&entries, "/zones/a.zone"), ["a."]);
        entries.lend(&a);
        assert_eq!(at(&entries, "/zones/a.zone"), ["a."], "while a worker has it, too");
        entries.reclaim(&a, None);
        assert_eq!(at(&entries, "/zones/a.zone"), [""; 0]);
        assert_eq!(directories(&entries), [Path::new("/zones")]);
        entries.move_to(&b, "/new/b.zone".into(), Arrival::Switched);
        assert_eq!(at(&entries, "/new/b.zone"), ["b."]);
        assert_eq!(directories(&entries), [Path::new("/new")]);
        entries.lend(&b);
        entries.reclaim(&b, None);
        assert!(entries.places.origins.is_empty() && entries.places.directories.is_empty());
    }

    #[test]
    fn zones_with_links_to_one_file_are_known() {
        let (zones, mut entries) = (["a.", "b.", "main."].map(name), FileIndex::default());
        for zone in &zones {
            entries.add(zone, Path::new(&format!("/zones/{zone}zone")), Arrival::Found);
        }
        let [a, b, main] = &zones;
        let target = || Some(LinkTarget::Path("/zones/main.zone".into()));
        assert_eq!(entries.set_link(a, target()), [main.clone(), a.clone()]);
        assert_eq!(entries.set_link(a, target()), []);
        entries.set_link(b, target());
        assert_eq!(entries.sharing(a), [b.clone(), main.clone()]);
        assert_eq!(entries.sharing(main), [a.clone(), b.clone()]);
        assert_eq!(entries.set_link(a, None), [b.clone(), main.clone(), a.clone()]);
        assert_eq!((entries.sharing(a), entries.sharing(main)), (vec![], vec![b.clone()]));
        entries.lend(b);
        entries.reclaim(b, None);
        assert_eq!(entries.sharing(main), []);
        assert!(entries.links.is_empty());
    }

    #[test]
    fn what_happens_to_a_path_while_a_worker_has_the_file_is_not_lost() {
        let (a, b, mut entries) = (name("a."), name("b."), FileIndex::default());
        entries.add(&a, Path::new("/zones/a.zone"), Arrival::Found);
        let file = entries.lend(&a);
        entries.move_to(&a, "/new/a.zone".into(), Arrival::Switched);
        assert!(entries.get(&a).is_none() && entries.origins().eq([&a]));
        entries.reclaim(&a, file);
        let file = entries.get(&a).expect("it is back");
        assert_eq!((&*file.path, file.arrival), (Path::new("/new/a.zone"), Arrival::Switched));
        // The worker has found no file, and one appears in the meantime.
        assert!(entries.lend(&b).is_none() && entries.origins().eq([&a]));
        entries.add(&b, Path::new("/zones/db.b"), Arrival::Written);
        entries.reclaim(&b, None);
        assert_eq!(at(&entries, "/zones/db.b"), ["b."]);
    }
}
