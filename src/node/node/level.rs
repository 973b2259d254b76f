//! Follows the cluster level, and keeps the nodes below it out. `docs/internals/membership.md` has the design.
//!
//! The level is a row in the metazone, so it replicates and survives restarts.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_configuration::system_tables::{ClusterLevel, LEVEL, LOWEST_LEVEL};
use grapevine_dns::codec::PROTOCOL;
use grapevine_membership::swim::Identity;

use super::state::NodeState;
use super::{Severity, wire};

/// How long the status reports a node of an incompatible release after its last message.
const WARNING_TIME: Duration = Duration::from_mins(1);
/// The most such nodes that it reports.
const MAX_WARNINGS: usize = 10;

/// This node's view of the cluster level.
#[derive(Debug)]
pub(super) struct Levels {
    /// The level in the metazone.
    pub(super) stored: u8,
    /// Whether this node has had a peer. Until then it stores no level, so that it can join a cluster of a lower one.
    pub(super) has_had_peer: bool,
    /// When this node last waited to join, and found only other new nodes.
    pub(super) founded_at: Option<Duration>,
    /// The time of each member's last vote.
    pub(super) votes: BTreeMap<SocketAddr, Duration>,
    /// The addresses that were removed since the start. Other members can still report them as unreached.
    pub(super) removed: BTreeSet<SocketAddr>,
    /// The earliest time for the next attempt to write the level.
    pub(super) retry_at: Duration,
    /// When a cluster of a higher level last refused this node.
    pub(super) refused_at: Option<Duration>,
    /// The nodes of incompatible releases, each with the time of its last message and the warning.
    incompatible: BTreeMap<SocketAddr, (Duration, String)>,
}

impl Levels {
    pub(super) fn new(has_had_peer: bool) -> Levels {
        let (founded_at, votes, removed, retry_at, refused_at, incompatible) = Default::default();
        Levels { stored: LOWEST_LEVEL, has_had_peer, founded_at, votes, removed, retry_at, refused_at, incompatible }
    }
}

impl NodeState {
    /// The level whose features this node may use.
    pub(super) fn level(&self) -> u8 {
        if self.bootstrap.is_done() && !self.levels.has_had_peer { LEVEL } else { self.levels.stored }
    }

    /// Applies the level in the metazone, if it has risen.
    pub(super) fn follow_level(&mut self) {
        let known = self.levels.stored;
        if known < LEVEL
            && let Some(level) = ClusterLevel::of(self.tables()).filter(|level| *level > known)
        {
            self.levels.stored = level;
            self.out.report(Severity::Info, format!("the cluster level is {level}; nodes below it are refused"));
            self.with_membership(|membership, now, out| membership.set_level(level, now, out));
        }
    }

    /// Whether a request can be from a member. It begins with the lower of the highest levels of its sender and this node.
    pub(super) fn admits_request(&self, payload: &[u8]) -> bool {
        match payload.first() {
            Some(&LOWEST_LEVEL) => self.levels.stored == LOWEST_LEVEL && self.has_previous_member(),
            first => first != Some(&PROTOCOL),
        }
    }

    /// Whether a member runs the previous release, or has not been reached since an upgrade.
    pub(super) fn may_have_previous_member(&self) -> bool {
        self.levels.stored < LEVEL && (self.has_previous_member() || self.unreached().next().is_some())
    }

    fn has_previous_member(&self) -> bool {
        self.membership.roster().iter().any(|member| member.identity.level() == LOWEST_LEVEL && !member.is_forgotten())
    }

    /// Tells a node below the level, and the operator, that it is refused.
    pub(super) fn refuse(&mut self, Identity { name, addr, .. }: &Identity) {
        self.out.send(*addr, wire::refusal_datagram());
        let warning = format!(
            "{name} at {addr} is refused, because its release does not support cluster level {}; upgrade it, and its edits \
             are merged",
            self.levels.stored
        );
        self.note_incompatible(*addr, Severity::Warn, warning);
    }

    /// The problem, if a cluster of a higher level refuses this node. One stray node of a later release is no such cluster.
    pub(super) fn refusal(&self) -> Option<String> {
        let is_refused = self.levels.refused_at.is_some_and(|at| self.out.now().mono < at + WARNING_TIME);
        (is_refused && self.membership.alive_count() == 0)
            .then(|| "the cluster refuses this node, because its level needs a later release: upgrade it".to_owned())
    }

    /// Logs a node of an incompatible release, and keeps it for the status.
    pub(super) fn note_incompatible(&mut self, addr: SocketAddr, severity: Severity, warning: String) {
        let (now, known) = (self.out.now().mono, &mut self.levels.incompatible);
        known.retain(|other, (heard, _)| *other != addr && now < *heard + WARNING_TIME);
        if known.len() < MAX_WARNINGS {
            known.insert(addr, (now, warning.clone()));
        }
        self.out.report_once(severity, warning);
    }

    /// The warnings about nodes of incompatible releases.
    pub(super) fn level_warnings(&self) -> impl Iterator<Item = String> {
        let is_current = |addr, heard| self.out.now().mono < heard + WARNING_TIME && !self.is_member(addr);
        let current = self.levels.incompatible.iter().filter(move |(addr, (heard, _))| is_current(**addr, *heard));
        current.map(|(_, (_, warning))| warning.clone())
    }
}
