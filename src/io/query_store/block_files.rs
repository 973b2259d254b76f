//! Blocks of queries on disk: a file for each, and one for the block that still grows. They are replaced as a whole, so a node that
//! loses its power has the last whole one.

use std::path::PathBuf;
use std::sync::Arc;
use std::{fs, io};

use super::log_block::{LogBlock, remove};
use crate::private_file;

/// The ending of a block's file. Its name is its number.
const ENDING: &str = "queries";
/// The ending of a file that is being written.
const UNFINISHED: &str = "new";
/// The block that still grows.
const OPEN: &str = "open";
/// The statistics.
const FIGURES: &str = "figures";
/// The time of the expiry clock, as a decimal number.
const CLOCK: &str = "clock";

/// A directory with blocks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct BlockFiles(pub(super) PathBuf);

impl BlockFiles {
    fn path(&self, name: &str) -> PathBuf {
        self.0.join(format!("{name}.{ENDING}"))
    }

    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<PathBuf> {
        // Others on this machine must not know who asked what.
        private_file::create_directory(&self.0)?;
        let path = self.path(name);
        private_file::replace(&path, bytes).map(|()| path)
    }

    /// The statistics as they were written, if there are any.
    pub(super) fn figures(&self) -> Option<Vec<u8>> {
        fs::read(self.path(FIGURES)).ok()
    }

    /// The time of the expiry clock. Earlier releases did not write it.
    pub(super) fn clock(&self) -> Option<u64> {
        fs::read_to_string(self.path(CLOCK)).ok()?.parse().ok()
    }

    /// The stored blocks, the oldest first. The one that still grew becomes a whole one. Files that were cut off are removed.
    pub(super) fn read(&self) -> Vec<LogBlock> {
        let entries = fs::read_dir(&self.0).into_iter().flatten().flatten();
        let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
        let mut numbers: Vec<u64> =
            names.filter_map(|name| name.strip_suffix(ENDING)?.strip_suffix('.')?.parse().ok()).collect();
        numbers.sort_unstable();
        let next = numbers.last().map_or(0, |last| last + 1);
        if fs::rename(self.path(OPEN), self.path(&format!("{next:012}"))).is_ok() {
            numbers.push(next);
        }
        numbers.into_iter().filter_map(|number| self.read_head(number)).collect()
    }

    fn read_head(&self, number: u64) -> Option<LogBlock> {
        let path = self.path(&format!("{number:012}"));
        let block = LogBlock::of_file(number, &path);
        if let Err(error) = &block {
            tracing::warn!(file = %path.display(), %error, "a query log file cannot be read, and is removed");
            let _ = fs::remove_file(&path);
        }
        block.ok()
    }

    /// Removes all queries and statistics.
    pub(super) fn wipe(&self) {
        for file in fs::read_dir(&self.0).into_iter().flatten().flatten() {
            let path = file.path();
            if path.extension().is_some_and(|ending| ending == ENDING || ending == UNFINISHED) {
                remove(&path);
            }
        }
        // The directory may be a mount point.
        let _ = fs::remove_dir(&self.0);
    }
}

/// The data that is not yet on disk.
pub(super) struct Unwritten {
    pub(super) files: BlockFiles,
    pub(super) blocks: Vec<Arc<LogBlock>>,
    /// The block that grows, if it is not empty.
    pub(super) open: Option<Vec<u8>>,
    /// The statistics, if it is time to write them.
    pub(super) figures: Option<Vec<u8>>,
    /// The time of the expiry clock.
    pub(super) trusted_ms: u64,
}

impl Unwritten {
    /// Writes everything, the oldest first. Returns the blocks that are on the disk.
    pub(super) fn write(self) -> (Vec<(Arc<LogBlock>, PathBuf)>, io::Result<()>) {
        let (files, mut written) = (self.files, Vec::new());
        let write_all = || {
            for block in self.blocks {
                let Some(bytes) = block.in_memory() else { continue };
                let path = files.write(&format!("{:012}", block.number), bytes)?;
                written.push((block, path));
            }
            match self.open {
                Some(open) => drop(files.write(OPEN, &open)?),
                // Its queries are in another file now. It may never have been written.
                None => drop(fs::remove_file(files.path(OPEN))),
            }
            if let Some(figures) = self.figures {
                files.write(FIGURES, &figures)?;
            }
            files.write(CLOCK, self.trusted_ms.to_string().as_bytes()).map(drop)
        };
        let result = write_all();
        (written, result)
    }
}
