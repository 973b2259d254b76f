//! Finds the view of a client: that of the narrowest network with its address.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;
use std::net::IpAddr;

use grapevine_dns::zone::ViewName;
use ipnet::IpNet;

use super::table::View;

/// All views, indexed by their networks. A view is identified by its position in [`Views::names`].
#[derive(Clone, Debug, Default)]
pub struct Views {
    names: Vec<ViewName>,
    /// Concurrent changes can give a network to several views. The first one applies.
    networks: BTreeMap<IpNet, Vec<usize>>,
    /// For IPv4 and IPv6, the addresses at which the view changes, in order and as [`number`] returns them.
    boundaries: [Vec<(u128, Option<usize>)>; 2],
    /// The IPv4 boundaries again, in a form that is faster to search.
    ipv4: Vec<u32>,
}

/// The family of an address, and the address in the highest bits of a number.
fn number(address: IpAddr) -> (usize, u128) {
    match address {
        IpAddr::V4(address) => (0, u128::from(address.to_bits()) << 96),
        IpAddr::V6(address) => (1, address.to_bits()),
    }
}

fn next_address(address: IpAddr) -> Option<IpAddr> {
    Some(match address {
        IpAddr::V4(address) => IpAddr::V4(address.to_bits().checked_add(1)?.into()),
        IpAddr::V6(address) => IpAddr::V6(address.to_bits().checked_add(1)?.into()),
    })
}

impl Views {
    /// Builds the index.
    pub fn new<'v>(views: impl IntoIterator<Item = &'v View>) -> Views {
        let mut index = Views::default();
        for (name, networks) in BTreeMap::from_iter(views.into_iter().map(|view| (&view.name, &view.networks))) {
            networks.iter().for_each(|it| index.networks.entry(it.trunc()).or_default().push(index.names.len()));
            index.names.push(name.clone());
        }
        // The unspecified address is in no view, so that it can stand for an unknown client.
        let first = |it: IpAddr| if it.is_unspecified() { next_address(it) } else { Some(it) };
        let ends = index.networks.keys().flat_map(|it| [first(it.network()), next_address(it.broadcast())]);
        for address in ends.flatten().collect::<BTreeSet<IpAddr>>() {
            let ((family, start), view) = (number(address), index.of_network(address.into()));
            if index.boundaries[family].last().and_then(|last| last.1) != view {
                index.boundaries[family].push((start, view));
                index.ipv4.extend(address.is_ipv4().then_some((start >> 96) as u32));
            }
        }
        index
    }

    /// The names of the views, sorted.
    pub fn names(&self) -> &[ViewName] {
        &self.names
    }

    /// The position of a view, if it exists.
    pub fn position(&self, name: &ViewName) -> Option<usize> {
        self.names.binary_search(name).ok()
    }

    /// The view of a client.
    #[inline]
    pub fn of_address(&self, address: IpAddr) -> Option<usize> {
        let [ipv4, ipv6] = &self.boundaries;
        match address {
            IpAddr::V4(it) => ipv4.get(self.ipv4.partition_point(|start| *start <= it.to_bits()).wrapping_sub(1))?.1,
            IpAddr::V6(it) => ipv6.get(ipv6.partition_point(|(start, _)| *start <= it.to_bits()).wrapping_sub(1))?.1,
        }
    }

    /// The view of the narrowest network that contains all of this one.
    pub fn of_network(&self, network: IpNet) -> Option<usize> {
        successors(Some(network.trunc()), IpNet::supernet).find_map(|it| self.networks.get(&it)?.first().copied())
    }

    /// The length of the shortest prefix of an address whose clients all have the same view (RFC 7871 §7.2.1). It is never 0,
    /// which would extend the answer to the other address family.
    pub fn scope(&self, address: IpAddr) -> u8 {
        let (family, address) = number(address);
        let boundaries = &self.boundaries[family];
        let (below, above) = boundaries.split_at(boundaries.partition_point(|(start, _)| *start <= address));
        let others = below.last().map(|(start, _)| start - 1).into_iter().chain(above.first().map(|(start, _)| *start));
        1 + others.map(|other| (other ^ address).leading_zeros() as u8).max().unwrap_or(0)
    }

    /// The networks that are in two views, each with the view that applies and the other one.
    pub fn conflicts(&self) -> impl Iterator<Item = (IpNet, [&ViewName; 2])> {
        self.networks
            .iter()
            .filter_map(|(network, views)| Some((*network, views.first_chunk()?.map(|it| &self.names[it]))))
    }
}
