//! The sockets of BFD (RFC 5881, RFC 5883).

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use grapevine_configuration::service_address::Neighbour;
use grapevine_io::netlink::source_towards;
use socket2::{Domain, SockFilter, Socket, Type};

use super::socket_options::{HOPS, send_with_highest_ttl};
use super::target::Target;

/// The ports for direct neighbours, and for those behind other routers.
const DIRECT: u16 = 3784;
const DISTANT: u16 = 4784;
/// The ports that packets come from (RFC 5881 §4).
const SOURCES: std::ops::RangeInclusive<u16> = 49_152..=65_535;
/// Where a filter finds the header of the network layer (`SKF_NET_OFF`).
const NETWORK_LAYER: u32 = -0x0010_0000_i32 as u32;
const LENGTH: usize = 64;

/// Receives the packets of all neighbours.
#[derive(Debug, Default)]
pub(super) struct PathReceivers(Vec<UdpSocket>);

fn port(to: &Neighbour) -> u16 {
    if to.is_distant { DISTANT } else { DIRECT }
}

impl PathReceivers {
    /// Opens the socket for this neighbour, unless it is open.
    pub(super) fn open_for(&mut self, neighbour: &Neighbour, target: Target) -> io::Result<()> {
        let any = if target.ip.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
        let own = SocketAddr::new(any, port(neighbour));
        if self.0.iter().any(|socket| socket.local_addr().is_ok_and(|known| known == own)) {
            return Ok(());
        }
        let socket = Socket::new(Domain::for_address(own), Type::DGRAM, None)?;
        if own.is_ipv6() {
            socket.set_only_v6(true)?;
        }
        if !neighbour.is_distant {
            socket.attach_filter(&direct_only(own.is_ipv4()))?;
        }
        socket.set_nonblocking(true)?;
        socket.bind(&own.into())?;
        self.0.push(socket.into());
        Ok(())
    }

    /// The next packet that has arrived.
    pub(super) fn receive(&self) -> Option<(SocketAddr, Vec<u8>)> {
        let mut buffer = [0; LENGTH];
        let (length, from) = self.0.iter().find_map(|socket| socket.recv_from(&mut buffer).ok())?;
        Some((from, buffer[..length].to_vec()))
    }
}

/// A program for the kernel that accepts packets if no router has passed them on.
fn direct_only(is_v4: bool) -> [SockFilter; 4] {
    let hops = NETWORK_LAYER + if is_v4 { 8 } else { 7 };
    [
        SockFilter::new((libc::BPF_LD | libc::BPF_ABS | libc::BPF_B) as u16, 0, 0, hops),
        SockFilter::new((libc::BPF_JMP | libc::BPF_JEQ) as u16, 0, 1, HOPS),
        SockFilter::new(libc::BPF_RET as u16, 0, 0, LENGTH as u32 * 4),
        SockFilter::new(libc::BPF_RET as u16, 0, 0, 0),
    ]
}

/// The source address that the kernel chooses for a router now.
pub(super) fn default_source(target: Target) -> io::Result<IpAddr> {
    source_towards(target.socket(target.ip, DIRECT))
}

/// A socket that sends to this neighbour from the source address. `number` spreads the ports.
pub(super) fn sender(to: &Neighbour, target: Target, source: IpAddr, number: u32) -> io::Result<UdpSocket> {
    let router = target.socket(target.ip, port(to));
    let socket = Socket::new(Domain::for_address(router), Type::DGRAM, None)?;
    send_with_highest_ttl(&socket, target.ip)?;
    let count = SOURCES.len() as u32;
    let ports = (0..count).map(|step| SOURCES.start() + ((number.wrapping_add(step)) % count) as u16);
    let is_taken = |bound: &io::Result<()>| bound.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::AddrInUse);
    let bound = ports.map(|port| socket.bind(&target.socket(source, port).into())).find(|bound| !is_taken(bound));
    bound.ok_or(io::ErrorKind::AddrInUse)??;
    socket.set_nonblocking(true)?;
    socket.connect(&router.into())?;
    Ok(socket.into())
}
