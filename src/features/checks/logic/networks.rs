//! The addresses that the nodes may probe. A token for records can add addresses to a checked name, and must not be able to
//! scan internal networks with them.

use std::net::IpAddr;

use grapevine_dns::net::{is_public, reached_by};
use ipnet::IpNet;

/// The networks in which an administrator permits probes of addresses that are not public.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ProbeNetworks(pub Vec<IpNet>);

/// Why an address is not probed. It counts as working.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum NotProbed {
    /// It is private, loopback or link-local, and in no listed network.
    #[error("it is a private address outside checks.networks")]
    Unlisted,
    /// It is unspecified, multicast or broadcast.
    #[error("it is not a unicast address")]
    NotUnicast,
    /// A connection to a link-local IPv6 address needs an interface, which a record cannot name.
    #[error("it is a link-local IPv6 address")]
    NeedsInterface,
    /// The name's CHECK records are only for maintenance.
    #[error("the name has no probe")]
    NoProbe,
    /// Its zone cannot record verdicts.
    #[error("its zone is a secondary or pre-signed zone")]
    ReadOnlyZone,
}

impl ProbeNetworks {
    /// Whether an address may be probed.
    pub fn permit(&self, address: IpAddr) -> Result<(), NotProbed> {
        let reached = reached_by(address);
        let is_unicast = match reached {
            IpAddr::V4(v4) => v4.octets()[0] != 0 && !v4.is_multicast() && !v4.is_broadcast(),
            IpAddr::V6(v6) if v6.is_unicast_link_local() => return Err(NotProbed::NeedsInterface),
            IpAddr::V6(v6) => !v6.is_unspecified() && !v6.is_multicast(),
        };
        let is_listed = || self.0.iter().any(|network| network.contains(&address) || network.contains(&reached));
        match (is_unicast, is_public(address) || is_listed()) {
            (false, _) => Err(NotProbed::NotUnicast),
            (true, false) => Err(NotProbed::Unlisted),
            (true, true) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn internal_addresses_are_probed_only_in_listed_networks() {
        let listed =
            ProbeNetworks(["10.1.0.0/16", "fd00:1::/32", "0.0.0.0/8"].map(|it| it.parse().expect("a network")).into());
        let unlisted = "10.2.0.1 172.16.0.1 192.168.0.1 127.0.0.1 169.254.169.254 100.100.100.200 192.0.0.192 ::1 fd00:ec2::254 \
            ::ffff:127.0.0.1 ::127.0.0.1 64:ff9b::a02:1 64:ff9b:1::a01:1 2002:a02:1::1 fec0::1";
        for (addresses, expected) in [
            ("192.0.2.1 2001:db8::1 10.1.2.3 ::ffff:10.1.2.3 fd00:1::1 64:ff9b::c000:201", Ok(())),
            (unlisted, Err(NotProbed::Unlisted)),
            ("0.0.0.0 :: ::ffff:0.0.0.0 224.0.0.1 255.255.255.255 ff02::1", Err(NotProbed::NotUnicast)),
            ("fe80::1", Err(NotProbed::NeedsInterface)),
        ] {
            for address in addresses.split(' ') {
                assert_eq!(listed.permit(address.parse().expect("an address")), expected, "{address}");
            }
        }
    }
}
