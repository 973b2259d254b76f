//! The settings of the protocol. They balance quick detection of failures against false alarms and traffic.

use std::num::{NonZeroU8, NonZeroUsize};
use std::time::Duration;

use foca::{Config, PeriodicParams};

/// The most bytes in a datagram of this module. After sealing, and with the byte that marks it as membership, it stays
/// below 1400 bytes, which nearly every path carries unfragmented.
pub const MAX_PAYLOAD: usize = 1300;

/// Without any confirmation, a suspicion lasts this many times its minimum for each one that is expected.
const UNCONFIRMED: u32 = 6;

/// A cluster up to this size uses the settings unchanged. In a larger one, transmissions grow with the logarithm
/// of the size.
const SMALL_CLUSTER: usize = 8;

/// The time between two probes, each of another member. A shorter one finds a failure sooner, and each probe costs two
/// datagrams.
pub(super) const PROBE_PERIOD: Duration = Duration::from_secs(1);
/// How long to wait for an answer before other members are asked to probe. At most a third of the period, so that their
/// answers can still arrive in it.
pub(super) const PROBE_RTT: Duration = Duration::from_millis(300);
/// The shortest time that a member has to refute a suspicion, with up to ten nodes. Longer means fewer false alarms.
const SUSPECT_TO_DOWN: Duration = Duration::from_secs(3);
/// How often news about members is sent, besides the news in probes.
const GOSSIP_PERIOD: Duration = Duration::from_millis(200);
/// How often seeds and members that are not alive are tried again.
pub(super) const ANNOUNCE_PERIOD: Duration = Duration::from_secs(5);
/// The same while no other member is alive.
pub(super) const ANNOUNCE_PERIOD_ALONE: Duration = Duration::from_secs(1);
/// The number of members that are asked to probe another one on behalf of this node, and that receive each round of
/// gossip.
const INDIRECT_PROBES: NonZeroUsize = NonZeroUsize::new(3).expect("3 is not 0");
/// How often each piece of news is sent, in a small cluster. With less than 8 times, news dies out when packets are lost.
const MAX_TRANSMISSIONS: NonZeroU8 = NonZeroU8::new(10).expect("10 is not 0");

/// The protocol's options. Its timing suits a LAN and works over a WAN.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// Whether local health, nacks and dynamic suspicion timeouts are used. Only measurements turn them off.
    pub lifeguard: bool,
    /// Whether the node announces itself to its LAN.
    pub discover: bool,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings { lifeguard: true, discover: false }
    }
}

impl Settings {
    /// The timeout of a suspicion with some of the expected confirmations, as in Lifeguard.
    pub(super) fn suspicion_timeout(&self, members: usize, expected: usize, confirmations: usize) -> Duration {
        let min = min_suspicion(members);
        if confirmations >= expected || !self.lifeguard {
            return min;
        }
        let max = min * UNCONFIRMED * expected as u32;
        max - (max - min).mul_f64((confirmations as f64 + 1.0).log(expected as f64 + 1.0))
    }
}

/// The shortest suspicion timeout in a cluster of this size. The time that gossip needs grows with the logarithm.
pub(super) fn min_suspicion(members: usize) -> Duration {
    SUSPECT_TO_DOWN.mul_f64((members as f64).log10().max(1.0))
}

/// foca's configuration for a cluster with this number of live members.
pub fn foca_config(members: usize) -> Config {
    let max_transmissions = MAX_TRANSMISSIONS.saturating_add(u8::try_from(2 * growth(members)).unwrap_or(u8::MAX));
    Config {
        probe_period: PROBE_PERIOD,
        probe_rtt: PROBE_RTT,
        num_indirect_probes: INDIRECT_PROBES,
        max_transmissions,
        // The roster decides when a member is down, and remembers it.
        suspect_to_down_after: SUSPECT_TO_DOWN,
        remove_down_after: None,
        // One byte distinguishes a SWIM packet from a notice.
        max_packet_size: NonZeroUsize::new(MAX_PAYLOAD - 1).expect("MAX_PAYLOAD is more than 1"),
        notify_down_members: false,
        periodic_announce: Some(PeriodicParams { frequency: ANNOUNCE_PERIOD * 6, num_members: NonZeroUsize::MIN }),
        // `Membership` does this itself, together with seeds and saved peers.
        periodic_announce_to_down_members: None,
        periodic_gossip: Some(PeriodicParams { frequency: GOSSIP_PERIOD, num_members: INDIRECT_PROBES }),
    }
}

/// How many times larger than a small cluster this one is, as a number of doublings.
fn growth(members: usize) -> u32 {
    (members / SMALL_CLUSTER).checked_ilog2().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suspicion_and_transmissions_grow_slowly_with_the_cluster() {
        let of = |members| (min_suspicion(members).as_secs(), foca_config(members).max_transmissions.get());
        assert_eq!([0, 8, 100, 1024].map(of), [(3, 10), (3, 10), (6, 16), (9, 24)]);
    }

    #[test]
    fn each_confirmation_shortens_a_suspicion() {
        let timeout = |(expected, got)| Settings::default().suspicion_timeout(10, expected, got).as_secs();
        assert_eq!([(2, 0), (2, 1), (2, 2), (1, 0), (1, 1), (0, 0)].map(timeout), [36, 15, 3, 18, 3, 3]);
    }
}
