//! Observes the members in the background, at a rate that does not grow with the cluster.

use std::collections::HashSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_io::ports::{RecentStatus, StatusScope, inspect};
use grapevine_node::node::{MemberStatus, Node, NodeStatus};
use tokio::time::sleep;

use super::observation::Observation;
use super::state::Reports;
use crate::cluster::members::others;

/// The pause between two rounds. Each round observes the member whose turn it is.
const PAUSE: Duration = Duration::from_secs(1);
/// The maximum number of extra members per round: those that are behind or silent, or whose facts are unknown.
const URGENT: usize = 4;
/// Each pass over the members lasts one round more for this many of them, so that its cost for each second stays flat.
const MEMBERS_PER_ROUND: usize = 100;

/// Observes the members. It never ends.
pub async fn watch_members(reports: Arc<Reports>) {
    let (mut zones, mut differed) =
        (RecentStatus::new(reports.cluster.status_handle.clone(), StatusScope::Whole), HashSet::new());
    loop {
        let mut rounds = 1;
        if let Some(node_status) = inspect(&reports.cluster.questions, Node::last_status_of_members).await {
            let differing: HashSet<SocketAddr> =
                others(&node_status).filter(|it| !it.in_sync).map(|it| it.gossip).collect();
            // A member that differs for a moment is only waiting for an edit.
            let is_behind = |member: &MemberStatus| !member.in_sync && differed.contains(&member.gossip);
            rounds = node_status.members.len().div_ceil(MEMBERS_PER_ROUND);
            let chosen = reports.choose(&node_status, rounds, is_behind);
            let zones = match chosen.iter().any(|(member, _)| is_behind(member)) {
                true => Some(zones.get().await),
                false => None,
            };
            join_all(
                chosen.iter().map(|(member, with_report)| reports.observe(member, *with_report, zones.as_deref())),
            )
            .await;
            differed = differing;
        }
        sleep(PAUSE * rounds as u32).await;
    }
}

impl Reports {
    /// The members for this many rounds, each with whether its report is needed. Forgets the members that are gone.
    fn choose<'v>(
        &self,
        node_status: &'v NodeStatus,
        rounds: usize,
        is_behind: impl Fn(&MemberStatus) -> bool,
    ) -> Vec<(&'v MemberStatus, bool)> {
        let mut observations = self.observations.lock();
        let live: HashSet<SocketAddr> = others(node_status).map(|member| member.gossip).collect();
        observations.retain(|addr, _| live.contains(addr));
        let mut members = Vec::new();
        for member in others(node_status) {
            let known: &mut Observation = observations.entry(member.gossip).or_default();
            if member.in_sync {
                known.lags.clear();
            }
            let lacks_details = known.lacks_details_of(member);
            let is_urgent =
                lacks_details || known.silent_since.is_some() || known.sample_of(member).is_none() || is_behind(member);
            members.push((known.asked, member, lacks_details, is_urgent));
        }
        members.sort_by_key(|(asked, ..)| *asked);
        let urgent = members.iter().skip(rounds).filter(|(.., is_urgent)| *is_urgent).take(URGENT * rounds);
        members
            .iter()
            .take(rounds)
            .chain(urgent)
            .map(|&(_, member, lacks_details, _)| (member, lacks_details))
            .collect()
    }
}
