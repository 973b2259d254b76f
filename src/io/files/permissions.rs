//! Gives a new file the permissions of the one that it replaces or copies, so that a write neither grants nor revokes access.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::Path;

use rustix::fs::{XattrFlags, fgetxattr_query, fremovexattr, fsetxattr, lgetxattr, lgetxattr_query};
use rustix::io::Errno;

/// The extended attribute with a file's ACL, see acl(5). If there is one, the group bits of the mode are only its mask.
const ACL: &str = "system.posix_acl_access";
/// The bits of a mode that are copied. A link to a set-user-ID program must not make a user's text into one.
const MODE: u32 = 0o777;

/// The attributes of a file that decide who may access it.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Permissions {
    mode: u32,
    owner: u32,
    group: u32,
    /// Empty if there is none.
    acl: Vec<u8>,
}

impl Permissions {
    /// Those of the regular file at this path, if there is one.
    pub(super) fn of(path: &Path) -> io::Result<Option<Permissions>> {
        let Some(file) = path.symlink_metadata().ok().filter(Metadata::is_file) else { return Ok(None) };
        let mut acl = vec![0; acl_length(lgetxattr_query(path, ACL))?];
        if !acl.is_empty() {
            let length = lgetxattr(path, ACL, &mut acl[..])?;
            acl.truncate(length);
        }
        Ok(Some(Permissions { mode: file.mode() & MODE, owner: file.uid(), group: file.gid(), acl }))
    }

    fn set(&self, file: &File) -> io::Result<()> {
        if !self.acl.is_empty() {
            fsetxattr(file, ACL, &self.acl, XattrFlags::empty())?;
        } else if acl_length(fgetxattr_query(file, ACL))? > 0 {
            // The new file has inherited the default ACL of its directory.
            fremovexattr(file, ACL)?;
        }
        let new = file.metadata()?;
        if new.mode() & MODE != self.mode {
            file.set_permissions(fs::Permissions::from_mode(self.mode))?;
        }
        if (new.uid(), new.gid()) != (self.owner, self.group) {
            // Only root may change the owner, but any member may set the group. Another owner is better than an outdated file.
            let _ = fchown(file, Some(self.owner), Some(self.group)).or_else(|_| fchown(file, None, Some(self.group)));
        }
        Ok(())
    }
}

/// Copies the permissions of the regular file at `from`, if there is one, and returns them.
pub(super) fn copy_permissions(from: &Path, to: &File) -> io::Result<Option<Permissions>> {
    Permissions::of(from)?.map(|permissions| permissions.set(to).map(|()| permissions)).transpose()
}

/// The result of a query for an ACL's length. It is 0 if the file has none, or its file system has no ACLs.
fn acl_length(query: rustix::io::Result<usize>) -> io::Result<usize> {
    match query {
        Err(Errno::NODATA | Errno::OPNOTSUPP) => Ok(0),
        length => Ok(length?),
    }
}

#[cfg(test)]
mod tests {
    use rustix::fs::setxattr;

    use super::*;
    use crate::files::atomic_write::{copy_aside, exchange, place, prepare};

    #[test]
    fn a_replaced_file_keeps_its_acl_and_inherits_none() {
        // user::rw-, user:1234:rw-, group::---, mask::rw-, other::---
        let entries = [(1, 6, u32::MAX), (2, 6, 1234), (4, 0, u32::MAX), (0x10, 6, u32::MAX), (0x20, 0, u32::MAX)];
        let entries = entries.map(|(tag, bits, id)| [[tag, 0, bits, 0], id.to_le_bytes()].concat());
        let acl = [vec![2, 0, 0, 0], entries.concat()].concat();
        let directory = tempfile::tempdir().expect("a directory");
        let [with, without] = ["with", "without"].map(|name| directory.path().join(name));
        let acl_after_write = |path: &Path| {
            assert!(exchange(path, Some(b"old"), b"new").expect("an exchange"));
            let mut buffer = [0; 64];
            lgetxattr(path, ACL, &mut buffer).ok().map(|size| buffer[..size].to_vec())
        };
        [&with, &without].iter().for_each(|path| std::fs::write(path, "old").expect("a file"));
        setxattr(&with, ACL, &acl, XattrFlags::empty()).expect("the file system has ACLs");
        let copy = copy_aside(&with, b"old", "orig").expect("a copy");
        assert_eq!(acl_after_write(&with).as_ref(), Some(&acl));
        assert_eq!(acl_after_write(&copy).as_ref(), Some(&acl));
        setxattr(directory.path(), "system.posix_acl_default", &acl, XattrFlags::empty()).expect("a default ACL");
        assert_eq!(acl_after_write(&without), None);
    }

    #[test]
    fn a_failed_query_does_not_count_as_a_file_without_an_acl() {
        let lengths = [Errno::NODATA, Errno::OPNOTSUPP, Errno::IO].map(|error| acl_length(Err(error)).ok());
        assert_eq!(lengths, [Some(0), Some(0), None]);
    }

    fn chmod(path: &Path, mode: u32) {
        fs::set_permissions(path, fs::Permissions::from_mode(mode)).expect("a mode");
    }

    fn mode(path: &Path) -> u32 {
        path.metadata().expect("a file").mode() & 0o7777
    }

    #[test]
    fn the_copy_of_a_link_has_the_mode_of_its_target_without_set_user_id() {
        let directory = tempfile::tempdir().expect("a directory");
        let [target, link] = ["target", "link"].map(|name| directory.path().join(name));
        fs::write(&target, "old").and_then(|()| std::os::unix::fs::symlink(&target, &link)).expect("a link");
        chmod(&target, 0o4700);
        assert_eq!(mode(&copy_aside(&link, b"old", "orig").expect("a copy")), 0o700);
    }

    #[test]
    fn a_chmod_during_a_write_is_kept() {
        let directory = tempfile::tempdir().expect("a directory");
        let path = directory.path().join("a.zone");
        fs::write(&path, "old").expect("a file");
        let copied = prepare(&path, &path, b"new", false).expect("a new text");
        chmod(&path, 0o700);
        assert!(!place(&path, Some(b"old"), b"new", copied.as_ref()).expect("an attempt"));
        assert_eq!((mode(&path), fs::read_dir(directory.path()).expect("the directory").count()), (0o700, 1));
        assert!(exchange(&path, Some(b"old"), b"new").expect("the next attempt"));
        assert_eq!(mode(&path), 0o700);
    }
}
