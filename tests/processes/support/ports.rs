//! Ports for the servers of tests. The suites `differential` and `serve` use this file too.

use std::net::{SocketAddr, TcpListener, UdpSocket};
use std::sync::atomic::{AtomicU16, Ordering};

/// The range of free ports. It is below the ephemeral ports, so that no client takes one before it is used or while its node is
/// restarted. `dig` could even take the port of a running server, because both set `SO_REUSEPORT`, and receive its own query.
const PORTS: std::ops::Range<u16> = 10_000..32_000;

/// A loopback address that is free for UDP and TCP, and that no other call has returned.
pub(crate) fn free_address() -> SocketAddr {
    free_sockets().0
}

/// The same with its sockets. Resolvers in other tests send from random ports, so an address that was free can be taken later.
pub(crate) fn free_sockets() -> (SocketAddr, UdpSocket, TcpListener) {
    static NEXT: AtomicU16 = AtomicU16::new(0);
    // Test processes that run at the same time begin at different ports.
    let offset = std::process::id() as u16 % 300 * 64;
    loop {
        let at = NEXT.fetch_add(1, Ordering::Relaxed).wrapping_add(offset) % (PORTS.end - PORTS.start);
        let address = SocketAddr::from(([127, 0, 0, 1], PORTS.start + at));
        if let (Ok(udp), Ok(tcp)) = (UdpSocket::bind(address), TcpListener::bind(address)) {
            return (address, udp, tcp);
        }
    }
}
