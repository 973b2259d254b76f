//! The datagram transport: one UDP socket, sealed payloads, and counters for dropped datagrams.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use grapevine_membership::freshness::MAX_PAYLOAD;
use parking_lot::Mutex;
use rustix::net::{RecvFlags, recvfrom};
use socket2::SockRef;

use super::endpoint::Binding;
use super::known_hosts::KnownHosts;
use super::seal::{MAX_DATAGRAM, OpenError, Opened, Sealer};
use super::secrets::Secrets;
use crate::metrics::Metrics;

/// The gossip socket. Clones share it.
#[derive(Clone)]
pub(super) struct Datagrams {
    pub(super) binding: Arc<Binding>,
    sealer: Arc<Mutex<Sealer>>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) known: Arc<KnownHosts>,
    /// One byte more than a datagram may have, so that longer ones are detected and not cut off.
    buffer: Box<[u8; MAX_DATAGRAM + 1]>,
}

impl Datagrams {
    pub(super) fn new(binding: Arc<Binding>, secrets: Arc<Secrets>, metrics: Arc<Metrics>) -> Datagrams {
        let (sealer, known) = (Arc::new(Mutex::new(Sealer::new(secrets))), Arc::default());
        Datagrams { binding, sealer, metrics, known, buffer: Box::new([0; MAX_DATAGRAM + 1]) }
    }

    /// Sends a payload, or drops it if the socket's buffer is full. Datagrams may get lost anyway.
    pub(super) fn send(&self, to: SocketAddr, payload: &[u8]) {
        if payload.len() > MAX_PAYLOAD {
            tracing::error!(%to, len = payload.len(), "a datagram that is too long was not sent");
            return;
        }
        let datagram = self.sealer.lock().seal(to, payload);
        self.send_sealed(to, &datagram);
    }

    fn send_sealed(&self, to: SocketAddr, datagram: &[u8]) {
        // tokio's `try_send_to` fails until the runtime has once seen the socket as writable, and would lose a node's
        // first announcements.
        let (socket, bound) = &*self.binding.udp();
        if let Err(error) = SockRef::from(socket).send_to(datagram, &reachable_from(bound.is_ipv6(), to).into()) {
            tracing::debug!(%to, %error, "datagram not sent");
        }
    }

    /// Waits for a datagram. Returns its payload and its source address, or `None` if it was dropped. So the caller can
    /// do other work between datagrams, however many of them are worthless. Dropping the future loses nothing.
    pub(super) async fn receive(&mut self) -> Option<(SocketAddr, Vec<u8>)> {
        match self.binding.udp().0.recv_from(&mut self.buffer[..]).await {
            Ok((len, from)) => self.open(len, from),
            Err(error) => {
                // Errors of earlier sends (ICMP) can appear here. The socket continues to work.
                tracing::debug!(%error, "datagram socket");
                None
            }
        }
    }

    /// Like [`Datagrams::receive`] for a datagram that has arrived already. Fails if there is none.
    pub(super) fn try_receive(&mut self) -> std::io::Result<Option<(SocketAddr, Vec<u8>)>> {
        let (len, from) = self.binding.udp().0.try_recv_from(&mut self.buffer[..])?;
        Ok(self.open(len, from))
    }

    /// The same without the runtime, whose threads may all be busy.
    pub(super) fn receive_without_runtime(&mut self) -> std::io::Result<Option<(SocketAddr, Vec<u8>)>> {
        let (len, _, from) = recvfrom(&self.binding.udp().0, &mut self.buffer[..], RecvFlags::DONTWAIT)?;
        let from = from.and_then(|from| SocketAddr::try_from(from).ok());
        Ok(from.and_then(|from| self.open(len, from)))
    }

    /// Opens the datagram in the buffer, or counts the reason why it cannot.
    fn open(&mut self, len: usize, from: SocketAddr) -> Option<(SocketAddr, Vec<u8>)> {
        let from = SocketAddr::new(from.ip().to_canonical(), from.port());
        let opened = self.sealer.lock().open(from, &self.buffer[..len]);
        match opened {
            Ok(Opened::Payload(payload)) => {
                self.metrics.gossip_datagrams.inc();
                self.known.note(from.ip());
                return Some((from, payload));
            }
            Ok(Opened::Introduction(introduction)) => {
                self.metrics.gossip_misaddressed.inc();
                self.send_sealed(from, &introduction);
            }
            Ok(Opened::Again(to, datagram)) => self.send_sealed(to, &datagram),
            Err(OpenError::Replayed) => self.metrics.gossip_replayed.inc(),
            Err(error) => {
                self.metrics.gossip_unauthentic.inc();
                tracing::debug!(%from, %error, "datagram dropped");
            }
        }
        None
    }
}

/// An address in the form that a socket of this family can send to.
pub fn reachable_from(ipv6: bool, to: SocketAddr) -> SocketAddr {
    match to.ip() {
        IpAddr::V4(v4) if ipv6 => SocketAddr::new(v4.to_ipv6_mapped().into(), to.port()),
        _ => to,
    }
}
