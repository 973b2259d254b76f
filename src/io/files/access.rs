//! Which files a zone may be read from and written to.
//!
//! Users who can write to the zone directory can replace a link at any moment. So each link is opened and followed here, and the
//! checks apply to what was opened, never to a path.

use std::ffi::OsString;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStringExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use grapevine_dns::zone::Name;
use rustix::fs::{Mode, OFlags};
use rustix::io::Errno;

use crate::secret_files::{SecretFiles, file_id};

/// The most links in a row, as in Linux.
const MAX_LINKS: usize = 40;

/// The configured directories from which zone files may include others, and the files that are never read.
#[derive(Clone, Debug, Default)]
pub(super) struct Includable {
    pub directories: Arc<[PathBuf]>,
    pub secrets: SecretFiles,
}

/// The access of one zone: to the files below its own directory and the configured directories. Others may be private.
#[derive(Clone, Copy)]
pub(super) struct Access<'a> {
    pub includable: &'a Includable,
    pub origin: &'a Name,
    /// The zone's main file.
    pub main: &'a Path,
}

/// A directory entry. It stays the same one, whatever happens to the links that led to it.
#[derive(Debug)]
pub(super) struct Location {
    /// Its path without links.
    pub real: PathBuf,
    /// The path for system calls, which leads through the open directory.
    pub pinned: PathBuf,
    _directory: Option<File>,
}

/// A file that a zone may read.
pub(super) struct Opened {
    pub file: File,
    /// Its attributes when it was opened.
    pub metadata: Metadata,
    pub location: Location,
    /// Whether that is allowed only because all users can read it.
    is_foreign: bool,
}

impl Access<'_> {
    /// Opens the main file or an included one.
    pub(super) fn open(self, path: &Path) -> io::Result<Opened> {
        let mut location = self.locate(path)?;
        if path != self.main && !self.allows(&location.real) {
            return Err(denied(
                "it is outside the directory of the zone files: move it there, or allow its directory (--include)",
            ));
        }
        let mut owners = Vec::new();
        for _ in 0..MAX_LINKS {
            match open_regular(&location.pinned, OFlags::NOFOLLOW) {
                Err(error) if Errno::from_io_error(&error) == Some(Errno::LOOP) => {}
                opened => return self.checked(opened?, location, &owners),
            }
            let entry = open(&location.pinned, OFlags::PATH | OFlags::NOFOLLOW)?;
            let metadata = entry.metadata()?;
            if !metadata.is_symlink() {
                // The link has just been replaced.
                continue;
            }
            owners.extend((owners.is_empty() || self.allows(&location.real)).then(|| metadata.uid()));
            let target = OsString::from_vec(rustix::fs::readlinkat(&entry, "", Vec::new())?.into_bytes());
            location = Location::of(&location.pinned.with_file_name(target))?;
        }
        Err(Errno::LOOP.into())
    }

    /// Opens a file that was not accepted as a zone file, to copy or to overwrite it.
    pub(super) fn open_to_replace(self, path: &Path) -> io::Result<Opened> {
        let opened = self.open(path)?;
        self.refuse_secret(&opened)?;
        if opened.is_foreign { Err(foreign()) } else { Ok(opened) }
    }

    /// The directory entry at a path, which need not exist.
    pub(super) fn locate(self, path: &Path) -> io::Result<Location> {
        // The path of the zone directory has no links.
        match path.parent() == self.main.parent() && !self.origin.has_view() {
            true => Ok(Location { real: path.to_owned(), pinned: path.to_owned(), _directory: None }),
            false => Location::of(path),
        }
    }

    /// Refuses a file with secrets of the node. Errors in it would be quoted.
    pub(super) fn refuse_secret(self, opened: &Opened) -> io::Result<()> {
        self.includable.secrets.check(&opened.location.real, file_id(&opened.metadata))
    }

    /// A link may lead out of the allowed directories if its owner could change the target anyway: root, the node's user, or the
    /// target's owner. Any link may lead to a file that all users can read.
    fn checked(self, (file, target): (File, Metadata), location: Location, link_owners: &[u32]) -> io::Result<Opened> {
        let is_trusted = |owner| [0, rustix::process::geteuid().as_raw(), target.uid()].contains(owner);
        let is_foreign = !link_owners.iter().all(is_trusted) && !self.allows(&location.real);
        let is_open = |directory: &Path| directory.metadata().is_ok_and(|it| it.mode() & 0o001 != 0);
        if is_foreign && !(target.mode() & 0o004 != 0 && location.real.ancestors().skip(1).all(is_open)) {
            return Err(foreign());
        }
        Ok(Opened { file, metadata: target, location, is_foreign })
    }

    fn allows(self, real: &Path) -> bool {
        let own = self.main.parent().into_iter();
        let mut allowed = own.chain(self.includable.directories.iter().map(PathBuf::as_path));
        allowed.any(|allowed| real.starts_with(allowed) || allowed.canonicalize().is_ok_and(|it| real.starts_with(it)))
    }
}

impl Location {
    fn of(path: &Path) -> io::Result<Location> {
        let (parent, name) = path.parent().zip(path.file_name()).ok_or_else(no_file)?;
        let directory = open(parent, OFlags::PATH | OFlags::DIRECTORY)?;
        let handle = PathBuf::from(format!("/proc/self/fd/{}", directory.as_raw_fd()));
        let (real, pinned) = match fs::read_link(&handle) {
            Ok(real) => (real, handle),
            // A chroot may lack /proc.
            Err(_) => parent.canonicalize().map(|real| (real.clone(), real))?,
        };
        Ok(Location { real: real.join(name), pinned: pinned.join(name), _directory: Some(directory) })
    }
}

/// Opens a regular file for reading, and returns it with its attributes. It opens no device, and never waits for the writer of a
/// pipe. With `NOFOLLOW`, a link is the error `ELOOP`.
pub(super) fn open_regular(path: &Path, flags: OFlags) -> io::Result<(File, Metadata)> {
    let found = if flags.contains(OFlags::NOFOLLOW) { path.symlink_metadata() } else { path.metadata() }?;
    if !found.is_file() {
        return Err(if found.is_symlink() { Errno::LOOP.into() } else { no_file() });
    }
    let file = match open(path, flags | OFlags::NONBLOCK) {
        // A file server has a lease, and must give it up first.
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => open(path, flags)?,
        result => result?,
    };
    let metadata = file.metadata()?;
    if metadata.is_file() { Ok((file, metadata)) } else { Err(no_file()) }
}

fn open(path: &Path, flags: OFlags) -> io::Result<File> {
    Ok(rustix::fs::open(path, flags | OFlags::CLOEXEC, Mode::empty())?.into())
}

fn no_file() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidInput, "it is not a file")
}

fn foreign() -> io::Error {
    denied(
        "it is a link to another user's file outside the directory of the zone files: copy the file, or allow its \
         directory (--include)",
    )
}

fn denied(reason: &str) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, reason)
}
