//! LAN discovery: nodes multicast their gossip addresses, sealed with the cluster key.
//!
//! An announcement only makes its receivers contact the address in it. So a replayed one is harmless, and a flood of them causes a
//! few datagrams a second.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6};
use std::time::Duration;

use futures_util::future::select_all;
use grapevine_dns::codec;
use socket2::{Domain, Socket, Type};
use tokio::net::UdpSocket;
use tokio::time::Instant;

use super::seal::{MAX_DATAGRAM, Sealer};
use crate::netlink::interfaces;

/// The port, and the groups: one with local scope (RFC 2365), and a transient link-local one (RFC 4291 §2.7).
const PORT: u16 = 7945;
const GROUP_V4: Ipv4Addr = Ipv4Addr::new(239, 255, 79, 45);
const GROUP_V6: Ipv6Addr = Ipv6Addr::new(0xff12, 0, 0, 0, 0, 0, 0, 0x7945);

/// An address is reported once in this time.
const REPEAT_TIME: Duration = Duration::from_millis(500);
/// The most addresses in that time.
const MAX_HEARD: usize = 256;

/// This node's membership in the multicast groups of one interface.
pub(super) struct Discovery {
    /// The group of the gossip address's family comes first.
    groups: Vec<(UdpSocket, SocketAddr)>,
    heard: BTreeSet<SocketAddr>,
    heard_since: Instant,
}

/// The place of a node in its LAN.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct LanPlace {
    /// The gossip address.
    pub(super) own: IpAddr,
    /// The number of its interface. It changes when the interface is created again.
    pub(super) link: u32,
    /// An address of that interface in the other family.
    other: Option<IpAddr>,
}

impl LanPlace {
    /// `None` if no interface has the address.
    pub(super) fn of(own: IpAddr) -> Option<LanPlace> {
        let has_it = |networks: &[ipnet::IpNet]| {
            networks.iter().any(|it| it.addr() == own || own.is_loopback() && it.contains(&own))
        };
        let link = interfaces().ok()?.into_iter().find(|link| has_it(&link.networks))?;
        let other = link.lasting().find(|ip| ip.is_ipv4() != own.is_ipv4() && !ip.is_loopback());
        Some(LanPlace { own, link: link.index, other })
    }
}

/// Joins the group of an address's family on its interface. Several nodes on one machine can do that.
fn join(own: IpAddr, link: u32) -> io::Result<(UdpSocket, SocketAddr)> {
    let group = if own.is_ipv4() { (GROUP_V4, PORT).into() } else { SocketAddrV6::new(GROUP_V6, PORT, 0, link).into() };
    let socket = Socket::new(Domain::for_address(group), Type::DGRAM, None)?;
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    socket.bind(&group.into())?;
    match own {
        IpAddr::V4(own) => socket.join_multicast_v4(&GROUP_V4, &own).and(socket.set_multicast_if_v4(&own))?,
        IpAddr::V6(_) => socket.join_multicast_v6(&GROUP_V6, link).and(socket.set_multicast_if_v6(link))?,
    }
    Ok((UdpSocket::from_std(socket.into())?, group))
}

impl Discovery {
    /// Joins the groups of the interface's families. Only errors in the family of the gossip address count.
    pub(super) fn open(LanPlace { own, link, other }: LanPlace) -> io::Result<Discovery> {
        let groups = [join(own, link)?].into_iter().chain(other.and_then(|ip| join(ip, link).ok())).collect();
        Ok(Discovery { groups, heard: BTreeSet::new(), heard_since: Instant::now() })
    }

    /// Announces this node's gossip address.
    pub(super) async fn announce(&self, sealer: &mut Sealer, address: SocketAddr) -> io::Result<()> {
        let (announcement, mut first) = (sealer.seal_announcement(&codec::encode(&address)), None);
        for (socket, group) in &self.groups {
            let sent = socket.send_to(&announcement, *group).await;
            first.get_or_insert(sent.map(drop));
        }
        first.unwrap_or(Ok(()))
    }

    /// Waits for a datagram. Returns the gossip address in it, unless it is not authentic or a repetition.
    pub(super) async fn receive(&mut self, sealer: &Sealer) -> Option<SocketAddr> {
        let receive = async |socket: &UdpSocket| {
            let mut buffer = vec![0; MAX_DATAGRAM];
            let length = socket.recv(&mut buffer).await.ok()?;
            buffer.truncate(length);
            Some(buffer)
        };
        let receiving = Vec::from_iter(self.groups.iter().map(|(socket, _)| Box::pin(receive(socket))));
        let datagram = select_all(receiving).await.0?;
        let (address, _) = codec::decode_datagram_prefix(&sealer.open_announcement(&datagram)?).ok()?;
        if self.heard_since.elapsed() >= REPEAT_TIME {
            (self.heard, self.heard_since) = (BTreeSet::new(), Instant::now());
        }
        (self.heard.len() < MAX_HEARD && self.heard.insert(address)).then_some(address)
    }
}
