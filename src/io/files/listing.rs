//! Lists the zone directory.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fs, io};

use grapevine_dns::master::is_binary_zone;
use grapevine_dns::zone::{Name, NameMap, ViewName};
use hashbrown::hash_map::Entry;
use hashbrown::{HashMap, HashSet};

use super::copies::is_conflict;
use super::file_head::head;
use super::naming::{OriginError, likely_zone};
use super::origin::{FileNameKind, file_name, form_of, is_too_long, origin_before, origin_of, stated_origin};

/// The most files of a subdirectory that are looked at for zone files.
const MAX_MISPLACED: usize = 100;

/// The content of a zone directory.
#[derive(Debug, Default)]
pub struct Listing {
    /// The file of each zone.
    pub files: NameMap<PathBuf>,
    /// Files that look like zone files and are not used, with the reasons.
    pub ignored: BTreeMap<PathBuf, String>,
}

impl Listing {
    /// Adds a file. If its zone now has two, returns the one that is not used.
    fn add(&mut self, mut path: PathBuf, zone: Result<Name, OriginError>) -> Option<(PathBuf, Name)> {
        match zone.map(|zone| self.files.entry(zone)) {
            Ok(Entry::Vacant(free)) => drop(free.insert(path)),
            Ok(Entry::Occupied(mut other)) => {
                // The file with the name that this node would use has precedence, whatever the order in the directory.
                let is_unusual = |path: &Path| !path.ends_with(file_name(other.key()));
                if (is_unusual(&path), &path) < (is_unusual(other.get()), other.get()) {
                    path = other.insert(path);
                }
                return Some((path, other.key().clone()));
            }
            Err(error) => drop(self.ignored.insert(path, error.to_string())),
        }
        None
    }
}

/// The node's existing knowledge of the zones of files. A command has none.
#[derive(Default)]
pub(super) struct KnownZones {
    /// The zones of the files that were found before.
    pub files: HashMap<OsString, Name>,
    pub zones: Arc<ExistingZones>,
    /// Counts the files, so that others see the progress in a very large directory.
    pub listed: Arc<AtomicUsize>,
}

/// The zones that exist, or that had a file when the node started.
#[derive(Default)]
pub(super) struct ExistingZones {
    all: HashSet<Name>,
    /// Those whose names are too long for a file.
    long_names: Vec<Name>,
}

impl ExistingZones {
    pub(super) fn new(all: HashSet<Name>) -> ExistingZones {
        ExistingZones { long_names: all.iter().filter(|zone| is_too_long(zone)).cloned().collect(), all }
    }
}

impl KnownZones {
    pub(super) fn count(&self) {
        self.listed.fetch_add(1, Ordering::Relaxed);
    }

    /// The zone of a file that was listed before. A file keeps its zone.
    fn of_file(&self, path: &Path) -> Option<Name> {
        self.count();
        let with_long_name = || self.zones.long_names.iter().find(|zone| path.ends_with(file_name(zone)));
        self.files.get(path.as_os_str()).or_else(with_long_name).cloned()
    }

    /// Whether the zone exists.
    fn exists(&self, zone: &Name) -> bool {
        self.zones.all.contains(zone)
    }
}

/// Lists the directory, and the subdirectories of these views. After an error nothing is known about its files.
pub fn list(directory: &Path, views: &BTreeSet<ViewName>) -> io::Result<Listing> {
    list_with(directory, views, &KnownZones::default())
}

/// Like [`list`], with what the node knows already.
pub(super) fn list_with(directory: &Path, views: &BTreeSet<ViewName>, known: &KnownZones) -> io::Result<Listing> {
    let (mut listing, mut duplicates) = (Listing::default(), Vec::new());
    listing.files.reserve(known.files.len());
    for entry in fs::read_dir(directory)? {
        let (path, entry) = entry.map(|entry| (entry.path(), entry))?;
        if let Some(view) = view_of_directory(&path, views).filter(|_| path.is_dir()) {
            match fs::read_dir(&path).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
                Ok(files) => {
                    let found = files.iter().filter_map(|file| overlay_in(file.path(), &view, known));
                    duplicates.extend(found.filter_map(|(path, zone)| listing.add(path, zone)));
                }
                Err(error) => drop(listing.ignored.insert(path, format!("the directory cannot be read: {error}"))),
            }
        // Links are not followed here, because their target may be on a file system that does not answer.
        } else if entry.file_type()?.is_dir() {
            misplaced(&path, &mut listing);
        } else {
            duplicates.extend(zone_in(path, known).and_then(|(path, zone)| listing.add(path, zone)));
        }
    }
    for (path, zone) in duplicates {
        let other_zone = if stated_origin(&path).is_some() {
            "; if it is another zone, change the name before its SOA record or in `$ORIGIN`"
        } else {
            ""
        };
        let why = format!(
            "{} is the file of zone {zone}{other_zone}; if it is a copy, remove it or add .bak to its name; to use it \
             instead, name it {}",
            listing.files[&zone].display(),
            file_name(&zone)
        );
        listing.ignored.insert(path, why);
    }
    Ok(listing)
}

/// A file with its zone, or with the reason why it is not used. `None` if it is no zone file.
fn zone_in(path: PathBuf, known: &KnownZones) -> Option<(PathBuf, Result<Name, OriginError>)> {
    if let Some(zone) = known.of_file(&path) {
        return Some((path, Ok(zone)));
    }
    let form = form_of(&path);
    if form == FileNameKind::Other {
        return None;
    }
    // Earlier releases took the name of some files for the name of a zone. Such a zone keeps its file.
    let before = origin_before(&path).filter(|before| known.exists(before));
    if before.is_none() && form == FileNameKind::Usual && path.is_symlink() && !path.exists() {
        return Some((path, Err(OriginError::BrokenLink)));
    }
    if before.is_none() && path.file_name().is_some_and(|name| is_conflict(&name.to_string_lossy())) && has_soa(&path) {
        return Some((path, Err(OriginError::SyncConflict)));
    }
    // Some users name the files so that their zone files include.
    if before.is_none() && path.extension().is_some_and(|end| end == "inc" || end == "include") {
        return None;
    }
    let is_zone = || has_soa(&path) || (form == FileNameKind::Named && includes_others(&path));
    if form != FileNameKind::Usual && !is_zone() {
        return None;
    }
    let zone = origin_of(&path).unwrap_or_else(|| {
        let zone = stated_origin(&path).or_else(|| likely_zone(&path));
        let name = zone.map_or_else(|| "ORIGIN.zone, such as example.org.zone".to_owned(), |zone| file_name(&zone));
        Err(OriginError::Misnamed(name))
    });
    let zone = match (zone, before) {
        (Ok(zone), Some(before)) if !known.exists(&zone) => Ok(before),
        (Err(_), Some(before)) => Ok(before),
        (zone, _) => zone,
    };
    Some((path, zone))
}

/// The view that a directory is named after.
pub fn view_of_directory(directory: &Path, views: &BTreeSet<ViewName>) -> Option<ViewName> {
    let name = views.first().and_then(|_| directory.file_name())?.to_str()?;
    name.parse().ok().filter(|view: &ViewName| view.as_str() == name && views.contains(view))
}

/// Like [`zone_in`], in the directory of a view. A file needs no SOA record if it is named after an existing zone.
fn overlay_in(path: PathBuf, view: &ViewName, known: &KnownZones) -> Option<(PathBuf, Result<Name, OriginError>)> {
    let (path, zone) = match known.of_file(&path).or_else(|| origin_before(&path).filter(|zone| known.exists(zone))) {
        Some(zone) => (path, Ok(zone)),
        None => zone_in(path, &KnownZones::default())?,
    };
    Some((path, zone.and_then(|zone| zone.without_view().in_view(Some(view)).map_err(|_| OriginError::TooLongForView))))
}

/// Reports zone files in a subdirectory, where nobody reads them. Some users have other files there, such as included ones.
fn misplaced(directory: &Path, listing: &mut Listing) {
    if directory.file_name().is_none_or(|name| name.to_string_lossy().starts_with('.')) {
        return;
    }
    let Ok(entries) = fs::read_dir(directory) else { return };
    for path in entries.flatten().take(MAX_MISPLACED).map(|entry| entry.path()) {
        if matches!(form_of(&path), FileNameKind::Usual | FileNameKind::Named) && has_soa(&path) {
            let why = "zone files in subdirectories are not read: move it up, add its directory with \
                       `--declared`, or create a view with the directory's name";
            listing.ignored.insert(path, why.to_owned());
        }
    }
}

/// The zone of this file, if it is a zone file.
pub(super) fn zone_of(path: &Path, view: Option<&ViewName>) -> Option<Name> {
    zone_in(path.to_owned(), &KnownZones::default())?.1.ok()?.in_view(view).ok()
}

/// Whether a file has the SOA record of a zone in its first lines, as a master file does, or is a zone in a binary format.
pub fn has_soa(path: &Path) -> bool {
    let head = head(path).unwrap_or_default();
    is_binary_zone(&head)
        || lines_of(&head).any(|code| {
            let mut words =
                code.split(|byte| byte.is_ascii_whitespace() || *byte == b'(').filter(|word| !word.is_empty());
            let is_there = words.any(|word| word.eq_ignore_ascii_case(b"SOA"));
            // The rest of the record may be on the next lines.
            is_there && (words.count() >= 2 || code.trim_ascii_end().ends_with(b"("))
        })
}

/// Whether a file includes others. Some users have the SOA records of all zones in one file.
fn includes_others(path: &Path) -> bool {
    lines_of(&head(path).unwrap_or_default())
        .any(|code| code.get(..8).is_some_and(|word| word.eq_ignore_ascii_case(b"$INCLUDE")))
}

/// The lines of a text without their comments.
fn lines_of(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    text.split(|byte| *byte == b'\n').map(|line| line.split(|byte| *byte == b';').next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    const RELATIVE: &str = "$TTL 60\n@ SOA ns1 hm 1 2 3 4 5\n@ NS ns1\n";

    fn directory(files: &[(&str, &str)]) -> tempfile::TempDir {
        let directory = tempfile::tempdir().expect("a directory");
        for (name, text) in files {
            let path = directory.path().join(name);
            fs::create_dir_all(path.parent().expect("a directory")).expect("a directory");
            fs::write(path, text).expect("a file");
        }
        directory
    }

    #[test]
    fn files_belong_to_the_intended_zones_and_the_others_are_reported() {
        let whole = format!("$ORIGIN .\n{}", RELATIVE.replace('@', "shop.example"));
        let directory = directory(&[
            ("db.192.0.2", RELATIVE),
            ("db.a.example", RELATIVE),
            ("db.a.example.signed", RELATIVE),
            ("customer-1.zone", &whole),
            ("notes.txt", &whole),
            ("b.example.zone.txt", RELATIVE),
            ("soa.inc", RELATIVE),
            ("other/b.example.zone", RELATIVE),
            ("README", "no zone"),
            ("c.example.db", "$TTL 60\n@ 60 IN SOA (\n ns1 hm 1 2 3 4 5 )\n@ NS ns1\n"),
            ("d.example.db", "$TTL 60\n$include soa.inc\n@ NS ns1\n"),
            ("e.example.dns", &RELATIVE.replace('\n', "\r")),
        ]);
        std::os::unix::fs::symlink("nowhere", directory.path().join("h.example.zone")).expect("a link");
        let copy = "a.example.sync-conflict-20260102-120000-ABCDEFG.zone";
        fs::write(directory.path().join(copy), RELATIVE).expect("a file");
        let raw = b"\0\0\0\x02\0\0\0\x01k(\xcdA\0\0\0\0\0\0\0\0";
        fs::write(directory.path().join("g.example.db"), raw).expect("a file");
        let wide: Vec<u8> = format!("\u{feff}{RELATIVE}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        fs::write(directory.path().join("f.example.dns"), wide).expect("a file");
        let listing = list(directory.path(), &BTreeSet::new()).expect("it can be read");
        let zones = BTreeSet::from_iter(listing.files.keys().map(Name::to_string));
        let expected = [
            "2.0.192.in-addr.arpa.",
            "a.example.",
            "c.example.",
            "d.example.",
            "e.example.",
            "f.example.",
            "g.example.",
            "shop.example.",
        ];
        assert_eq!(Vec::from_iter(zones), expected);
        let why = |file: &str| listing.ignored.get(&directory.path().join(file)).map_or_default(String::as_str);
        assert!(why("db.a.example.signed").contains("name it a.example.zone"), "{:?}", listing.ignored);
        assert!(why("notes.txt").contains("name it shop.example.zone"), "{:?}", listing.ignored);
        assert!(why("b.example.zone.txt").contains("name it b.example.zone"), "{:?}", listing.ignored);
        assert!(why("other/b.example.zone").contains("--declared") && listing.ignored.len() == 6);
        assert!(why(copy).contains("changed in two places"), "{:?}", listing.ignored);
        assert!(why("h.example.zone").contains("leads to no file"), "{:?}", listing.ignored);
    }

    #[test]
    fn a_zone_that_an_earlier_release_made_keeps_its_file() {
        let directory = directory(&[("db.192.0.2", RELATIVE)]);
        let before: Name = "192.0.2.".parse().expect("a name");
        let known = KnownZones { zones: Arc::new(ExistingZones::new([before.clone()].into())), ..Default::default() };
        let listing = list_with(directory.path(), &BTreeSet::new(), &known).expect("it can be read");
        assert_eq!(listing.files.keys().collect::<Vec<_>>(), [&before]);
    }
}
