//! Syncs many files with one call of syncfs(2), where that is as reliable as a sync of each.

use std::fs::File;
use std::io;
use std::path::Path;

use parking_lot::Mutex;
use rustix::fs::{fstatfs, syncfs};

/// ext4, XFS and Btrfs in statfs(2). FUSE, for example, ignores the call.
const RELIABLE: [u32; 3] = [0xEF53, 0x5846_5342, 0x9123_683E];
/// Earlier versions of Linux do not report write errors.
const MIN_KERNEL: [u32; 2] = [5, 8];

/// A file system. It reports the write errors since it was opened.
#[derive(Debug)]
pub(super) struct FileSystem {
    directory: File,
    /// The first error, which the kernel reports only once.
    status: Mutex<rustix::io::Result<()>>,
}

impl FileSystem {
    /// The file system of a directory. `None` if its files must be synced one by one.
    pub(super) fn open(directory: &Path) -> Option<FileSystem> {
        let (directory, system) = (File::open(directory).ok()?, rustix::system::uname());
        let kernel = system.release().to_str().ok()?.split(['.', '-']).map_while(|part| part.parse::<u32>().ok());
        let is_reliable = kernel.ge(MIN_KERNEL) && RELIABLE.contains(&(fstatfs(&directory).ok()?.f_type as u32));
        is_reliable.then(|| FileSystem { directory, status: Mutex::new(Ok(())) })
    }

    /// Waits until all of its files are on disk.
    pub(super) fn sync(&self) -> io::Result<()> {
        let mut status = self.status.lock();
        *status = status.and_then(|()| syncfs(&self.directory));
        status.map_err(io::Error::from)
    }
}
