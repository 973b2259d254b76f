//! The networks that this machine is in, and a free address there, as suggestions for a first node.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, UdpSocket};
use std::thread::sleep;
use std::time::Duration;

use ipnet::Ipv4Net;

/// The interfaces of containers and virtual machines on this machine.
const VIRTUAL: [&str; 5] = ["docker", "br-", "virbr", "veth", "lxc"];
/// How long the machines of a network may take to say that they have an address.
const ANSWER_TIME: Duration = Duration::from_millis(500);
/// How many addresses are tried at once.
const TRIED: u32 = 8;
/// The port to which nothing is sent that anybody reads (RFC 863).
const DISCARD: u16 = 9;

/// The private networks that the machine is in.
pub(super) fn private_networks() -> Vec<Ipv4Net> {
    of_routes(&fs::read_to_string("/proc/net/route").unwrap_or_default())
}

/// The private networks without a gateway in the system's table of routes.
fn of_routes(table: &str) -> Vec<Ipv4Net> {
    let network = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let [interface, to, gateway, _, _, _, _, mask, ..] = fields[..] else { return None };
        // The bytes are in the order of the machine.
        let address = |text: &str| Some(Ipv4Addr::from(u32::from_str_radix(text, 16).ok()?.to_ne_bytes()));
        let network = Ipv4Net::with_netmask(address(to)?, address(mask)?).ok()?;
        let is_real = !VIRTUAL.iter().any(|name| interface.starts_with(name));
        (is_real && address(gateway)?.is_unspecified() && network.addr().is_private()).then_some(network)
    };
    let mut networks: Vec<Ipv4Net> = table.lines().skip(1).filter_map(network).collect();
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
    fn only_private_networks_of_the_machine_itself_count() {
        let hexadecimal = |address: [u8; 4]| format!("{:08X}", u32::from_ne_bytes(address));
        let line = |interface: &str, to, gateway, mask| {
            let [to, gateway, mask] = [to, gateway, mask].map(hexadecimal);
            format!("{interface}\t{to}\t{gateway}\t0001\t0\t0\t100\t{mask}\t0\t0\t0\n")
        };
        let table = [
            "Iface Destination Gateway Flags RefCnt Use Metric Mask MTU Window IRTT\n".to_owned(),
            line("eth0", [0; 4], [192, 168, 1, 1], [0; 4]),
            line("eth0", [192, 168, 1, 0], [0; 4], [255, 255, 255, 0]),
            line("eth1", [198, 51, 100, 0], [0; 4], [255, 255, 255, 0]),
            line("docker0", [172, 17, 0, 0], [0; 4], [255, 255, 0, 0]),
        ];
        assert_eq!(of_routes(&table.concat()), ["192.168.1.0/24".parse().expect("a network")]);
    }

    #[test]
    fn an_address_is_used_if_a_machine_has_answered_for_it() {
        let table = "IP address HW type Flags HW address Mask Device\n\
            192.168.1.250 0x1 0x2 02:00:00:00:00:01 * eth0\n\
            192.168.1.249 0x1 0x0 00:00:00:00:00:00 * eth0\n";
        let used = [250, 249, 248].map(|last| is_used(table, Ipv4Addr::new(192, 168, 1, last)));
        assert_eq!(used, [true, false, false]);
    }
}
