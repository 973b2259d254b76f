//! The shared cache: forwards recursive queries to the members that own them, among those with the same upstreams.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_control::cluster::{Ended, MemberClient};
use grapevine_dns::rendezvous::{choose_member, weight};
use grapevine_io::metrics::Metrics;
use grapevine_io::ports::{RecentStatus, StatusHandle, StatusScope};
use grapevine_io::resolver::{OwnerRequest, QueryOwners, SharingMembers};
use grapevine_node::inquiry::SharedResolution;
use grapevine_node::node::{MemberStatus, NodeStatus, REQUEST_TIMEOUT};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

/// The maximum number of concurrent queries to other members. Further ones wait briefly, then this node queries the
/// upstreams itself.
const MAX_ASKED: usize = 512;
/// An answer that was cached for longer than this came from the owner's cache, so its latency is that of the network.
const CACHED_MS: u64 = 100;
/// An owner that answers within this time is always queried, even if an upstream is on the same machine.
const NEAR_MS: u32 = 20;
/// One in this many queries goes to a distant owner anyway, to detect a lower latency.
const TRY_AGAIN: u32 = 64;

/// Forwards the queries of this node's resolver.
pub(crate) struct CacheSharing {
    pub(crate) status_handle: StatusHandle,
    pub(crate) members: MemberClient,
    pub(crate) questions: mpsc::Receiver<OwnerRequest>,
    pub(crate) owners: QueryOwners,
    pub(crate) metrics: Arc<Metrics>,
}

/// The distance of a member.
#[derive(Clone, Copy, Default)]
struct Distance {
    /// The lowest recent latency. On a busy machine most answers take longer than the network does.
    latency_ms: u32,
    skipped: u32,
}

impl Distance {
    /// Adds a measurement. The distance falls at once and rises gradually.
    fn note(&mut self, latency_ms: u32) {
        let next_step = self.latency_ms + self.latency_ms / 4 + 1;
        *self = Distance { latency_ms: latency_ms.min(next_step), skipped: 0 };
    }
}

impl CacheSharing {
    pub(crate) async fn run(mut self, stop: CancellationToken) -> Ended {
        let mut members = RecentStatus::new(self.status_handle, StatusScope::Members);
        let mut distances = HashMap::<SocketAddr, Distance>::new();
        let mut asked = JoinSet::new();
        let (mut known, mut sharers) = (None, Vec::new());
        loop {
            let request = tokio::select! {
                () = stop.cancelled() => return Ok("the common cache"),
                Some(answered) = asked.join_next() => {
                    if let Ok(Some((owner, latency_ms))) = answered {
                        distances.entry(owner).or_default().note(latency_ms);
                    }
                    continue;
                }
                Some(request) = self.questions.recv(), if asked.len() < MAX_ASKED => request,
            };
            let node_status = members.get().await;
            if !known.replace(Arc::clone(&node_status)).is_some_and(|known| Arc::ptr_eq(&known, &node_status)) {
                sharers = sharers_in(&node_status);
                let alive = sharers.iter().map(|member| member.name.clone()).collect();
                self.owners.know(SharingMembers { own: node_status.name.clone(), alive, at: Instant::now() });
            }
            if distances.len() > node_status.members.len() {
                distances.retain(|address, _| node_status.members.iter().any(|member| member.gossip == *address));
            }
            // Without an owner the request is dropped, and the resolver asks the upstreams.
            let Some(owner) = owner(&node_status, &sharers, &request) else { continue };
            let distance = distances.entry(owner).or_default();
            let is_far = request.upstream_ms > 0 && distance.latency_ms > request.upstream_ms.max(NEAR_MS);
            if is_far && request.relay_attempt.is_none() && distance.skipped < TRY_AGAIN {
                distance.skipped += 1;
                self.metrics.owners_passed_over.inc();
                continue;
            }
            asked.spawn(ask(self.members.clone(), owner, request));
        }
    }
}

/// The live nodes that have this node's upstreams and reach them.
fn sharers_in(node_status: &NodeStatus) -> Vec<MemberStatus> {
    let own = node_status.members.iter().find(|member| member.this_node).and_then(|own| own.report.as_deref());
    let shares = |member: &&MemberStatus| {
        let (Some(own), Some(report)) = (own, &member.report) else { return member.this_node };
        let is_failing = report.upstreams.is_some_and(|upstreams| upstreams.is_failing);
        (member.this_node || member.state.is_active() && own.shares_upstreams_with(report)) && !is_failing
    };
    node_status.members.iter().filter(shares).cloned().collect()
}

/// The gossip address of the owner, unless that is this node. Each attempt to relay goes to the next other member.
fn owner(node_status: &NodeStatus, sharers: &[MemberStatus], request: &OwnerRequest) -> Option<SocketAddr> {
    if let Some(attempt) = request.relay_attempt {
        // The names of a route are those of one site, and its address can be another server elsewhere.
        let site = node_status.members.iter().find(|member| member.this_node).map(|own| &own.site);
        let is_usable =
            |member: &&MemberStatus| !member.this_node && (!request.is_routed || Some(&member.site) == site);
        let mut others: Vec<&MemberStatus> = sharers.iter().filter(is_usable).collect();
        others.sort_by_cached_key(|member| Reverse(weight(&request.question, &member.name)));
        return others.get(attempt.checked_rem(others.len())?).map(|member| member.gossip);
    }
    let name = choose_member(&request.question, sharers.iter().map(|member| member.name.as_str()))?;
    sharers.iter().find(|member| member.name == name && !member.this_node).map(|owner| owner.gossip)
}

/// Queries the owner, unless the resolver stops waiting. Returns the owner's distance if the answer was in its cache.
async fn ask(members: MemberClient, owner: SocketAddr, request: OwnerRequest) -> Option<(SocketAddr, u32)> {
    let OwnerRequest { question, upstreams, relay_attempt, mut reply, .. } = request;
    let request = SharedResolution(question, upstreams, relay_attempt.is_some());
    let began = Instant::now();
    let answer = tokio::select! {
        () = reply.closed() => return None,
        answer = members.ask(owner, request, REQUEST_TIMEOUT) => answer,
    };
    let Ok(Some(answer)) = answer else { return None };
    let was_cached = answer.age_ms > CACHED_MS;
    // The resolver may have stopped waiting.
    let _ = reply.send(answer);
    was_cached.then(|| (owner, began.elapsed().as_millis().try_into().unwrap_or(u32::MAX)))
}
