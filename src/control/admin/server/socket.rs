//! The file of the control socket. Only its owner can open it. It replaces the file of a dead process, never that of a
//! live one.

use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;

use grapevine_io::private_file;
use tokio::net::{UnixListener, UnixSocket, UnixStream};
use tokio::time::timeout;

/// The maximum length of a socket path on Linux, without the trailing NUL.
const MAX_PATH: usize = 107;

/// The most connections that wait to be accepted: the default limit of Linux.
const BACKLOG: u32 = 4096;

/// How long a process may take to accept a connection. After that it counts as alive but busy.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);

/// How soon a socket whose file was deleted is created again.
const LOOK_AGAIN: Duration = Duration::from_secs(1);

/// How long to pause after the system refused a connection, as when it has no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// The reason why the control socket could not be created. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum ControlSocketError {
    /// Another process listens on it.
    #[error(
        "another grapevine answers on {}: stop that one, or give this one its own --data or --control", path.display()
    )]
    InUse {
        /// The socket.
        path: PathBuf,
    },
    /// Another kind of file has that name.
    #[error("{} exists and is not a socket: move it away, or choose another --control", path.display())]
    NotASocket {
        /// Its path.
        path: PathBuf,
    },
    /// The path is too long for the kernel.
    #[error(
        "{} is longer than the {MAX_PATH} bytes that a socket's path may have: choose a shorter --control",
        path.display()
    )]
    TooLong {
        /// The configured path.
        path: PathBuf,
    },
    /// Another error, such as a directory that is missing or cannot be written.
    #[error("cannot create the control socket {}: {source}; its directory must exist and be writable", path.display())]
    Io {
        /// The socket.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
}

/// A bound control socket. Its file is removed when this is dropped.
#[derive(Debug)]
pub struct ControlSocket {
    listener: UnixListener,
    path: PathBuf,
    /// To check that the file is still this one.
    inode: u64,
}

impl ControlSocket {
    /// Creates the socket. Only its owner can read and write it.
    pub async fn bind(path: &Path) -> Result<ControlSocket, ControlSocketError> {
        let failed = |source| ControlSocketError::Io { path: path.to_owned(), source };
        // A name of this process's own until the mode is set.
        let new_path = path.with_file_name(format!(".{}", std::process::id()));
        if path.as_os_str().len().max(new_path.as_os_str().len()) > MAX_PATH {
            return Err(ControlSocketError::TooLong { path: path.to_owned() });
        }
        refuse_live(path).await?;
        match fs::remove_file(&new_path) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(failed(error)),
            _ => {}
        }
        // It listens only once its mode is set, so that no other user connects in between. The rename replaces the file of a
        // dead process.
        let socket = UnixSocket::new_stream().map_err(failed)?;
        socket.bind(&new_path).map_err(failed)?;
        let finish = || {
            fs::set_permissions(&new_path, Permissions::from_mode(0o600))?;
            let listener = socket.listen(BACKLOG)?;
            fs::rename(&new_path, path)?;
            fs::symlink_metadata(path).map(|metadata| (listener, metadata.ino()))
        };
        let (listener, inode) = finish().map_err(failed)?;
        Ok(ControlSocket { listener, path: path.to_owned(), inode })
    }

    /// The next connection.
    pub(crate) async fn accept(&mut self) -> UnixStream {
        loop {
            match timeout(LOOK_AGAIN, self.listener.accept()).await {
                Ok(Ok((accepted, _))) => return accepted,
                Ok(Err(error)) => {
                    tracing::debug!(%error, "a control connection was not accepted");
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
                Err(_) => self.keep().await,
            }
        }
    }

    /// Creates the socket again if its file is gone, because nobody could reach the node without it.
    async fn keep(&mut self) {
        let path = self.path.clone();
        let is_gone = fs::symlink_metadata(&path).is_err_and(|error| error.kind() == ErrorKind::NotFound);
        let Some(directory) = path.parent().filter(|_| is_gone) else { return };
        // A client that looks for the socket reports the error. The bind is retried.
        let _ = private_file::create_directory(directory);
        if let Ok(new) = ControlSocket::bind(&path).await {
            tracing::warn!(path = %path.display(), "the control socket was deleted, and was created again");
            *self = new;
        }
    }
}

impl Drop for ControlSocket {
    fn drop(&mut self) {
        // If the file is gone or belongs to another process by now, there is nothing to remove.
        if fs::symlink_metadata(&self.path).is_ok_and(|metadata| metadata.ino() == self.inode) {
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Checks that no live process uses this path.
async fn refuse_live(path: &Path) -> Result<(), ControlSocketError> {
    let failed = |source| ControlSocketError::Io { path: path.to_owned(), source };
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(failed(error)),
        Ok(metadata) if !metadata.file_type().is_socket() => {
            return Err(ControlSocketError::NotASocket { path: path.to_owned() });
        }
        Ok(_) => {}
    }
    match timeout(PROBE_TIMEOUT, UnixStream::connect(path)).await {
        Ok(Err(error)) if matches!(error.kind(), ErrorKind::ConnectionRefused | ErrorKind::NotFound) => Ok(()),
        Ok(Err(error)) => Err(failed(error)),
        Ok(Ok(_)) | Err(_) => Err(ControlSocketError::InUse { path: path.to_owned() }),
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    #[tokio::test]
    async fn the_socket_is_its_owners_alone_and_goes_with_its_process() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("control.sock");
        let socket = ControlSocket::bind(&path).await.expect("a socket");
        assert_eq!(fs::metadata(&path).expect("it exists").permissions().mode() & 0o777, 0o600);
        drop(socket);
        assert!(!path.exists());
        assert_eq!(fs::read_dir(directory.path()).expect("readable").count(), 0);
    }

    #[tokio::test]
    async fn a_dead_process_socket_is_replaced_and_a_live_one_is_not() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("control.sock");
        drop(std::os::unix::net::UnixListener::bind(&path).expect("a socket"));
        assert!(path.exists(), "a dead process leaves its file");
        let live = ControlSocket::bind(&path).await.expect("the dead one's place");
        let error = ControlSocket::bind(&path).await.expect_err("a live one");
        assert_matches!(&error, ControlSocketError::InUse { .. }, "{error}");
        drop(live);
        ControlSocket::bind(&path).await.expect("a free place");
    }

    #[tokio::test]
    async fn what_is_no_socket_is_left_alone() {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let path = directory.path().join("notes");
        fs::write(&path, "mine").expect("writable");
        let error = ControlSocket::bind(&path).await.expect_err("a file");
        assert_matches!(&error, ControlSocketError::NotASocket { .. }, "{error}");
        assert_eq!(fs::read_to_string(&path).expect("still there"), "mine");
        let long = directory.path().join("x".repeat(120));
        assert_matches!(ControlSocket::bind(&long).await, Err(ControlSocketError::TooLong { .. }));
        let lost = directory.path().join("missing").join("x");
        assert_matches!(ControlSocket::bind(&lost).await, Err(ControlSocketError::Io { .. }));
    }
}
