//! The networks that this machine is in, and a free address there, as suggestions for a first node.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::thread::sleep;
use std::time::Duration;

use grapevine_io::netlink::links;
use ipnet::{IpNet, Ipv4Net};

/// How long the machines of a network may take to say that they have an address.
const ANSWER_TIME: Duration = Duration::from_millis(500);
/// How many addresses are tried at once.
const TRIED: u32 = 8;
/// The discard port (RFC 863).
const DISCARD: u16 = 9;

/// The private networks that the machine is in.
pub(super) fn private_networks() -> Vec<Ipv4Net> {
    let networks =
        links().unwrap_or_default().into_iter().filter(|link| !link.is_of_containers()).flat_map(|link| link.networks);
    let private = |network| if let IpNet::V4(it) = network { it.addr().is_private().then(|| it.trunc()) } else { None };
    let mut networks: Vec<Ipv4Net> = networks.filter_map(private).collect();
    networks.dedup();
    networks
}

/// An address near the end of a network that no machine has. Routers rarely give those to others.
pub(super) fn free_address(network: Ipv4Net, own: IpAddr) -> Option<Ipv4Addr> {
    let last = u32::from(network.broadcast());
    if network.prefix_len() > 26 {
        return None;
    }
    // The last addresses are often those of routers.
    let candidates: Vec<Ipv4Addr> = (5..5 + TRIED).map(|distance| Ipv4Addr::from(last - distance)).collect();
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
    for address in &candidates {
        // The system asks who has the address before it can send anything.
        let _ = socket.send_to(&[], (*address, DISCARD));
    }
    sleep(ANSWER_TIME);
    let known = fs::read_to_string("/proc/net/arp").unwrap_or_default();
    candidates.into_iter().find(|address| *address != own && !is_used(&known, *address))
}

/// Whether a machine has answered for the address, as the system's table of neighbours says.
fn is_used(neighbours: &str, address: Ipv4Addr) -> bool {
    let mut lines = neighbours.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    lines.any(|fields| matches!(fields[..], [of, _, flags, ..] if of.parse() == Ok(address) && flags != "0x0"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_used_if_a_machine_has_answered_for_it() {
        let table = "IP address HW type Flags HW address Mask Device\n\
            192.168.1.250 0x1 0x2 02:00:00:00:00:01 * eth0\n\
            192.168.1.249 0x1 0x0 00:00:00:00:00:00 * eth0\n";
        let used = [250, 249, 248].map(|last| is_used(table, Ipv4Addr::new(192, 168, 1, last)));
        assert_eq!(used, [true, false, false]);
    }
}
