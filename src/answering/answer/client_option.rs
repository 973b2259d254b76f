//! The EDNS options by which a forwarder identifies its client: the client's address (RFC 7871) and its MAC address, as
//! dnsmasq sends it.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use data_encoding::BASE64;
use grapevine_dns::net::HardwareAddress;
use ipnet::IpNet;

/// The code of the client's address.
pub(super) const OPTION_CLIENT_SUBNET: u16 = 8;
/// The codes of its MAC address: six bytes (dnsmasq's `add-mac`), or a text (`add-mac=text`, `add-mac=base64`).
pub(super) const OPTION_HARDWARE: u16 = 65001;
pub(super) const OPTION_HARDWARE_TEXT: u16 = 65073;

/// The numbers of IPv4 and IPv6 (IANA, Address Family Numbers).
const IPV4: u16 = 1;
const IPV6: u16 = 2;

/// The client for whom a forwarder asks.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct NamedClient {
    pub(super) subnet: Option<ClientSubnet>,
    /// Whether there is such an option, even one without an address.
    pub(super) has_subnet_option: bool,
    /// The option to return, even one without an address.
    pub(super) echo: Option<ClientSubnet>,
    pub(super) hardware: Option<HardwareAddress>,
}

/// The address of a client, or of its network.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct ClientSubnet {
    pub(super) address: IpAddr,
    prefix: u8,
}

impl NamedClient {
    /// Reads an option. Others have no effect, and neither have malformed ones.
    pub(super) fn read(&mut self, code: u16, data: &[u8]) {
        match code {
            OPTION_CLIENT_SUBNET => {
                (self.echo, self.has_subnet_option) = (ClientSubnet::parse(data).or(self.echo), true);
                // A forwarder sends a prefix of 0 to withhold the client's address (RFC 7871 §7.1.2).
                self.subnet = self.echo.filter(|subnet| subnet.prefix > 0);
            }
            OPTION_HARDWARE => self.hardware = HardwareAddress::of_device(data).or(self.hardware),
            OPTION_HARDWARE_TEXT => self.hardware = hardware_of_text(data).or(self.hardware),
            _ => {}
        }
    }
}

impl ClientSubnet {
    /// Whether the option of a query has a known family, the length of its prefix, and no bits beyond it (RFC 7871 §6). Some clients
    /// withhold their address with the family 0.
    #[cold]
    pub(super) fn is_well_formed(data: &[u8]) -> bool {
        data == [0; 4] || ClientSubnet::parse(data).is_some_and(|it| it.network() == it.network().trunc())
    }

    fn parse(data: &[u8]) -> Option<ClientSubnet> {
        let (&[f0, f1, prefix, _scope], address) = data.split_first_chunk()?;
        let mut bytes = [0; 16];
        let (length, of_family): (u8, fn([u8; 16]) -> IpAddr) = match u16::from_be_bytes([f0, f1]) {
            IPV4 => (32, |bytes| Ipv4Addr::from(*bytes.first_chunk::<4>().expect("16 bytes have 4")).into()),
            IPV6 => (128, |bytes| Ipv6Addr::from(bytes).into()),
            _ => return None,
        };
        if prefix > length || address.len() != usize::from(prefix.div_ceil(8)) {
            return None;
        }
        bytes[..address.len()].copy_from_slice(address);
        Some(ClientSubnet { address: of_family(bytes), prefix })
    }

    pub(super) fn network(self) -> IpNet {
        IpNet::new_assert(self.address, self.prefix)
    }

    /// Whether the subnet is a single address and not a network.
    pub(super) fn is_single(self) -> bool {
        self.prefix == if self.address.is_ipv4() { 32 } else { 128 }
    }

    /// The data of the option in a response. If the answer is only for this client, the forwarder must not give it to others (RFC
    /// 7871 §7.2.1).
    pub(super) fn response(self, is_tailored: bool, view_scope: u8) -> Vec<u8> {
        let (family, address) = match self.address {
            IpAddr::V4(address) => (IPV4, address.octets().to_vec()),
            IpAddr::V6(address) => (IPV6, address.octets().to_vec()),
        };
        let scope = match self.prefix {
            0 => 0,
            prefix if is_tailored => view_scope.max(prefix),
            _ => view_scope,
        };
        let [f0, f1] = family.to_be_bytes();
        let mut data = vec![f0, f1, self.prefix, scope];
        data.extend_from_slice(&address[..usize::from(self.prefix.div_ceil(8))]);
        data
    }

    /// The length of that.
    pub(super) fn response_len(self) -> usize {
        4 + usize::from(self.prefix.div_ceil(8))
    }
}

fn hardware_of_text(data: &[u8]) -> Option<HardwareAddress> {
    let text = std::str::from_utf8(data).ok()?;
    text.parse().ok().or_else(|| HardwareAddress::of_device(&BASE64.decode(data).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forwarder_names_a_client_or_its_network() {
        let read =
            |data: &[u8]| ClientSubnet::parse(data).map(|subnet| (subnet.address.to_string(), subnet.is_single()));
        assert_eq!(read(&[0, 1, 32, 0, 192, 0, 2, 17]), Some(("192.0.2.17".to_owned(), true)));
        assert_eq!(read(&[0, 1, 24, 0, 192, 0, 2]), Some(("192.0.2.0".to_owned(), false)));
        assert_eq!(read(&[0, 2, 32, 0, 0x20, 1, 0xd, 0xb8]), Some(("2001:db8::".to_owned(), false)));
        let mut withheld = NamedClient::default();
        withheld.read(OPTION_CLIENT_SUBNET, &[0, 1, 0, 0]);
        assert_eq!((withheld.subnet, withheld.echo.map(|it| it.response(true, 8))), (None, Some(vec![0, 1, 0, 0])));
        for wrong in
            [&[][..], &[0, 1, 33, 0, 1, 2, 3, 4, 5], &[0, 1, 32, 0, 1, 2, 3], &[0, 3, 8, 0, 1], &[0, 1, 8, 0, 1, 2]]
        {
            assert_eq!(read(wrong), None, "{wrong:?}");
        }
        let subnet = ClientSubnet::parse(&[0, 1, 32, 0, 192, 0, 2, 17]).expect("it is right");
        assert_eq!(subnet.response(true, 0), [0, 1, 32, 32, 192, 0, 2, 17]);
        assert_eq!(subnet.response(false, 0).len(), subnet.response_len());
    }

    #[test]
    fn dnsmasq_writes_mac_addresses_in_three_ways() {
        let expected = "00:00:5e:00:53:01".parse().ok();
        for (code, data) in [
            (OPTION_HARDWARE, &[0, 0, 0x5e, 0, 0x53, 1][..]),
            (OPTION_HARDWARE_TEXT, b"00:00:5e:00:53:01"),
            (OPTION_HARDWARE_TEXT, b"AABeAFMB"),
        ] {
            let mut named = NamedClient::default();
            named.read(code, data);
            assert_eq!(named.hardware, expected, "{code}");
            named.read(code, b"nobody?");
            assert_eq!(named.hardware, expected, "malformed ones have no effect");
        }
    }
}
