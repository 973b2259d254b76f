//! The file in which the root zone's keys are kept up to date (RFC 5011).
//!
//! Unbound's library reads and writes it. It begins with the keys that this release knows, and begins anew with them if it
//! is so old that the root zone can have changed its keys unseen.

use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use crate::host::system_time;
use crate::private_file;

/// After this time without an update, the file can lack a new key. A new key is published for longer before it is used.
const MAX_AGE: Duration = Duration::from_hours(60 * 24);
const NAME: &str = "root.key";

/// Its path in the directory for keys.
pub(super) fn path(directory: &Path) -> PathBuf {
    directory.join(NAME)
}

/// The path of a file that can be used.
pub(super) fn prepare(directory: &Path, anchors: &str) -> io::Result<PathBuf> {
    let path = path(directory);
    let is_current = fs::metadata(&path).is_ok_and(|file| {
        let age = file.modified().ok().and_then(|time| system_time().duration_since(time).ok());
        // A time in the future says nothing.
        file.len() > 0 && age.is_none_or(|age| age < MAX_AGE)
    });
    if !is_current {
        private_file::create_directory(directory)?;
        fs::write(&path, anchors)?;
    }
    Ok(path)
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn an_old_or_missing_file_begins_with_the_known_keys() {
        let directory = tempfile::tempdir().expect("a directory");
        let directory = directory.path().join("keys");
        let read = || fs::read_to_string(directory.join(NAME)).expect("a file");
        let path = prepare(&directory, "first").expect("it can be written");
        assert_eq!(read(), "first");
        prepare(&directory, "second").expect("it can be read");
        assert_eq!(read(), "first");
        let old = SystemTime::now() - 2 * MAX_AGE;
        fs::File::options().write(true).open(path).and_then(|file| file.set_modified(old)).expect("a time");
        prepare(&directory, "third").expect("it can be written");
        assert_eq!(read(), "third");
    }
}
