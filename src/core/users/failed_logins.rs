//! Cluster-wide throttling after failed logins.
//!
//! A single client is throttled early. Many clients that try one user name are throttled later and only briefly, so
//! that nobody can lock a user out.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The number of failed logins per client before throttling begins.
const FREE_FOR_CLIENT: u32 = 4;
/// The maximum delay for a client.
const MAX_WAIT_OF_CLIENT: Duration = Duration::from_secs(300);
/// The number of failed logins per user name, from any client, before throttling begins.
const FREE_FOR_NAME: u32 = 50;
/// The delay after each further failure.
const WAIT_FOR_NAME: Duration = Duration::from_secs(10);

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
