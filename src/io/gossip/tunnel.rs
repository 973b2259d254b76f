//! Datagrams over streams, for members that UDP does not reach.
//!
//! They have connections and limits of their own, so that probes of dead members never delay replication. Like datagrams,
//! they are dropped when a queue is full or a connection fails.

use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::codec;
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::outbound::ConnectionPool;

/// The first byte of a request with datagrams. The core's requests begin with the version of the protocol.
const TUNNEL: u8 = 0xff;
/// The most datagrams that wait to be sent, and the most that wait for the core.
const MAX_WAITING: usize = 2048;
/// The most datagrams that wait for one member.
const MAX_PER_MEMBER: usize = 256;
/// The most members that datagrams are on their way to.
const MAX_MEMBERS: usize = 256;
/// A connection that takes longer is closed, so that the next datagram does not wait for TCP's back-off.
const SEND_TIME: Duration = Duration::from_secs(3);
/// How long a node that stops waits for its good-byes to be sent.
const FLUSH_TIME: Duration = Duration::from_millis(500);

/// A datagram with its source.
type Arrived = (SocketAddr, Vec<u8>);

/// A datagram that waits to be sent.
pub(super) struct Outgoing {
    to: SocketAddr,
    payload: Vec<u8>,
    _unsent: TaskTrackerToken,
}

/// Both directions of the tunnel. Clones share it.
#[derive(Clone)]
pub(super) struct Tunnel {
    outgoing: mpsc::Sender<Outgoing>,
    unsent: TaskTracker,
    arrived: Arc<(Mutex<VecDeque<Arrived>>, Notify)>,
}

impl Tunnel {
    /// The tunnel, and the channel for [`send_all`].
    pub(super) fn new() -> (Tunnel, mpsc::Receiver<Outgoing>) {
        let (outgoing, to_send) = mpsc::channel(MAX_WAITING);
        (Tunnel { outgoing, unsent: TaskTracker::new(), arrived: Arc::default() }, to_send)
    }

    pub(super) fn send(&self, to: SocketAddr, payload: Vec<u8>) {
        if self.outgoing.try_send(Outgoing { to, payload, _unsent: self.unsent.token() }).is_err() {
            tracing::debug!(%to, "datagram not sent over a stream");
        }
    }

    /// Waits a moment for the datagrams that are not sent yet.
    pub(super) async fn flush(&self) {
        self.unsent.close();
        // A member that does not take them notices that this node is gone.
        let _ = timeout(FLUSH_TIME, self.unsent.wait()).await;
    }

    /// Queues the datagrams in a request of a peer. Returns `false` if it is another kind of request.
    pub(super) fn accept(&self, from: SocketAddr, request: &[u8]) -> bool {
        let Some((&TUNNEL, datagrams)) = request.split_first() else { return false };
        let Ok(datagrams) = codec::decode::<Vec<Vec<u8>>>(datagrams) else { return false };
        let mut arrived = self.arrived.0.lock();
        let room = MAX_WAITING - arrived.len();
        let usable = datagrams.into_iter().filter(|datagram| datagram.len() <= codec::MAX_DECODED_DATAGRAM);
        arrived.extend(usable.take(room).map(|datagram| (from, datagram)));
        self.arrived.1.notify_one();
        true
    }

    pub(super) fn try_receive(&self) -> Option<Arrived> {
        self.arrived.0.lock().pop_front()
    }

    /// Waits for a datagram. Dropping the future loses nothing.
    pub(super) async fn receive(&self) -> Arrived {
        loop {
            match self.try_receive() {
                Some(datagram) => return datagram,
                None => self.arrived.1.notified().await,
            }
        }
    }
}

/// Sends datagrams until the channel is closed. Each member has one request at a time, with all that has gathered for it.
pub(super) async fn send_all(mut to_send: mpsc::Receiver<Outgoing>, pool: Arc<ConnectionPool>) {
    let (mut waiting, mut sending) = (HashMap::<SocketAddr, Vec<Outgoing>>::new(), JoinSet::new());
    loop {
        let (to, datagrams) = tokio::select! {
            next = to_send.recv() => {
                let Some(datagram) = next else { return };
                let (to, is_full) = (datagram.to, waiting.len() >= MAX_MEMBERS);
                match waiting.get_mut(&to) {
                    Some(queue) if queue.len() < MAX_PER_MEMBER => queue.push(datagram),
                    None if !is_full => {
                        waiting.insert(to, Vec::new());
                        sending.spawn(send(Arc::clone(&pool), to, vec![datagram]));
                    }
                    _ => tracing::debug!(%to, "datagram not sent over a stream"),
                }
                continue;
            }
            Some(Ok(to)) = sending.join_next() => (to, waiting.remove(&to).unwrap_or_default()),
        };
        if !datagrams.is_empty() {
            waiting.insert(to, Vec::new());
            sending.spawn(send(Arc::clone(&pool), to, datagrams));
        }
    }
}

async fn send(pool: Arc<ConnectionPool>, to: SocketAddr, datagrams: Vec<Outgoing>) -> SocketAddr {
    let payloads: Vec<&[u8]> = datagrams.iter().map(|datagram| &datagram.payload[..]).collect();
    if !matches!(timeout(SEND_TIME, pool.request(to, &request(&payloads))).await, Ok(Ok(_))) {
        tracing::debug!(%to, count = datagrams.len(), "datagrams lost on a stream");
    }
    to
}

pub(super) fn request(datagrams: &[&[u8]]) -> Vec<u8> {
    codec::encode(&(TUNNEL, datagrams))
}
