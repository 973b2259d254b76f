//! Detects whether a file is open in an editor. Nothing is written into it then, because the editor would report that
//! the file has changed.

use std::fs;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use rustix::fs::OFlags;
use rustix::process::{Pid, test_kill_process};
use rustix::system::uname;

use super::access::open_regular;
use super::link::followed;
use crate::host::system_time;

/// The position of the process number in the lock files of vim and nano, four bytes in little-endian order.
const PROCESS: std::ops::Range<usize> = 24..28;

/// The position of the machine's name in them, which ends with a zero.
const MACHINE: std::ops::Range<usize> = 68..108;

/// The greatest age of a lock from another machine. This machine cannot see whether that editor is still running.
const OLD: Duration = Duration::from_hours(24);

/// Whether an editor has this file open and is still running. The lock file of vim and nano is `.NAME.swp`, that of a second vim
/// `.NAME.swo`, and that of emacs `.#NAME`.
pub(super) fn is_locked(path: &Path) -> bool {
    let path = followed(path);
    let Some(name) = path.file_name().map(|name| name.to_string_lossy()) else { return false };
    let locks = [format!(".{name}.swp"), format!(".{name}.swo"), format!(".#{name}")];
    locks.iter().any(|lock| is_alive(&path.with_file_name(lock)))
}

/// The file to which a lock file belongs, if this is the path of one.
pub(super) fn file_of(lock: &Path) -> Option<PathBuf> {
    let name = lock.file_name()?.to_str()?;
    let stem = match name.strip_prefix(".#") {
        Some(stem) => stem,
        None => name.strip_prefix('.')?.strip_suffix(|last: char| last.is_ascii_lowercase())?.strip_suffix(".sw")?,
    };
    Some(lock.with_file_name(stem))
}

fn is_alive(lock: &Path) -> bool {
    let Ok(metadata) = lock.symlink_metadata() else { return false };
    let is_recent = || {
        let age = metadata.modified().ok().and_then(|time| system_time().duration_since(time).ok());
        age.is_none_or(|age| age < OLD)
    };
    let Some((machine, process)) = holder(lock) else { return is_recent() };
    let here = uname();
    let here = here.nodename().to_string_lossy();
    match machine.is_empty() || machine == here {
        // Without permission, the process belongs to another user.
        true => matches!(Pid::from_raw(process).map(test_kill_process), Some(Ok(()) | Err(rustix::io::Errno::PERM))),
        false => is_recent(),
    }
}

/// The machine and the process that hold a lock.
fn holder(lock: &Path) -> Option<(String, i32)> {
    // Emacs: a link to `user@machine.process:boot`.
    if let Ok(target) = fs::read_link(lock) {
        let (_, rest) = target.to_str()?.rsplit_once('@')?;
        let (machine, process) = rest.split(':').next()?.rsplit_once('.')?;
        return Some((machine.to_owned(), process.parse().ok()?));
    }
    let mut head = Vec::new();
    open_regular(lock, OFlags::NOFOLLOW).ok()?.0.take(MACHINE.end as u64).read_to_end(&mut head).ok()?;
    let process = i32::from_le_bytes(head.get(PROCESS)?.try_into().ok()?);
    let machine = head.get(MACHINE).unwrap_or_default();
    let machine = machine.split(|byte| *byte == 0).next().unwrap_or_default();
    (head.starts_with(b"b0")).then(|| (String::from_utf8_lossy(machine).into_owned(), process))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn a_lock_counts_while_its_process_runs() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("example.zone");
        fs::write(&path, "text").expect("a file");
        assert!(!is_locked(&path));
        let machine = uname().nodename().to_string_lossy().into_owned();
        let mut process = Command::new("cat").stdin(Stdio::piped()).spawn().expect("cat");
        let lock = directory.path().join(".#example.zone");
        symlink(format!("person@{machine}.{}:1700000000", process.id()), &lock).expect("a link");
        assert!(is_locked(&path));
        process.kill().expect("a child can be killed");
        process.wait().expect("a child can be waited for");
        assert!(!is_locked(&path), "it was left behind");
    }

    #[test]
    fn locks_name_their_files() {
        let file = |lock: &str| file_of(Path::new(lock)).map(|path| path.to_string_lossy().into_owned());
        for lock in ["z/.a.zone.swp", "z/.a.zone.swo", "z/.#a.zone"] {
            assert_eq!(file(lock).as_deref(), Some("z/a.zone"), "{lock}");
        }
        assert_eq!((file("z/a.zone"), file("z/.a.zone.grapevine")), (None, None));
    }
}
