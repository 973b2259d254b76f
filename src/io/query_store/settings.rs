//! The settings of the query log.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::PathBuf;
use std::time::Duration;

use grapevine_answering::querylog::AskingClient;
use grapevine_configuration::blocking::Subject;
use grapevine_configuration::devices::ClientDevice;
use grapevine_configuration::policy::GroupMember;

/// The usual network of a client. An IPv6 household has a /56 or more.
const NETWORK_V4: u32 = !0 << 8;
const NETWORK_V6: u128 = !0 << 72;

/// Which queries a node keeps.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct QuerySettings {
    /// For how long. Zero for none.
    pub keep: Duration,
    /// The most bytes.
    pub bytes: u64,
    /// The level of detail at which clients are logged.
    pub addresses: ClientDetail,
    /// Whether the query log is also written to disk. Otherwise it is lost at a restart.
    pub is_on_disk: bool,
    /// The directory for them.
    pub directory: PathBuf,
    /// The clients whose queries are omitted.
    pub ignored_clients: Vec<GroupMember>,
    /// The names that are omitted.
    pub ignored_names: Vec<Subject>,
}

impl QuerySettings {
    /// Whether queries are kept at all.
    pub fn is_on(&self) -> bool {
        !self.keep.is_zero()
    }
}

/// The level of detail at which clients are logged.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum ClientDetail {
    /// Their addresses and devices.
    #[default]
    Whole,
    /// Their networks: /24 for IPv4, /56 for IPv6.
    Networks,
    /// Nothing.
    None,
}

impl ClientDetail {
    /// Whether a stored client has no more detail than this permits.
    pub(super) fn permits(self, client: &AskingClient) -> bool {
        let reduced = || client.address.map_or_else(AskingClient::default, |address| self.of(address, None));
        self == ClientDetail::Whole || *client == reduced()
    }

    /// The logged form of a client.
    pub(super) fn of(self, address: IpAddr, device: Option<&ClientDevice>) -> AskingClient {
        let network = || match address {
            IpAddr::V4(address) => Ipv4Addr::from_bits(address.to_bits() & NETWORK_V4).into(),
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & NETWORK_V6).into(),
        };
        match self {
            ClientDetail::Whole => {
                // Behind a router, each address is a client of its own.
                let hardware = device.filter(|device| !device.addresses.is_empty()).map(|device| device.hardware);
                AskingClient { address: Some(address), hardware }
            }
            ClientDetail::Networks => AskingClient { address: Some(network()), hardware: None },
            ClientDetail::None => AskingClient::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use grapevine_dns::net::HardwareAddress;

    use super::*;

    #[test]
    fn no_more_of_a_client_is_logged_than_the_settings_permit() {
        let device = ClientDevice::new(
            HardwareAddress([2, 0, 0x5e, 0, 0x53, 1]),
            vec!["192.0.2.17".parse().expect("an address")],
        );
        let kept = |kept: ClientDetail, address: &str| kept.of(address.parse().expect("an address"), Some(&device));
        let whole = kept(ClientDetail::Whole, "192.0.2.17");
        assert_eq!((whole.address, whole.hardware), (Some([192, 0, 2, 17].into()), Some(device.hardware)));
        for (address, network) in [("192.0.2.17", "192.0.2.0"), ("2001:db8:1:2ff::7", "2001:db8:1:200::")] {
            let network = AskingClient { address: network.parse().ok(), hardware: None };
            assert_eq!(kept(ClientDetail::Networks, address), network);
        }
        assert_eq!(kept(ClientDetail::None, "192.0.2.17"), AskingClient::default());
        let router = ClientDevice { addresses: Vec::new(), ..device };
        assert_eq!(ClientDetail::Whole.of([192, 0, 2, 17].into(), Some(&router)).hardware, None);
    }
}
