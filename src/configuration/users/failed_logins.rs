//! Cluster-wide throttling after failed logins.
//!
//! A single client is throttled early. Many clients that try one user name are throttled later and only briefly, so
//! that nobody can lock a user out.

use std::collections::VecDeque;
use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The number of failed logins per client before throttling begins.
const FREE_FOR_CLIENT: u32 = 4;
/// The maximum delay for a client.
const MAX_WAIT_OF_CLIENT: Duration = Duration::from_mins(5);
/// The number of failed logins per user name, from any client, before throttling begins.
const FREE_FOR_NAME: u32 = 50;
/// The delay after each further failure.
const WAIT_FOR_NAME: Duration = Duration::from_secs(10);
/// How long an attempt counts.
const MEMORY: Duration = Duration::from_mins(15);
/// The maximum number of attempts that a node records.
const MAX_NOTED: usize = 10_000;

/// The recent failed logins.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct FailedLogins {
    /// The failures from this client, for any name.
    pub of_client: u32,
    /// The time since the last one of them, in milliseconds.
    pub client_ago_ms: u64,
    /// The failures for this name, from any client.
    pub for_name: u32,
    /// The time since the last one of them, in milliseconds.
    pub name_ago_ms: u64,
}

impl FailedLogins {
    /// Combines the counts of two nodes.
    pub fn and(self, other: FailedLogins) -> FailedLogins {
        let latest = |(a, a_ago): (u32, u64), (b, b_ago): (u32, u64)| match (a, b) {
            (0, _) => b_ago,
            (_, 0) => a_ago,
            _ => a_ago.min(b_ago),
        };
        FailedLogins {
            of_client: self.of_client.saturating_add(other.of_client),
            client_ago_ms: latest((self.of_client, self.client_ago_ms), (other.of_client, other.client_ago_ms)),
            for_name: self.for_name.saturating_add(other.for_name),
            name_ago_ms: latest((self.for_name, self.name_ago_ms), (other.for_name, other.name_ago_ms)),
        }
    }

    /// How long the client has to wait before the next attempt.
    pub fn wait(self) -> Duration {
        let doubled = self.of_client.checked_sub(FREE_FOR_CLIENT + 1).map(|more| 1_u64 << more.min(30));
        let of_client = doubled.map_or(Duration::ZERO, Duration::from_secs).min(MAX_WAIT_OF_CLIENT);
        let for_name = if self.for_name > FREE_FOR_NAME { WAIT_FOR_NAME } else { Duration::ZERO };
        let left = |wait: Duration, ago_ms| wait.saturating_sub(Duration::from_millis(ago_ms));
        left(of_client, self.client_ago_ms).max(left(for_name, self.name_ago_ms))
    }
}

/// The attempts that a node has refused. Nodes request them from each other before they check a password.
#[derive(Debug, Default)]
pub struct WrongPasswords {
    noted: VecDeque<(u64, IpAddr, String)>,
}

impl WrongPasswords {
    /// Records an attempt.
    pub fn note(&mut self, now_ms: u64, client: IpAddr, name: &str) {
        if self.noted.len() >= MAX_NOTED {
            self.noted.pop_front();
        }
        self.noted.push_back((now_ms, network(client), name.to_lowercase()));
    }

    /// The attempts that count for this client and this name.
    pub fn count(&mut self, now_ms: u64, client: IpAddr, name: &str) -> FailedLogins {
        let is_old = |(at_ms, ..): &(u64, IpAddr, String)| now_ms.saturating_sub(*at_ms) > MEMORY.as_millis() as u64;
        while self.noted.front().is_some_and(is_old) {
            self.noted.pop_front();
        }
        let (client, name, mut found) = (network(client), name.to_lowercase(), FailedLogins::default());
        for (at_ms, from, tried) in &self.noted {
            let ago_ms = now_ms.saturating_sub(*at_ms);
            if *from == client {
                (found.of_client, found.client_ago_ms) = (found.of_client + 1, ago_ms);
            }
            if *tried == name {
                (found.for_name, found.name_ago_ms) = (found.for_name + 1, ago_ms);
            }
        }
        found
    }
}

/// The network of one customer: an IPv4 address, or an IPv6 /64.
fn network(client: IpAddr) -> IpAddr {
    match client.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & !0 << 64).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLIENT: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 7));

    #[test]
    fn a_client_waits_longer_after_each_wrong_password_wherever_it_tries() {
        let mut nodes = [WrongPasswords::default(), WrongPasswords::default()];
        let mut waits = Vec::new();
        for attempt in 0..16 {
            nodes[attempt % 2].note(1000, CLIENT, "ops");
            let [a, b] = &mut nodes;
            waits.push(a.count(1000, CLIENT, "ops").and(b.count(1000, CLIENT, "ops")).wait().as_secs());
        }
        assert_eq!(waits, [0, 0, 0, 0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300, 300]);
        let later = nodes[0].count(1000 + 16 * 60 * 1000, CLIENT, "ops");
        assert_eq!(later, FailedLogins::default(), "it is forgotten");
    }

    #[test]
    fn attackers_do_not_lock_a_user_out() {
        let mut node = WrongPasswords::default();
        for attacker in 0..20_000_u32 {
            node.note(1000, Ipv6Addr::from_bits(u128::from(attacker) << 64).into(), "ops");
        }
        let found = node.count(4000, CLIENT, "OPS");
        assert_eq!((found.of_client, found.wait()), (0, Duration::from_secs(7)));
        assert_eq!(node.count(4000, CLIENT, "ann").wait(), Duration::ZERO);
    }
}
