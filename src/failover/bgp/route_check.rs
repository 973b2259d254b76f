//! Verifies a withdrawal with probes: DNS queries to the service address that leave through the node's router.
//!
//! BGP does not report that a router has filtered a route, so a node can promise a route that no client can use. While the own
//! route is still announced, a probe must come back to this node. If it does, probes work here, and silence after the withdrawal
//! means that the site has no other route.

use serde::{Deserialize, Serialize};

/// After this time without a result, the address counts as unreachable.
pub const DARK_MS: u64 = 3000;
/// The time between probes while a result is awaited, and otherwise.
const FAST_MS: u64 = 250;
const SLOW_MS: u64 = 1000;
/// The pause before the next withdrawal that no probe has cleared. It doubles with each failed one.
const RETRY_MS: u64 = 60_000;
const MOST_DOUBLINGS: u32 = 5;

/// Where a probe has arrived.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Reached {
    /// The router has sent it back to this node.
    Here,
    /// Another server has answered it.
    Elsewhere,
}

/// The probes of one route. Times are in milliseconds, and never go back.
#[derive(Clone, Debug, Default)]
pub(super) struct RouteCheck {
    /// The last result. Without any, probes do not work here, and silence proves nothing.
    last: Option<(Reached, u64)>,
    /// The last change of the route, or the end of a time without probes.
    changed_ms: u64,
    sent_ms: u64,
    failures: u32,
    blocked_until_ms: u64,
}

impl RouteCheck {
    /// The route has a low preference from now on.
    pub(super) fn begin(&mut self, now_ms: u64) {
        (self.last, self.changed_ms) = (None, now_ms);
    }

    /// The route was just withdrawn, or the node has sent no probes until now.
    pub(super) fn restart(&mut self, now_ms: u64) {
        self.changed_ms = now_ms;
    }

    /// The withdrawal has made the address unreachable, and the route is announced again.
    pub(super) fn fail(&mut self, now_ms: u64) {
        self.blocked_until_ms = now_ms + (RETRY_MS << self.failures.min(MOST_DOUBLINGS));
        (self.last, self.changed_ms, self.failures) = (Some((Reached::Here, now_ms)), now_ms, self.failures + 1);
    }

    /// Allows another withdrawal at once.
    pub(super) fn retry(&mut self) {
        (self.failures, self.blocked_until_ms) = (0, 0);
    }

    pub(super) fn note(&mut self, reached: Reached, now_ms: u64) {
        self.last = Some((reached, now_ms));
        if reached == Reached::Elsewhere {
            self.retry();
        }
    }

    /// Whether a probe is due. It then counts as sent.
    pub(super) fn is_due(&mut self, now_ms: u64) -> bool {
        let is_overdue = self.last.is_some_and(|(_, at_ms)| now_ms > at_ms + SLOW_MS + 2 * FAST_MS);
        let pause_ms = if is_overdue || now_ms < self.changed_ms + DARK_MS { FAST_MS } else { SLOW_MS };
        let is_due = now_ms >= self.sent_ms + pause_ms;
        if is_due {
            self.sent_ms = now_ms;
        }
        is_due
    }

    /// Whether the next withdrawal has to wait.
    pub(super) fn blocks(&self, now_ms: u64) -> bool {
        now_ms < self.blocked_until_ms
    }

    /// Whether the withdrawn address is unreachable from this site.
    pub(super) fn is_dark(&self, now_ms: u64) -> bool {
        self.last.is_some_and(|(_, at_ms)| now_ms >= at_ms.max(self.changed_ms) + DARK_MS)
    }

    /// Whether further probes cannot speak against the withdrawal. A router with a static route keeps sending them here.
    pub(super) fn is_settled(&self) -> bool {
        self.last.is_none_or(|(reached, at_ms)| reached == Reached::Elsewhere || at_ms >= self.changed_ms + DARK_MS)
    }
}
