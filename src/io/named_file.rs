//! Reads files that a user names, up to a limit: files, pipes and standard input. A device that never ends fills no memory,
//! and a pipe without a writer stops no node.

use std::fs::{File, OpenOptions};
use std::io::{self, Error, ErrorKind, Read};
use std::os::fd::AsFd;
use std::os::unix::fs::{FileTypeExt, OpenOptionsExt};
use std::path::Path;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use tokio::time::Instant;

use crate::host::simulation;

/// The most bytes from a device. Users type and paste less into a terminal, and `/dev/zero` gives more.
const DEVICE_BYTES: u64 = 1 << 20;
/// How long a node waits for a program that opens a pipe to write into it, and for one that has it open. That one may ask a
/// user for a password first.
const WRITER_TIME: Duration = Duration::from_secs(5);
const PIPE_TIME: Duration = Duration::from_mins(1);

/// Reads a file for a command. It waits for the writer of a pipe, as other tools do.
pub fn read(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    let file = File::open(path)?;
    collect(&file, &file, most)
}

/// Reads standard input for a command.
pub fn read_stdin(most: u64) -> io::Result<Vec<u8>> {
    if let Some(simulation) = simulation() {
        return Ok(simulation.read_stdin());
    }
    let input = File::from(io::stdin().as_fd().try_clone_to_owned()?);
    collect(&input, &input, most)
}

/// Reads a file for a node. A pipe has to give its content soon.
pub fn read_soon(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    read_within(WRITER_TIME, path, most)
}

/// Like [`read_soon`], for a file that [`open_at_once`] has opened.
pub fn read_opened(file: &File, most: u64) -> io::Result<Vec<u8>> {
    collect(file, TimedReader { file, since: Instant::now(), writer_time: WRITER_TIME }, most)
}

/// Opens a file without waiting for the writer of a pipe.
pub fn open_at_once(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).custom_flags(libc::O_NONBLOCK).open(path)
}

fn read_within(writer_time: Duration, path: &Path, most: u64) -> io::Result<Vec<u8>> {
    let file = open_at_once(path)?;
    collect(&file, TimedReader { file: &file, since: Instant::now(), writer_time }, most)
}

fn collect(file: &File, from: impl Read, most: u64) -> io::Result<Vec<u8>> {
    let metadata = file.metadata()?;
    let is_device = metadata.file_type().is_char_device() || metadata.file_type().is_block_device();
    let most = if is_device { most.min(DEVICE_BYTES) } else { most };
    let mut bytes = Vec::new();
    if metadata.len() <= most {
        bytes.reserve_exact(metadata.len() as usize);
        from.take(most + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 <= most {
            return Ok(bytes);
        }
    }
    let message = if is_device {
        "it is a device that does not end".to_owned()
    } else {
        format!("it is longer than {}, the most that such a file can have", size(most))
    };
    Err(Error::new(ErrorKind::FileTooLarge, message))
}

fn size(bytes: u64) -> String {
    if bytes >= 1 << 20 { format!("{} MiB", bytes >> 20) } else { format!("{} KiB", bytes >> 10) }
}

/// Reads from a file that was opened with `O_NONBLOCK`, and ends if a pipe gives nothing.
struct TimedReader<'f> {
    file: &'f File,
    since: Instant,
    writer_time: Duration,
}

impl Read for TimedReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let time = Timespec::try_from(self.writer_time).map_err(Error::other)?;
        loop {
            // A pipe that nobody has opened to write is not ready, but reading says that it has ended.
            let is_ready = poll(&mut [PollFd::new(self.file, PollFlags::IN)], Some(&time))? > 0;
            match self.file.read(buffer) {
                Ok(0) if !is_ready => {
                    return Err(Error::new(ErrorKind::TimedOut, "it is a pipe, and no program writes into it"));
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock && self.since.elapsed() < PIPE_TIME => {}
                result => return result,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use rustix::fs::{CWD, FileType, Mode, mknodat};

    use super::*;

    type Reading = fn(&Path, u64) -> io::Result<Vec<u8>>;

    #[test]
    fn a_file_is_read_up_to_its_limit_and_a_device_only_if_it_ends() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("file");
        fs::write(&path, [7; 2048]).expect("a file");
        let link = directory.path().join("link");
        symlink("/dev/zero", &link).expect("a link");
        for read in [read as Reading, read_soon] {
            assert_eq!(read(&path, 2048).expect("it is short enough").len(), 2048);
            let long = read(&path, 2047).expect_err("it is too long").to_string();
            assert!(long.starts_with("it is longer than 1 KiB"), "{long}");
            for endless in [Path::new("/dev/zero"), &link] {
                let error = read(endless, u64::MAX - 1).expect_err("it has no end").to_string();
                assert_eq!(error, "it is a device that does not end");
            }
            assert_eq!(read(Path::new("/dev/null"), 10).expect("it is empty"), b"");
            // Files of the kernel have no length.
            assert!(!read(Path::new("/proc/self/status"), 1 << 20).expect("it is there").is_empty());
            assert!(read(directory.path(), 10).is_err());
        }
    }

    #[test]
    fn a_pipe_gives_what_is_written_and_a_node_does_not_wait_for_ever() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("pipe");
        mknodat(CWD, &path, FileType::Fifo, Mode::RWXU, 0).expect("a pipe");
        for read in [read as Reading, read_soon] {
            let writer = std::thread::spawn({
                let path = path.clone();
                move || fs::write(path, "content")
            });
            assert_eq!(read(&path, 7).expect("it has a writer"), b"content");
            writer.join().expect("it ends").expect("it was read");
        }
        let error = read_within(Duration::from_millis(20), &path, 7).expect_err("nobody writes").to_string();
        assert_eq!(error, "it is a pipe, and no program writes into it");
    }
}
