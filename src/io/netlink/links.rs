//! The machine's interfaces, and what the kernel knows about other machines in their networks.

use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::Duration;

use ipnet::IpNet;
use netlink_packet_route::address::{AddressAttribute, AddressHeaderFlags, AddressMessage};
use netlink_packet_route::link::{LinkAttribute, LinkFlags, LinkMessage};
use netlink_packet_route::neighbour::{NeighbourMessage, NeighbourState};
use netlink_packet_route::route::{RouteAddress, RouteAttribute, RouteMessage};
use netlink_packet_route::{AddressFamily, RouteNetlinkMessage};
use tokio::time::Instant;

use super::neighbours::{address_in, hardware_in, is_valid};
use super::socket::Netlink;

/// How long a machine may take to answer for an address. In a local network it takes milliseconds.
const NEIGHBOUR_TIME: Duration = Duration::from_millis(1200);
const LOOK_EVERY: Duration = Duration::from_millis(50);
/// The discard port (RFC 863). Only the request for the machine's MAC address matters.
const DISCARD: u16 = 9;

/// The names of the interfaces of containers and virtual machines begin like this.
const OF_CONTAINERS: [&str; 11] =
    ["cali", "cilium", "cni", "docker", "flannel", "incusbr", "kube-", "lx", "podman", "veth", "virbr"];

/// The number of the loopback interface, which the kernel makes first.
pub const LOOPBACK: u32 = 1;

/// An interface in a network.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Link {
    /// Its number.
    pub index: u32,
    /// Its name.
    pub name: String,
    /// Its MAC address.
    pub hardware: Vec<u8>,
    /// Its own addresses with their networks.
    pub networks: Vec<IpNet>,
    /// Those of its IPv6 addresses that are temporary, deprecated or still tentative.
    pub transient: Vec<IpAddr>,
    /// Whether the interface has a carrier.
    pub has_carrier: bool,
}

impl Link {
    /// Whether the address belongs to a network of this interface.
    pub fn reaches(&self, address: IpAddr) -> bool {
        self.networks.iter().any(|network| network.contains(&address))
    }

    /// Its addresses that last and reach beyond the link. Those without a network come last, because virtual IPs are of that kind.
    pub fn lasting(&self) -> impl Iterator<Item = IpAddr> {
        let mut networks = self.networks.clone();
        networks.sort_by_key(|network| network.prefix_len() == network.max_prefix_len());
        let stays_on_link = |ip: IpAddr| is_link_local(ip) || matches!(ip, IpAddr::V4(ip) if ip.is_link_local());
        networks.into_iter().map(|it| it.addr()).filter(move |ip| !stays_on_link(*ip) && !self.transient.contains(ip))
    }

    /// Whether the interface, judging by its name, leads only to local containers or virtual machines.
    pub fn is_of_containers(&self) -> bool {
        let is_dockers = self.name.strip_prefix("br-").is_some_and(|id| id.bytes().all(|it| it.is_ascii_hexdigit()));
        is_dockers || OF_CONTAINERS.iter().any(|prefix| self.name.starts_with(prefix))
    }
}

/// The interfaces that are up, without the loopback interface. Addresses without a network do not count: service addresses
/// are of that kind.
pub fn links() -> io::Result<Vec<Link>> {
    let mut links = interfaces()?;
    links.iter_mut().for_each(|link| link.networks.retain(|network| network.prefix_len() < network.max_prefix_len()));
    links.retain(|link| link.index != LOOPBACK && !link.networks.is_empty());
    Ok(links)
}

/// All interfaces that are up, with all their addresses.
pub fn interfaces() -> io::Result<Vec<Link>> {
    let mut netlink = Netlink::open()?;
    let mut links = Vec::new();
    for entry in netlink.list(RouteNetlinkMessage::GetLink(LinkMessage::default()))? {
        let RouteNetlinkMessage::NewLink(link) = entry else { continue };
        if !link.header.flags.contains(LinkFlags::Up) {
            continue;
        }
        let has_carrier = link.header.flags.contains(LinkFlags::LowerUp);
        let mut found = Link { index: link.header.index, has_carrier, ..Link::default() };
        for attribute in link.attributes {
            match attribute {
                LinkAttribute::IfName(name) => found.name = name,
                LinkAttribute::Address(address) => found.hardware = address,
                _ => {}
            }
        }
        links.push(found);
    }
    for entry in netlink.list(RouteNetlinkMessage::GetAddress(AddressMessage::default()))? {
        let RouteNetlinkMessage::NewAddress(address) = entry else { continue };
        let Some(link) = links.iter_mut().find(|link| link.index == address.header.index) else { continue };
        let local = address.attributes.iter().find_map(|attribute| match attribute {
            AddressAttribute::Local(ip) => Some(*ip),
            _ => None,
        });
        let other = address.attributes.iter().find_map(|attribute| match attribute {
            AddressAttribute::Address(ip) => Some(*ip),
            _ => None,
        });
        // On a point-to-point link, only the first one is this machine's.
        let network = local.or(other).and_then(|ip| IpNet::new(ip, address.header.prefix_len).ok());
        link.networks.extend(network);
        // For IPv6, the flag of secondary addresses means temporary.
        let transient = AddressHeaderFlags::Secondary | AddressHeaderFlags::Deprecated | AddressHeaderFlags::Tentative;
        link.transient.extend(other.filter(|ip| ip.is_ipv6() && address.header.flags.intersects(transient)));
    }
    Ok(links)
}

/// The MAC addresses of all interfaces but this one, also those that they had before they became part of another one.
pub fn hardware_beside(index: u32) -> io::Result<Vec<Vec<u8>>> {
    let entries = Netlink::open()?.list(RouteNetlinkMessage::GetLink(LinkMessage::default()))?;
    let attributes = entries.into_iter().flat_map(|entry| match entry {
        RouteNetlinkMessage::NewLink(link) if link.header.index != index => link.attributes,
        _ => Vec::new(),
    });
    let hardware = attributes.filter_map(|attribute| match attribute {
        LinkAttribute::Address(hardware) | LinkAttribute::PermHwaddr(hardware) => Some(hardware),
        _ => None,
    });
    Ok(hardware.collect())
}

/// The gateways of the machine's routes.
pub fn gateways() -> io::Result<Vec<IpAddr>> {
    let mut found = Vec::new();
    for family in [AddressFamily::Inet, AddressFamily::Inet6] {
        let mut request = RouteMessage::default();
        request.header.address_family = family;
        for entry in Netlink::open()?.list(RouteNetlinkMessage::GetRoute(request))? {
            let RouteNetlinkMessage::NewRoute(route) = entry else { continue };
            found.extend(route.attributes.into_iter().filter_map(|attribute| match attribute {
                RouteAttribute::Gateway(RouteAddress::Inet(ip)) => Some(IpAddr::from(ip)),
                RouteAttribute::Gateway(RouteAddress::Inet6(ip)) => Some(ip.into()),
                _ => None,
            }));
        }
    }
    Ok(found)
}

/// The kernel's route to an address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Egress {
    /// The number of its interface.
    pub link: u32,
    /// Whether the route has a gateway.
    pub has_gateway: bool,
}

/// The route to an address, if there is one.
pub fn route_to(address: IpAddr) -> Option<Egress> {
    let mut request = RouteMessage::default();
    request.header.address_family = if address.is_ipv4() { AddressFamily::Inet } else { AddressFamily::Inet6 };
    request.header.destination_prefix_length = IpNet::from(address).prefix_len();
    request.attributes.push(RouteAttribute::Destination(address.into()));
    let found = Netlink::open().ok()?.find(RouteNetlinkMessage::GetRoute(request)).ok()??;
    let RouteNetlinkMessage::NewRoute(route) = found else { return None };
    let link =
        route.attributes.iter().find_map(|it| if let RouteAttribute::Oif(link) = it { Some(*link) } else { None })?;
    let has_gateway =
        route.attributes.iter().any(|it| matches!(it, RouteAttribute::Gateway(_) | RouteAttribute::Via(_)));
    Some(Egress { link, has_gateway })
}

/// Whether an address may be on this machine or on one of its links: no gateway leads to it.
pub fn is_local(address: IpAddr) -> bool {
    route_to(address).is_none_or(|egress| !egress.has_gateway)
}

/// Whether an address is a link-local IPv6 address, which has a meaning only with its interface.
pub fn is_link_local(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V6(ip) if ip.is_unicast_link_local())
}

/// The source address that the kernel uses for a destination. Connecting a UDP socket sends nothing.
pub fn source_towards(target: SocketAddr) -> io::Result<IpAddr> {
    let socket = UdpSocket::bind(if target.is_ipv6() { "[::]:0" } else { "0.0.0.0:0" })?;
    socket.connect(target)?;
    Ok(socket.local_addr()?.ip())
}

/// Makes the kernel ask for the MAC address of a machine in a local network: it needs it to send something there. The
/// datagram is dropped at the other end.
pub fn ask_for(address: IpAddr) -> io::Result<()> {
    let socket = UdpSocket::bind(if address.is_ipv6() { "[::]:0" } else { "0.0.0.0:0" })?;
    socket.send_to(&[], (address, DISCARD)).map(drop)
}

/// The MAC address of the machine that has this address in a local network. Blocks for a second if none has it.
pub fn machine_with(address: IpAddr) -> io::Result<Option<String>> {
    let end = Instant::now() + NEIGHBOUR_TIME;
    if ask_for(address).is_err() {
        return Ok(None);
    }
    let mut netlink = Netlink::open()?;
    while Instant::now() < end {
        for entry in netlink.list(RouteNetlinkMessage::GetNeighbour(NeighbourMessage::default()))? {
            let RouteNetlinkMessage::NewNeighbour(neighbour) = entry else { continue };
            let is_known = is_valid(neighbour.header.state);
            let is_asked = address_in(&neighbour) == Some(address);
            if let Some(hardware) = hardware_in(&neighbour).filter(|_| is_known && is_asked) {
                return Ok(Some(text_of(hardware)));
            }
            if is_asked && neighbour.header.state == NeighbourState::Failed {
                return Ok(None);
            }
        }
        std::thread::sleep(LOOK_EVERY);
    }
    Ok(None)
}

/// `00:00:5e:00:53:01`.
pub fn text_of(hardware: &[u8]) -> String {
    hardware.iter().map(|byte| format!("{byte:02x}")).collect::<Vec<_>>().join(":")
}
