//! The neighbour table: which MAC address each address of the local networks has.

use std::io;
use std::net::{IpAddr, Ipv6Addr};
use std::os::fd::AsFd;
use std::os::unix::net;
use std::time::Duration;

use grapevine_dns::net::HardwareAddress;
use netlink_packet_core::{NetlinkMessage, NetlinkPayload};
use netlink_packet_route::neighbour::{
    NeighbourAddress, NeighbourAttribute, NeighbourFlags, NeighbourMessage, NeighbourState,
};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use netlink_sys::{Socket, SocketAddr};
use tokio::net::UnixDatagram;

use super::socket::Netlink;

/// The kernel's group for changes of the table (`RTNLGRP_NEIGH`).
const NEIGHBOUR_EVENTS: u32 = 3;
/// The kernel counts ages in hundredths of a second (`USER_HZ`).
const TICKS: u64 = 100;

/// The most bytes that the kernel sends at once.
const MAX_EVENT: usize = 32 << 10;

/// An address with its device.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Neighbour {
    /// The address.
    pub address: IpAddr,
    /// The MAC address.
    pub hardware: HardwareAddress,
    /// The time since the kernel last saw it.
    pub age: Duration,
}

impl Neighbour {
    fn read(entry: RouteNetlinkMessage) -> Option<Neighbour> {
        let RouteNetlinkMessage::NewNeighbour(neighbour) = entry else { return None };
        if !is_valid(neighbour.header.state) {
            return None;
        }
        let confirmed = neighbour.attributes.iter().find_map(|attribute| match attribute {
            NeighbourAttribute::CacheInfo(info) => Some(info.confirmed.min(info.updated)),
            _ => None,
        });
        Some(Neighbour {
            address: address_in(&neighbour)?,
            hardware: HardwareAddress::of_device(hardware_in(&neighbour)?)?,
            age: Duration::from_secs(u64::from(confirmed.unwrap_or_default()) / TICKS),
        })
    }
}

/// A change of the table.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum NeighbourChange {
    /// An entry is new or has changed.
    Seen(Neighbour),
    /// The entry of this address was deleted, or its device no longer responds.
    Gone(IpAddr),
}

impl NeighbourChange {
    fn read(entry: RouteNetlinkMessage) -> Option<NeighbourChange> {
        match &entry {
            RouteNetlinkMessage::DelNeighbour(it) => address_in(it).map(NeighbourChange::Gone),
            RouteNetlinkMessage::NewNeighbour(it) if it.header.state == NeighbourState::Failed => {
                address_in(it).map(NeighbourChange::Gone)
            }
            _ => Neighbour::read(entry).map(NeighbourChange::Seen),
        }
    }
}

/// Whether the MAC address of an entry in this state counts.
pub(super) fn is_valid(state: NeighbourState) -> bool {
    let unconfirmed = NeighbourState::Delay | NeighbourState::Probe | NeighbourState::Stale;
    state.intersects(NeighbourState::Reachable | NeighbourState::Permanent | unconfirmed)
}

pub(super) fn address_in(neighbour: &NeighbourMessage) -> Option<IpAddr> {
    neighbour.attributes.iter().find_map(|attribute| match attribute {
        NeighbourAttribute::Destination(NeighbourAddress::Inet(ip)) => Some(IpAddr::from(*ip)),
        NeighbourAttribute::Destination(NeighbourAddress::Inet6(ip)) => Some(IpAddr::from(*ip)),
        _ => None,
    })
}

pub(super) fn hardware_in(neighbour: &NeighbourMessage) -> Option<&[u8]> {
    neighbour.attributes.iter().find_map(|attribute| match attribute {
        NeighbourAttribute::LinkLayerAddress(hardware) => Some(&hardware[..]),
        _ => None,
    })
}

/// The whole table.
pub fn neighbours() -> io::Result<Vec<Neighbour>> {
    let entries = Netlink::open()?.list(RouteNetlinkMessage::GetNeighbour(NeighbourMessage::default()))?;
    Ok(entries.into_iter().filter_map(Neighbour::read).collect())
}

/// The link-local addresses of the routers on an interface. If no neighbour is known to be a router, those of all neighbours.
pub fn routers_on(link: u32) -> io::Result<Vec<Ipv6Addr>> {
    let entries = Netlink::open()?.list(RouteNetlinkMessage::GetNeighbour(NeighbourMessage::default()))?;
    let read = |entry| {
        let RouteNetlinkMessage::NewNeighbour(neighbour) = entry else { return None };
        let IpAddr::V6(address) = address_in(&neighbour)? else { return None };
        let header = neighbour.header;
        let is_here = header.ifindex == link && is_valid(header.state) && address.is_unicast_link_local();
        is_here.then_some((address, header.flags.contains(NeighbourFlags::Router)))
    };
    let found: Vec<(Ipv6Addr, bool)> = entries.into_iter().filter_map(read).collect();
    let has_router = found.iter().any(|(_, is_router)| *is_router);
    Ok(found.into_iter().filter(|(_, is_router)| *is_router == has_router).map(|(address, _)| address).collect())
}

/// The neighbour with this address on the interface with this number.
pub fn neighbour_at(netlink: &mut Netlink, address: IpAddr, link: u32) -> io::Result<Option<Neighbour>> {
    let mut request = NeighbourMessage::default();
    request.header.ifindex = link;
    let (family, destination) = match address {
        IpAddr::V4(ip) => (AddressFamily::Inet, NeighbourAddress::Inet(ip)),
        IpAddr::V6(ip) => (AddressFamily::Inet6, NeighbourAddress::Inet6(ip)),
    };
    request.header.family = family;
    request.attributes.push(NeighbourAttribute::Destination(destination));
    Ok(netlink.find(RouteNetlinkMessage::GetNeighbour(request))?.and_then(Neighbour::read))
}

/// Changes of the table, as the kernel tells them. Its socket receives like one for datagrams, which the runtime knows.
pub struct NeighbourEvents(UnixDatagram);

impl NeighbourEvents {
    /// Must be called on a tokio runtime.
    pub fn listen() -> io::Result<NeighbourEvents> {
        let socket = Socket::new(libc::NETLINK_ROUTE)?;
        socket.bind(&SocketAddr::new(0, 0))?;
        socket.add_membership(NEIGHBOUR_EVENTS)?;
        socket.set_nonblocking(true)?;
        let socket = net::UnixDatagram::from(socket.as_fd().try_clone_to_owned()?);
        UnixDatagram::from_std(socket).map(NeighbourEvents)
    }

    /// The next changes. After an error some were lost: read the whole table again. Can be dropped
    /// without losing anything.
    pub async fn next(&mut self) -> io::Result<Vec<NeighbourChange>> {
        let mut bytes = vec![0; MAX_EVENT];
        loop {
            let length = self.0.recv(&mut bytes).await?;
            let (mut rest, mut found) = (&bytes[..length], Vec::new());
            while !rest.is_empty() {
                let event: NetlinkMessage<RouteNetlinkMessage> =
                    NetlinkMessage::deserialize(rest).map_err(io::Error::other)?;
                let length = (event.header.length as usize).next_multiple_of(4);
                rest = rest.get(length..).unwrap_or_default();
                if let NetlinkPayload::InnerMessage(entry) = event.payload {
                    found.extend(NeighbourChange::read(entry));
                }
            }
            if !found.is_empty() {
                return Ok(found);
            }
        }
    }
}
