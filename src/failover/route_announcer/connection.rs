//! The connection to a router. Nothing here waits.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{IpAddr, Shutdown};
use std::path::{Path, PathBuf};

use grapevine_configuration::service_address::Neighbour;
use grapevine_io::named_file::read_soon;
use socket2::{Domain, Protocol, Socket, Type};

use super::socket_options::{MAX_PASSWORD, send_with_highest_ttl, set_password, take_direct_packets_only};
use super::target::Target;
use crate::bgp::SessionEvent;

const PORT: u16 = 179;
/// The most bytes that are read at a time. A router can send its whole table.
const CHUNK: usize = 65_536;
/// The most bytes that a router may leave unread. An announcement has about 60.
const MAX_UNSENT: usize = 1 << 20;

#[derive(Debug)]
pub(super) struct Connection {
    socket: Socket,
    is_open: bool,
    password: Option<blake3::Hash>,
    unsent: Vec<u8>,
    /// The read buffer. Its memory is reused.
    buffer: Box<[u8]>,
}

/// Why a file has no password for a BGP session.
#[derive(Debug, thiserror::Error)]
pub enum PasswordFileError {
    /// It cannot be read.
    #[error("cannot read {}: {error}", .path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The content of this file is empty or too long.
    #[error("{} has no password of 1 to {MAX_PASSWORD} bytes", .0.display())]
    Length(PathBuf),
}

/// Why a connection to a router cannot be opened, or has ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum ConnectError {
    #[error(transparent)]
    Password(#[from] PasswordFileError),
    #[error("nothing answers at its port {PORT}; it may not run BGP, or not for this node")]
    Refused,
    #[error("the router has reset the connection; it may not know this node")]
    Reset,
    #[error("it does not answer at port {PORT}; the password may be another one there")]
    TimeoutWithPassword,
    #[error("it does not answer at port {PORT}; it may want a password, or a firewall is between")]
    Timeout,
    #[error("it is unreachable")]
    Unreachable,
    #[error("this machine does not have the source address {0}")]
    MissingSource(IpAddr),
    #[error("this machine has no source address for it")]
    NoSource,
    #[error(transparent)]
    Socket(io::Error),
}

impl Connection {
    /// Begins to connect. An error says what a user can do.
    pub(super) fn start(to: &Neighbour, target: Target) -> Result<Connection, ConnectError> {
        let password = to.password.as_deref().map(read_password).transpose()?;
        let address = target.socket(target.ip, PORT);
        let open = || -> io::Result<Socket> {
            let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
            socket.set_nonblocking(true)?;
            socket.set_tcp_nodelay(true)?;
            send_with_highest_ttl(&socket, target.ip)?;
            if to.is_direct_only {
                take_direct_packets_only(&socket, target.ip)?;
            }
            if let Some(password) = &password {
                set_password(&socket, address, password)?;
            }
            if let Some(source) = to.source {
                socket.bind(&target.socket(source, 0).into())?;
            }
            match socket.connect(&address.into()) {
                Err(error) if error.raw_os_error() != Some(libc::EINPROGRESS) => Err(error),
                _ => Ok(socket),
            }
        };
        let socket = open().map_err(|error| explained(error, to))?;
        let password = password.as_deref().map(blake3::hash);
        Ok(Connection { socket, is_open: false, password, unsent: Vec::new(), buffer: vec![0; CHUNK].into() })
    }

    /// Whether the neighbour's file has another password now.
    pub(super) fn has_other_password(&self, to: &Neighbour) -> bool {
        let password = to.password.as_deref().and_then(|file| read_password(file).ok());
        password.is_some_and(|password| Some(blake3::hash(&password)) != self.password)
    }

    /// This machine's address in the connection, once it is open.
    pub(super) fn own_address(&self) -> Option<IpAddr> {
        self.socket.local_addr().ok().filter(|_| self.is_open)?.as_socket().map(|own| own.ip())
    }

    /// Sends what is left, and looks for something new.
    pub(super) fn look(&mut self, to: &Neighbour) -> Option<SessionEvent> {
        let failed = |error| SessionEvent::Disconnected(explained(error, to).to_string());
        if !self.is_open {
            if let Ok(Some(error)) | Err(error) = self.socket.take_error() {
                return Some(failed(error));
            }
            self.is_open = self.socket.peer_addr().is_ok();
            return self.is_open.then_some(SessionEvent::Connected);
        }
        self.send(&[]);
        match self.socket.read(&mut self.buffer) {
            // BIRD does this for a minute after each error, unless its `error wait time` is shorter.
            Ok(0) => Some(SessionEvent::Disconnected(format!(
                "the router has closed the connection; it may pause after an error, or not know this node's address{}",
                self.own_address().map_or_default(|own| format!(" {own} (the option source sets another)"))
            ))),
            Ok(length) => Some(SessionEvent::Received(self.buffer[..length].to_vec())),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => None,
            Err(error) => Some(failed(error)),
        }
    }

    /// Sends these bytes as soon as the router takes them. A router that takes none ends the session by its silence.
    pub(super) fn send(&mut self, bytes: &[u8]) {
        if self.unsent.len() < MAX_UNSENT {
            self.unsent.extend(bytes);
        }
        while !self.unsent.is_empty() {
            match self.socket.write(&self.unsent) {
                Ok(length) if length > 0 => drop(self.unsent.drain(..length)),
                _ => break,
            }
        }
    }

    /// Ends the connection after what was sent.
    pub(super) fn close(self) {
        let _ = self.socket.shutdown(Shutdown::Write);
    }
}

/// The TCP-MD5 password in a file. An error names the file.
pub fn read_password(file: &Path) -> Result<Vec<u8>, PasswordFileError> {
    let text = read_soon(file, MAX_PASSWORD as u64 + 2)
        .map_err(|error| PasswordFileError::Unreadable { path: file.to_owned(), error })?;
    let password = text.trim_ascii_end();
    if password.is_empty() || password.len() > MAX_PASSWORD {
        return Err(PasswordFileError::Length(file.to_owned()));
    }
    Ok(password.to_owned())
}

fn explained(error: io::Error, to: &Neighbour) -> ConnectError {
    match error.kind() {
        ErrorKind::ConnectionRefused => ConnectError::Refused,
        ErrorKind::ConnectionReset => ConnectError::Reset,
        ErrorKind::TimedOut if to.password.is_some() => ConnectError::TimeoutWithPassword,
        ErrorKind::TimedOut => ConnectError::Timeout,
        ErrorKind::NetworkUnreachable | ErrorKind::HostUnreachable => ConnectError::Unreachable,
        ErrorKind::AddrNotAvailable => to.source.map_or(ConnectError::NoSource, ConnectError::MissingSource),
        _ => ConnectError::Socket(error),
    }
}
