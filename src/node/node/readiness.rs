//! Gathers the facts for the node's [readiness](grapevine_membership::readiness), and reports the result to the members.

use grapevine_configuration::tables::Trouble;
use grapevine_membership::readiness::{ReadinessFacts, ReadinessState, STALE_AFTER};
use grapevine_membership::report::NodeReport;
use grapevine_membership::swim::{Member, MemberState};

use super::node::Node;

const LOCKED: &str = "its cluster key does not decrypt the stored secrets: start it with the key file and the cluster name that \
                      they were stored with";

impl Node {
    /// Decides after each event.
    pub(super) fn review_readiness(&mut self) {
        let (state, before) = (&mut self.state, self.readiness.state);
        let is_locked = state.tables().with_trouble(Trouble::Locked).next().is_some();
        let (state, uptime) = (&self.state, self.state.out.now().mono.saturating_sub(self.state.started.mono));
        let has_members = state.membership.alive_count() > 0;
        let facts = ReadinessFacts {
            rejection: state.rejection(),
            is_joining: state.durability.is_joining(),
            lock: is_locked.then(|| LOCKED.to_owned()),
            fault: self.storage_problems().next(),
            lag: self.sync.lag(state),
            has_members,
            is_isolated: !has_members && state.misses(|member| member.state == MemberState::Down),
            is_current: !state.history.has_caught_up() && self.is_current(uptime >= STALE_AFTER),
        };
        self.readiness = self.state.history.decide(facts, uptime);
        if self.readiness.state != before
            && let Some(report) = self.state.swim.read(|swim| swim.report().cloned())
        {
            self.set_report(NodeReport::clone(&report));
        }
    }

    /// Gossips this node's report with its readiness.
    pub(super) fn set_report(&mut self, report: NodeReport) {
        let report = NodeReport { readiness: self.readiness.state, ..report };
        self.state.with_membership(|membership, now, out| membership.set_report(report, now, out));
    }

    /// Nodes that have all restarted cannot vouch for each other while a member is away, because it may have later edits.
    /// Under constant edits, some may always be on their way to disk, so a node that `has_waited` ignores that.
    fn is_current(&self, has_waited: bool) -> bool {
        let (state, members) = (&self.state, || self.state.membership.roster().active());
        let reports = |member: &Member, state| member.report().is_some_and(|it| it.readiness == state);
        // A member that lags behind this node may never be equal to it.
        let is_known = |member: &Member| self.has_edits_of(member) || reports(member, ReadinessState::Lagging);
        (has_waited || state.durability.published_root() == state.replica.root())
            && (members().any(|member| self.has_edits_of(member) && reports(member, ReadinessState::Ready))
                || members().all(is_known) && !state.misses(|_| true))
    }

    /// Whether no member is away, for however long, and none has an edit that this node lacks.
    pub(super) fn has_edits_of_all(&self) -> bool {
        let mut members = self.state.membership.roster().iter().filter(|member| !member.is_forgotten());
        members.all(|member| self.has_edits_of(member)) && self.state.unreached().next().is_none()
    }

    fn has_edits_of(&self, member: &Member) -> bool {
        self.sync.peers().get(member.identity.addr).is_some_and(|peer| peer.has_been_equal)
    }
}
