//! The configuration of DNS64 (RFC 6147): the prefix and the exceptions.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use ipnet::IpNet;

use super::nat64::Nat64Prefix;
use crate::zone::{Name, is_wire_at_or_below};

/// Decides which AAAA records are synthesized.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dns64 {
    /// The prefix of the translator.
    pub prefix: Nat64Prefix,
    /// IPv4 addresses that are not translated (§5.1.7), and IPv6 addresses that clients cannot reach (§5.1.4).
    pub excluded_networks: Vec<IpNet>,
    /// The domains whose answers stay as they are.
    pub excluded_domains: Vec<Name>,
}

impl Dns64 {
    /// DNS64 without exceptions.
    pub fn new(prefix: Nat64Prefix) -> Dns64 {
        Dns64 { prefix, excluded_networks: Vec::new(), excluded_domains: Vec::new() }
    }

    /// Whether DNS64 applies to a name in wire form and lower case.
    pub fn applies_to(&self, name: &[u8]) -> bool {
        !self.excluded_domains.iter().any(|domain| is_wire_at_or_below(name, domain.as_wire()))
    }

    /// The synthetic address for an IPv4 address, unless that is excluded.
    pub fn synthesize(&self, address: Ipv4Addr) -> Option<Ipv6Addr> {
        self.prefix.embed(address).filter(|_| !self.excludes(address.into()))
    }

    /// Whether an AAAA record with this address counts as absent.
    pub fn ignores(&self, address: Ipv6Addr) -> bool {
        address.to_ipv4_mapped().is_some() || self.excludes(address.into())
    }

    fn excludes(&self, address: IpAddr) -> bool {
        self.excluded_networks.iter().any(|network| network.contains(&address))
    }
}
