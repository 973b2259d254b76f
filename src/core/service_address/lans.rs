//! Finds out which service addresses are virtual IPs in the LAN of some member. BGP nodes must not announce those.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// How long a node waits for the members' reports about a new address.
const REPORT_TIME_MS: u64 = 3000;

/// Where an address is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Place<'a> {
    /// In a LAN of this node.
    OwnLan,
    /// In a LAN of this member.
    LanOf(&'a str),
    /// Not all live members have reported yet.
    Undecided,
    /// In the LAN of no member.
    Routed,
}

/// The last report of a member about its LANs.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct MemberLans {
    /// Its name.
    pub name: String,
    /// Whether it is alive.
    pub is_live: bool,
    /// Whether an operator has removed it from the cluster.
    pub is_forgotten: bool,
    /// The service addresses that it knows.
    pub known: Vec<IpAddr>,
    /// Those in its LANs.
    pub in_lan: Vec<IpAddr>,
}

/// The places of the service addresses. Times are in milliseconds, and never go back.
#[derive(Clone, Debug, Default)]
pub struct Lans {
    /// They stay when an interface goes down.
    own: BTreeSet<IpAddr>,
    /// They stay while the member is down.
    remote: BTreeMap<IpAddr, String>,
    /// The end of the wait for reports. `None` after it.
    waits: BTreeMap<IpAddr, Option<u64>>,
}

impl Lans {
    /// Starts with the result of [`Lans::remote`] in an earlier run.
    pub fn new(remote: BTreeMap<IpAddr, String>) -> Lans {
        Lans { remote, ..Lans::default() }
    }

    /// Follows the service addresses, those of them that are `on_link` here, and the other members.
    pub fn update(&mut self, addresses: &[IpAddr], on_link: &[IpAddr], members: &[MemberLans], now_ms: u64) {
        self.own.extend(on_link);
        self.own.retain(|address| addresses.contains(address));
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
            _ if self.own.contains(&address) => Place::OwnLan,
            (Some(witness), _) => Place::LanOf(witness),
            (None, Some(None)) => Place::Routed,
            (None, _) => Place::Undecided,
        }
    }

    /// The addresses in the LANs of other members, each with one such member. They have to outlast a restart.
    pub fn remote(&self) -> &BTreeMap<IpAddr, String> {
        &self.remote
    }
}
