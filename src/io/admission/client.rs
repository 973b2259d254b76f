//! The client of a connection, to which limits and turns apply.

use std::net::{IpAddr, Ipv6Addr};

/// The part of an IPv6 address that identifies a client. The rest can be chosen freely within one network.
const CLIENT_PREFIX_V6: u128 = !0 << 64;

/// The client of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum ClientId {
    /// An IPv4 address or an IPv6 /64.
    Network(IpAddr),
    /// A process on this machine.
    Process(i32),
}

impl From<IpAddr> for ClientId {
    fn from(address: IpAddr) -> ClientId {
        ClientId::Network(match address.to_canonical() {
            IpAddr::V6(address) => Ipv6Addr::from(u128::from(address) & CLIENT_PREFIX_V6).into(),
            address => address,
        })
    }
}
