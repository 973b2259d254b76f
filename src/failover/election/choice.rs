//! The order in which nodes are chosen for an address.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::IpAddr;

use grapevine_dns::rendezvous::weight;

use super::Fitness;

/// A node that could hold an address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Candidate<'n> {
    pub(super) name: &'n str,
    pub(super) fitness: Fitness,
    /// The number of addresses that it holds.
    pub(super) load: usize,
}

/// The position of a candidate for an address: the fittest one with the fewest addresses comes first.
pub(super) fn order<'n>(address: IpAddr, candidate: &Candidate<'n>) -> (Fitness, usize, Reverse<u64>, &'n str) {
    (candidate.fitness, candidate.load, Reverse(weight(&address, candidate.name)), candidate.name)
}

/// The node that each address belongs to as long as all of these nodes are there. The addresses are spread evenly, and every
/// node finds the same.
pub(super) fn homes<'n>(addresses: &[IpAddr], nodes: &[&'n str]) -> BTreeMap<IpAddr, &'n str> {
    let mut candidates: Vec<Candidate<'_>> =
        nodes.iter().map(|name| Candidate { name, fitness: Fitness::Fit, load: 0 }).collect();
    let mut homes = BTreeMap::new();
    for &address in addresses {
        let Some(home) = candidates.iter_mut().min_by_key(|candidate| order(address, candidate)) else { break };
        home.load += 1;
        homes.insert(address, home.name);
    }
    homes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_spread_evenly_and_in_the_same_way_by_all() {
        let addresses: Vec<IpAddr> = (1..=7).map(|last| IpAddr::from([192, 0, 2, last])).collect();
        let found = homes(&addresses, &["ns1", "ns2", "ns3"]);
        let count = |name: &str| found.values().filter(|home| **home == name).count();
        assert_eq!(found.len(), 7);
        assert!(["ns1", "ns2", "ns3"].iter().all(|name| (2..=3).contains(&count(name))), "{found:?}");
        assert_eq!(homes(&addresses, &["ns3", "ns1", "ns2"]), found);
        assert!(homes(&addresses, &[]).is_empty());
    }
}
