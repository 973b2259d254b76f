//! One probe of one address. It follows no redirect, and reads no more of a response than its header.

use std::io;
use std::net::{Ipv6Addr, SocketAddr, UdpSocket};

use http_body_util::Empty;
use hyper::body::Bytes;
use hyper::header::{CONNECTION, HOST, USER_AGENT};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;

use super::certificate::{handshake_failure, tls_config};
use crate::checks::ProbeTarget;
use crate::observation::ProbeFailure;
use crate::zone::{Probe, ProbeProtocol};

/// The most bytes in the header of a response.
const MAX_HEADER: usize = 64 << 10;
/// The most fields in it. Some applications set more than a hundred cookies.
const MAX_FIELDS: usize = 1000;

/// Why a probe did not succeed.
#[derive(Debug, thiserror::Error)]
pub(super) enum ProbeError {
    /// The server, or the path to it, does not work.
    #[error(transparent)]
    Failed(#[from] ProbeFailure),
    /// This machine could not send the probe, which says nothing about the server.
    #[error(transparent)]
    Local(io::Error),
}

/// Probes a target within its timeout.
pub(super) async fn probe(target: &ProbeTarget) -> Result<(), ProbeError> {
    let (probe, end) = (&*target.probe, Instant::now() + target.timeout());
    let address = SocketAddr::new(target.address, probe.port);
    let connected = timeout_at(end, TcpStream::connect(address)).await.map_err(|_| ProbeFailure::ConnectTimeout)?;
    let stream = connected.map_err(|error| connect_error(error, address))?;
    let host = probe.host.as_deref().unwrap_or_default();
    let exchange = async {
        match probe.protocol {
            ProbeProtocol::Tcp => Ok(()),
            ProbeProtocol::Http => get(stream, probe, host).await,
            ProbeProtocol::Https => {
                // TLS has no SNI for a name that it cannot represent.
                let name = ServerName::try_from(host.to_owned()).unwrap_or_else(|_| target.address.into());
                // The future of a handshake is large, and other probes need not pay for it.
                let handshake = Box::pin(TlsConnector::from(tls_config(probe.verify)).connect(name, stream));
                Box::pin(get(handshake.await.map_err(|error| handshake_failure(&error))?, probe, host)).await
            }
        }
    };
    Ok(timeout_at(end, exchange).await.map_err(|_| ProbeFailure::ResponseTimeout)??)
}

fn connect_error(error: io::Error, address: SocketAddr) -> ProbeError {
    let failure = match error.raw_os_error() {
        Some(libc::ECONNREFUSED) => ProbeFailure::Refused,
        Some(libc::ECONNRESET) => ProbeFailure::Closed,
        Some(libc::ETIMEDOUT) => ProbeFailure::ConnectTimeout,
        // Nodes without IPv6 must not remove the AAAA records of working servers.
        Some(libc::ENETUNREACH | libc::EADDRNOTAVAIL | libc::EAFNOSUPPORT)
            if address.is_ipv6() && !has_ipv6_route(address) =>
        {
            return ProbeError::Local(io::Error::other("this machine has no IPv6 route to them"));
        }
        Some(libc::EMFILE | libc::ENFILE | libc::ENOMEM | libc::ENOBUFS | libc::EADDRNOTAVAIL | libc::EAGAIN)
        | None => {
            return ProbeError::Local(error);
        }
        Some(_) => ProbeFailure::Unreachable,
    };
    failure.into()
}

/// A router's "no route" causes the same error as a missing local route. Connecting a UDP socket sends nothing.
fn has_ipv6_route(address: SocketAddr) -> bool {
    UdpSocket::bind((Ipv6Addr::UNSPECIFIED, 0)).and_then(|socket| socket.connect(address)).is_ok()
}

/// Sends a GET request, and checks the status of the response.
async fn get(stream: impl AsyncRead + AsyncWrite + Unpin, probe: &Probe, host: &str) -> Result<(), ProbeFailure> {
    let host = match probe.protocol.default_port() == Some(probe.port) {
        true => host.to_owned(),
        false => format!("{host}:{}", probe.port),
    };
    let request = hyper::Request::get(&probe.path)
        .header(HOST, host)
        .header(USER_AGENT, "Grapevine health check")
        .header(CONNECTION, "close")
        .body(Empty::<Bytes>::new())
        .map_err(|_| ProbeFailure::NotHttp)?;
    let failure = |error: hyper::Error| if error.is_parse() { ProbeFailure::NotHttp } else { ProbeFailure::Closed };
    let mut builder = hyper::client::conn::http1::Builder::new();
    builder
        .max_buf_size(MAX_HEADER)
        .max_headers(MAX_FIELDS)
        .ignore_invalid_headers_in_responses(true)
        .allow_obsolete_multiline_headers_in_responses(true);
    let (mut sender, connection) = builder.handshake(TokioIo::new(stream)).await.map_err(failure)?;
    let mut response = std::pin::pin!(sender.send_request(request));
    let response = tokio::select! {
        response = &mut response => response,
        // The connection passes on its response or its error before it ends.
        _ = connection => response.await,
    };
    let status = response.map_err(failure)?.status().as_u16();
    if probe.accepts(status) { Ok(()) } else { Err(ProbeFailure::Status(status)) }
}
