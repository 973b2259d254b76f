//! Why the servers end.

use std::io;
use std::net::SocketAddr;

use super::ListenError;

/// The reason why serving ended before it was cancelled. All other servers have been stopped too.
#[derive(Debug, thiserror::Error)]
pub enum ServeError {
    /// An address that was added later could not be opened.
    #[error(transparent)]
    Bind(#[from] ListenError),
    /// A socket or the transport for QUIC failed, or a UDP thread could not be started.
    #[error("the {server} on {address} failed: {source}")]
    Socket {
        /// The kind of server, such as `UDP server`.
        server: &'static str,
        /// The address served.
        address: SocketAddr,
        /// The error of the system.
        source: io::Error,
    },
    /// A server ended without an error before it was cancelled.
    #[error("a DNS server ended unexpectedly: {0}")]
    Ended(String),
}
