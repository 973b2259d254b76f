//! The files with this node's secrets. They are never read as a blocklist or as a zone file, under any name.

use std::fs::{self, Metadata};
use std::io::{self, Error, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use arc_swap::ArcSwap;

/// The kernel shows the environment, the memory and the open files of processes there.
const PROCESSES: &str = "/proc";

/// Secret files, and directories of them. Clones share the list.
#[derive(Clone, Debug, Default)]
pub struct SecretFiles(Arc<ArcSwap<Vec<PathBuf>>>);

/// The device and the inode of a file.
pub type FileId = (u64, u64);

/// Identifies a file.
pub fn file_id(file: &Metadata) -> FileId {
    (file.dev(), file.ino())
}

impl SecretFiles {
    /// Adds files and directories. Earlier ones stay secret: a key that is no longer configured may still be valid.
    pub fn add(&self, paths: impl IntoIterator<Item = PathBuf>) {
        let mut all = Vec::clone(&self.0.load());
        all.extend(paths);
        all.sort_unstable();
        all.dedup();
        self.0.store(Arc::new(all));
    }

    /// Refuses a secret file. `opened` identifies the file that `path` led to when it was opened, so a link that is replaced
    /// meanwhile does not evade the check.
    pub fn check(&self, path: &Path, opened: FileId) -> io::Result<()> {
        let real = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        let is_it = |secret: &PathBuf| {
            fs::metadata(secret).is_ok_and(|secret| file_id(&secret) == opened)
                || secret.canonicalize().is_ok_and(|secret| real.starts_with(secret))
        };
        if real.starts_with(PROCESSES) || self.0.load().iter().any(is_it) {
            let reason =
                "it contains keys or private data of this node, and is never used as a source; choose another file";
            return Err(Error::new(ErrorKind::InvalidInput, reason));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_secret_file_is_refused_under_every_name() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = |name: &str| directory.path().join(name);
        fs::create_dir(path("queries")).expect("a directory");
        for name in ["key", "keys.txt", "queries/1"] {
            fs::write(path(name), name).expect("a file");
        }
        std::os::unix::fs::symlink(path("key"), path("symbolic")).expect("a link");
        fs::hard_link(path("key"), path("hard")).expect("a link");
        let secrets = SecretFiles::default();
        secrets.add([path("key"), path("queries"), path("missing")]);
        let is_refused = |path: &Path| secrets.check(path, file_id(&fs::metadata(path).expect("a file"))).is_err();
        for name in ["key", "symbolic", "hard", "queries/../key", "queries/1"] {
            assert!(is_refused(&path(name)), "{name}");
        }
        assert!(is_refused(Path::new("/proc/self/environ")) && !is_refused(&path("keys.txt")));
    }
}
