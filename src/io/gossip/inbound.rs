//! The stream server: accepts peers, passes their requests to the driver, and returns its responses.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_node::node::REQUEST_TIMEOUT;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::known_hosts::KnownHosts;
use super::noise::{NoiseStream, StreamError};
use super::secrets::Secrets;
use super::tunnel::Tunnel;
use crate::admission::{Admission, Limits};
use crate::metrics::Metrics;

/// The limits on connections without a first request, separate for addresses of members and for unknown ones. Outsiders
/// can occupy the latter, even with a replayed handshake. A new connection replaces the one that has been silent
/// longest.
const FROM_MEMBERS: Limits = Limits { total: 128, per_client: 64 };
const FROM_UNKNOWN_HOSTS: Limits = Limits { total: 64, per_client: 8 };

/// The most authenticated connections: several for each member of a large cluster.
const MAX_CONNECTIONS: usize = 256;

/// How long a handshake may take.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a connection may wait for its next request. Longer than the peers' pools keep it.
const IDLE_TIMEOUT: Duration = Duration::from_mins(1);

/// How long to pause after the system refused a connection, as when it has no file descriptors left.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A request of a peer.
pub(super) struct InboundRequest {
    pub(super) payload: Vec<u8>,
    /// Receives the response. If it is dropped, the connection is closed.
    pub(super) reply: oneshot::Sender<Vec<u8>>,
}

/// The state that all connections share.
struct AcceptState {
    secrets: Arc<Secrets>,
    metrics: Arc<Metrics>,
    requests: mpsc::Sender<InboundRequest>,
    tunnel: Tunnel,
    known: Arc<KnownHosts>,
    members: Arc<Admission>,
    unknown_hosts: Arc<Admission>,
    connections: Semaphore,
}

/// Serves peers until the driver ends or drops this future.
pub(super) async fn serve(
    listener: TcpListener,
    secrets: Arc<Secrets>,
    metrics: Arc<Metrics>,
    known: Arc<KnownHosts>,
    requests: mpsc::Sender<InboundRequest>,
    tunnel: Tunnel,
) {
    let shared = Arc::new(AcceptState {
        secrets,
        metrics,
        requests,
        tunnel,
        known,
        members: Admission::new(),
        unknown_hosts: Admission::new(),
        connections: Semaphore::new(MAX_CONNECTIONS),
    });
    let mut connections = JoinSet::new();
    while !shared.requests.is_closed() {
        match listener.accept().await {
            Ok((stream, from)) => {
                connections.spawn(serve_connection(stream, from, shared.clone()));
            }
            Err(error) => {
                tracing::warn!(%error, "gossip connection not accepted");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
        while connections.try_join_next().is_some() {}
    }
}

async fn serve_connection(stream: TcpStream, from: SocketAddr, shared: Arc<AcceptState>) {
    let host = from.ip().to_canonical();
    let (room, limits) = match shared.known.contains(host) {
        true => (&shared.members, FROM_MEMBERS),
        false => (&shared.unknown_hosts, FROM_UNKNOWN_HOSTS),
    };
    let Some(newcomer) = room.admit(host, limits, &CancellationToken::new()) else {
        return shared.metrics.gossip_streams_unauthentic.inc();
    };
    let first = newcomer.stop().run_until_cancelled(first_request(stream, from, &shared)).await;
    let (mut stream, mut payload) = match first {
        Some(Some(first)) => first,
        Some(None) => return,
        // A newer connection has replaced it.
        None => return shared.metrics.gossip_streams_unauthentic.inc(),
    };
    drop(newcomer);
    if let Some(invitation) = shared.secrets.invited(stream.key()) {
        tracing::info!(%from, "a machine with an invitation received the cluster's keys");
        for message in invitation.messages() {
            let _ = timeout(REQUEST_TIMEOUT, stream.write_message(message.as_bytes())).await;
        }
        return;
    }
    let Ok(_permit) = shared.connections.try_acquire() else {
        return tracing::warn!(%from, limit = MAX_CONNECTIONS, "too many gossip connections");
    };
    loop {
        // The key may have been removed from the keyring since the handshake.
        if shared.secrets.find(stream.key()).is_none() {
            return;
        }
        let (reply, response) = oneshot::channel();
        if shared.tunnel.accept(from, &payload) {
            // A member without UDP is still a member.
            shared.known.note(host);
            let _ = reply.send(Vec::new());
        } else if shared.requests.send(InboundRequest { payload, reply }).await.is_err() {
            return;
        }
        let Ok(Ok(response)) = timeout(REQUEST_TIMEOUT, response).await else { return };
        match timeout(REQUEST_TIMEOUT, stream.write_message(&response)).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => return tracing::debug!(%from, %error, "response not sent"),
            Err(_) => return tracing::debug!(%from, "response not taken in time"),
        }
        let Some(next) = next_request(&mut stream, from, IDLE_TIMEOUT, &shared.metrics).await else { return };
        payload = next;
    }
}

/// Authenticates a peer and reads its first request.
async fn first_request(
    stream: TcpStream,
    from: SocketAddr,
    shared: &AcceptState,
) -> Option<(NoiseStream<TcpStream>, Vec<u8>)> {
    let accept = async {
        // A response is sent at once, without waiting for the acknowledgement of the one before.
        stream.set_nodelay(true)?;
        NoiseStream::accept(stream, &shared.secrets).await
    };
    let accepted = timeout(HANDSHAKE_TIMEOUT, accept).await;
    if let Ok(Err(error)) = &accepted {
        tracing::debug!(%from, %error, "stream refused");
    }
    let Ok(Ok(mut stream)) = accepted else {
        shared.metrics.gossip_streams_unauthentic.inc();
        return None;
    };
    shared.metrics.gossip_streams.inc();
    let payload = next_request(&mut stream, from, REQUEST_TIMEOUT, &shared.metrics).await?;
    Some((stream, payload))
}

async fn next_request(
    stream: &mut NoiseStream<TcpStream>,
    from: SocketAddr,
    time_limit: Duration,
    metrics: &Metrics,
) -> Option<Vec<u8>> {
    timeout(time_limit, stream.read_message()).await.ok()?.unwrap_or_else(|error| {
        // A closed connection is normal, anything else is an error.
        if !matches!(error, StreamError::Io(_)) {
            metrics.gossip_streams_unauthentic.inc();
        }
        tracing::debug!(%from, %error, "stream failed");
        None
    })
}
