//! Chooses the address at which other nodes reach this one.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use ipnet::IpNet;

use crate::netlink::{LOOPBACK, Link, interfaces, source_towards};

/// Addresses that only a default route leads to: those for documentation (RFC 5737, RFC 3849). Nothing is sent to them.
const OUTSIDE: [IpAddr; 2] =
    [IpAddr::V4(Ipv4Addr::new(198, 51, 100, 1)), IpAddr::V6(Ipv6Addr::new(0x2001, 0xdb8, 0xffff, 0, 0, 0, 0, 1))];

/// How a setting describes an address of this node.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum OwnAddress {
    /// The address on the route to the seeds, in the network of members, or else on the default route.
    Automatic,
    /// This address. For a wildcard, other nodes get an automatic one.
    Literal(IpAddr),
    /// The machine's address in this network.
    Network(IpNet),
    /// An address of the interface with this name, or else of this host name.
    Name(String),
}

/// The inputs of the choice, besides the machine's interfaces and routes.
#[derive(Clone, Copy, Debug, Default)]
pub struct AddressChoice<'a> {
    /// The addresses of the seeds.
    pub seeds: &'a [IpAddr],
    /// The addresses of some members.
    pub members: &'a [IpAddr],
    /// The interface on which a member was last discovered. It still leads to the members after all have moved to another subnet.
    pub lan: Option<&'a str>,
    /// The addresses of the host name in the setting.
    pub named: &'a [IpAddr],
    /// The addresses that other nodes can have too.
    pub shared: &'a [IpAddr],
    /// The present address, which stays while it is as good as any other.
    pub current: Option<IpAddr>,
}

impl AddressChoice<'_> {
    /// The address, with the reason for it. `None` if the machine has no suitable one.
    pub fn choose(&self, setting: &OwnAddress) -> Option<(IpAddr, String)> {
        let links = match setting {
            OwnAddress::Literal(ip) if !ip.is_unspecified() => return Some((*ip, "as configured".to_owned())),
            _ => interfaces().unwrap_or_default(),
        };
        let all = || links.iter().flat_map(|link| self.usable(link));
        let tiers: Vec<(Vec<IpAddr>, &str)> = match setting {
            OwnAddress::Network(network) => vec![(all().filter(|ip| network.contains(ip)).collect(), "in the network")],
            OwnAddress::Name(name) => match links.iter().find(|link| link.name == *name) {
                Some(link) => vec![(self.usable(link), "of the interface")],
                None => vec![(all().filter(|ip| self.named.contains(ip)).collect(), "of the host name")],
            },
            OwnAddress::Automatic | OwnAddress::Literal(_) => self.automatic(&links),
        };
        // An IPv6 wildcard covers both families.
        let wanted = if let OwnAddress::Literal(wildcard) = setting { Some(wildcard.is_ipv6()) } else { None };
        tiers.into_iter().find_map(|(mut candidates, reason)| {
            candidates.retain(|ip| ip.is_ipv4() || wanted != Some(false));
            candidates.sort_by_key(|ip| {
                (ip.is_loopback(), Some(*ip) != self.current, ip.is_ipv6() != (wanted == Some(true)))
            });
            let chosen = *candidates.first()?;
            let link = links.iter().find(|link| link.networks.iter().any(|network| network.addr() == chosen));
            Some((chosen, format!("{reason}, on {}", link.map_or("lo", |link| &link.name))))
        })
    }

    /// The candidates from the best to the worst.
    fn automatic(&self, links: &[Link]) -> Vec<(Vec<IpAddr>, &'static str)> {
        let towards = |targets: &[IpAddr], is_meant: fn(&Link) -> bool| {
            let routes = targets.iter().filter_map(|target| source_towards(SocketAddr::new(*target, 9)).ok());
            Vec::from_iter(routes.flat_map(|source| {
                let link = links.iter().find(|link| link.networks.iter().any(|network| network.addr() == source));
                // The kernel can prefer a service address or a temporary one.
                let mut usable = link.filter(|link| is_meant(link)).map_or_default(|link| self.usable(link));
                usable.retain(|ip| ip.is_ipv4() == source.is_ipv4() && !ip.is_loopback());
                if usable.contains(&source) { vec![source] } else { usable }
            }))
        };
        let others = links.iter().filter(|link| link.index != LOOPBACK && !link.is_of_containers());
        let (physical, tunnels): (Vec<&Link>, Vec<&Link>) = others.clone().partition(|link| !link.hardware.is_empty());
        let own_seeds = links.iter().flat_map(|link| self.usable(link)).filter(|ip| self.seeds.contains(ip));
        let is_near = |link: &&Link| self.lan == Some(&link.name) || self.members.iter().any(|it| link.reaches(*it));
        let near_members =
            others.clone().filter(|link| link.has_carrier).filter(is_near).flat_map(|link| self.usable(link));
        let is_of_members = |ip: &IpAddr| self.members.iter().any(|it| it.is_ipv4() == ip.is_ipv4());
        let is_local = !self.seeds.is_empty() && self.seeds.iter().all(IpAddr::is_loopback);
        vec![
            (own_seeds.filter(|ip| !ip.is_loopback()).collect(), "which is among the seeds"),
            (towards(self.seeds, |_| true), "from the route to the seeds"),
            (self.seeds.iter().copied().filter(|_| is_local).collect(), "because all seeds are on this machine"),
            (near_members.clone().filter(is_of_members).collect(), "in the network of members"),
            (near_members.collect(), "on the interface that leads to the members"),
            // A VPN can take the default route at any time.
            (towards(&OUTSIDE, |link| !link.hardware.is_empty() && !link.is_of_containers()), "from the default route"),
            (physical.into_iter().flat_map(|link| self.usable(link)).collect(), "without a default route"),
            (tunnels.into_iter().flat_map(|link| self.usable(link)).collect(), "without another network"),
        ]
    }

    /// The addresses of an interface that last, and belong to this machine alone.
    fn usable(&self, link: &Link) -> Vec<IpAddr> {
        link.lasting().filter(|ip| !self.shared.contains(ip)).collect()
    }
}
