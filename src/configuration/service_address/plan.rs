//! The service addresses with their site limits and covering prefixes, and the role of one node for each address.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::net::IpAddr;

use ipnet::IpNet;

use super::AddressKind;

/// The shortest covering prefixes, in bits. A shorter one is a typing error that would attract foreign traffic.
const SHORTEST_V4: u8 = 8;
const SHORTEST_V6: u8 = 16;

/// The sites that serve an address, written `192.0.2.53=berlin,paris`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SiteLimit {
    /// The service address.
    pub address: IpAddr,
    /// The sites.
    pub sites: BTreeSet<String>,
}

/// The settings for service addresses.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ServicePlan {
    /// The addresses.
    pub addresses: Vec<IpAddr>,
    /// The site limits. Several for one address add up, and those of other addresses are ignored.
    pub limits: Vec<SiteLimit>,
    /// The prefixes that are announced instead of the addresses in them.
    pub prefixes: Vec<IpNet>,
}

/// The role of a node for one address.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Role {
    /// It takes part in virtual IP failover.
    VirtualIp,
    /// It announces the address by BGP, as this prefix.
    Anycast(IpNet),
    /// It waits for the members to report whether the address is in one of their LANs.
    Undecided,
    /// The address is a virtual IP in the LAN of this member.
    RemoteVirtualIp(String),
    /// It does not serve the address, for this reason.
    Excluded(String),
    /// It leaves the virtual IP to a machine outside its cluster.
    Occupied,
}

impl Role {
    /// Whether the address is known to be a virtual IP, here or elsewhere.
    pub fn is_virtual_ip(&self) -> bool {
        matches!(self, Role::VirtualIp | Role::RemoteVirtualIp(_))
    }
}

impl ServicePlan {
    /// The sites of an address. Empty for all sites.
    pub fn sites(&self, address: IpAddr) -> BTreeSet<&str> {
        let limits = self.limits.iter().filter(|limit| limit.address == address);
        limits.flat_map(|limit| &limit.sites).map(String::as_str).collect()
    }

    /// Whether the nodes of a site may serve an address.
    pub fn allows(&self, address: IpAddr, site: &str) -> bool {
        let sites = self.sites(address);
        sites.is_empty() || sites.iter().any(|allowed| allowed.eq_ignore_ascii_case(site))
    }

    /// The covering prefix of an address.
    pub fn prefix(&self, address: IpAddr) -> Option<IpNet> {
        self.prefixes.iter().copied().find(|prefix| prefix.contains(&address))
    }

    /// The role of a node at a site.
    pub fn role(
        &self,
        address: IpAddr,
        site: &str,
        kind: Option<&AddressKind>,
        is_on_link: bool,
        has_routers: bool,
    ) -> Role {
        if !self.allows(address, site) {
            return Role::Excluded(format!("{address} is limited to {}", self.shown_sites(address)));
        }
        match (self.prefix(address), kind.map(|kind| kind.lan_of.first())) {
            (Some(prefix), _) if has_routers => Role::Anycast(prefix),
            (Some(prefix), _) => Role::Excluded(format!("it has no BGP neighbour to announce {prefix} to")),
            (None, Some(Some(_))) if is_on_link => Role::VirtualIp,
            (None, Some(None)) if is_on_link && !has_routers => Role::Excluded(format!(
                "{address} is anycast, and it has no BGP neighbour; to make the address a virtual IP, remove it and add it again"
            )),
            _ if !has_routers => {
                Role::Excluded(format!("it has no address in the network of {address}, and no BGP neighbour"))
            }
            (None, Some(Some(node))) => Role::RemoteVirtualIp(node.clone()),
            (None, None) => Role::Undecided,
            (None, Some(None)) => Role::Anycast(address.into()),
        }
    }

    /// Why the prefixes are invalid.
    pub fn prefix_problem(&self) -> Option<String> {
        self.prefixes.iter().enumerate().find_map(|(at, prefix)| {
            let shortest = if prefix.addr().is_ipv4() { SHORTEST_V4 } else { SHORTEST_V6 };
            if prefix.prefix_len() < shortest {
                return Some(format!("{prefix} is shorter than /{shortest}; give the prefix that was assigned to you"));
            }
            let other = self.prefixes[..at].iter().find(|other| other.contains(prefix) || prefix.contains(*other))?;
            Some(format!("{other} and {prefix} overlap; keep one of them"))
        })
    }

    /// Why the site limits are invalid. A site that announces a prefix attracts the clients of all its addresses.
    pub fn limit_problem(&self) -> Option<String> {
        self.prefixes.iter().find_map(|prefix| {
            let mut inside = self.addresses.iter().copied().filter(|address| prefix.contains(address));
            let first = inside.next()?;
            let other = inside.find(|other| self.sites(*other) != self.sites(first))?;
            Some(format!(
                "{prefix} is announced as a whole, but {first} is for {} and {other} for {}; give its addresses the same sites",
                self.shown_sites(first),
                self.shown_sites(other)
            ))
        })
    }

    fn shown_sites(&self, address: IpAddr) -> String {
        match Vec::from_iter(self.sites(address))[..] {
            [] => "all sites".to_owned(),
            [site] => format!("the site {site}"),
            ref sites => format!("the sites {}", sites.join(", ")),
        }
    }
}

impl SiteLimit {
    /// Reads a limit. The names of the sites are not checked.
    pub fn parse(text: &str) -> Option<SiteLimit> {
        let (address, sites) = text.split_once('=')?;
        let sites = sites.split(',').map(|site| site.trim().to_owned()).collect();
        Some(SiteLimit { address: address.trim().parse().ok()?, sites })
    }
}

impl Display for SiteLimit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.address, Vec::from_iter(self.sites.iter().map(String::as_str)).join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(limits: &[&str], prefixes: &[&str]) -> ServicePlan {
        ServicePlan {
            addresses: vec![[192, 0, 2, 53].into(), [192, 0, 2, 54].into()],
            limits: limits.iter().map(|text| SiteLimit::parse(text).expect("a limit")).collect(),
            prefixes: prefixes.iter().map(|text| text.parse().expect("a prefix")).collect(),
        }
    }

    #[test]
    fn the_addresses_of_a_prefix_need_the_same_sites() {
        for (limits, is_valid) in [
            (&[][..], true),
            (&["192.0.2.53=a"], false),
            (&["192.0.2.53=a", "192.0.2.54=b"], false),
            (&["192.0.2.53=a,b", "192.0.2.54=b", "192.0.2.54=a"], true),
            (&["192.0.2.55=a"], true),
        ] {
            assert_eq!(plan(limits, &["192.0.2.0/24"]).limit_problem().is_none(), is_valid, "{limits:?}");
            assert_eq!(plan(limits, &[]).limit_problem(), None);
        }
    }

    #[test]
    fn prefixes_that_overlap_or_cover_the_internet_are_refused() {
        for (prefixes, is_valid) in [
            (&["192.0.2.0/24", "2001:db8::/48"][..], true),
            (&["192.0.2.0/25", "192.0.2.0/24"], false),
            (&["0.0.0.0/0"], false),
            (&["2000::/3"], false),
        ] {
            assert_eq!(plan(&[], prefixes).prefix_problem().is_none(), is_valid, "{prefixes:?}");
        }
    }

    #[test]
    fn a_covering_prefix_makes_a_lan_address_anycast() {
        let kind = AddressKind { address: [192, 0, 2, 53].into(), lan_of: vec!["ns1".to_owned()] };
        let role = |prefixes| plan(&[], prefixes).role(kind.address, "a", Some(&kind), true, true);
        assert_eq!(role(&[]), Role::VirtualIp);
        assert_eq!(role(&["192.0.2.0/24"]), Role::Anycast("192.0.2.0/24".parse().expect("a prefix")));
    }
}
