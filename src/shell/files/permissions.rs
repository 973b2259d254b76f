//! Gives a new file the permissions of the one that it replaces or copies, so that a write neither grants nor revokes access.

use std::fs::{File, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt, fchown};
use std::path::Path;

use rustix::fs::{XattrFlags, fgetxattr, fremovexattr, fsetxattr, lgetxattr};

/// The extended attribute with a file's ACL, see acl(5). If there is one, the group bits of the mode are only its mask.
const ACL: &str = "system.posix_acl_access";
/// The longest value of an extended attribute (`XATTR_SIZE_MAX`).
const MAX_ACL_BYTES: usize = 64 << 10;

/// Copies the ACL, the mode, the owner and the group of the regular file at `from`, if there is one.
pub(super) fn copy_permissions(from: &Path, to: &File) -> io::Result<()> {
    let Some(old) = from.symlink_metadata().ok().filter(Metadata::is_file) else { return Ok(()) };
    // An empty buffer only asks whether the attribute exists.
    if lgetxattr(from, ACL, &mut [0; 0]).is_ok() {
        let mut acl = vec![0; MAX_ACL_BYTES];
        let size = lgetxattr(from, ACL, &mut acl[..])?;
        fsetxattr(to, ACL, &acl[..size], XattrFlags::empty())?;
    } else if fgetxattr(to, ACL, &mut [0; 0]).is_ok() {
        // The new file has inherited the default ACL of its directory.
        fremovexattr(to, ACL)?;
    }
    let new = to.metadata()?;
    if new.mode() != old.mode() {
        to.set_permissions(old.permissions())?;
    }
    if (new.uid(), new.gid()) != (old.uid(), old.gid()) {
        // Only root may change the owner, but any member may set the group. Another owner is better than an outdated file.
        let _ = fchown(to, Some(old.uid()), Some(old.gid())).or_else(|_| fchown(to, None, Some(old.gid())));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use rustix::fs::setxattr;

    use super::*;
    use crate::files::atomic_write::{copy_aside, exchange};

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
}
