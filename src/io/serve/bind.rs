//! Opens sockets, and explains the error if one cannot be opened.
//!
//! All sockets are opened before anything is served. So a daemon either has all its addresses or names the missing one. An
//! address that no interface has yet is served as soon as one has it.

use std::io;
use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::path::PathBuf;
use std::time::Duration;

use socket2::{Domain, Protocol, Socket, Type};

use super::{Listener, sys};
use crate::late_address;

/// The receive buffer of a UDP socket. With 100 bytes a query and the kernel's overhead it holds about 1,000 queries,
/// enough while its thread waits for a processor.
const UDP_BUFFER_BYTES: usize = 1024 * 1024;
/// Connections that wait to be accepted. The system limits it to `net.core.somaxconn`.
const TCP_BACKLOG: i32 = 1024;
/// How long a client's system may leave data unacknowledged, or its window closed. After that the kernel ends the
/// connection and frees the data, even if the server has closed it already.
const UNREAD_TIME: Duration = Duration::from_secs(30);
/// The most data that the kernel takes for a connection beyond what it can send. The rest waits here, where it has a
/// limit too.
const UNSENT_BYTES: u32 = 64 * 1024;
/// How often another port is tried if the free TCP port is in use for UDP.
const MAX_PORT_ATTEMPTS: usize = 32;
/// The timeout of a blocked receive that nothing else ends.
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest time for which a full send buffer may block a worker.
const SEND_TIMEOUT: Duration = Duration::from_millis(100);

/// The reason why nothing is served. Sockets that were opened before are closed again.
#[derive(Debug, thiserror::Error)]
pub enum ListenError {
    /// Another process, or another listener of this one, uses the address.
    #[error(
        "cannot serve DNS on {address}/{protocol}: another process uses it. Stop that process (`ss -lnp 'sport = \
         {port}'` names it), choose another address, or, if several Grapevine nodes of this machine should share it, \
         give it to all of them as an anycast address (dns.anycast)",
        port = address.port()
    )]
    InUse {
        /// The configured address.
        address: SocketAddr,
        /// `udp`, `tcp`, `tls` or `quic`.
        protocol: &'static str,
    },
    /// Ports below 1024 are reserved.
    #[error(
        "cannot serve DNS on {address}/{protocol}: no permission for port {port}. Choose a port from 1024, or grant \
         CAP_NET_BIND_SERVICE (systemd: AmbientCapabilities=CAP_NET_BIND_SERVICE)",
        port = address.port()
    )]
    Permission {
        /// The configured address.
        address: SocketAddr,
        /// `udp`, `tcp`, `tls` or `quic`.
        protocol: &'static str,
    },
    /// Any other error of the system.
    #[error("cannot serve DNS on {address}/{protocol}: {source}")]
    Socket {
        /// The configured address.
        address: SocketAddr,
        /// `udp`, `tcp`, `tls` or `quic`.
        protocol: &'static str,
        /// The error of the system.
        source: io::Error,
    },
    /// A certificate or key file is missing, unreadable or invalid.
    #[error("cannot serve encrypted DNS: {path}: {reason}", path = path.display())]
    Certificate {
        /// The file.
        path: PathBuf,
        /// The error, and how to correct it.
        reason: String,
    },
}

impl ListenError {
    fn new(address: SocketAddr, protocol: &'static str, source: io::Error) -> ListenError {
        match source.kind() {
            io::ErrorKind::AddrInUse => ListenError::InUse { address, protocol },
            io::ErrorKind::PermissionDenied => ListenError::Permission { address, protocol },
            _ => ListenError::Socket { address, protocol, source },
        }
    }
}

/// The sockets of one [`Listener`], all on the same port.
#[derive(Debug)]
pub(super) struct Bound {
    /// The address with its real port.
    pub(super) address: SocketAddr,
    /// One for each worker, all in one SO_REUSEPORT group.
    pub(super) udp: Vec<Socket>,
    /// Non-blocking, listening.
    pub(super) tcp: TcpListener,
}

/// Opens the UDP sockets and the TCP socket of a listener. TCP comes first: if another process uses the address without
/// sharing it, the error appears before UDP sockets could take queries away from it.
pub(super) fn bind(listener: Listener, udp_workers: usize) -> Result<Bound, ListenError> {
    let mut attempts = 1;
    loop {
        let (address, tcp) = bind_tcp(listener, "tcp")?;
        let exclusive = !listener.shared || listener.address.port() == 0;
        match bind_udp(address, exclusive, udp_workers) {
            Ok(udp) => return Ok(Bound { address, udp, tcp }),
            Err(ListenError::InUse { .. }) if listener.address.port() == 0 && attempts < MAX_PORT_ATTEMPTS => {
                attempts += 1;
            }
            Err(error) => return Err(error),
        }
    }
}

/// Opens a listening TCP socket. Its connections inherit its options. Returns its address with the real port too.
pub(super) fn bind_tcp(listener: Listener, protocol: &'static str) -> Result<(SocketAddr, TcpListener), ListenError> {
    let open = || {
        let socket = open(listener.address, Type::STREAM, Protocol::TCP)?;
        // Connections in TIME_WAIT must not prevent a restart. On Linux, another listening socket still does.
        socket.set_reuse_address(true)?;
        socket.set_reuse_port(listener.shared)?;
        late_address::bind(&socket, listener.address)?;
        socket.set_nonblocking(true)?;
        // Without this, a response waits for the acknowledgement of the one before.
        socket.set_tcp_nodelay(true)?;
        socket.set_tcp_user_timeout(Some(UNREAD_TIME))?;
        socket.set_tcp_notsent_lowat(UNSENT_BYTES)?;
        socket.listen(TCP_BACKLOG)?;
        with_address(socket)
    };
    open().map_err(|error| ListenError::new(listener.address, protocol, error))
}

/// Opens a non-blocking UDP socket for QUIC. Returns its address with the real port too.
pub(super) fn bind_quic(address: SocketAddr) -> Result<(SocketAddr, UdpSocket), ListenError> {
    let open = || {
        let socket = open(address, Type::DGRAM, Protocol::UDP)?;
        late_address::bind(&socket, address)?;
        socket.set_nonblocking(true)?;
        with_address(socket)
    };
    open().map_err(|error| ListenError::new(address, "quic", error))
}

/// Opens a group of UDP sockets. The kernel distributes clients among them.
///
/// Sockets that share a port must all have SO_REUSEPORT, and any process of the same user that sets it can join them.
/// So if an address is not shared, the first socket binds without the option, which fails if another process uses the
/// port. Only then does it set the option, for the other sockets of its group. (TCP has a single socket, which only has
/// the option for a shared address.)
fn bind_udp(address: SocketAddr, exclusive: bool, workers: usize) -> Result<Vec<Socket>, ListenError> {
    let mut sockets = Vec::with_capacity(workers);
    for index in 0..workers.max(1) {
        let open = || {
            let socket = open(address, Type::DGRAM, Protocol::UDP)?;
            let alone = exclusive && index == 0;
            socket.set_reuse_port(!alone)?;
            late_address::bind(&socket, address)?;
            socket.set_reuse_port(true)?;
            set_udp_options(&socket, address)?;
            Ok(socket)
        };
        sockets.push(open().map_err(|error| ListenError::new(address, "udp", error))?);
    }
    Ok(sockets)
}

fn open(address: SocketAddr, kind: Type, protocol: Protocol) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(address), kind, Some(protocol))?;
    if address.is_ipv6() {
        // IPv4 has its own listeners. With mapped addresses, one client would look like two.
        socket.set_only_v6(true)?;
    }
    Ok(socket)
}

fn set_udp_options(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    sys::set_buffers(socket, UDP_BUFFER_BYTES);
    sys::ignore_path_mtu(socket, address.is_ipv6());
    if address.ip().is_unspecified() {
        sys::receive_destination(socket, address.is_ipv6())?;
    }
    socket.set_read_timeout(Some(RECEIVE_TIMEOUT))?;
    socket.set_write_timeout(Some(SEND_TIMEOUT))
}

fn with_address<S: From<Socket>>(socket: Socket) -> io::Result<(SocketAddr, S)> {
    let address = socket.local_addr()?.as_socket().expect("the socket was opened for an internet address");
    Ok((address, socket.into()))
}
