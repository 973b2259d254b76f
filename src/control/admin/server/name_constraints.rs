//! The name constraints of the console's certificate authority (RFC 5280 §4.2.1.10).
//!
//! A kind of name that has no permitted subtree is unconstrained. `localhost` and the loopback addresses are always permitted, so
//! both DNS names and IP addresses are always constrained.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;
use rcgen::{CidrSubnet, GeneralSubtree, NameConstraints};

pub(super) const LOCALHOST: &str = "localhost";
/// The prefix lengths that are permitted around a private address, so that nodes can join in the same subnet later.
const SUBNET_V4: u8 = 24;
const SUBNET_V6: u8 = 64;

/// The names and networks for which a CA may issue certificates.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct PermittedNames {
    names: BTreeSet<String>,
    networks: BTreeSet<IpNet>,
    /// Names that cannot be permitted safely.
    pub(super) omitted: Vec<String>,
}

impl PermittedNames {
    /// The constraints for the consoles at these host names and addresses.
    pub(super) fn of<'h>(hosts: impl IntoIterator<Item = &'h str>) -> PermittedNames {
        let mut names = BTreeSet::from([LOCALHOST.to_owned()]);
        let mut networks = BTreeSet::from([Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()].map(network_of));
        for host in hosts {
            match host.parse::<IpAddr>() {
                Ok(address) => drop(networks.insert(network_of(address.to_canonical()))),
                Err(_) => drop(names.insert(host.to_ascii_lowercase())),
            }
        }
        // The names below `com` cannot be excluded if one of them is permitted.
        let is_unsafe = |name: &&String| {
            let is_top_level = !name.contains('.') && *name != LOCALHOST;
            !is_host_name(name) || is_top_level && has_name_below(&names, name)
        };
        let omitted: Vec<String> = names.iter().filter(is_unsafe).cloned().collect();
        names.retain(|name| !omitted.contains(name));
        PermittedNames { names, networks, omitted }
    }

    /// The extension. A permitted DNS name includes all names below it, so those are excluded again: a node may be named `com`.
    pub(super) fn constraints(&self) -> NameConstraints {
        let subnet = |network: &IpNet| CidrSubnet::from_addr_prefix(network.addr(), network.prefix_len());
        let networks = self.networks.iter().map(subnet).map(GeneralSubtree::IpAddress);
        let exact = self.names.iter().filter(|name| !has_name_below(&self.names, name));
        NameConstraints {
            permitted_subtrees: self.names.iter().cloned().map(GeneralSubtree::DnsName).chain(networks).collect(),
            excluded_subtrees: exact.map(|name| GeneralSubtree::DnsName(format!(".{name}"))).collect(),
        }
    }
}

fn network_of(address: IpAddr) -> IpNet {
    let prefix = match address {
        IpAddr::V4(address) if address.is_loopback() => 8,
        IpAddr::V4(address) if address.is_private() => SUBNET_V4,
        IpAddr::V6(address) if address.is_unique_local() => SUBNET_V6,
        _ => return address.into(),
    };
    IpNet::new(address, prefix).expect("the prefix fits the address family").trunc()
}

fn has_name_below(names: &BTreeSet<String>, parent: &str) -> bool {
    names.iter().any(|name| name.strip_suffix(parent).is_some_and(|labels| labels.ends_with('.')))
}

/// Whether clients accept it as a constraint. One malformed constraint invalidates the CA, and an empty one permits all
/// names.
fn is_host_name(name: &str) -> bool {
    let is_label = |label: &str| {
        let has_host_bytes = label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
        (1..=63).contains(&label.len()) && has_host_bytes && !label.starts_with('-') && !label.ends_with('-')
    };
    let is_number = |label: &str| label.bytes().all(|byte| byte.is_ascii_digit());
    name.split('.').all(is_label) && !name.rsplit('.').next().is_some_and(is_number)
}
