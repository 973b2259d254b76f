//! Decides when a node follows a discovered node into the other address family. Gossip uses one family, and nodes of a dual-stack LAN
//! can start in different ones. Pure: the caller passes the time.
//!
//! Only one side may move, so each waits for a time that grows with its reasons to stay.

use std::net::IpAddr;
use std::time::Duration;

use tokio::time::Instant;

/// How long a node without members stays on IPv4. An IPv6 node may still wait for its DHCP lease.
const ALONE_ON_IPV4: Duration = Duration::from_secs(6);
/// How long a node with members stays on IPv6. An IPv4 node without members comes before that.
const TOGETHER_ON_IPV6: Duration = Duration::from_secs(20);
/// After this silence, an announcement is from a new node.
const FORGET_AFTER: Duration = Duration::from_mins(2);

/// The times of the first and the last announcement from the other family.
#[derive(Debug, Default)]
pub(super) struct OtherFamily(Option<(Instant, Instant)>);

/// The reaction to such an announcement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reaction {
    /// Announce this node, so that the other one can move.
    Announce,
    /// Give the other node more time.
    Wait,
    /// Move to the other family, if the machine has an address there.
    Follow,
    /// Stay with the members, although the other node does not come.
    Stay,
}

impl OtherFamily {
    /// Notes an announcement from the other family than that of `own`.
    pub(super) fn hear(&mut self, own: IpAddr, members: &[IpAddr], now: Instant) -> Reaction {
        let first = self.0.filter(|(_, last)| now - *last < FORGET_AFTER).map(|(first, _)| first);
        self.0 = Some((first.unwrap_or(now), now));
        let has_members = members.iter().any(|member| member.is_ipv4() == own.is_ipv4());
        let (wait, then) = match (own.is_ipv4(), has_members) {
            (false, false) => (Duration::ZERO, Reaction::Follow),
            (true, false) => (ALONE_ON_IPV4, Reaction::Follow),
            (false, true) => (TOGETHER_ON_IPV6, Reaction::Follow),
            (true, true) => (2 * TOGETHER_ON_IPV6, Reaction::Stay),
        };
        match first {
            _ if now - first.unwrap_or(now) >= wait => then,
            Some(_) => Reaction::Wait,
            None => Reaction::Announce,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Reaction::*;
    use super::*;

    #[test]
    fn the_side_with_fewer_reasons_to_stay_moves_first() {
        let [v4, v6] = ["192.0.2.1", "2001:db8::1"].map(|text| text.parse::<IpAddr>().expect("an address"));
        for (own, members, expected) in [
            (v6, vec![], [Follow, Follow, Follow, Follow, Follow]),
            (v4, vec![], [Announce, Follow, Follow, Follow, Announce]),
            (v6, vec![v6], [Announce, Wait, Follow, Follow, Announce]),
            (v4, vec![v4], [Announce, Wait, Wait, Stay, Announce]),
        ] {
            let (mut other, began) = (OtherFamily::default(), Instant::now());
            let reactions = [0, 10, 30, 60, 600].map(|s| other.hear(own, &members, began + Duration::from_secs(s)));
            assert_eq!(reactions, expected, "{own} with {members:?}");
        }
    }
}
