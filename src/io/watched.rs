//! Sockets that a runtime watches until they can be read.
//!
//! Tokio's own sockets are watched until they can be written as well. That wakes a thread once more for each message: as soon as
//! there is room again.
#![expect(unsafe_code, reason = "a descriptor must stay open while a runtime watches it")]

use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, OwnedFd};

use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// A descriptor that stays open, with the same number, as long as the value exists.
pub(crate) trait StableDescriptor: AsRawFd {}

impl StableDescriptor for OwnedFd {}
impl StableDescriptor for BorrowedFd<'_> {}

/// Watches a socket until it can be read. Must be called on the runtime that will wait.
pub(crate) fn watch_to_read<T: StableDescriptor>(socket: T) -> io::Result<AsyncFd<T>> {
    // SAFETY: the trait promises what this needs.
    Ok(unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) }?)
}

/// Waits until a socket can be written, which seldom takes time. Another descriptor may be watched to read it.
pub(crate) async fn writable(socket: &OwnedFd) -> io::Result<()> {
    // SAFETY: as above. A runtime watches the same descriptor only once, but a copy too.
    let copy = unsafe { AsyncFd::register_with_interest(socket.try_clone()?, Interest::WRITABLE) }?;
    copy.writable().await.map(drop)
}
