//! Private addresses in answers about public names. With them, a web page could reach machines of the client's own network (DNS
//! rebinding).

use std::net::IpAddr;

use domain::base::Message;
use domain::rdata::AllRecordData;
use grapevine_dns::net::is_private;

use super::message_records::records;
use super::settings::ResolverSettings;
use super::without_ipv6::parameters;

/// IPv4 addresses after this prefix are translated (RFC 6052 §2.1).
const NAT64: [u16; 6] = [0x64, 0xff9b, 0, 0, 0, 0];

/// Whether an address leads to a machine of the client's network, in whatever form it is written.
fn is_internal(address: IpAddr) -> bool {
    let address = unwrapped(address);
    // Systems take these for the machine itself (RFC 1122 §3.2.1.3), or still route them (RFC 3879).
    let is_old = match address {
        IpAddr::V4(ip) => ip.octets()[0] == 0,
        IpAddr::V6(ip) => ip.is_unspecified() || ip.segments()[0] & 0xffc0 == 0xfec0,
    };
    is_old || is_private(address)
}

/// The IPv4 address in a mapped or translated one.
fn unwrapped(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V6(ip) if ip.segments().starts_with(&NAT64) => {
            let [.., a, b, c, d] = ip.octets();
            [a, b, c, d].into()
        }
        address => address.to_canonical(),
    }
}

/// The first private address in an answer.
pub(super) fn private_address(message: &Message<[u8]>, settings: &ResolverSettings) -> Option<IpAddr> {
    let is_internal = |address: IpAddr| {
        // The translator's prefix can be private itself. The address behind it counts.
        let address = settings.dns64.as_ref().and_then(|it| it.prefix.extract(address)).map_or(address, IpAddr::V4);
        match &settings.private_networks[..] {
            [] => is_internal(address),
            networks => networks.iter().any(|it| it.contains(&address) || it.contains(&unwrapped(address))),
        }
    };
    records(message.answer().ok()?).flatten().find_map(|record| {
        let hint = |params: &[u8]| parameters(params).flat_map(hinted_addresses).find(|address| is_internal(*address));
        match record.data() {
            AllRecordData::A(data) => Some(IpAddr::V4(data.addr())).filter(|address| is_internal(*address)),
            AllRecordData::Aaaa(data) => Some(IpAddr::V6(data.addr())).filter(|address| is_internal(*address)),
            AllRecordData::Https(data) => hint(data.params().as_slice()),
            AllRecordData::Svcb(data) => hint(data.params().as_slice()),
            _ => None,
        }
    })
}

/// The addresses in a parameter, if its key is `ipv4hint` or `ipv6hint` (RFC 9460 §14.3.2).
fn hinted_addresses((key, value): (u16, &[u8])) -> Vec<IpAddr> {
    match key {
        4 => value.as_chunks::<4>().0.iter().map(|octets| IpAddr::from(*octets)).collect(),
        6 => value.as_chunks::<16>().0.iter().map(|octets| IpAddr::from(*octets)).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_of_the_internet_are_public() {
        let is_internal = |text: &str| is_internal(text.parse().expect("an address"));
        for private in [
            "10.1.2.3",
            "172.31.0.1",
            "192.168.178.1",
            "127.0.0.1",
            "0.0.0.0",
            "169.254.169.254",
            "100.100.0.1",
            "::",
            "::1",
            "fd00::1",
            "fe80::1",
            "fec0::1",
            "::ffff:192.168.1.1",
            "64:ff9b::a00:1",
        ] {
            assert!(is_internal(private), "{private}");
        }
        for public in ["192.0.2.1", "172.32.0.1", "2001:db8::1", "::ffff:192.0.2.1", "64:ff9b::c000:201", "::2"] {
            assert!(!is_internal(public), "{public}");
        }
    }
}
