//! Tells the machines of a network which MAC address has an address now: a gratuitous ARP message (RFC 5227), or an
//! unsolicited neighbour advertisement (RFC 4861 §7.2.6). Asks whether another machine has it too.
#![expect(unsafe_code, reason = "addresses of packet(7) have no safe wrapper")]

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddrV6};

use grapevine_io::netlink::Link;
use ipnet::IpNet;
use socket2::{Domain, Protocol, SockAddr, SockAddrStorage, Socket, Type};

/// ARP over Ethernet for IPv4, with the lengths of both addresses.
const ARP: [u8; 6] = [0, 1, 8, 0, 6, 4];
const EVERYBODY: [u8; 6] = [0xff; 6];
/// All nodes on the link (RFC 4291 §2.7.1).
const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
const ALL_ROUTERS: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 2);
/// FRR learns the address of an unnumbered peer from this. With a lifetime of 0 it offers no route (RFC 4861 §4.2).
const ROUTER_ADVERTISEMENT: [u8; 16] = [134, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
const ECHO_REQUEST: [u8; 8] = [128, 0, 0, 0, 0, 0, 0, 0];
/// A neighbour advertisement with the flag that replaces what others know.
const ADVERTISEMENT: [u8; 8] = [136, 0, 0, 0, 0x20, 0, 0, 0];
const SOLICITATION: [u8; 8] = [135, 0, 0, 0, 0, 0, 0, 0];
/// The options with the sender's MAC address, in units of eight bytes.
const SOURCE_HARDWARE: [u8; 2] = [1, 1];
const TARGET_HARDWARE: [u8; 2] = [2, 1];
/// The option with a text. Receivers ignore those that they do not know; this one is for experiments (RFC 4727 §5.1.3).
pub(super) const TEXT_OPTION: u8 = 253;

/// Announces that this interface has the address. Only other nodes read the text that may follow.
pub(super) fn announce(address: IpAddr, link: &Link, text: &str) -> io::Result<()> {
    let Some(hardware) = link.hardware.first_chunk::<6>() else { return Ok(()) };
    match address {
        IpAddr::V4(address) => {
            let own = (hardware, address);
            // Some systems learn from requests only, others from replies.
            send_arp(link.index, &[arp(1, own, (&[0; 6], address), text), arp(2, own, own, text)])
        }
        IpAddr::V6(address) => {
            let mut message = [&ADVERTISEMENT[..], &address.octets(), &TARGET_HARDWARE, hardware].concat();
            if !text.is_empty() {
                let units = (2 + text.len()).div_ceil(8);
                message.extend([TEXT_OPTION, units as u8]);
                message.extend(text.bytes().chain(std::iter::repeat(0)).take(8 * units - 2));
            }
            send_v6(link.index, address, ALL_NODES, &message)
        }
    }
}

/// Asks which machine has the address. This one does not answer itself.
pub(super) fn probe(address: IpAddr, link: &Link) -> io::Result<()> {
    let Some(hardware) = link.hardware.first_chunk::<6>() else { return Ok(()) };
    match address {
        // Without a sender's address, no machine learns anything from it (RFC 5227 §2.1.1).
        IpAddr::V4(address) => {
            send_arp(link.index, &[arp(1, (hardware, Ipv4Addr::UNSPECIFIED), (&[0; 6], address), "")])
        }
        IpAddr::V6(address) => {
            let own = link.networks.iter().find_map(|network| match network {
                IpNet::V6(own) if own.contains(&address) => Some(own.addr()),
                _ => None,
            });
            let Some(own) = own else { return Ok(()) };
            let [.., a, b, c] = address.octets();
            // The group of all nodes whose addresses end like this one (RFC 4291 §2.7.1).
            let group = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 1, 0xff00 | u16::from(a), u16::from_be_bytes([b, c]));
            let message = [&SOLICITATION[..], &address.octets(), &SOURCE_HARDWARE, hardware].concat();
            send_v6(link.index, own, group, &message)
        }
    }
}

/// Makes this node and the router of an unnumbered link known to each other.
pub(super) fn greet_router(link: &Link) -> io::Result<()> {
    let own = link.networks.iter().find_map(|network| match network {
        IpNet::V6(own) => Some(own.addr()).filter(Ipv6Addr::is_unicast_link_local),
        IpNet::V4(_) => None,
    });
    let Some(own) = own else { return Ok(()) };
    let hardware = link.hardware.first_chunk::<6>().map(|hardware| [&SOURCE_HARDWARE[..], hardware].concat());
    send_v6(link.index, own, ALL_NODES, &[&ROUTER_ADVERTISEMENT[..], &hardware.unwrap_or_default()].concat())?;
    // The reply puts the router into the neighbour table.
    send_v6(link.index, own, ALL_ROUTERS, &ECHO_REQUEST)
}

type ArpSide<'a> = (&'a [u8; 6], Ipv4Addr);

fn arp(operation: u8, sender: ArpSide<'_>, target: ArpSide<'_>, text: &str) -> Vec<u8> {
    let side = |(hardware, address): ArpSide<'_>| [&hardware[..], &address.octets()].concat();
    [&ARP[..], &[0, operation], &side(sender), &side(target), text.as_bytes()].concat()
}

fn send_arp(link: u32, messages: &[Vec<u8>]) -> io::Result<()> {
    let socket = Socket::new(Domain::PACKET, Type::DGRAM, None)?;
    messages.iter().try_for_each(|message| socket.send_to(message, &everybody_on(link, libc::ETH_P_ARP)).map(drop))
}

/// The broadcast address of an interface for packets of a protocol.
pub(super) fn everybody_on(link: u32, protocol: libc::c_int) -> SockAddr {
    let mut storage = SockAddrStorage::zeroed();
    // SAFETY: `sockaddr_ll` fits into the storage, and all bytes are valid for it.
    let address = unsafe { storage.view_as::<libc::sockaddr_ll>() };
    address.sll_family = libc::AF_PACKET as u16;
    address.sll_protocol = (protocol as u16).to_be();
    address.sll_ifindex = link as i32;
    address.sll_halen = EVERYBODY.len() as u8;
    address.sll_addr[..EVERYBODY.len()].copy_from_slice(&EVERYBODY);
    // SAFETY: the storage has an address of this family and length.
    unsafe { SockAddr::new(storage, size_of::<libc::sockaddr_ll>() as libc::socklen_t) }
}

fn send_v6(link: u32, from: Ipv6Addr, to: Ipv6Addr, message: &[u8]) -> io::Result<()> {
    // The kernel adds the checksum (RFC 3542 §3.1).
    let socket = Socket::new(Domain::IPV6, Type::RAW, Some(Protocol::ICMPV6))?;
    socket.set_multicast_hops_v6(255)?;
    socket.set_multicast_if_v6(link)?;
    socket.set_multicast_loop_v6(false)?;
    socket.bind(&SocketAddrV6::new(from, 0, 0, link).into())?;
    socket.send_to(message, &SocketAddrV6::new(to, 0, 0, link).into()).map(drop)
}
