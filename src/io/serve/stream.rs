//! The streams for DNS: TCP, TLS over TCP, and a pipe within the process.
//!
//! Besides reading and writing, a connection needs the data that has already arrived, and the socket itself.

use std::io::{self, Read};

use futures_util::FutureExt;
use grapevine_answering::answer::Transport;
use socket2::SockRef;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, DuplexStream};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

/// A stream from one client.
pub(super) trait ClientStream: AsyncRead + AsyncWrite + Unpin + Send {
    /// The transport for answers on it.
    const TRANSPORT: Transport;

    /// The TCP connection.
    fn socket(&self) -> Option<&TcpStream>;

    /// Reads data that has arrived, without waiting. `WouldBlock` if there is none. It does not poll, because tokio
    /// finds nothing until its driver has checked the socket.
    fn read_arrived(&mut self, room: &mut [u8]) -> io::Result<usize>;
}

impl ClientStream for TcpStream {
    const TRANSPORT: Transport = Transport::Tcp;

    fn socket(&self) -> Option<&TcpStream> {
        Some(self)
    }

    fn read_arrived(&mut self, room: &mut [u8]) -> io::Result<usize> {
        (&*SockRef::from(&*self)).read(room)
    }
}

impl ClientStream for TlsStream<TcpStream> {
    const TRANSPORT: Transport = Transport::Tls;

    fn socket(&self) -> Option<&TcpStream> {
        Some(self.get_ref().0)
    }

    fn read_arrived(&mut self, room: &mut [u8]) -> io::Result<usize> {
        let (tcp, session) = self.get_mut();
        loop {
            match session.reader().read(room) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                read => return read,
            }
            // At most one record at a time, so that little decrypted data waits.
            session.read_tls(&mut &*SockRef::from(&*tcp))?;
            session.process_new_packets().map_err(io::Error::other)?;
        }
    }
}

impl ClientStream for DuplexStream {
    const TRANSPORT: Transport = Transport::Tcp;

    fn socket(&self) -> Option<&TcpStream> {
        None
    }

    fn read_arrived(&mut self, room: &mut [u8]) -> io::Result<usize> {
        self.read(room).now_or_never().unwrap_or_else(|| Err(io::ErrorKind::WouldBlock.into()))
    }
}
