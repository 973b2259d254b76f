//! The driver's connection to other nodes: its sockets, or the channel to a simulated network.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::FutureExt;
use grapevine_node::node::Effect;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::datagram::Datagrams;
use super::endpoint::Endpoint;
use super::inbound::{InboundRequest, serve};
use super::outbound::ConnectionPool;
use super::tunnel::{self, Tunnel};
use crate::metrics::Metrics;

/// The network that a driver is created with.
pub enum Network {
    /// Sockets.
    Real(Endpoint),
    /// No sockets: nothing arrives, and requests fail.
    Closed(Arc<Metrics>),
    /// The channel gets the effects that send something. Whatever arrives enters through `Ports::events`.
    Simulated(mpsc::UnboundedSender<Effect>, Arc<Metrics>),
}

/// The network of a running driver.
pub(super) enum Transport {
    Real(Sockets),
    Closed,
    Simulated(mpsc::UnboundedSender<Effect>),
}

impl Transport {
    /// Waits for a datagram, also through the tunnel. `None` if one was dropped.
    pub(super) async fn receive(&mut self) -> Option<(SocketAddr, Vec<u8>)> {
        let Transport::Real(Sockets { datagrams, tunnel, .. }) = self else { return pending().await };
        tokio::select! {
            received = datagrams.receive() => received,
            received = tunnel.receive() => Some(received),
        }
    }
}

/// The sockets in use. Clones share them.
#[derive(Clone)]
pub(super) struct Sockets {
    pub(super) datagrams: Datagrams,
    pub(super) tunnel: Tunnel,
    pub(super) peers: Arc<ConnectionPool>,
}

impl Sockets {
    /// Starts the stream server, which passes on `requests`, and the tunnel.
    pub(super) fn start(
        Endpoint { datagrams, mut listeners, secrets, metrics }: Endpoint,
        requests: mpsc::Sender<InboundRequest>,
        services: &mut JoinSet<&'static str>,
    ) -> Sockets {
        let [peers, of_tunnel] =
            [(); 2].map(|()| Arc::new(ConnectionPool::new(secrets.clone(), datagrams.binding.source.clone())));
        let (tunnel, to_send) = Tunnel::new();
        services.spawn(tunnel::send_all(to_send, of_tunnel).map(|()| "the gossip tunnel"));
        let (known, arrivals) = (datagrams.known.clone(), tunnel.clone());
        services.spawn(async move {
            let mut next = listeners.recv().await;
            while let Some(listener) = next {
                let (secrets, metrics, known) = (secrets.clone(), metrics.clone(), known.clone());
                next = tokio::select! {
                    () = serve(listener, secrets, metrics, known, requests.clone(), arrivals.clone()) => None,
                    next = listeners.recv() => next,
                };
            }
            "the gossip stream server"
        });
        Sockets { datagrams, tunnel, peers }
    }

    /// Executes an effect that concerns datagrams. Membership has no others.
    pub(super) fn send(&self, effect: Effect) {
        match effect {
            Effect::SendDatagram { to, payload } => self.datagrams.send(to, &payload),
            Effect::SendByStream { to, payload } => self.tunnel.send(to, payload),
            Effect::Multicast => self.datagrams.binding.multicast.notify_one(),
            Effect::Malformed => self.datagrams.metrics.gossip_malformed.inc(),
            _ => {}
        }
    }
}

/// Waits for the future, or for ever if there is none.
pub(super) async fn or_never<F: Future>(future: Option<F>) -> F::Output {
    match future {
        Some(future) => future.await,
        None => pending().await,
    }
}
