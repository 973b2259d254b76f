//! Connections to other servers.

use std::io;
use std::net::SocketAddr;

use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;

use super::simulation::simulation;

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
    let stream = TcpStream::connect(server).await?;
    stream.set_nodelay(true)?;
    Ok(Box::new(stream))
}
