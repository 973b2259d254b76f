//! One probe of one address. It follows no redirect, and reads no more of a response than its header.

use std::io;
use std::net::SocketAddr;

use grapevine_dns::observation::ProbeFailure;
use grapevine_dns::zone::{Probe, ProbeProtocol};
use grapevine_io::host::connect;
use grapevine_io::netlink::source_towards;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::time::{Instant, timeout_at};
use tokio_rustls::TlsConnector;

use super::certificate::{handshake_failure, tls_config};
use crate::checks::logic::ProbeTarget;

/// The most bytes in the header of a response.
const MAX_HEADER: u64 = 64 << 10;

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
    let connected = timeout_at(end, connect(address)).await.map_err(|_| ProbeFailure::ConnectTimeout)?;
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
        // Nodes without IPv6 must not remove the AAAA records of working servers. A router's "no route" causes the same
        // error as a missing local route.
        Some(libc::ENETUNREACH | libc::EADDRNOTAVAIL | libc::EAFNOSUPPORT)
            if address.is_ipv6() && source_towards(address).is_err() =>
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

/// Sends a GET request, and checks the status of the response. hyper's client fails if a server responds before it has read the
/// request, as health scripts behind inetd do.
async fn get(mut stream: impl AsyncRead + AsyncWrite + Unpin, probe: &Probe, host: &str) -> Result<(), ProbeFailure> {
    let host = match probe.protocol.default_port() == Some(probe.port) {
        true => host.to_owned(),
        false => format!("{host}:{}", probe.port),
    };
    // The path and the host were validated with the CHECK record.
    let request = format!(
        "GET {} HTTP/1.1\r\nHost: {host}\r\nUser-Agent: Grapevine health check\r\nConnection: close\r\n\r\n",
        probe.path
    );
    // A server may have responded and closed already, so only the response counts.
    let _ = stream.write_all(request.as_bytes()).await.and(stream.flush().await);
    let status = read_status(stream).await?;
    if probe.accepts(status) { Ok(()) } else { Err(ProbeFailure::Status(status)) }
}

/// Reads up to the end of the final response's header. Interim responses are skipped (RFC 9110 §15.2).
async fn read_status(stream: impl AsyncRead + Unpin) -> Result<u16, ProbeFailure> {
    let (mut header, mut line, mut status) =
        (BufReader::with_capacity(1024, stream).take(MAX_HEADER), Vec::new(), None);
    loop {
        line.clear();
        if header.read_until(b'\n', &mut line).await.unwrap_or(0) == 0 {
            // As for curl, the end of the connection also ends the header.
            let status = status.filter(|status| *status >= 200).ok_or(ProbeFailure::Closed);
            return if header.limit() == 0 { Err(ProbeFailure::NotHttp) } else { status };
        }
        status = match (status, line.trim_ascii().is_empty()) {
            (None, false) => Some(status_in(&line).ok_or(ProbeFailure::NotHttp)?),
            (None | Some(100 | 102..200), true) => None,
            (Some(status), true) => return Ok(status),
            (Some(_), false) => status,
        };
    }
}

/// The code in a status line (RFC 9112 §4).
fn status_in(line: &[u8]) -> Option<u16> {
    let code = line.strip_prefix(b"HTTP/1.")?.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty()).nth(1)?;
    hyper::StatusCode::from_bytes(code).ok().map(u16::from)
}

#[cfg(test)]
mod tests {
    use grapevine_dns::zone::CheckRecord;

    use super::*;

    #[tokio::test]
    async fn the_final_status_counts_even_if_it_precedes_the_request() {
        let Ok(CheckRecord::Probe { probe, .. }) = "http:/".parse() else { panic!("it is a probe") };
        for (response, expected) in [
            ("HTTP/1.1 200 OK\r\nno field\r\n\r\n", Ok(())),
            ("\r\nHTTP/1.0 204\n\n", Ok(())),
            ("HTTP/1.1 103 Early Hints\r\nLink: </>\r\n\r\nHTTP/1.1 503 No\r\n\r\n", Err(ProbeFailure::Status(503))),
            ("HTTP/1.1 2000 OK\r\n\r\n", Err(ProbeFailure::NotHttp)),
            ("HTTP/1.1 200 OK\r\n", Ok(())),
            ("HTTP/1.1 100 Continue\r\n", Err(ProbeFailure::Closed)),
            ("", Err(ProbeFailure::Closed)),
        ] {
            let server = tokio::io::join(response.as_bytes(), tokio::io::sink());
            assert_eq!(get(server, &probe, "www").await, expected, "{response:?}");
        }
    }
}
