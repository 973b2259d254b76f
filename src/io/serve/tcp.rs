//! DNS over TCP (RFC 7766), TLS (RFC 7858) and HTTPS (RFC 8484): accepts connections within limits.
//!
//! [`super::connection`] handles their messages. This module does not look into them.

use std::net::{SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::connection::Connection;
use super::responder::{Endpoints, Responder};
use super::tls::TlsProtocol;
use super::{ServeError, https};
use crate::admission::charge;

/// How long connections may take to send their remaining answers when the server stops.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);
/// The cost of a TLS handshake, in answers to plain queries.
const HANDSHAKE_COST: usize = 100;
/// How long to pause when the process has no file descriptors or memory left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// One listening socket and its connections.
pub(super) struct TcpServer {
    pub(super) address: SocketAddr,
    pub(super) responder: Arc<Responder>,
    /// The TLS configuration and the protocol, if the socket is not for plain DNS.
    pub(super) tls: Option<(TlsAcceptor, TlsProtocol)>,
}

impl TcpServer {
    /// Serves until `stop`, then answers the queries that have arrived.
    pub(super) async fn run(self, listener: TcpListener, stop: CancellationToken) -> Result<(), ServeError> {
        let failed = |source| ServeError::Socket { server: "TCP server", address: self.address, source };
        let listener = tokio::net::TcpListener::from_std(listener).map_err(failed)?;
        let connections = TaskTracker::new();
        loop {
            tokio::select! {
                biased;
                () = stop.cancelled() => break,
                accepted = listener.accept() => match accepted {
                    Ok((stream, client)) => self.admit(&connections, stream, client, &stop).await,
                    Err(error) => {
                        tracing::debug!(%error, address = %self.address, "a TCP connection was not accepted");
                        if !is_about_one_connection(&error) {
                            tokio::time::sleep(ACCEPT_PAUSE).await;
                        }
                    }
                },
            }
        }
        // Closing the listener resets the connections in its queue, so these are accepted first.
        let listener = listener.into_std().map_err(failed)?;
        while let Ok((stream, client)) = listener.accept() {
            if stream.set_nonblocking(true).is_ok()
                && let Ok(stream) = TcpStream::from_std(stream)
            {
                self.admit(&connections, stream, client, &stop).await;
            }
        }
        drop(listener);
        connections.close();
        if tokio::time::timeout(DRAIN_TIMEOUT, connections.wait()).await.is_err() {
            tracing::debug!(count = connections.len(), "TCP connections were cut at shutdown");
            self.responder.clients.connections.cut();
            connections.wait().await;
        }
        Ok(())
    }

    async fn admit(&self, connections: &TaskTracker, stream: TcpStream, client: SocketAddr, stop: &CancellationToken) {
        let admitted = self.responder.clients.admit(client.ip(), stop).await;
        if admitted.as_ref().is_none_or(|admitted| admitted.takes_place) {
            self.responder.metrics.tcp_limited.inc();
        }
        let Some(admitted) = admitted else { return };
        let (responder, tls, task) = (Arc::clone(&self.responder), self.tls.clone(), admitted.task());
        let destination = stream.local_addr().ok().map(|own| own.ip().to_canonical());
        let (in_turn, endpoints) = (task.clone(), Endpoints { source: client, destination });
        task.run(connections.track_future(async move {
            let ended = match tls {
                None => Connection::new(stream, endpoints, responder).serve(&admitted).await,
                Some((tls, protocol)) => {
                    let greeted = greet(&tls, stream, &responder, admitted.stop()).await;
                    let Some(stream) = greeted else { return };
                    charge(HANDSHAKE_COST).await;
                    if protocol == TlsProtocol::Http {
                        return https::serve(stream, endpoints, responder, admitted, in_turn).await;
                    }
                    Connection::new(stream, endpoints, responder).serve(&admitted).await
                }
            };
            if let Err(end) = ended {
                tracing::trace!(%client, %end, "a connection ended early");
            }
        }));
    }
}

/// Runs the TLS handshake, within the time limit for connections without a query. `None` if it fails, which is counted,
/// or if the server stops: a client without a query gets no answer.
async fn greet(
    tls: &TlsAcceptor,
    stream: TcpStream,
    responder: &Responder,
    stop: &CancellationToken,
) -> Option<TlsStream<TcpStream>> {
    let handshake = tokio::time::timeout(responder.clients.limits().idle_timeout, tls.accept(stream));
    let error = match stop.run_until_cancelled(handshake).await? {
        Ok(Ok(stream)) => return Some(stream),
        Ok(Err(error)) => error.to_string(),
        Err(elapsed) => elapsed.to_string(),
    };
    responder.metrics.tls_refused.inc();
    tracing::trace!(error, "a TLS handshake failed");
    None
}

/// Whether an accept error only concerns that connection, which is gone (accept(2), "Error handling").
fn is_about_one_connection(error: &std::io::Error) -> bool {
    use std::io::ErrorKind as Kind;
    matches!(
        error.kind(),
        Kind::ConnectionAborted | Kind::ConnectionReset | Kind::ConnectionRefused | Kind::Interrupted
    )
}
