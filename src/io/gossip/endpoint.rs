//! The network endpoint of a node: datagrams and streams on one address and port.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use arc_swap::{ArcSwap, ArcSwapOption};
use tokio::net::{TcpListener, UdpSocket};
use tokio::sync::{Notify, mpsc};

use super::datagram::Datagrams;
use super::secrets::Secrets;
use crate::late_address;
use crate::metrics::Metrics;

/// How often to look for a port that is free for both UDP and TCP, if any port will do.
const PORT_ATTEMPTS: usize = 16;

/// The reason why a gossip address cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("gossip address {addr} ({protocol}) cannot be used: {error}{}", hint(error))]
pub struct EndpointError {
    /// The address.
    pub addr: SocketAddr,
    /// UDP or TCP.
    pub protocol: &'static str,
    /// The error of the system.
    pub error: std::io::Error,
}

fn hint(error: &std::io::Error) -> &'static str {
    match error.kind() {
        std::io::ErrorKind::AddrInUse => "; another process uses it, perhaps another node: choose another port",
        std::io::ErrorKind::PermissionDenied => "; ports below 1024 need a privilege",
        _ => "",
    }
}

/// Bound sockets that have not sent or answered anything yet.
pub struct Endpoint {
    pub(super) datagrams: Datagrams,
    /// The first listener, and one after each change of the address.
    pub(super) listeners: mpsc::UnboundedReceiver<TcpListener>,
    pub(super) secrets: Arc<Secrets>,
    pub(super) metrics: Arc<Metrics>,
}

/// The present sockets of gossip. They are replaced when the machine's address changes.
pub(super) struct Binding {
    udp: ArcSwap<(UdpSocket, SocketAddr)>,
    listeners: mpsc::UnboundedSender<TcpListener>,
    /// The address from which connections leave, unless the system chooses it.
    pub(super) source: Arc<ArcSwapOption<IpAddr>>,
    /// Notified when the node wants to announce itself to its LAN.
    pub(super) multicast: Notify,
}

impl Endpoint {
    /// Binds UDP and TCP on one address. Port 0 selects any port that is free for both.
    pub async fn bind(
        addr: SocketAddr,
        secrets: Arc<Secrets>,
        metrics: Arc<Metrics>,
    ) -> Result<Endpoint, EndpointError> {
        let attempts = if addr.port() == 0 { PORT_ATTEMPTS } else { 1 };
        let (listener, udp) = (1..attempts).fold(open(addr), |opened, _| opened.or_else(|_| open(addr)))?;
        let (sender, listeners) = mpsc::unbounded_channel();
        let _ = sender.send(listener);
        let binding = Binding {
            udp: ArcSwap::from_pointee(udp),
            listeners: sender,
            source: Arc::default(),
            multicast: Notify::new(),
        };
        let datagrams = Datagrams::new(Arc::new(binding), secrets.clone(), metrics.clone());
        Ok(Endpoint { datagrams, listeners, secrets, metrics })
    }

    /// The address that was bound, with its port.
    pub fn local_addr(&self) -> SocketAddr {
        self.datagrams.binding.address()
    }
}

impl Binding {
    /// The UDP socket with its address.
    pub(super) fn udp(&self) -> Arc<(UdpSocket, SocketAddr)> {
        self.udp.load_full()
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.udp.load().1
    }

    /// Replaces the sockets by those at another address, unless they cover it.
    pub(super) fn move_to(&self, ip: IpAddr) -> Result<(), EndpointError> {
        let bound = self.address();
        if bound.ip() != ip && !bound.ip().is_unspecified() {
            let (listener, udp) = open(SocketAddr::new(ip, bound.port()))?;
            self.udp.store(Arc::new(udp));
            // Without a receiver, the node is stopping.
            let _ = self.listeners.send(listener);
        }
        Ok(())
    }
}

fn open(addr: SocketAddr) -> Result<(TcpListener, (UdpSocket, SocketAddr)), EndpointError> {
    let tcp = |error| EndpointError { addr, protocol: "TCP", error };
    let listener = late_address::listen_tcp(addr).and_then(TcpListener::from_std).map_err(tcp)?;
    let addr = listener.local_addr().map_err(tcp)?;
    let socket = late_address::open_udp(addr).and_then(UdpSocket::from_std);
    Ok((listener, (socket.map_err(|error| EndpointError { addr, protocol: "UDP", error })?, addr)))
}
