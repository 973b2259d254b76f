//! IP networks: their text form and their reverse zones.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ipnet::IpNet;

use crate::zone::Name;

/// A network, or the network of a single address.
pub fn network(text: &str) -> Option<IpNet> {
    text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from))
}

/// The IPv4 network for an IPv4-mapped one (RFC 4291 §2.5.5.2). Nodes see such clients as IPv4 clients.
pub fn unmapped(network: IpNet) -> IpNet {
    let address = network.addr().to_canonical();
    let prefix = network.prefix_len().checked_sub(96).filter(|_| address.is_ipv4());
    prefix.and_then(|prefix| IpNet::new(address, prefix).ok()).unwrap_or(network)
}

/// The addresses that an access list permits. The longest prefix decides, and `deny` wins a tie.
pub fn allowed_networks(allow: &[IpNet], deny: &[IpNet]) -> Vec<IpNet> {
    let key = |network: &IpNet| (network.network(), network.prefix_len());
    let denied: BTreeMap<_, _> = deny.iter().map(|network| (key(network), network)).collect();
    let (mut open, mut allowed) = (Vec::from_iter(allow.iter().rev().copied()), Vec::new());
    while let Some(network) = open.pop() {
        match denied.range(key(&network)..).next().filter(|(_, inner)| network.contains(**inner)) {
            None => allowed.push(network),
            Some((inner, _)) if *inner == key(&network) => {}
            Some(_) => open.extend(network.subnets(network.prefix_len() + 1).into_iter().flatten()),
        }
    }
    allowed
}

/// The reverse name of an address (RFC 1035 §3.5, RFC 3596 §2.5).
pub fn reverse_name(address: IpAddr) -> Name {
    reverse_zones(address.into()).pop().expect("a single address has one")
}

/// The reverse zones of a network. There are several if its prefix ends within a label.
pub fn reverse_zones(network: IpNet) -> Vec<Name> {
    // The labels of reverse names: bytes (RFC 1035 §3.5) or half bytes (RFC 3596 §2.5), the last one first.
    let (labels, bits, suffix): (Vec<u8>, u8, _) = match network.trunc().addr() {
        IpAddr::V4(ip) => (ip.octets().to_vec(), 8, "in-addr.arpa."),
        IpAddr::V6(ip) => (ip.octets().iter().flat_map(|byte| [byte >> 4, byte & 15]).collect(), 4, "ip6.arpa."),
    };
    let (whole, rest) = (usize::from(network.prefix_len() / bits), network.prefix_len() % bits);
    let label = |value: u8| if bits == 8 { format!("{value}.") } else { format!("{value:x}.") };
    let above: String = labels[..whole].iter().rev().map(|value| label(*value)).collect();
    let name = |below: String| format!("{below}{above}{suffix}").parse().expect("it has few short labels");
    if rest == 0 {
        return vec![name(String::new())];
    }
    let first = u16::from(labels[whole]);
    (first..first + (1 << (bits - rest))).map(|value| name(label(value as u8))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_has_the_zones_with_its_reverse_names() {
        let zones = |text: &str| -> Vec<String> {
            let zones = reverse_zones(network(text).expect("a network"));
            zones.iter().map(|zone| zone.to_string()).collect()
        };
        assert_eq!(zones("192.0.2.0/24"), ["2.0.192.in-addr.arpa."]);
        assert_eq!(zones("198.51.100.0/23"), ["100.51.198.in-addr.arpa.", "101.51.198.in-addr.arpa."]);
        assert_eq!(zones("2001:db8::/32"), ["8.b.d.0.1.0.0.2.ip6.arpa."]);
        assert_eq!(zones("2001:db8::/31").len(), 2);
    }
}
