//! The stream client: sends requests to peers over a small pool of connections.

use std::collections::HashMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use grapevine_node::node::REQUEST_TIMEOUT;
use parking_lot::Mutex;
use tokio::net::{TcpSocket, TcpStream};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

use super::noise::{NoiseStream, StreamError};
use super::secrets::Secrets;

/// The most requests at once for replication and membership, and the most inquiries. More wait, within their time limit.
const MAX_REQUESTS: usize = 64;
const MAX_INQUIRIES: usize = 64;
/// The most inquiries to one peer, so that one that hangs leaves room for the others.
const MAX_INQUIRIES_PER_PEER: usize = 32;
/// Each peer can get this many inquiries beyond those limits, so that no number of hanging peers blocks it.
const RESERVED_PER_PEER: usize = 2;

/// The most idle connections to one peer. When many cached names expire together, each miss is a request of its own, and
/// a new connection costs more than the answer.
const MAX_IDLE_PER_PEER: usize = 16;

/// The most idle connections in all.
const MAX_IDLE: usize = 128;

/// How long an idle connection is kept. Shorter than the server's time limit, so that a connection seldom fails on use.
const IDLE: Duration = Duration::from_secs(30);

/// How long connecting may take.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// The reason why a request has no response.
#[derive(Debug, thiserror::Error)]
pub(super) enum RequestError {
    /// The stream failed.
    #[error(transparent)]
    Stream(#[from] StreamError),
    /// The peer closed the connection without an answer.
    #[error("peer closed the connection without answering")]
    Closed,
    /// No connection in time.
    #[error("no connection within {CONNECT_TIMEOUT:?}")]
    Unreachable,
    /// No response in time.
    #[error("no response within {REQUEST_TIMEOUT:?}")]
    TimedOut,
}

/// A stream with a peer.
type PeerStream = NoiseStream<TcpStream>;

/// The source address of a connection, if it is chosen, and its destination.
type Path = (Option<IpAddr>, SocketAddr);

/// The limits for the inquiries to one peer.
struct PeerPermits {
    reserved: Semaphore,
    shared: Semaphore,
}

/// Connections to peers.
pub(super) struct ConnectionPool {
    secrets: Arc<Secrets>,
    /// This node's gossip address, which the firewalls of its peers admit.
    source: Arc<ArcSwapOption<IpAddr>>,
    permits: Semaphore,
    inquiry_permits: Semaphore,
    /// The limit for each peer with open inquiries.
    peer_permits: Mutex<HashMap<SocketAddr, Arc<PeerPermits>>>,
    /// Idle connections, each with the time since which it has been idle. Locked for look-ups only, never across an
    /// await.
    idle: Mutex<HashMap<Path, Vec<(PeerStream, Instant)>>>,
}

impl ConnectionPool {
    pub(super) fn new(secrets: Arc<Secrets>, source: Arc<ArcSwapOption<IpAddr>>) -> ConnectionPool {
        ConnectionPool {
            secrets,
            source,
            permits: Semaphore::new(MAX_REQUESTS),
            inquiry_permits: Semaphore::new(MAX_INQUIRIES),
            peer_permits: Mutex::default(),
            idle: Mutex::default(),
        }
    }

    /// Sends a request to a peer. A connection from the pool may have been closed in the meantime, so the request is
    /// then tried once more on a new one. Requests may arrive twice without harm.
    pub(super) async fn request(&self, to: SocketAddr, payload: &[u8]) -> Result<Vec<u8>, RequestError> {
        self.request_within(self.permits.acquire(), to, payload).await
    }

    /// The same for an inquiry, which does not count against the limit for other requests.
    pub(super) async fn inquire(&self, to: SocketAddr, payload: &[u8]) -> Result<Vec<u8>, RequestError> {
        let of_peer = {
            let mut all = self.peer_permits.lock();
            all.retain(|_, permits| Arc::strong_count(permits) > 1);
            let (reserved, shared) = (Semaphore::new(RESERVED_PER_PEER), Semaphore::new(MAX_INQUIRIES_PER_PEER));
            Arc::clone(all.entry(to).or_insert_with(|| Arc::new(PeerPermits { reserved, shared })))
        };
        let shared = async { (of_peer.shared.acquire().await, self.inquiry_permits.acquire().await) };
        let permits = async {
            tokio::select! {
                biased;
                permit = of_peer.reserved.acquire() => (permit, None),
                (permit, of_all) = shared => (permit, Some(of_all)),
            }
        };
        self.request_within(permits, to, payload).await
    }

    async fn request_within(
        &self,
        permits: impl Future,
        to: SocketAddr,
        payload: &[u8],
    ) -> Result<Vec<u8>, RequestError> {
        let attempt = async {
            let _permits = permits.await;
            let can_reach = |ip: &IpAddr| ip.is_ipv4() == to.is_ipv4() && (!ip.is_loopback() || to.ip().is_loopback());
            let to = (self.source.load().as_deref().copied().filter(can_reach), to);
            if let Some(stream) = self.take_idle(to)
                && let Ok(response) = self.exchange(to, stream, payload).await
            {
                return Ok(response);
            }
            let connected = timeout(CONNECT_TIMEOUT, self.connect(to)).await;
            let stream = connected.map_err(|_| RequestError::Unreachable)??;
            self.exchange(to, stream, payload).await
        };
        timeout(REQUEST_TIMEOUT, attempt).await.map_err(|_| RequestError::TimedOut)?
    }

    async fn connect(&self, (source, to): Path) -> Result<PeerStream, StreamError> {
        let socket = if to.is_ipv4() { TcpSocket::new_v4() } else { TcpSocket::new_v6() }?;
        source.map_or(Ok(()), |ip| socket.bind(SocketAddr::new(ip, 0)))?;
        let stream = socket.connect(to).await?;
        // Requests are small and wait for their responses.
        stream.set_nodelay(true)?;
        NoiseStream::connect(stream, &self.secrets).await
    }

    async fn exchange(&self, to: Path, mut stream: PeerStream, payload: &[u8]) -> Result<Vec<u8>, RequestError> {
        stream.write_message(payload).await?;
        let response = stream.read_message().await?.ok_or(RequestError::Closed)?;
        self.keep_idle(to, stream);
        Ok(response)
    }

    fn take_idle(&self, to: Path) -> Option<PeerStream> {
        let mut idle = self.idle.lock();
        let streams = idle.get_mut(&to)?;
        streams.retain(|(stream, since)| since.elapsed() < IDLE && self.secrets.find(stream.key()).is_some());
        streams.pop().map(|(stream, _)| stream)
    }

    fn keep_idle(&self, to: Path, stream: PeerStream) {
        let mut idle = self.idle.lock();
        idle.retain(|_, streams| {
            streams.retain(|(_, since)| since.elapsed() < IDLE);
            !streams.is_empty()
        });
        let total: usize = idle.values().map(Vec::len).sum();
        let streams = idle.entry(to).or_default();
        if total < MAX_IDLE && streams.len() < MAX_IDLE_PER_PEER {
            streams.push((stream, Instant::now()));
        }
    }
}
