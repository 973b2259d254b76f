//! Tells public addresses from those of internal networks.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The IPv4 address behind an IPv4-mapped (RFC 4291 §2.5.5.2), NAT64 (RFC 6052 §2.1) or 6to4 (RFC 3056 §2) address.
pub fn reached_by(address: IpAddr) -> IpAddr {
    let IpAddr::V6(v6) = address else { return address };
    let ipv4 = |high: u16, low: u16| Ipv4Addr::from(u32::from(high) << 16 | u32::from(low)).into();
    match v6.segments() {
        [0, 0, 0, 0, 0, 0xffff, high, low] | [0x64, 0xff9b, 0, 0, 0, 0, high, low] | [0x2002, high, low, ..] => {
            ipv4(high, low)
        }
        _ => address,
    }
}

/// Whether an address belongs to a private network, such as that of a home, or to the machine itself.
pub fn is_private(address: IpAddr) -> bool {
    match address.to_canonical() {
        // The last one is for networks behind a provider's NAT (RFC 6598).
        IpAddr::V4(ip) => {
            ip.is_private() || ip.is_loopback() || ip.is_link_local() || matches!(ip.octets(), [100, 64..=127, ..])
        }
        IpAddr::V6(ip) => ip.is_loopback() || ip.is_unique_local() || ip.is_unicast_link_local(),
    }
}

/// Whether an address can be reached from the Internet.
pub fn is_public(address: IpAddr) -> bool {
    match reached_by(address) {
        IpAddr::V4(v4) => {
            // Protocol assignments (RFC 6890), benchmarking (RFC 2544) and class E.
            let is_special = matches!(v4.octets(), [0, ..] | [192, 0, 0, _] | [198, 18..=19, ..] | [240..=255, ..]);
            !is_private(v4.into()) && !is_special
        }
        IpAddr::V6(v6) => is_global_unicast(v6),
    }
}

/// Whether an address is in 2000::/3 (RFC 4291 §2.4).
fn is_global_unicast(address: Ipv6Addr) -> bool {
    address.segments()[0] >> 13 == 1
}
