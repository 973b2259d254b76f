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

/// The protocol's settings. The defaults suit a LAN and work over a WAN.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The time between two probes, each of another member. A shorter one finds a failure sooner, and each probe costs
    /// two datagrams.
    pub probe_period: Duration,
    /// How long to wait for an answer before other members are asked to probe. At most a third of the period, so that
    /// their answers can still arrive in it.
    pub probe_rtt: Duration,
    /// The shortest time that a member has to refute a suspicion, with up to ten nodes. Longer means fewer false alarms.
    pub suspect_to_down: Duration,
    /// How often news about members is sent, besides the news in probes.
    pub gossip_period: Duration,
    /// How often seeds and members that are not alive are tried again.
    pub announce_period: Duration,
    /// The same while no other member is alive.
    pub announce_period_alone: Duration,
    /// The number of members that are asked to probe another one on behalf of this node, and that receive each round of
    /// gossip.
    pub indirect_probes: NonZeroUsize,
    /// How often each piece of news is sent, in a small cluster. With less than 8 times, news dies out when packets are
    /// lost.
    pub max_transmissions: NonZeroU8,
    /// Whether local health, nacks and dynamic suspicion timeouts are used. Only measurements turn them off.
    pub lifeguard: bool,
    /// Whether the node announces itself to its LAN.
    pub discover: bool,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            probe_period: Duration::from_secs(1),
            probe_rtt: Duration::from_millis(300),
            suspect_to_down: Duration::from_secs(3),
            gossip_period: Duration::from_millis(200),
            announce_period: Duration::from_secs(5),
            announce_period_alone: Duration::from_secs(1),
            indirect_probes: NonZeroUsize::new(3).expect("3 is not 0"),
            max_transmissions: NonZeroU8::new(10).expect("10 is not 0"),
            lifeguard: true,
            discover: false,
        }
    }
}

impl Settings {
    /// The shortest suspicion timeout in a cluster of this size. The time that gossip needs grows with the logarithm.
    pub(super) fn min_suspicion(&self, members: usize) -> Duration {
        self.suspect_to_down.mul_f64((members as f64).log10().max(1.0))
    }

    /// The timeout of a suspicion with some of the expected confirmations, as in Lifeguard.
    pub(super) fn suspicion_timeout(&self, members: usize, expected: usize, confirmations: usize) -> Duration {
        let min = self.min_suspicion(members);
        if confirmations >= expected || !self.lifeguard {
            return min;
        }
        let max = min * UNCONFIRMED * expected as u32;
        max - (max - min).mul_f64((confirmations as f64 + 1.0).log(expected as f64 + 1.0))
    }

    /// foca's configuration for a cluster with this number of live members.
    pub fn foca_config(&self, members: usize) -> Config {
        let growth = growth(members);
        let least = self.max_transmissions.max(NonZeroU8::new(8).expect("8 is not 0"));
        let max_transmissions = least.saturating_add(u8::try_from(2 * growth).unwrap_or(u8::MAX));
        Config {
            probe_period: self.probe_period,
            probe_rtt: self.probe_rtt,
            num_indirect_probes: self.indirect_probes,
            max_transmissions,
            // The roster decides when a member is down, and remembers it.
            suspect_to_down_after: self.suspect_to_down,
            remove_down_after: None,
            // One byte distinguishes a SWIM packet from a notice.
            max_packet_size: NonZeroUsize::new(MAX_PAYLOAD - 1).expect("MAX_PAYLOAD is more than 1"),
            notify_down_members: false,
            periodic_announce: Some(PeriodicParams {
                frequency: self.announce_period * 6,
                num_members: NonZeroUsize::MIN,
            }),
            // `Membership` does this itself, together with seeds and saved peers.
            periodic_announce_to_down_members: None,
            periodic_gossip: Some(PeriodicParams { frequency: self.gossip_period, num_members: self.indirect_probes }),
        }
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
        let settings = Settings::default();
        let of = |members| {
            (settings.min_suspicion(members).as_secs(), settings.foca_config(members).max_transmissions.get())
        };
        assert_eq!([0, 8, 100, 1024].map(of), [(3, 10), (3, 10), (6, 16), (9, 24)]);
    }

    #[test]
    fn each_confirmation_shortens_a_suspicion() {
        let timeout = |(expected, got)| Settings::default().suspicion_timeout(10, expected, got).as_secs();
        assert_eq!([(2, 0), (2, 1), (2, 2), (1, 0), (1, 1), (0, 0)].map(timeout), [36, 15, 3, 18, 3, 3]);
    }

    #[test]
    fn news_is_sent_at_least_eight_times() {
        let settings = Settings { max_transmissions: NonZeroU8::MIN, ..Settings::default() };
        assert_eq!(settings.foca_config(3).max_transmissions.get(), 8);
    }
}
