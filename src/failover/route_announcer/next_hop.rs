//! Chooses this machine's addresses for the next hops and for the BGP identifier.

use std::net::IpAddr;

use grapevine_configuration::service_address::Neighbour;
use grapevine_io::netlink::{LOOPBACK, Link, interfaces, is_link_local};
use ipnet::IpNet;

use crate::bgp::NextHops;

/// The interfaces, without the addresses that other machines have too.
pub(super) fn own_interfaces(shared: &[IpAddr]) -> Vec<Link> {
    let mut links = interfaces().unwrap_or_default();
    for link in &mut links {
        link.networks.retain(|network| !shared.contains(&network.addr()) && !network.addr().is_loopback());
    }
    links
}

/// The next hops in a session from the address `own` that leaves through the interface `egress`.
pub(super) fn next_hops(neighbour: &Neighbour, own: IpAddr, egress: Option<u32>, links: &[Link]) -> NextHops {
    let outgoing = links.iter().find(|link| Some(link.index) == egress);
    let home = links.iter().find(|link| !is_link_local(own) && link.networks.iter().any(|it| it.addr() == own));
    let mut networks: Vec<&IpNet> = home.into_iter().chain(outgoing).flat_map(|link| &link.networks).collect();
    networks.sort_by_key(|network| (network.addr() != own, is_host(network)));
    // The router of a link-local session need not reach the machine's other addresses.
    let global =
        networks.iter().map(|it| it.addr()).filter(|ip| !is_link_local(*ip) && (ip.is_ipv4() || !is_link_local(own)));
    let candidates = neighbour.next_hops.iter().copied().chain([own]).chain(global);
    let v4 = candidates.clone().find_map(|ip| if let IpAddr::V4(ip) = ip { Some(ip) } else { None });
    let v6 = candidates.clone().find_map(|ip| if let IpAddr::V6(ip) = ip { Some(ip) } else { None });
    // FRR accepts a /128 that is in none of its networks only beside a link-local address.
    let is_alone = networks.iter().any(|network| is_host(network) && Some(network.addr()) == v6.map(IpAddr::V6));
    let on_link = outgoing.into_iter().flat_map(|link| &link.networks).map(IpNet::addr);
    let link_local = candidates.chain(on_link.filter(|_| is_alone && !neighbour.is_distant)).find_map(|ip| match ip {
        IpAddr::V6(ip) if ip.is_unicast_link_local() => Some(ip),
        _ => None,
    });
    let prefers_v6 = is_link_local(own) && !neighbour.next_hops.iter().any(IpAddr::is_ipv4);
    NextHops { v4, v6: v6.filter(|ip| !ip.is_unicast_link_local()), link_local, prefers_v6 }
}

fn is_host(network: &IpNet) -> bool {
    network.prefix_len() == network.max_prefix_len()
}

/// One of the machine's IPv4 addresses, or else a hash of the node's name.
pub(super) fn router_id(name: &str, links: &[Link]) -> u32 {
    let networks = links.iter().filter(|link| link.index != LOOPBACK).flat_map(|link| &link.networks);
    let v4 = networks.filter(|network| network.addr().is_ipv4()).min_by_key(|network| is_host(network));
    let bytes = *blake3::hash(name.as_bytes()).as_bytes().first_chunk::<4>().expect("a hash has 32 bytes");
    if let Some(IpNet::V4(v4)) = v4 { v4.addr().to_bits() } else { u32::from_be_bytes(bytes).max(1) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link(index: u32, networks: &[&str]) -> Link {
        let networks = networks.iter().map(|network| network.parse().expect("a network")).collect();
        Link { index, name: format!("eth{index}"), hardware: vec![0; 6], networks, ..Link::default() }
    }

    #[test]
    fn each_family_has_a_next_hop_on_the_interface_of_the_session() {
        let dual = ["198.51.100.7/24", "fe80::7/64", "2001:db8::7/64"];
        let hosts = ["198.51.100.7/32", "fe80::7/64", "2001:db8::7/128"];
        for (networks, own, options, expected) in [
            (&dual[..], "198.51.100.7", "", "198.51.100.7 2001:db8::7"),
            (&dual, "2001:db8::7", "", "198.51.100.7 2001:db8::7"),
            (&dual, "fe80::7", "", "198.51.100.7 fe80::7"),
            (&hosts, "198.51.100.7", "next-hop fe80::7", "198.51.100.7 fe80::7"),
            (&dual, "198.51.100.7", "next-hop 2001:db8::8", "198.51.100.7 2001:db8::8"),
            (&dual[..2], "198.51.100.7", "", "198.51.100.7"),
            (&dual[1..2], "fe80::7", "", "fe80::7"),
            (&hosts, "198.51.100.7", "", "198.51.100.7 2001:db8::7 fe80::7"),
            (&hosts, "198.51.100.7", "multihop", "198.51.100.7 2001:db8::7"),
        ] {
            let links = [link(2, &["2001:db8:9::1/64", "192.0.2.9/24"]), link(3, networks)];
            let neighbour = format!("198.51.100.1 as 65000 {options}").parse().expect("a neighbour");
            let hops = next_hops(&neighbour, own.parse().expect("an address"), Some(3), &links);
            let found = [hops.v4.map(IpAddr::V4), hops.v6.map(IpAddr::V6), hops.link_local.map(IpAddr::V6)];
            assert_eq!(Vec::from_iter(found.iter().flatten().map(IpAddr::to_string)).join(" "), expected);
        }
    }

    #[test]
    fn nodes_without_ipv4_have_different_router_ids() {
        assert_eq!(router_id("ns1", &[link(2, &["2001:db8:9::1/64", "192.0.2.9/24"])]), 0xc000_0209);
        assert_ne!(router_id("ns1", &[]), router_id("ns2", &[]));
    }
}
