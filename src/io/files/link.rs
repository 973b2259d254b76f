//! Links and includes, by which several zones can have one text.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grapevine_dns::master::ZoneFile;
use parking_lot::Mutex;

/// The files that a zone includes, by the names of their texts.
#[derive(Debug, Default)]
pub(super) struct IncludedFiles {
    /// Those that other zones read too.
    pub shared: BTreeSet<String>,
    /// Those that certainly no other zone reads.
    pub exclusive: BTreeSet<String>,
}

impl IncludedFiles {
    /// Whether an included file must stay as it is: other zones read it, or a write would break a hard link.
    pub(super) fn is_shared(&self, name: &str) -> bool {
        self.shared.contains(name) || matches!(LinkTarget::of(Path::new(name)), Some(LinkTarget::Inode(..)))
    }

    /// All such files of a zone.
    pub(super) fn shared_in(&self, file: &ZoneFile) -> BTreeSet<String> {
        file.sources().skip(1).filter(|(name, _)| self.is_shared(name)).map(|(name, _)| name.to_owned()).collect()
    }
}

/// The declared directories of a node, and the files that their zones have included since its start. None of them is written.
#[derive(Clone, Debug, Default)]
pub struct DeclaredPaths(Arc<Mutex<BTreeSet<PathBuf>>>);

impl DeclaredPaths {
    pub(super) fn extend<'p>(&self, paths: impl IntoIterator<Item = &'p Path>) {
        self.0.lock().extend(paths.into_iter().map(Path::to_owned));
    }

    pub(super) fn contains(&self, path: &Path) -> bool {
        let declared = self.0.lock();
        path.ancestors().any(|path| declared.contains(path))
    }
}

/// The file that a link leads to.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum LinkTarget {
    /// The file at this path, which is no link.
    Path(PathBuf),
    /// A file with several names (hard links), by its device and its number there.
    Inode(u64, u64),
}

impl LinkTarget {
    /// The file that a path leads to, if it is a link to one.
    pub(super) fn of(path: &Path) -> Option<LinkTarget> {
        let own = fs::symlink_metadata(path).ok()?;
        let target = if own.is_symlink() { fs::metadata(path).ok()? } else { own.clone() };
        match target.nlink() {
            // A racing save has a second name for a moment.
            names @ 2.. if target.is_file() && names > 1 + racing_saves(path, target.ino()) => {
                Some(LinkTarget::Inode(target.dev(), target.ino()))
            }
            _ if own.is_symlink() => path.canonicalize().ok().map(LinkTarget::Path),
            _ => None,
        }
    }
}

/// The number of this node's own names for the file with this inode.
fn racing_saves(path: &Path, inode: u64) -> u64 {
    super::atomic_write::racing_saves(path)
        .iter()
        .filter(|kept| fs::metadata(kept).is_ok_and(|it| it.ino() == inode))
        .count() as u64
}

/// The target of a symbolic link, or else the path itself. Unlike [`fs::canonicalize`], it takes one system call for other
/// files.
pub(super) fn followed(path: &Path) -> Cow<'_, Path> {
    path.is_symlink().then(|| path.canonicalize().ok()).flatten().map_or(Cow::Borrowed(path), Cow::Owned)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn links_to_one_file_have_one_target() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = |name: &str| directory.path().canonicalize().expect("it is there").join(name);
        fs::write(path("main"), "text").expect("a file");
        symlink("main", path("a")).expect("a link");
        symlink(path("a"), path("b")).expect("a link");
        symlink("c", path("c")).expect("a link");
        assert_eq!(LinkTarget::of(&path("main")), None);
        assert_eq!(LinkTarget::of(&path("a")), Some(LinkTarget::Path(path("main"))));
        assert_eq!(LinkTarget::of(&path("b")), LinkTarget::of(&path("a")));
        assert_eq!(LinkTarget::of(&path("c")), None, "it leads to itself");
        fs::hard_link(path("main"), path("d")).expect("a link");
        let targets = ["main", "a", "b", "d"].map(|name| LinkTarget::of(&path(name)));
        assert!(
            matches!(targets[0], Some(LinkTarget::Inode(..))) && targets.iter().all(|target| *target == targets[0])
        );
    }
}
