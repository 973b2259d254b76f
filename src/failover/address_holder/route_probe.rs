//! Sends DNS queries to an anycast address through a router, and sees where they arrive.
//!
//! The address is also on this machine. So the socket is bound to the router's interface, and a packet socket reads the results:
//! the kernel drops IPv4 packets from the network that have a local source address.

use std::collections::BTreeMap;
use std::io::{self, Read};
use std::net::{IpAddr, SocketAddr};
use std::num::NonZeroU32;
use std::time::Duration;

use grapevine_io::host::random;
use grapevine_io::netlink::LOOPBACK;
use socket2::{Domain, SockFilter, Socket, Type};
use tokio::time::Instant;

use super::announce::everybody_on;
use super::orders::RouteProbe;
use crate::bgp::Reached;

/// The query after its id: `id.server CH TXT` (RFC 4892), which every node answers by itself.
const QUERY: &[u8] = b"\0\0\0\x01\0\0\0\0\0\0\x02id\x06server\0\0\x10\0\x03";
/// The sockets are closed after this time without a probe, because their filters run for every packet.
const KEEP: Duration = Duration::from_secs(3);
/// The most packets that are read at once.
const MAX_PACKETS: usize = 256;
/// The bytes of a packet that are read: an IPv6 header, and the start of the DNS message.
const LENGTH: usize = 64;
/// Where a filter finds the number of the interface (`SKF_AD_OFF + SKF_AD_IFINDEX`).
const INTERFACE: u32 = (-0x1000_i32 + 8) as u32;

/// The sockets for the present source address and interface of each address family.
#[derive(Default)]
pub(super) struct RouteProbes([Option<Sockets>; 2]);

struct Sockets {
    path: (IpAddr, u32),
    id: u16,
    sender: Socket,
    receiver: Socket,
    used: Instant,
}

impl RouteProbes {
    /// Returns the results of earlier probes, and sends these. A probe that cannot be sent has no result.
    pub(super) fn exchange(&mut self, probes: &[RouteProbe]) -> Vec<(IpAddr, Reached)> {
        let results = self.0.iter().flatten().flat_map(Sockets::read).collect();
        self.0.iter_mut().for_each(|slot| drop(slot.take_if(|sockets| sockets.used.elapsed() > KEEP)));
        for probe in probes {
            let (path, slot) = ((probe.source, probe.link), &mut self.0[usize::from(probe.source.is_ipv6())]);
            if slot.as_ref().is_none_or(|sockets| sockets.path != path) {
                *slot = Sockets::open(path).ok();
            }
            if let Some(sockets) = slot {
                sockets.used = Instant::now();
                let _ = sockets.sender.send_to(&[&sockets.id.to_be_bytes(), QUERY].concat(), &probe.to.into());
            }
        }
        results
    }
}

impl Sockets {
    fn open((source, link): (IpAddr, u32)) -> io::Result<Sockets> {
        let (own, id) = (SocketAddr::new(source, 0), random::<u16>());
        let sender = Socket::new(Domain::for_address(own), Type::DGRAM, None)?;
        match source {
            IpAddr::V4(_) => sender.bind_device_by_index_v4(NonZeroU32::new(link))?,
            IpAddr::V6(_) => sender.bind_device_by_index_v6(NonZeroU32::new(link))?,
        }
        sender.bind(&own.into())?;
        sender.set_nonblocking(true)?;
        // Without a protocol, nothing arrives before the filter is there.
        let receiver = Socket::new(Domain::PACKET, Type::DGRAM, None)?;
        receiver.attach_filter(&filter(source.is_ipv4(), id))?;
        receiver.set_nonblocking(true)?;
        receiver.bind(&everybody_on(0, if source.is_ipv4() { libc::ETH_P_IP } else { libc::ETH_P_IPV6 }))?;
        Ok(Sockets { path: (source, link), id, sender, receiver, used: Instant::now() })
    }

    fn read(&self) -> Vec<(IpAddr, Reached)> {
        let mut results = BTreeMap::<IpAddr, Reached>::new();
        for _ in 0..MAX_PACKETS {
            let mut packet = [0; LENGTH];
            if (&self.receiver).read(&mut packet).is_err() {
                break;
            }
            let (address, reached) = result_of(&packet, self.path.0.is_ipv4());
            // Behind a NAT, this node's own answer to a returned probe comes through the router too.
            results.entry(address).and_modify(|known| *known = reached.min(*known)).or_insert(reached);
        }
        results.into_iter().collect()
    }
}

/// The offset of the DNS message in a packet without IP options.
fn message_at(is_v4: bool) -> usize {
    if is_v4 { 28 } else { 48 }
}

fn result_of(packet: &[u8; LENGTH], is_v4: bool) -> (IpAddr, Reached) {
    let is_answer = packet[message_at(is_v4) + 2] & 0x80 != 0;
    let address = match (is_v4, is_answer) {
        (true, true) => IpAddr::from(std::array::from_fn::<u8, 4, _>(|at| packet[12 + at])),
        (true, false) => IpAddr::from(std::array::from_fn::<u8, 4, _>(|at| packet[16 + at])),
        (false, true) => IpAddr::from(std::array::from_fn::<u8, 16, _>(|at| packet[8 + at])),
        (false, false) => IpAddr::from(std::array::from_fn::<u8, 16, _>(|at| packet[24 + at])),
    };
    (address, if is_answer { Reached::Elsewhere } else { Reached::Here })
}

/// Accepts UDP packets from the network with the id and the name of the probes.
fn filter(is_v4: bool, id: u16) -> Vec<SockFilter> {
    let load = |size: u32, at: u32| SockFilter::new((libc::BPF_LD | libc::BPF_ABS | size) as u16, 0, 0, at);
    let skip_if = |value, is_equal: bool| {
        SockFilter::new((libc::BPF_JMP | libc::BPF_JEQ) as u16, is_equal.into(), (!is_equal).into(), value)
    };
    let end = |length| SockFilter::new(libc::BPF_RET as u16, 0, 0, length);
    let message = message_at(is_v4) as u32;
    let conditions = [
        (libc::BPF_B, if is_v4 { 9 } else { 6 }, libc::IPPROTO_UDP as u32, true),
        (libc::BPF_H, message, id.into(), true),
        (libc::BPF_W, message + 12, u32::from_be_bytes(*b"\x02id\x06"), true),
        (libc::BPF_W, INTERFACE, LOOPBACK, false),
    ];
    let tests = conditions.map(|(size, at, value, is_equal)| [load(size, at), skip_if(value, is_equal), end(0)]);
    tests.into_iter().flatten().chain([end(LENGTH as u32)]).collect()
}
