//! Finds out which service addresses are virtual IPs in the LAN of some member. BGP nodes must not announce those.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// How long a node waits for the members' reports about a new address.
const REPORT_TIME_MS: u64 = 3000;
/// How long the interface of a LAN may be missing after a start, and at least later.
const BOOT_MS: u64 = 600_000;
const LEAST_MEMORY_MS: u64 = 10_000;

/// Where an address is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place<'a> {
    /// In a LAN of this node.
    OwnLan,
    /// In a LAN of this member.
    LanOf(&'a str),
    /// Not all live members have reported yet.
    Undecided,
    /// In a network that this node got after the address was announced by BGP. It stays anycast.
    RoutedFirst,
    /// In the LAN of no member.
    Routed,
}

/// The last report of a member about its LANs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MemberLans {
    /// Its name.
    pub name: String,
    /// Whether the member is alive.
    pub is_live: bool,
    /// Whether an operator has removed it from the cluster.
    pub is_forgotten: bool,
    /// The service addresses that it knows.
    pub known: Vec<IpAddr>,
    /// Those in its LANs.
    pub in_lan: Vec<IpAddr>,
    /// Those that it announces by BGP.
    pub announced: Vec<IpAddr>,
}

/// The places of the service addresses. Times are in milliseconds since the start of the node.
#[derive(Clone, Debug, Default)]
pub struct Lans {
    name: String,
    /// The addresses in this node's LANs.
    own: BTreeMap<IpAddr, OwnLan>,
    /// The addresses that were announced by BGP while this node had no interface in their network.
    routed: BTreeSet<IpAddr>,
    on_link: Vec<IpAddr>,
    /// The addresses in the LANs of other members. They stay while the member is down.
    remote: BTreeMap<IpAddr, String>,
    /// The end of the wait for reports. `None` after it.
    waits: BTreeMap<IpAddr, Option<u64>>,
}

/// A LAN outlasts the loss of its interface for as long as it had existed.
#[derive(Clone, Copy, Debug)]
struct OwnLan {
    since_ms: u64,
    until_ms: u64,
}

impl Lans {
    /// The node with this name starts with the result of [`Lans::to_save`] in its last run.
    pub fn new(name: String, mut saved: BTreeMap<IpAddr, String>) -> Lans {
        let own = saved.extract_if(.., |_, witness| *witness == name);
        let own = own.map(|(address, _)| (address, OwnLan { since_ms: 0, until_ms: BOOT_MS })).collect();
        Lans { name, own, remote: saved, ..Lans::default() }
    }

    /// Follows the service addresses, the present interfaces and routes of this node, and the other members.
    pub fn update(&mut self, addresses: &[IpAddr], own: &MemberLans, members: &[MemberLans], now_ms: u64) {
        self.own.retain(|address, lan| addresses.contains(address) && now_ms < lan.until_ms);
        self.routed.retain(|address| addresses.contains(address));
        // A VPN or a container bridge on one machine must not withdraw an anycast address everywhere.
        let announced = members.iter().chain([own]).filter(|it| it.is_live).flat_map(|it| &it.announced);
        self.routed.extend(announced.filter(|it| !own.in_lan.contains(it) && !self.own.contains_key(it)));
        self.on_link.clone_from(&own.in_lan);
        for &address in
            own.in_lan.iter().filter(|address| addresses.contains(address) && !self.routed.contains(address))
        {
            let lan = self.own.entry(address).or_insert(OwnLan { since_ms: now_ms, until_ms: 0 });
            lan.until_ms = lan.until_ms.max(now_ms + LEAST_MEMORY_MS.max(now_ms - lan.since_ms));
        }
        self.waits.retain(|address, _| addresses.contains(address));
        self.remote.retain(|address, witness| {
            let denies =
                |it: &MemberLans| it.is_forgotten || it.known.contains(address) && !it.in_lan.contains(address);
            let mut namesakes = members.iter().filter(|it| it.name == *witness).peekable();
            addresses.contains(address) && !(namesakes.peek().is_some() && namesakes.all(denies))
        });
        for address in addresses {
            if let Some(witness) = members.iter().find(|it| !it.is_forgotten && it.in_lan.contains(address)) {
                self.remote.entry(*address).or_insert_with(|| witness.name.clone());
            }
            let wait = self.waits.entry(*address).or_insert(Some(now_ms + REPORT_TIME_MS));
            let is_silent = |it: &MemberLans| it.is_live && !it.known.contains(address);
            wait.take_if(|until_ms| now_ms >= *until_ms || !members.iter().any(is_silent));
        }
    }

    /// The place of an address.
    pub fn place(&self, address: IpAddr) -> Place<'_> {
        match (self.remote.get(&address), self.waits.get(&address)) {
            _ if self.own.contains_key(&address) => Place::OwnLan,
            (Some(witness), _) => Place::LanOf(witness),
            _ if self.on_link.contains(&address) => Place::RoutedFirst,
            (None, Some(None)) => Place::Routed,
            (None, _) => Place::Undecided,
        }
    }

    /// The addresses in LANs, each with one node there. They have to outlast a restart.
    pub fn to_save(&self) -> BTreeMap<IpAddr, String> {
        self.remote.clone().into_iter().chain(self.own.keys().map(|address| (*address, self.name.clone()))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 53));

    fn update(lans: &mut Lans, is_on_link: bool, is_announced: bool, now_ms: u64) -> Place<'_> {
        let [in_lan, announced] = [is_on_link, is_announced].map(|is_so| Vec::from_iter(is_so.then_some(ADDRESS)));
        lans.update(&[ADDRESS], &MemberLans { is_live: true, in_lan, announced, ..MemberLans::default() }, &[], now_ms);
        lans.place(ADDRESS)
    }

    #[test]
    fn a_new_interface_does_not_turn_an_announced_address_into_a_virtual_ip() {
        let lans = &mut Lans::default();
        assert_eq!(update(lans, false, true, 0), Place::Routed);
        assert_eq!(update(lans, true, true, 1000), Place::RoutedFirst);
        assert_eq!(update(lans, true, false, 2000), Place::RoutedFirst, "also during an outage of the routers");
    }

    #[test]
    fn a_short_lived_lan_is_forgotten_soon() {
        let lans = &mut Lans::default();
        assert_eq!(update(lans, true, false, 0), Place::OwnLan);
        assert_eq!(update(lans, false, false, LEAST_MEMORY_MS), Place::Routed);
    }

    #[test]
    fn a_lan_outlasts_an_outage_of_its_interface_and_a_slow_boot() {
        let lans = &mut Lans::new("ns1".to_owned(), BTreeMap::new());
        for now_ms in (0..3_600_000).step_by(1000) {
            assert_eq!(update(lans, now_ms < 2_000_000, false, now_ms), Place::OwnLan);
        }
        let restarted = &mut Lans::new("ns1".to_owned(), lans.to_save());
        assert_eq!(update(restarted, false, false, 60_000), Place::OwnLan);
    }
}
