//! Decides when a node withdraws one route, and when it announces it again.
//!
//! An unfit node stays withdrawn only while another node keeps promising to announce the addresses. A promise binds for ten
//! seconds, whatever happens. So two nodes never rely on each other, and the last one stays. If no node is fit, the least
//! impaired ones stay. A drain needs a promise only to begin: once the route is withdrawn, it stays so.

use grapevine_configuration::service_address::Impairment;

use super::route_check::{Reached, RouteCheck};
use super::update::Demotion;
use crate::election::Fitness;

/// For how long a promise binds.
pub const PROMISE_MS: u64 = 10_000;
/// For how long another node relies on it, from the moment of its request. The rest is for routers to converge.
pub const COVER_MS: u64 = 3000;
/// How long a node that starts unfit waits for a promise before it announces the route.
pub const START_MS: u64 = 4000;
/// How long a node looks for another promise before it concludes that it has to stay.
const SEARCH_MS: u64 = 1500;
/// A route whose session was lost within this time before a drain file appeared counts as announced.
const RESET_MS: u64 = 60_000;
/// How long routers get to choose other paths before the withdrawal.
const LEAVING_MS: u64 = 1000;
/// How long a node must be fit before it announces the route again. It doubles with each failure.
const SETTLED_MS: u64 = 10_000;
const MOST_DOUBLINGS: u32 = 5;
/// A node that did not run for this long may have lost its sessions, and promises nothing for as long again.
const PAUSE_MS: u64 = 1000;
/// How long failures are remembered.
const FORGET_MS: u64 = 3_600_000;

/// The state of a route at the routers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Standing {
    /// It is announced.
    Announced,
    /// It is still announced, while routers choose other paths (RFC 8326).
    Leaving,
    /// It is withdrawn.
    Withdrawn,
}

/// The reason why a node announces a route that it wants to withdraw.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Obstacle {
    Promised,
    LastNode,
    NoOtherRoute,
}

/// The inputs of the decision.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct RouteFacts {
    pub(super) fitness: Fitness,
    pub(super) impairment: Impairment,
    /// Whether the node withdraws without a promise.
    pub(super) is_forced: bool,
    /// The number of drain commands.
    pub(super) drains: u32,
    /// Whether probes can be sent, and the self-check passes at any address of the route.
    pub(super) is_probed: bool,
    /// Whether a session carries the route.
    pub(super) is_sent: bool,
}

/// One route of one node. Times are in milliseconds, and never go back.
#[derive(Clone, Debug)]
pub(super) struct Presence {
    facts: RouteFacts,
    standing: Standing,
    since_ms: u64,
    /// Whether a drain or a stop has taken effect.
    is_final: bool,
    /// Whether a session has carried the route since the last drain command. Its loss then does not complete the drain.
    was_sent: bool,
    sent_ms: Option<u64>,
    /// The end of this node's promises.
    promised_until_ms: u64,
    /// The end of the time in which another node certainly announces the addresses.
    covered_until_ms: u64,
    /// Until then a withdrawn route stays so without a promise, because the node could not ask for one yet.
    grace_until_ms: u64,
    check: RouteCheck,
    /// The last update, and the first one since a pause.
    updated_ms: u64,
    awake_since_ms: u64,
    /// The end of the hold-down after a failure.
    settled_ms: u64,
    failures: u32,
    failed_ms: u64,
}

impl Presence {
    /// A new route. It is announced at once only if the node is fit, or has no member to ask.
    pub(super) fn new(facts: RouteFacts, has_members: bool, now_ms: u64) -> Presence {
        Presence {
            facts,
            standing: if facts.fitness == Fitness::Fit { Standing::Announced } else { Standing::Withdrawn },
            since_ms: now_ms,
            is_final: false,
            was_sent: false,
            sent_ms: None,
            promised_until_ms: 0,
            covered_until_ms: 0,
            grace_until_ms: if has_members { now_ms + START_MS } else { 0 },
            check: RouteCheck::default(),
            updated_ms: now_ms,
            awake_since_ms: now_ms,
            settled_ms: 0,
            failures: 0,
            failed_ms: 0,
        }
    }

    pub(super) fn standing(&self) -> Standing {
        self.standing
    }

    /// Follows the facts and the time. If a healthy member is an alternative to the last promise, it gets time to step in.
    pub(super) fn update(&mut self, facts: RouteFacts, has_alternative: bool, now_ms: u64) {
        self.follow(facts, now_ms);
        self.finalise(now_ms);
        // A node that does not answer helps nobody by returning early.
        let wait_ms = if has_alternative && facts.fitness != Fitness::Fit || facts.impairment == Impairment::Total {
            COVER_MS
        } else {
            0
        };
        let until_ms = match self.standing {
            Standing::Withdrawn => self.covered_until_ms.max(self.grace_until_ms) + wait_ms,
            _ => self.covered_until_ms,
        };
        let is_covered = facts.is_forced || now_ms < until_ms;
        let next = match self.standing {
            _ if self.is_final => Standing::Withdrawn,
            _ if self.wants_to_stay(now_ms) || !is_covered => Standing::Announced,
            Standing::Announced if !self.is_bound(now_ms) => Standing::Leaving,
            Standing::Leaving if now_ms >= self.since_ms + LEAVING_MS && !self.is_blocked(now_ms) => {
                Standing::Withdrawn
            }
            Standing::Withdrawn if self.heeds_probes() && self.check.is_dark(now_ms) => Standing::Leaving,
            same => same,
        };
        match (std::mem::replace(&mut self.standing, next), next) {
            (before, after) if before == after => return,
            (Standing::Withdrawn, Standing::Leaving) => self.check.fail(now_ms),
            (_, Standing::Leaving) => self.check.begin(now_ms),
            (_, Standing::Withdrawn) => self.check.restart(now_ms),
            (_, Standing::Announced) => self.check.retry(),
        }
        self.since_ms = now_ms;
        self.finalise(now_ms);
    }

    /// Lets a drain or a stop take effect once the route is gone.
    fn finalise(&mut self, now_ms: u64) {
        let is_gone = match self.standing {
            Standing::Withdrawn => !self.is_verifying() || !self.heeds_probes() && self.check.is_dark(now_ms),
            // A session needs a moment to send a route.
            _ => !self.was_sent && now_ms >= self.since_ms + LEAVING_MS,
        };
        self.is_final =
            matches!(self.facts.fitness, Fitness::Drained | Fitness::Stopping) && (self.is_final || is_gone);
    }

    fn follow(&mut self, facts: RouteFacts, now_ms: u64) {
        let before = std::mem::replace(&mut self.facts, facts);
        match (before.fitness, facts.fitness) {
            (Fitness::Fit, Fitness::Unfit) => {
                let earlier = if now_ms >= self.failed_ms + FORGET_MS { 0 } else { self.failures };
                (self.failures, self.failed_ms) = (earlier + 1, now_ms);
            }
            (Fitness::Unfit, Fitness::Fit) if self.failures > 0 => {
                self.settled_ms = now_ms + (SETTLED_MS << (self.failures - 1).min(MOST_DOUBLINGS));
            }
            (Fitness::Drained, Fitness::Fit) => self.settled_ms = 0,
            // It needed no promise during the drain, and gets time to obtain one.
            (Fitness::Drained, Fitness::Unfit) if self.is_final => self.grace_until_ms = now_ms + COVER_MS,
            _ => {}
        }
        if before.drains != facts.drains {
            self.check.retry();
        }
        self.sent_ms = if facts.is_sent { Some(now_ms) } else { self.sent_ms };
        self.was_sent = match self.sent_ms {
            _ if before.drains != facts.drains => facts.is_sent,
            Some(sent_ms) if before.fitness != facts.fitness => now_ms < sent_ms + RESET_MS,
            _ => self.was_sent || facts.is_sent,
        };
        if now_ms > std::mem::replace(&mut self.updated_ms, now_ms) + PAUSE_MS {
            (self.awake_since_ms, self.grace_until_ms) = (now_ms, now_ms + COVER_MS);
        }
        if self.awake_since_ms == now_ms || self.is_final || !self.sends_probes() {
            self.check.restart(now_ms);
        }
    }

    /// Whether the node has promised to stay.
    pub(super) fn is_bound(&self, now_ms: u64) -> bool {
        now_ms < self.promised_until_ms
    }

    /// Whether the node needs another node's promise now.
    pub(super) fn needs_promise(&self, now_ms: u64) -> bool {
        !self.wants_to_stay(now_ms) && !self.is_final && !self.facts.is_forced
    }

    /// Whether the node can promise to stay, to a node with this impairment.
    pub(super) fn can_promise(&self, to: Impairment, now_ms: u64) -> bool {
        let is_awake = now_ms <= self.updated_ms + PAUSE_MS && now_ms >= self.awake_since_ms + PAUSE_MS;
        let has_to_stay = now_ms >= self.covered_until_ms + SEARCH_MS
            && !self.facts.is_forced
            && self.facts.fitness != Fitness::Stopping;
        let stays = self.wants_to_stay(now_ms) || has_to_stay && self.facts.impairment < to;
        self.standing == Standing::Announced && self.facts.is_sent && is_awake && stays
    }

    /// The impairment in a request for a promise. A node that has to leave can rely on one that is equally impaired.
    pub(super) fn impairment(&self) -> Impairment {
        match (self.facts.impairment, self.facts.fitness) {
            (Impairment::Partial, Fitness::Drained | Fitness::Stopping) => Impairment::Total,
            (impairment, _) => impairment,
        }
    }

    pub(super) fn demotion(&self) -> Option<Demotion> {
        let is_usual = self.standing == Standing::Announced && self.facts.fitness == Fitness::Fit;
        let is_silent = self.facts.impairment == Impairment::Total;
        (!is_usual).then_some(if is_silent { Demotion::Unanswered } else { Demotion::LastResort })
    }

    pub(super) fn promise(&mut self, now_ms: u64) {
        self.promised_until_ms = now_ms + PROMISE_MS;
    }

    /// Another node has promised to stay, in reply to a request at this time.
    pub(super) fn cover(&mut self, asked_ms: u64) {
        self.covered_until_ms = self.covered_until_ms.max(asked_ms + COVER_MS);
    }

    /// Takes over the promises of a route whose addresses are in this one now.
    pub(super) fn inherit(&mut self, other: &Presence) {
        self.promised_until_ms = self.promised_until_ms.max(other.promised_until_ms);
    }

    /// Whether a probe of the route is due. It then counts as sent.
    pub(super) fn takes_probe(&mut self, now_ms: u64) -> bool {
        self.standing != Standing::Announced && !self.is_final && self.sends_probes() && self.check.is_due(now_ms)
    }

    pub(super) fn note_probe(&mut self, reached: Reached, now_ms: u64) {
        self.check.note(reached, now_ms);
    }

    /// Whether the route is withdrawn, but the probes have not confirmed another one yet.
    pub(super) fn is_verifying(&self) -> bool {
        self.standing == Standing::Withdrawn && !self.is_final && self.sends_probes() && !self.check.is_settled()
    }

    /// Why the route is announced against the node's will.
    pub(super) fn obstacle(&self, now_ms: u64) -> Option<Obstacle> {
        match self.standing {
            Standing::Announced if self.wants_to_stay(now_ms) => None,
            Standing::Announced if self.facts.is_forced || now_ms < self.covered_until_ms => Some(Obstacle::Promised),
            Standing::Announced => Some(Obstacle::LastNode),
            Standing::Leaving if self.is_blocked(now_ms) => Some(Obstacle::NoOtherRoute),
            Standing::Leaving | Standing::Withdrawn => None,
        }
    }

    fn is_blocked(&self, now_ms: u64) -> bool {
        self.heeds_probes() && self.check.blocks(now_ms)
    }

    fn sends_probes(&self) -> bool {
        self.facts.is_probed && !self.facts.is_forced
    }

    /// A return helps no client if the node stops. Its probes only show how long a slow router still sends queries to it.
    fn heeds_probes(&self) -> bool {
        self.sends_probes() && self.facts.fitness != Fitness::Stopping
    }

    /// Whether the node is fit, and past its hold-down. A node that never withdrew has none.
    fn wants_to_stay(&self, now_ms: u64) -> bool {
        self.facts.fitness == Fitness::Fit && (self.standing == Standing::Announced || now_ms >= self.settled_ms)
    }
}
