//! Whether a service address is a virtual IP or anycast. The nodes infer that once, and store it for the whole cluster.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use crate::tables::{Field, Kind, Role};

/// The kind of a service address.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct AddressKind {
    /// The address.
    pub address: IpAddr,
    /// The nodes that have found it in their LAN. Without any, it is anycast.
    pub lan_of: Vec<String>,
}

impl Kind for AddressKind {
    const TABLE: &str = "address-kind";
    const NOUN: &str = "kind of a service address";
    const ROLE: Role = Role::Internal;
    const FIELDS: &[Field] = &[Field::latest("address"), Field::list("lan_of")];

    fn key(&self) -> String {
        self.address.to_string()
    }

    fn describe(_: Option<&Self>, _: Option<&Self>) -> String {
        String::new()
    }
}

/// A node's report about the service addresses in its networks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NodeLans {
    /// Its name.
    pub name: String,
    /// The service addresses that it knows. `None` if it is not expected to report them, because it is away.
    pub known: Option<Vec<IpAddr>>,
    /// Those in its LANs.
    pub in_lan: Vec<IpAddr>,
    /// Those that it announces by BGP.
    pub announced: Vec<IpAddr>,
}

impl AddressKind {
    /// Infers the kind of an address that has no stored one. `None` until all `nodes` have reported, or this one `has_waited`.
    pub fn infer(address: IpAddr, nodes: &[NodeLans], has_waited: bool) -> Option<AddressKind> {
        // A VPN or a container bridge on one machine must not withdraw an anycast address everywhere.
        let is_announced = nodes.iter().any(|node| node.announced.contains(&address));
        let in_lan = nodes.iter().find(|node| !is_announced && node.in_lan.contains(&address));
        let have_all_reported = nodes.iter().flat_map(|node| &node.known).all(|known| known.contains(&address));
        let lan_of = Vec::from_iter(in_lan.map(|node| node.name.clone()));
        (is_announced || in_lan.is_some() || have_all_reported || has_waited).then_some(AddressKind { address, lan_of })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 53));

    #[test]
    fn an_address_is_anycast_if_it_is_announced_or_in_no_lan() {
        let node = |name: &str, [known, in_lan, announced]: [u8; 3]| {
            let list = |is_listed| vec![ADDRESS; usize::from(is_listed)];
            NodeLans {
                name: name.to_owned(),
                known: Some(list(known)),
                in_lan: list(in_lan),
                announced: list(announced),
            }
        };
        let lan_of = |other, has_waited| {
            let kind = AddressKind::infer(ADDRESS, &[node("ns1", [1, 0, 0]), node("ns2", other)], has_waited);
            kind.map(|kind| kind.lan_of.join(" "))
        };
        assert_eq!(lan_of([0, 0, 0], false), None);
        assert_eq!(lan_of([0, 0, 0], true).as_deref(), Some(""));
        assert_eq!(lan_of([1, 0, 0], false).as_deref(), Some(""));
        assert_eq!(lan_of([1, 1, 0], false).as_deref(), Some("ns2"));
        assert_eq!(lan_of([1, 1, 1], false).as_deref(), Some(""));
    }
}
