//! Connections to other servers.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use socket2::{Domain, Socket, Type};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpSocket, UdpSocket};

use super::simulation::simulation;
use super::source::bind_source;

/// A connection of any kind.
pub trait AnyStream: AsyncRead + AsyncWrite + Unpin + Send + Sync {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send + Sync> AnyStream for S {}

/// Connects over TCP. Requests are short and wait for their responses, so Nagle's algorithm is off.
pub async fn connect(server: SocketAddr) -> io::Result<Box<dyn AnyStream>> {
    if let Some(simulation) = simulation() {
        if simulation.drops_packets_to(server) {
            return std::future::pending().await;
        }
        return simulation.connect(&server.to_string());
    }
    let stream = TcpSocket::from_std_stream(open(server, Type::STREAM.nonblocking())?.into()).connect(server).await?;
    stream.set_nodelay(true)?;
    Ok(Box::new(stream))
}

/// Connects over TCP, and blocks meanwhile. The simulator does not replace this.
pub fn connect_blocking(server: SocketAddr, limit: Duration) -> io::Result<Socket> {
    let socket = open(server, Type::STREAM)?;
    socket.connect_timeout(&server.into(), limit)?;
    Ok(socket)
}

/// Opens a UDP socket to a server. The simulator does not replace this.
pub fn connect_udp(server: SocketAddr) -> io::Result<UdpSocket> {
    let socket = open(server, Type::DGRAM.nonblocking())?;
    socket.connect(&server.into())?;
    UdpSocket::from_std(socket.into())
}

fn open(server: SocketAddr, kind: Type) -> io::Result<Socket> {
    let socket = Socket::new(Domain::for_address(server), kind, None)?;
    bind_source(&socket, server.ip());
    Ok(socket)
}
