//! Checks a new service address before the cluster uses it.

use std::net::IpAddr;

use grapevine_io::netlink::{Link, gateways, is_link_local, links, machine_with, neighbours};
use ipnet::IpNet;

/// Why an address cannot be a service address.
#[derive(Debug, thiserror::Error)]
pub enum UnusableAddress {
    /// It is link-local.
    #[error("{0} only has a meaning on one cable; take an address of your network")]
    LinkLocal(IpAddr),
    /// It is an IPv4 address in IPv6 notation.
    #[error("{0} is an IPv4-mapped address; write {ipv4}", ipv4 = .0.to_canonical())]
    Mapped(IpAddr),
    /// It belongs to this known machine.
    #[error("{0} is {1}; a service address belongs to no machine")]
    Owned(IpAddr, String),
    /// It is outside these networks, which are all that this machine has.
    #[error(
        "{0} is in no network of this machine, which has {near}; run the command on a node in its network, \
         or on one that announces addresses to routers", near = listed(.1)
    )]
    OffLink(IpAddr, Vec<IpNet>),
    /// It is the network address or the broadcast address of this network.
    #[error("{0} stands for the network {1} itself")]
    Reserved(IpAddr, IpNet),
    /// Another machine answers for it.
    #[error("{address} is in use: the machine {machine} in the network of {link} has it, or had it a minute ago")]
    InUse {
        /// The address.
        address: IpAddr,
        /// The MAC address of that machine.
        machine: String,
        /// The interface that reaches it.
        link: String,
    },
}

/// Why an address cannot be a service address. `members` are the nodes of the cluster with their own addresses. A node that
/// announces addresses to routers can have any. Blocks for a second if everything is right.
pub fn refusal(address: IpAddr, members: &[(String, IpAddr)], announces: bool) -> Option<UnusableAddress> {
    if is_link_local(address) {
        return Some(UnusableAddress::LinkLocal(address));
    }
    if address.to_canonical() != address {
        return Some(UnusableAddress::Mapped(address));
    }
    let links = links().unwrap_or_default();
    let owner = owner(address, &links, &gateways().unwrap_or_default(), members);
    if let Some(owner) = owner {
        return Some(UnusableAddress::Owned(address, owner));
    }
    let Some(link) = links.iter().find(|link| link.reaches(address)) else {
        let networks = links.iter().flat_map(|link| &link.networks).map(IpNet::trunc);
        return (!announces).then(|| UnusableAddress::OffLink(address, networks.collect()));
    };
    let is_special = |network: &&IpNet| match network {
        IpNet::V4(network) => {
            IpAddr::from(network.network()) == address || IpAddr::from(network.broadcast()) == address
        }
        IpNet::V6(network) => IpAddr::from(network.network()) == address,
    };
    if let Some(network) = link.networks.iter().filter(|network| network.contains(&address)).find(is_special) {
        return Some(UnusableAddress::Reserved(address, network.trunc()));
    }
    let machine = machine_with(address).ok().flatten()?.to_string();
    // The neighbour table remembers the last holder of a removed address. Each member checks its own interfaces.
    let mut of_machine = neighbours().unwrap_or_default().into_iter().filter(|it| it.hardware.to_string() == machine);
    let is_member = of_machine.any(|it| members.iter().any(|(_, own)| *own == it.address));
    (!is_member).then(|| UnusableAddress::InUse { address, machine, link: link.name.clone() })
}

fn listed(networks: &[IpNet]) -> String {
    let networks = Vec::from_iter(networks.iter().map(IpNet::to_string));
    if networks.is_empty() { "no network".to_owned() } else { networks.join(", ") }
}

/// The machine that an address belongs to, as far as this one knows without asking.
pub(super) fn owner(
    address: IpAddr,
    links: &[Link],
    gateways: &[IpAddr],
    members: &[(String, IpAddr)],
) -> Option<String> {
    if let Some((name, _)) = members.iter().find(|(_, own)| *own == address) {
        return Some(format!("the own address of {name}"));
    }
    if links.iter().flat_map(|link| &link.networks).any(|network| network.addr() == address) {
        return Some("an own address of this machine".to_owned());
    }
    gateways.contains(&address).then(|| "the gateway of this machine".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_of_gateways_and_members_are_never_held() {
        let ip = |last| IpAddr::from([192, 0, 2, last]);
        let networks = vec!["192.0.2.1/24".parse().expect("a network")];
        let links = [Link { index: 2, name: "eth0".to_owned(), hardware: vec![0; 6], networks, ..Link::default() }];
        let members = [("ns2".to_owned(), ip(2))];
        let owner = |last| owner(ip(last), &links, &[ip(254)], &members);
        assert_eq!(owner(1), Some("an own address of this machine".to_owned()));
        assert_eq!(owner(2), Some("the own address of ns2".to_owned()));
        assert_eq!(owner(254), Some("the gateway of this machine".to_owned()));
        assert_eq!(owner(53), None);
    }
}
