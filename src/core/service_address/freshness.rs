//! Decides whether the zones of a node count as stale. After a start they do, until the node has caught up.

/// For how long a running node tolerates a fault of its replication.
const STALE_AFTER_MS: u64 = 30_000;

/// The state of a node's replication.
#[derive(Clone, Copy, Debug, Default)]
pub struct SyncFacts<'a> {
    /// A fault that keeps the node from storing or serving edits.
    pub problem: Option<&'a str>,
    /// Whether another member is alive.
    pub has_members: bool,
    /// Whether a member is down.
    pub misses_members: bool,
    /// Whether the node has compared its zones with a member's.
    pub has_compared: bool,
    /// Whether a live member serves the same version of every zone.
    pub has_equal: bool,
}

/// The history of these facts. Times are in milliseconds since the start of the node.
#[derive(Clone, Debug)]
pub struct Freshness {
    /// Whether other nodes may have accepted edits while this one did not run.
    has_peers: bool,
    has_caught_up: bool,
    last_problem_ms: u64,
    trouble_since_ms: Option<u64>,
}

impl Freshness {
    /// A node that has just started. It has peers if it joins a cluster or has been in one.
    pub fn new(has_peers: bool) -> Freshness {
        Freshness { has_peers, has_caught_up: false, last_problem_ms: 0, trouble_since_ms: None }
    }

    /// Why the zones may be stale.
    pub fn outdated(&mut self, facts: SyncFacts<'_>, now_ms: u64) -> Option<String> {
        let is_isolated = facts.misses_members && !facts.has_members;
        let trouble = facts.problem.or(is_isolated.then_some("it reaches no other member"));
        self.trouble_since_ms = trouble.map(|_| self.trouble_since_ms.unwrap_or(now_ms));
        if facts.problem.is_some() {
            self.last_problem_ms = now_ms;
        } else {
            // Under constant edits, no member may ever be seen with the same versions.
            let is_quiet = now_ms >= self.last_problem_ms + STALE_AFTER_MS
                && (facts.has_compared || !facts.has_members && !is_isolated);
            self.has_caught_up |= !self.has_peers || facts.has_equal || is_quiet;
        }
        if !self.has_caught_up {
            return Some(trouble.unwrap_or("it has not caught up with the cluster since its start").to_owned());
        }
        trouble
            .filter(|_| self.trouble_since_ms.is_some_and(|since| now_ms >= since + STALE_AFTER_MS))
            .map(str::to_owned)
    }
}
