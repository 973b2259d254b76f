//! Opens sockets on addresses that the machine may get later: at boot, an interface can come up after the node.
//!
//! Such a socket works as soon as the address is there, and again when it comes back (IP_FREEBIND in ip(7)).

use std::io;
use std::net::{IpAddr, SocketAddr, TcpListener, UdpSocket};

use socket2::{Domain, Protocol, Socket, Type};

/// Connections that wait to be accepted. The system limits it to `net.core.somaxconn`.
const TCP_BACKLOG: i32 = 1024;

/// Binds a socket, also if no interface has the address yet.
pub fn bind(socket: &Socket, address: SocketAddr) -> io::Result<()> {
    match socket.bind(&address.into()) {
        Err(error) if error.kind() == io::ErrorKind::AddrNotAvailable => {
            match address {
                SocketAddr::V4(_) => socket.set_freebind_v4(true)?,
                SocketAddr::V6(_) => socket.set_freebind_v6(true)?,
            }
            socket.bind(&address.into())
        }
        bound => bound,
    }
}

/// Opens a non-blocking listening socket.
pub fn listen_tcp(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    // Connections in TIME_WAIT must not prevent a restart.
    socket.set_reuse_address(true)?;
    bind(&socket, address)?;
    socket.set_nonblocking(true)?;
    socket.listen(TCP_BACKLOG)?;
    Ok(socket.into())
}

/// Opens a non-blocking UDP socket.
pub fn open_udp(address: SocketAddr) -> io::Result<UdpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::DGRAM, Some(Protocol::UDP))?;
    bind(&socket, address)?;
    socket.set_nonblocking(true)?;
    Ok(socket.into())
}

/// Whether this machine has the address now.
pub fn is_here(ip: IpAddr) -> bool {
    UdpSocket::bind((ip, 0)).map_or_else(|error| error.kind() != io::ErrorKind::AddrNotAvailable, |_| true)
}

/// Whether a connection to `socket` reaches one of the listeners in `own`. One on the unspecified address has all addresses
/// of this machine.
pub fn is_own(socket: SocketAddr, own: &[SocketAddr]) -> bool {
    own.iter().any(|own| {
        let is_everywhere = own.ip().is_unspecified() && own.is_ipv4() == socket.is_ipv4();
        own.port() == socket.port() && (own.ip() == socket.ip() || is_everywhere && is_here(socket.ip()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_socket_can_wait_for_its_address() {
        let late: SocketAddr = "192.0.2.77:0".parse().expect("an address");
        assert!(!is_here(late.ip()) && is_here("127.0.0.1".parse().expect("an address")));
        assert_eq!(listen_tcp(late).and_then(|socket| socket.local_addr()).expect("it is open").ip(), late.ip());
        assert_eq!(open_udp(late).and_then(|socket| socket.local_addr()).expect("it is open").ip(), late.ip());
    }
}
