//! Detects whether a program has a file open for writing. If the file were replaced, the rest of its output would be lost.

#![expect(unsafe_code, reason = "leases have no safe wrapper")]

use std::fs::OpenOptions;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

/// Whether a file is open in an editor, or for writing.
pub(super) fn is_open(path: &Path) -> bool {
    super::editor_lock::is_locked(path) || has_writer(path)
}

/// The command of fcntl(2) that selects the signal for a broken lease.
const F_SETSIG: libc::c_int = 10;
/// NFS, CIFS and SMB2 in statfs(2). They refuse a lease that their server has not delegated, also without a writer.
const NETWORK_FILE_SYSTEMS: [u32; 3] = [0x6969, 0xFF53_4D42, 0xFE53_4D42];

/// Whether the kernel refuses a read lease because of a writer. It grants leases only to the file's owner and with CAP_LEASE.
pub(super) fn has_writer(path: &Path) -> bool {
    let Ok(file) = OpenOptions::new().read(true).custom_flags(libc::O_NONBLOCK).open(path) else { return false };
    let control = |command, argument: libc::c_int| {
        // SAFETY: The descriptor is open, and these commands take an integer.
        let result = unsafe { libc::fcntl(file.as_raw_fd(), command, argument) };
        if result == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
    };
    // A writer that comes during the lease causes SIGIO, which would end the process. SIGURG is ignored.
    let leased = control(F_SETSIG, libc::SIGURG).and_then(|()| control(libc::F_SETLEASE, libc::F_RDLCK));
    let released = leased.and_then(|()| control(libc::F_SETLEASE, libc::F_UNLCK));
    released.is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
        && !rustix::fs::fstatfs(&file).is_ok_and(|system| NETWORK_FILE_SYSTEMS.contains(&(system.f_type as u32)))
}
