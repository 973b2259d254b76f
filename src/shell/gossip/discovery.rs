//! LAN discovery: nodes multicast their gossip addresses, sealed with the cluster key.
//!
//! An announcement only makes its receivers contact the address in it. So a replayed one is harmless, and a flood of them causes a
//! few datagrams a second.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::time::Duration;

use socket2::{Domain, Socket, Type};
use tokio::net::UdpSocket;
use tokio::time::Instant;

use super::seal::{MAX_DATAGRAM, Sealer};
use crate::codec;
use crate::netlink::interfaces;

/// The port, and the groups: one with local scope (RFC 2365), and a transient link-local one (RFC 4291 §2.7).
const PORT: u16 = 7945;
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 79, 45);
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff12, 0, 0, 0, 0, 0, 0, 0x7945);

/// An address is reported once in this time.
const REPEAT_TIME: Duration = Duration::from_millis(500);
/// The most addresses in that time.
const MAX_HEARD: usize = 256;

/// This node's membership in the multicast group of one interface.
pub(super) struct Discovery {
    socket: UdpSocket,
    group: SocketAddr,
    heard: BTreeSet<SocketAddr>,
    heard_since: Instant,
}

/// The number of the interface with an address. It changes when the interface is created again.
pub(super) fn link_with(own: IpAddr) -> Option<u32> {
    let has_it = |networks: &[ipnet::IpNet]| {
        networks.iter().any(|it| it.addr() == own || own.is_loopback() && it.contains(&own))
    };
    Some(interfaces().ok()?.into_iter().find(|link| has_it(&link.networks))?.index)
}

impl Discovery {
    /// Joins the group of this address's family on its interface. Several nodes on one machine can do that.
    pub(super) fn open(own: IpAddr, link: u32) -> io::Result<Discovery> {
        let group =
            if own.is_ipv4() { (GROUP_V4, PORT).into() } else { SocketAddrV6::new(GROUP_V6, PORT, 0, link).into() };
        let socket = Socket::new(Domain::for_address(group), Type::DGRAM, None)?;
        socket.set_reuse_address(true)?;
        socket.set_nonblocking(true)?;
        socket.bind(&group.into())?;
        match own {
            IpAddr::V4(own) => socket.join_multicast_v4(&GROUP_V4, &own).and(socket.set_multicast_if_v4(&own))?,
            IpAddr::V6(_) => socket.join_multicast_v6(&GROUP_V6, link).and(socket.set_multicast_if_v6(link))?,
        }
        Ok(Discovery {
            socket: UdpSocket::from_std(socket.into())?,
            group,
            heard: BTreeSet::new(),
            heard_since: Instant::now(),
        })
    }

    /// Announces this node's gossip address.
    pub(super) async fn announce(&self, sealer: &mut Sealer, address: SocketAddr) -> io::Result<()> {
        self.socket.send_to(&sealer.seal_announcement(&codec::encode(&address)), self.group).await.map(drop)
    }

    /// Waits for a datagram. Returns the gossip address in it, unless it is not authentic or a repetition.
    pub(super) async fn receive(&mut self, sealer: &Sealer) -> Option<SocketAddr> {
        let mut buffer = [0; MAX_DATAGRAM];
        let length = self.socket.recv(&mut buffer).await.ok()?;
        let (address, _) = codec::decode_datagram_prefix(&sealer.open_announcement(&buffer[..length])?).ok()?;
        if self.heard_since.elapsed() >= REPEAT_TIME {
            (self.heard, self.heard_since) = (BTreeSet::new(), Instant::now());
        }
        (self.heard.len() < MAX_HEARD && self.heard.insert(address)).then_some(address)
    }
}
