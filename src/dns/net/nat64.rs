//! NAT64: IPv4 addresses embedded in IPv6 addresses, for IPv6-only clients (RFC 6052).

use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use ipnet::Ipv6Net;

use super::public::is_private;

/// The well-known prefix (RFC 6052 §2.1).
const WELL_KNOWN: Ipv6Addr = Ipv6Addr::new(0x64, 0xff9b, 0, 0, 0, 0, 0, 0);
/// The lengths of prefixes (RFC 6052 §2.2).
const LENGTHS: [u8; 6] = [32, 40, 48, 56, 64, 96];
/// This byte is always zero (RFC 6052 §2.2).
const RESERVED: usize = 8;

/// A NAT64 prefix.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Nat64Prefix(Ipv6Net);

impl Nat64Prefix {
    /// The positions of the four bytes of the IPv4 address.
    fn places(self) -> [usize; 4] {
        let mut places = (usize::from(self.0.prefix_len()) / 8..16).filter(|place| *place != RESERVED);
        std::array::from_fn(|_| places.next().expect("there are four bytes behind the longest prefix"))
    }

    /// The IPv6 address that stands for an IPv4 address. Translators drop packets to private addresses behind the well-known prefix
    /// (RFC 6052 §3.1), so `None` for those.
    pub fn embed(self, address: Ipv4Addr) -> Option<Ipv6Addr> {
        if address.is_unspecified() || self.0.addr() == WELL_KNOWN && is_private(address.into()) {
            return None;
        }
        let mut bytes = self.0.addr().octets();
        for (place, byte) in self.places().into_iter().zip(address.octets()) {
            bytes[place] = byte;
        }
        Some(bytes.into())
    }

    /// The prefix behind which an IPv6 address has one of these IPv4 addresses.
    pub fn embedding(known: &[Ipv4Addr], address: Ipv6Addr) -> Option<Nat64Prefix> {
        let prefixes = LENGTHS.into_iter().map(|length| Nat64Prefix(Ipv6Net::new_assert(address, length).trunc()));
        prefixes.rev().find(|prefix| prefix.extract(address.into()).is_some_and(|it| known.contains(&it)))
    }

    /// The IPv4 address in an IPv6 address of this network.
    pub fn extract(self, address: IpAddr) -> Option<Ipv4Addr> {
        let IpAddr::V6(address) = address else { return None };
        let bytes = address.octets();
        self.0.contains(&address).then(|| self.places().map(|place| bytes[place]).into())
    }
}

impl FromStr for Nat64Prefix {
    type Err = ();

    fn from_str(text: &str) -> Result<Nat64Prefix, ()> {
        let network: Ipv6Net = text.parse().map_err(drop)?;
        let is_right = LENGTHS.contains(&network.prefix_len())
            && network == network.trunc()
            && network.addr().octets()[RESERVED] == 0;
        is_right.then_some(Nat64Prefix(network)).ok_or(())
    }
}

impl fmt::Display for Nat64Prefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_ipv4_address_is_embedded_as_in_the_table_of_the_rfc() {
        for (prefix, expected) in [
            ("2001:db8::/32", "2001:db8:c000:221::"),
            ("2001:db8:100::/40", "2001:db8:1c0:2:21::"),
            ("2001:db8:122::/48", "2001:db8:122:c000:2:2100::"),
            ("2001:db8:122:300::/56", "2001:db8:122:3c0:0:221::"),
            ("2001:db8:122:344::/64", "2001:db8:122:344:c0:2:2100::"),
            ("2001:db8:122:344::/96", "2001:db8:122:344::192.0.2.33"),
            ("64:ff9b::/96", "64:ff9b::192.0.2.33"),
        ] {
            let (of, address) = (prefix.parse::<Nat64Prefix>().expect(prefix), Ipv4Addr::new(192, 0, 2, 33));
            assert_eq!((of.embed(address), of.to_string()), (expected.parse().ok(), prefix.to_owned()));
            assert_eq!(of.extract(expected.parse().expect("an address")), Some(address), "{prefix}");
            assert_eq!(of.extract("2001:db9::".parse().expect("an address")), None);
            assert_eq!(of.embed(Ipv4Addr::new(10, 0, 0, 1)).is_some(), prefix != "64:ff9b::/96", "{prefix}");
        }
        for wrong in ["", "64:ff9b::", "64:ff9b::/97", "64:ff9b::1/96", "10.0.0.0/8", "2001:db8:0:0:ff00::/96"] {
            assert_eq!(wrong.parse::<Nat64Prefix>(), Err(()), "{wrong}");
        }
    }
}
