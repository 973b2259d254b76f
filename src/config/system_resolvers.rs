//! The resolvers of the system, in `/etc/resolv.conf` (resolv.conf(5)).

use std::net::{IpAddr, SocketAddr, SocketAddrV6};

use crate::late_address;
use crate::resolver::{UpstreamAddress, UpstreamProtocol};

/// The file. Other programs replace it when the machine changes to another network.
const FILE: &str = "/etc/resolv.conf";
/// The port of DNS. The file cannot name another one.
const DNS_PORT: u16 = 53;

/// The present resolvers of the system, except this node, which answers at `own`.
pub(super) fn read(own: &[SocketAddr]) -> Vec<UpstreamAddress> {
    let text = std::fs::read(FILE).unwrap_or_default();
    let index = |interface: &str| {
        let path = format!("/sys/class/net/{interface}/ifindex");
        interface.parse().ok().or_else(|| std::fs::read_to_string(path).ok()?.trim().parse().ok())
    };
    let mut found = parse(&String::from_utf8_lossy(&text), index);
    found.retain(|socket| !late_address::is_own(*socket, own));
    found.into_iter().map(|socket| UpstreamAddress { socket, host: None, protocol: UpstreamProtocol::Plain }).collect()
}

/// The addresses in the file. `index` returns the number of an interface.
fn parse(text: &str, index: impl Fn(&str) -> Option<u32>) -> Vec<SocketAddr> {
    let mut found = Vec::new();
    for line in text.lines() {
        let mut words = line.split_whitespace();
        if !words.next().is_some_and(|word| word.eq_ignore_ascii_case("nameserver")) {
            continue;
        }
        let (address, interface) = words.next().map_or(("", None), |word| match word.split_once('%') {
            Some((address, interface)) => (address, index(interface)),
            None => (word, None),
        });
        let socket = match address.parse() {
            Ok(IpAddr::V6(ip)) => SocketAddrV6::new(ip, DNS_PORT, 0, interface.unwrap_or(0)).into(),
            Ok(ip) => SocketAddr::new(ip, DNS_PORT),
            Err(_) => continue,
        };
        if !socket.ip().is_unspecified() && !found.contains(&socket) {
            found.push(socket);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_form_of_the_file_is_read() {
        let text = "# nameserver 192.0.2.66\r\n; nameserver 192.0.2.67\r\nsearch corp.example\r\n\
            nameserver\t192.0.2.1 \r\n  NameServer 192.0.2.2 # the second\nnameserver 192.0.2.1\nnameserver\nnameserver x\n\
            nameservers 192.0.2.68\nnameserver fe80::1%eth0\nnameserver 2001:db8::1\noptions edns0";
        let found: Vec<String> =
            parse(text, |name| (name == "eth0").then_some(3)).iter().map(ToString::to_string).collect();
        assert_eq!(found, ["192.0.2.1:53", "192.0.2.2:53", "[fe80::1%3]:53", "[2001:db8::1]:53"]);
        assert_eq!(parse("search corp.example\n", |_| None), []);
    }

    #[test]
    fn a_node_that_listens_everywhere_is_on_all_addresses_of_the_machine() {
        let is_node = |socket: &str, own: &str| {
            late_address::is_own(socket.parse().expect("an address"), &[own.parse().expect("an address")])
        };
        assert!(is_node("127.0.0.1:53", "0.0.0.0:53") && is_node("[::1]:53", "[::]:53"));
        assert!(!is_node("192.0.2.77:53", "0.0.0.0:53"), "another machine");
        assert!(!is_node("127.0.0.1:53", "0.0.0.0:5300") && !is_node("127.0.0.1:53", "[::]:53"));
        assert!(!is_node("127.0.0.53:53", "127.0.0.1:53"), "systemd-resolved");
    }
}
