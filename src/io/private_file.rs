//! Files and directories that other users of the machine can neither read nor plant, whatever the umask and the mode of
//! the directory above.

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions};
use std::io::{self, ErrorKind, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use atomic_write_file::AtomicWriteFile;
use atomic_write_file::unix::OpenOptionsExt as _;
use rustix::process::geteuid;

use crate::account;

/// The permissions of all users outside a file's group, and those of all but its owner.
pub const OTHERS: u32 = 0o007;
const NOT_OWNER: u32 = 0o077;
const WORLD_WRITABLE: u32 = 0o002;
const GROUP_WRITABLE: u32 = 0o020;
/// In a directory with this bit, such as /tmp, only the owner of an entry can replace it.
const STICKY: u32 = 0o1000;

/// Why the content of a path can come from any user of the machine.
#[derive(Debug, thiserror::Error)]
pub enum Untrusted {
    /// The file is world-writable.
    #[error("any user can write {}; `chmod o-w` protects it", .0.display())]
    Writable(PathBuf),
    /// Its directory is, and lacks the sticky bit.
    #[error("any user can replace {}; `chmod o-w` on its directory protects it", .0.display())]
    Replaceable(PathBuf),
    /// Another user has created it in a world-writable directory.
    #[error("{} belongs to {owner}, in a directory that any user can write", path.display())]
    Planted {
        /// The entry.
        path: PathBuf,
        /// The name of its owner.
        owner: String,
    },
}

/// The options to write a file. If they create it, only its owner has access.
pub fn options() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.read(true).write(true).mode(0o600);
    options
}

/// Creates an empty file. An existing one is removed, because it could have any owner and mode, or be a link.
pub fn create(path: &Path) -> io::Result<File> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => options().create_new(true).open(path),
    }
}

/// Creates or replaces a file, which keeps its owner. A crash or a full disk leaves the old content, and no other file.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    replace_with_mode(path, bytes, 0o600)
}

/// The same for a file with other permissions.
pub fn replace_with_mode(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let mut file = AtomicWriteFile::options().preserve_mode(false).mode(mode).open(path)?;
    file.write_all(bytes)?;
    file.commit()
}

/// Creates a directory and its missing parents.
pub fn create_directory(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Takes these permissions from a file or a directory.
pub fn withdraw(path: &Path, permissions: u32) -> io::Result<()> {
    let found = fs::metadata(path)?;
    // A device, such as /dev/null or a terminal, is not the program's.
    if found.mode() & permissions == 0 || !(found.is_file() || found.is_dir()) {
        return Ok(());
    }
    fs::set_permissions(path, Permissions::from_mode(found.mode() & !permissions))
}

/// Leaves only the owner access to a file or a directory, if it exists.
pub fn protect(path: &Path) -> io::Result<()> {
    withdraw(path, NOT_OWNER).or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// Stops other users from replacing the entries of a world-writable directory of this user. They can still enter it.
pub fn protect_entries(directory: &Path) -> io::Result<()> {
    match fs::metadata(directory) {
        Ok(found) if is_replaceable(found.mode()) && found.uid() == geteuid().as_raw() => {
            withdraw(directory, WORLD_WRITABLE | GROUP_WRITABLE)
        }
        _ => Ok(()),
    }
}

/// Refuses an entry that another user has created in a world-writable directory. Root and the directory's owner are trusted.
pub fn check_owner(path: &Path) -> Result<(), Untrusted> {
    let (Ok(entry), Ok(directory)) = (fs::symlink_metadata(path), fs::metadata(directory_of(path))) else {
        return Ok(());
    };
    if directory.mode() & WORLD_WRITABLE == 0 || [0, geteuid().as_raw(), directory.uid()].contains(&entry.uid()) {
        return Ok(());
    }
    Err(Untrusted::Planted { path: path.to_owned(), owner: account::name_of(entry.uid()) })
}

/// Refuses a file that another user has planted, or that any user can write.
pub fn check_content(path: &Path) -> Result<(), Untrusted> {
    check_owner(path)?;
    match fs::metadata(path) {
        Ok(file) if file.is_file() && file.mode() & WORLD_WRITABLE != 0 => Err(Untrusted::Writable(path.to_owned())),
        _ => Ok(()),
    }
}

/// Like [`check_content`], and refuses a file that any user can replace.
pub fn check_path(path: &Path) -> Result<(), Untrusted> {
    check_content(path)?;
    match fs::metadata(directory_of(path)) {
        Ok(directory) if is_replaceable(directory.mode()) && path.exists() => {
            Err(Untrusted::Replaceable(path.to_owned()))
        }
        _ => Ok(()),
    }
}

fn is_replaceable(directory_mode: u32) -> bool {
    directory_mode & (WORLD_WRITABLE | STICKY) == WORLD_WRITABLE
}

fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
