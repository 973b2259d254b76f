//! Checks a new service address before the cluster uses it.

use std::net::IpAddr;

use crate::netlink::{Link, gateways, links, machine_with};

/// Why an address cannot be a service address. `members` are the nodes of the cluster with their own addresses. A node that
/// announces addresses to routers can have any. Blocks for a second if everything is right.
pub fn refusal(address: IpAddr, members: &[(String, IpAddr)], announces: bool) -> Option<String> {
    if matches!(address, IpAddr::V6(ip) if ip.is_unicast_link_local()) {
        return Some(format!("{address} only has a meaning on one cable; take an address of your network"));
    }
    if address.to_canonical() != address {
        return Some(format!("{address} is an IPv4-mapped address; write {}", address.to_canonical()));
    }
    let links = links().unwrap_or_default();
    let owner = owner(address, &links, &gateways().unwrap_or_default(), members);
    if let Some(owner) = owner {
        return Some(format!("{address} is {owner}; a service address belongs to no machine"));
    }
    let link = links.iter().find(|link| link.reaches(address));
    if link.is_none() && announces {
        return None;
    }
    let Some(link) = link else {
        let networks: Vec<String> =
            links.iter().flat_map(|link| &link.networks).map(|it| it.trunc().to_string()).collect();
        let near = if networks.is_empty() { "no network".to_owned() } else { networks.join(", ") };
        return Some(format!(
            "{address} is in no network of this machine, which has {near}; run the command on a node in its network, \
             or on one that announces addresses to routers"
        ));
    };
    let is_special = |network: &&ipnet::IpNet| match network {
        ipnet::IpNet::V4(network) => {
            IpAddr::from(network.network()) == address || IpAddr::from(network.broadcast()) == address
        }
        ipnet::IpNet::V6(network) => IpAddr::from(network.network()) == address,
    };
    if let Some(network) = link.networks.iter().filter(|network| network.contains(&address)).find(is_special) {
        return Some(format!("{address} stands for the network {} itself", network.trunc()));
    }
    let other = machine_with(address).ok().flatten()?;
    Some(format!(
        "{address} is in use: the machine {other} in the network of {} has it, or had it a minute ago",
        link.name
    ))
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
        let links = [Link { index: 2, name: "eth0".to_owned(), hardware: vec![0; 6], networks }];
        let members = [("ns2".to_owned(), ip(2))];
        let owner = |last| owner(ip(last), &links, &[ip(254)], &members);
        assert_eq!(owner(1), Some("an own address of this machine".to_owned()));
        assert_eq!(owner(2), Some("the own address of ns2".to_owned()));
        assert_eq!(owner(254), Some("the gateway of this machine".to_owned()));
        assert_eq!(owner(53), None);
    }
}
