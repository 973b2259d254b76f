//! The request for a member's latest probe results.

use std::collections::BTreeSet;

use grapevine_control::cluster::{ANSWER_TIME, others};
use grapevine_node::inquiry::NamedRequest;
use grapevine_node::node::NodeStatus;
use serde::{Deserialize, Serialize};

use super::state::ChecksFeature;
use crate::checks::logic::{TargetId, Vote};

/// The most targets in one request, so that it fits a small message.
const VOTES_PER_REQUEST: usize = 2000;

/// Asks a member for its votes on these targets.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct AskVotes(pub(super) Vec<TargetId>);

impl NamedRequest for AskVotes {
    const WIRE_NAME: &'static str = "checks.votes";
    type Answer = Vec<(TargetId, Vote)>;
}

impl ChecksFeature {
    /// This node's votes on those of the targets that it has probed.
    pub(super) fn votes(&self, targets: &[TargetId]) -> Vec<(TargetId, Vote)> {
        let monitor = self.monitor.lock();
        targets.iter().filter_map(|id| Some((*id, monitor.vote(*id)?))).collect()
    }

    /// The same of any member, as far as it responds.
    pub(super) async fn votes_of(
        &self,
        status: &NodeStatus,
        node: &str,
        targets: &BTreeSet<TargetId>,
    ) -> Vec<(TargetId, Vote)> {
        let (targets, mut votes) = (Vec::from_iter(targets.iter().copied()), Vec::new());
        if node == status.name {
            return self.votes(&targets);
        }
        let Some(member) = others(status).find(|member| member.name == node) else { return votes };
        for targets in targets.chunks(VOTES_PER_REQUEST) {
            match self.cluster.members.ask(member.gossip, AskVotes(targets.to_vec()), ANSWER_TIME).await {
                Ok(more) => votes.extend(more),
                Err(_) => break,
            }
        }
        votes
    }
}
