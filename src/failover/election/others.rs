//! Machines outside the cluster that have an address which this node holds (RFC 5227 §2.4; RFC 4861 §7.2.5 for IPv6).
//!
//! The node keeps the address, because its clients would get no answers otherwise. It announces the address again, and
//! reports the other machine. Some machines stay silent until the address is probed, so the node does that regularly.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::HolderEffect;

/// A MAC address on an Ethernet or a wireless network.
pub type Hardware = [u8; 6];

/// A message that says that another machine has an address.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Sighting {
    /// The address.
    pub address: IpAddr,
    /// The other machine.
    pub hardware: Hardware,
    /// Whether the packet answers a probe of this node.
    pub is_answer: bool,
}

/// How often the node asks whether another machine has the address, in milliseconds.
const PROBE_EVERY_MS: u64 = 5000;
/// A machine is reported if it still has the address after this time. The kernel of a crashed member keeps it for two seconds.
const CONFIRM_MS: u64 = 2500;
/// A machine that was not seen for this long does not have the address any more. Sleeping phones miss some probes.
const GONE_MS: u64 = 20_000;
/// How often the node defends the address at most, so that two machines do not fill the network (RFC 5227 §2.4).
const DEFEND_EVERY_MS: u64 = 10_000;
/// Wireless repeaters send a node's own announcements back with their own MAC address. The node hears of each message within
/// half a second.
const ECHO_MS: u64 = 800;
/// The most machines that are remembered for an address. A machine could make up MAC addresses.
const MAX_MACHINES: usize = 8;

/// The other machines that have one address.
#[derive(Clone, Debug, Default)]
pub(super) struct OtherMachines {
    seen: BTreeMap<Hardware, SeenTimes>,
    next_probe_ms: u64,
    next_defence_ms: u64,
}

#[derive(Clone, Copy, Debug)]
struct SeenTimes {
    first_ms: u64,
    last_ms: u64,
    is_reported: bool,
}

impl OtherMachines {
    /// Handles a sighting. `announced_ms` is the time of the node's last announcement.
    pub(super) fn see(&mut self, sighting: Sighting, now_ms: u64, announced_ms: u64, effects: &mut Vec<HolderEffect>) {
        let Sighting { address, hardware, is_answer } = sighting;
        let is_echo = !is_answer && now_ms < announced_ms + ECHO_MS;
        if is_echo || self.seen.len() >= MAX_MACHINES && !self.seen.contains_key(&hardware) {
            return;
        }
        let seen = self.seen.entry(hardware).or_insert_with(|| {
            self.next_probe_ms = self.next_probe_ms.min(now_ms + CONFIRM_MS);
            SeenTimes { first_ms: now_ms, last_ms: now_ms, is_reported: false }
        });
        seen.last_ms = now_ms;
        if !seen.is_reported && now_ms >= seen.first_ms + CONFIRM_MS {
            seen.is_reported = true;
            effects.push(HolderEffect::Found(address, hardware));
        }
        if now_ms >= self.next_defence_ms {
            self.next_defence_ms = now_ms + DEFEND_EVERY_MS;
            effects.push(HolderEffect::Defend(address));
        }
    }

    /// Looks for others regularly, and forgets those that are gone.
    pub(super) fn watch(&mut self, address: IpAddr, now_ms: u64, effects: &mut Vec<HolderEffect>) {
        if now_ms >= self.next_probe_ms {
            self.next_probe_ms = now_ms + PROBE_EVERY_MS;
            effects.push(HolderEffect::Probe(address));
        }
        let gone = self.seen.extract_if(.., |_, seen| now_ms >= seen.last_ms + GONE_MS);
        let reported = gone.filter(|(_, seen)| seen.is_reported);
        effects.extend(reported.map(|(hardware, _)| HolderEffect::Lost(address, hardware)));
    }
}
