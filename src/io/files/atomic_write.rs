//! Writes files so that a reader always sees a complete text, the old or the new one. This also holds after a power
//! cut.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};

use rustix::fs::{CWD, OFlags, RenameFlags};
use rustix::io::Errno;

use super::access::open_regular;
use super::link::followed;
use super::open_writer::has_writer;
use super::permissions::{Permissions, copy_permissions};
use super::short_name::beside;

/// The longest addition to the name of a file that is written, besides the dot at its beginning.
pub(super) const SWAPPING: &str = ".grapevine-swap";
const TEMPORARY: &str = ".grapevine";

/// The most numbered copies of a file. After that, the oldest number is used again.
const MAX_ASIDE: usize = 100;

/// The most saves that one exchange keeps.
const MAX_RACING_SAVES: usize = 9;

/// Replaces a file or creates it.
pub(super) fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_with(path, bytes, true)
}

/// Like [`replace`], but a power cut within the next seconds may leave any part of the text.
pub(super) fn replace_soon(path: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_with(path, bytes, false)
}

fn replace_with(path: &Path, bytes: &[u8], sync: bool) -> io::Result<()> {
    let temporary = temporary(path);
    let result = fill(&temporary, path, bytes, sync).and_then(|_| fs::rename(&temporary, path));
    if result.is_err() {
        let _ = fs::remove_file(&temporary);
    }
    if sync { result.and_then(|()| sync_directory_of(path)) } else { result }
}

/// Writes the directory of a file to disk, so that renamed files survive a power cut.
pub(super) fn sync_directory_of(path: &Path) -> io::Result<()> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    sync_directory(directory)
}

/// Waits until the entries of a directory are on disk.
pub(super) fn sync_directory(directory: &Path) -> io::Result<()> {
    #[cfg(test)]
    tests::SYNCED.with_borrow_mut(|synced| synced.push(directory.to_owned()));
    File::open(directory)?.sync_all()
}

/// Replaces `old` by `new`, or creates the file if `old` is `None`, and keeps its permissions. A link stays a
/// link: its target is replaced. Returns false and changes nothing if the file does not contain `old`. So a save at the
/// same moment always wins.
///
/// The new and the old file are exchanged in one step (renameat2(2)), and the content of the old one is checked after
/// that. A check before a plain rename would lose a save between the two. [`swapped_out`] finds the file that a crash
/// leaves under the other name, and [`racing_saves`] the saves that came in between.
pub(super) fn exchange(path: &Path, old: Option<&[u8]>, new: &[u8]) -> io::Result<bool> {
    let path = followed(path);
    let copied = prepare(&path, &path, new, true)?;
    let is_placed = place(&path, old, new, copied.as_ref())?;
    if is_placed {
        sync_directory_of(&path)?;
    }
    Ok(is_placed)
}

/// The first step of an [`exchange`] of a file that is no link: writes the new text beside it, with the permissions of
/// `model`, and returns those. Without `sync`, the caller syncs it.
pub(super) fn prepare(path: &Path, model: &Path, new: &[u8], sync: bool) -> io::Result<Option<Permissions>> {
    #[cfg(test)]
    tests::wait_if_blocked(path);
    fill(&temporary(path), model, new, sync).inspect_err(|_| discard(path))
}

/// Whether a path is that of a text in the middle of an [`exchange`].
pub(super) fn is_temporary(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    name.starts_with('.') && (name.ends_with(TEMPORARY) || name.ends_with(SWAPPING))
}

/// Removes a text that was prepared.
pub(super) fn discard(path: &Path) {
    // If it stays, the next write replaces it.
    let _ = fs::remove_file(temporary(path));
}

/// The second step of an [`exchange`]. It also fails if the file's permissions have changed since they were `copied`. The
/// directory is not synced.
pub(super) fn place(path: &Path, old: Option<&[u8]>, new: &[u8], copied: Option<&Permissions>) -> io::Result<bool> {
    let has_new_permissions = |file: &Path| Permissions::of(file).is_ok_and(|now| now.as_ref() != copied);
    let beside = swapping(path);
    fs::rename(temporary(path), &beside).inspect_err(|_| discard(path))?;
    let result = match old {
        Some(old) => swap(&beside, path, old, new, || has_writer(&beside) || has_new_permissions(&beside)),
        None => rename(&beside, path, RenameFlags::NOREPLACE),
    };
    let result = match result {
        Err(error) if is_unsupported(&error) && old.is_some() && has_new_permissions(path) => Ok(false),
        Err(error) if is_unsupported(&error) => swap_plainly(&beside, path, old),
        result => result,
    };
    match fs::remove_file(&beside) {
        Err(error) if result.is_ok() && error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => result,
    }
}

/// A complete text that a crash has left beside a file by interrupting an exchange. It is the new one, the old one, or
/// a save that came in between and would have been put back.
pub(super) fn swapped_out(path: &Path) -> Option<Vec<u8>> {
    read_own(&swapping(&fs::canonicalize(path).ok()?)).ok()
}

/// Completes an exchange that a crash interrupted: moves the text that was swapped out back, or removes it.
pub(super) fn end_exchange(path: &Path, back: bool) -> io::Result<()> {
    let path = fs::canonicalize(path)?;
    if back {
        fs::rename(swapping(&path), &path)?
    } else {
        fs::remove_file(swapping(&path))?
    }
    sync_directory_of(&path)
}

/// Keeps the save that was swapped out of this path under a name of its own as well. False if that is impossible.
pub(super) fn keep_racing_save(path: &Path) -> bool {
    let free = (1..=MAX_RACING_SAVES).map(|number| kept(path, number)).find(|kept| !kept.exists());
    // A link needs no space on a full disk. The system may refuse one to another user's file.
    let link_or_copy = |kept: PathBuf| {
        fs::hard_link(swapping(path), &kept).or_else(|_| {
            let text = read_own(&swapping(path))?;
            fill(&temporary(&kept), path, &text, false)?;
            fs::rename(temporary(&kept), &kept)
        })
    };
    free.is_some_and(|kept| link_or_copy(kept).is_ok())
}

/// The saves that raced with exchanges of this path, in their order.
pub(super) fn racing_saves(path: &Path) -> Vec<PathBuf> {
    let path = followed(path);
    let found: Vec<_> = (1..=MAX_RACING_SAVES).map(|number| kept(&path, number)).filter(|kept| kept.exists()).collect();
    if found.is_empty() || path.exists() { found } else { Vec::new() }
}

/// Exchanges the two files until the one that was swapped out is the older one. The first one also goes back if it `must_stay`.
fn swap(temporary: &Path, path: &Path, old: &[u8], new: &[u8], must_stay: impl Fn() -> bool) -> io::Result<bool> {
    let (mut outgoing, mut incoming) = (Some(old.to_owned()), Some(new.to_owned()));
    let mut is_untouched = true;
    loop {
        #[cfg(test)]
        tests::save_in_between(path);
        // The file is gone, so it cannot be out of date.
        if !rename(temporary, path, RenameFlags::EXCHANGE)? {
            return Ok(false);
        }
        let is_first = std::mem::take(&mut is_untouched);
        // A program may have opened the file, or changed its permissions, since it was checked.
        let stays = is_first && must_stay();
        let swapped_out = match read_own(temporary) {
            // The file that was there first is back in its place.
            Err(error) if incoming.is_none() => return Err(error),
            // A link, a pipe or an unreadable file is moved back like a save.
            read => read.ok(),
        };
        if swapped_out != outgoing {
            // A save came in between and is moved back. An editor that has read the new text meanwhile will save without it.
            keep_racing_save(path);
        } else if !stays {
            return Ok(is_first);
        }
        (outgoing, incoming) = (incoming, swapped_out);
    }
}

/// Renames with a flag of renameat2(2). False if the target exists, or does not exist, contrary to the flag.
fn rename(from: &Path, to: &Path, flags: RenameFlags) -> io::Result<bool> {
    match rustix::fs::renameat_with(CWD, from, CWD, to, flags) {
        Ok(()) => Ok(true),
        Err(Errno::NOENT | Errno::EXIST) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Whether the file system does not support the flags of renameat2(2). Then nothing was renamed.
fn is_unsupported(error: &io::Error) -> bool {
    matches!(Errno::from_io_error(error), Some(Errno::INVAL | Errno::NOSYS | Errno::OPNOTSUPP))
}

/// Like [`swap`] for file systems that only support a plain rename, such as NFS. The check comes just before the
/// rename.
fn swap_plainly(temporary: &Path, path: &Path, old: Option<&[u8]>) -> io::Result<bool> {
    let there = match read_own(path) {
        Ok(text) => Some(text),
        Err(error) if error.kind() == io::ErrorKind::NotFound => None,
        Err(error) => return Err(error),
    };
    if there.as_deref() != old {
        return Ok(false);
    }
    fs::rename(temporary, path).map(|()| true)
}

/// The path of a text that is not complete yet. Its name is never taken for that of a zone file: it is hidden, and the
/// extension is not at its end.
fn temporary(path: &Path) -> PathBuf {
    beside(path, ".", TEMPORARY)
}

/// The path of a complete text that will be exchanged with a file, and of the other file after that.
fn swapping(path: &Path) -> PathBuf {
    beside(path, ".", SWAPPING)
}

/// The path of a racing save.
fn kept(path: &Path, number: usize) -> PathBuf {
    beside(path, ".", &format!(".grapevine-save{number}"))
}

fn fill(temporary: &Path, model: &Path, bytes: &[u8], sync: bool) -> io::Result<Option<Permissions>> {
    // Whatever is there may be a link to another file.
    let mut file = File::create_new(temporary).or_else(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => fs::remove_file(temporary).and_then(|()| File::create_new(temporary)),
        _ => Err(error),
    })?;
    let copied = copy_permissions(model, &file)?;
    file.write_all(bytes)?;
    if sync { file.sync_all().map(|()| copied) } else { Ok(copied) }
}

/// Copies a file to `<file>.<suffix>`, or to `<file>.<suffix>.2` and so on if that exists, and returns the path.
pub(super) fn copy_aside(path: &Path, text: &[u8], suffix: &str) -> io::Result<PathBuf> {
    let aside = free_name(path, suffix, text)?;
    if !aside.exists() {
        let mut file = File::create_new(&aside)?;
        let written = copy_permissions(&followed(path), &file).and_then(|_| file.write_all(text));
        // A part of the text would pass for a copy.
        written.and_then(|()| file.sync_all()).inspect_err(|_| drop(fs::remove_file(&aside)))?;
        sync_directory_of(&aside)?;
    }
    Ok(aside)
}

/// Renames a file or a link to `<file>.<suffix>` without reading it, and returns the path.
pub(super) fn rename_aside(path: &Path, suffix: &str) -> io::Result<PathBuf> {
    let aside = beside(path, "", &format!(".{suffix}"));
    fs::rename(path, &aside).map(|()| aside)
}

/// Reads a file that this node has put beside a zone file. Users who can write to the directory could replace it with a
/// link or a pipe.
pub(super) fn read_own(path: &Path) -> io::Result<Vec<u8>> {
    let mut text = Vec::new();
    open_regular(path, OFlags::NOFOLLOW)?.0.read_to_end(&mut text)?;
    Ok(text)
}

/// The last copy from [`copy_aside`].
pub(super) fn last_aside(path: &Path, suffix: &str) -> Option<PathBuf> {
    aside_names(path, suffix).take_while(|aside| aside.exists()).last()
}

fn aside_names(path: &Path, suffix: &str) -> impl Iterator<Item = PathBuf> {
    let numbers = (1..=MAX_ASIDE).map(|number| if number == 1 { String::new() } else { format!(".{number}") });
    numbers.map(move |number| beside(path, "", &format!(".{suffix}{number}")))
}

/// The first name that is free or already has the same text.
fn free_name(path: &Path, suffix: &str, text: &[u8]) -> io::Result<PathBuf> {
    for aside in aside_names(path, suffix) {
        match read_own(&aside) {
            Ok(there) if there != text => {}
            Err(_) if aside.symlink_metadata().is_ok() => {}
            _ => return Ok(aside),
        }
    }
    let message =
        format!("{MAX_ASIDE} files {}.{suffix}.* are there already; remove those you do not need", path.display());
    Err(io::Error::new(io::ErrorKind::AlreadyExists, message))
}

#[cfg(test)]
pub(super) mod tests {
    use std::os::unix::fs::{PermissionsExt, symlink};
    use std::sync::Mutex;

    use super::*;

    /// Lines that another process appends to a file just before the next exchanges of it, one each time.
    pub(in crate::files) static IN_BETWEEN: Mutex<Vec<(PathBuf, String)>> = Mutex::new(Vec::new());

    /// A lock, and the files that cannot be written while a test holds it.
    pub(in crate::files) static BLOCKED: (tokio::sync::RwLock<()>, Mutex<Vec<PathBuf>>) =
        (tokio::sync::RwLock::const_new(()), Mutex::new(Vec::new()));

    /// The files whose writers have reached that lock.
    pub(in crate::files) static WAITING: Mutex<Vec<PathBuf>> = Mutex::new(Vec::new());

    pub(super) fn wait_if_blocked(path: &Path) {
        let is_blocked = BLOCKED.1.lock().expect("no panic").iter().any(|file| file == path);
        if is_blocked {
            WAITING.lock().expect("no panic").push(path.to_owned());
            drop(BLOCKED.0.blocking_read());
        }
    }

    pub(super) fn save_in_between(path: &Path) {
        let mut lines = IN_BETWEEN.lock().expect("no panic");
        let Some(next) = lines.iter().position(|(file, _)| file == path) else { return };
        let text = fs::read_to_string(path).expect("the file") + &lines.remove(next).1;
        let saving = path.with_extension("saving~");
        fs::write(&saving, text).expect("a file");
        fs::rename(saving, path).expect("a rename");
    }

    thread_local! {
        /// Directories that were synced.
        pub(super) static SYNCED: std::cell::RefCell<Vec<PathBuf>> = const { std::cell::RefCell::new(Vec::new()) };
    }

    #[test]
    fn every_rename_is_followed_by_a_sync_of_its_directory() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.zone");
        let synced = |act: &dyn Fn()| {
            SYNCED.take();
            act();
            SYNCED
                .take()
                .last()
                .is_some_and(|last| last.canonicalize().unwrap() == directory.path().canonicalize().unwrap())
        };
        assert!(synced(&|| replace(&path, b"old").expect("room")));
        assert!(synced(&|| assert!(exchange(&path, Some(b"old"), b"new").expect("room"))));
        assert!(synced(&|| drop(copy_aside(&path, b"old", "orig").expect("room"))));
        assert!(!synced(&|| replace_soon(&path, b"soon").expect("room")), "a cache may be lost");
    }

    #[test]
    fn a_replaced_file_keeps_its_mode_and_leaves_nothing_beside_it() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.zone");
        fs::write(&path, "old").expect("a file");
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).expect("a mode");
        assert!(exchange(&path, Some(b"old"), b"new").expect("room"));
        assert_eq!(fs::read(&path).expect("the file"), b"new");
        assert_eq!(fs::metadata(&path).expect("the file").permissions().mode() & 0o777, 0o640);
        assert_eq!(fs::read_dir(directory.path()).expect("the directory").count(), 1);
    }

    #[test]
    fn a_link_stays_a_link() {
        let directory = tempfile::tempdir().expect("a directory");
        let (target, link) = (directory.path().join("target"), directory.path().join("a.zone"));
        fs::write(&target, "old").expect("a file");
        symlink("target", &link).expect("a link");
        assert!(exchange(&link, Some(b"old"), b"new").expect("room"));
        assert!(fs::symlink_metadata(&link).expect("the link").is_symlink());
        assert_eq!(fs::read(&target).expect("the target"), b"new");
    }

    #[test]
    fn a_file_that_is_not_as_expected_is_left_alone() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.zone");
        assert!(!exchange(&path, Some(b"old"), b"new").expect("a try"), "it is not there");
        assert!(exchange(&path, None, b"old").expect("a new file"));
        assert!(!exchange(&path, None, b"new").expect("a try"), "it is there");
        assert!(exchange(&path, Some(b"old"), b"new").expect("an exchange"));
        assert!(!exchange(&path, Some(b"old"), b"newer").expect("a try"), "it says something else");
        racing_saves(&path).iter().for_each(|kept| fs::remove_file(kept).expect("a save"));
        assert_eq!(fs::read(&path).expect("the file"), b"new");
        assert_eq!(fs::read_dir(directory.path()).expect("the directory").count(), 1);
        let other = directory.path().join("other");
        fs::write(&other, "newest").expect("a file");
        assert!(
            !swap_plainly(&other, &path, Some(b"old")).expect("a try")
                && !swap_plainly(&other, &path, None).expect("a try")
        );
        assert!(swap_plainly(&other, &path, Some(b"new")).expect("a rename"));
        assert_eq!(fs::read(&path).expect("the file"), b"newest");
    }

    #[test]
    fn a_save_at_the_moment_of_an_exchange_is_put_back() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.zone");
        fs::write(&path, "saved").expect("a file");
        assert!(!exchange(&path, Some(b"old"), b"new").expect("an exchange"));
        assert_eq!(fs::read(&path).expect("the file"), b"saved");
        let [kept] = &racing_saves(&path)[..] else { panic!("it is kept until the zone has it") };
        assert_eq!(fs::read(kept).expect("the save"), b"saved");
        assert_eq!(fs::read_dir(directory.path()).expect("the directory").count(), 2);
    }

    #[test]
    fn a_file_that_was_opened_for_writing_just_before_an_exchange_is_put_back() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.zone");
        fs::write(&path, "old").expect("a file");
        let mut writer = File::options().append(true).open(&path).expect("the file");
        assert!(!exchange(&path, Some(b"old"), b"new").expect("an exchange"));
        writer.write_all(b" and more").expect("room");
        assert_eq!(fs::read(&path).expect("the file"), b"old and more");
    }

    #[test]
    fn nothing_set_aside_is_lost() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.zone");
        let mut names = Vec::new();
        for text in ["one", "two", "two", "three"] {
            let aside = copy_aside(&path, text.as_bytes(), "orig").expect("room");
            names.push(aside.file_name().expect("a name").to_string_lossy().into_owned());
        }
        assert_eq!(names, ["a.zone.orig", "a.zone.orig.2", "a.zone.orig.2", "a.zone.orig.3"]);
    }

    #[test]
    fn the_golden_names_of_files_that_a_crash_leaves() {
        let mut golden = grapevine_dns::codec::golden::Golden::lasting("files-beside");
        let path = Path::new("zones/a.zone");
        for (what, path) in [
            ("an unfinished text", temporary(path)),
            ("a text to exchange", swapping(path)),
            ("a save that came in between", kept(path, 1)),
        ] {
            golden.text(what, &path.display().to_string());
        }
        golden.check();
    }
}
