//! Gathers the state of the other members for decisions about service addresses.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_configuration::service_address::{NodeLans, ServiceReport};
use grapevine_control::cluster::{ANSWER_TIME, others};
use grapevine_failover::bgp::{Candidate, HOLD_DOWN};
use grapevine_io::pace::next_poll;
use grapevine_io::ports::{RecentStatus, StatusScope, publish};
use grapevine_membership::readiness::Readiness;
use grapevine_membership::swim::MemberState;
use grapevine_node::inquiry::ServiceStates;
use grapevine_node::node::{MemberStatus, NodeStatus};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::part::ServicePart;

const LOOK_EVERY: Duration = Duration::from_millis(100);
/// For this long after the first address, members are queried on every check. Nodes that start together spread the
/// addresses.
const FIRST_TIME: Duration = Duration::from_secs(2);
/// How often a member without details in its report is queried: while its last reply is incomplete, and otherwise.
const ASK_SOON: Duration = Duration::from_secs(1);
const ASK_AGAIN: Duration = Duration::from_secs(30);

/// The heartbeat addresses of each member.
type Peers = BTreeMap<String, Vec<SocketAddr>>;

/// The state of the other members.
#[derive(Debug, Default)]
pub(super) struct Members {
    /// This node's readiness.
    pub(super) readiness: Readiness,
    /// The address at which they reach this node.
    pub(super) own_address: Option<IpAddr>,
    /// The live ones, with the routes that they announce.
    pub(super) live: Vec<Candidate>,
    pub(super) lans: Vec<NodeLans>,
    /// The live ones whose upstreams are not known to fail, each with whether it has those of this node.
    pub(super) resolvers: Vec<(SocketAddr, bool)>,
    /// Whether a member that cannot be queried may be able to resolve: it is down, or its report is missing.
    pub(super) has_untested_resolver: bool,
    /// Whether the heartbeat addresses of all live ones are known.
    pub(super) has_all_peers: bool,
}

pub(super) struct MemberWatch {
    part: Arc<ServicePart>,
    peers: watch::Sender<Arc<Peers>>,
    /// The members that were queried, with the time and their last reply.
    replies: BTreeMap<String, (Instant, ServiceReport)>,
}

impl MemberWatch {
    /// Gives the node some seconds to catch up with the cluster. Then watches the members in the background.
    pub(super) async fn start(
        part: Arc<ServicePart>,
        peers: watch::Sender<Arc<Peers>>,
        tasks: &mut JoinSet<()>,
    ) -> watch::Receiver<Arc<Members>> {
        let status_handle = part.cluster.status_handle.clone();
        let mut member_watch = MemberWatch { part, peers, replies: BTreeMap::new() };
        status_handle.wait_for(|status| status.readiness.state.may_share_addresses()).await;
        let mut recent = RecentStatus::new(status_handle, StatusScope::Members);
        let (sender, members) = watch::channel(Arc::new(member_watch.read(&*recent.get().await)));
        tasks.spawn(async move {
            let (mut last, began) = (None, Instant::now());
            loop {
                let node_status = recent.get().await;
                let soon = if began.elapsed() < FIRST_TIME { Duration::ZERO } else { ASK_SOON };
                if member_watch.ask(&node_status, soon).await
                    || last.as_ref().is_none_or(|last| !Arc::ptr_eq(last, &node_status))
                {
                    sender.send_replace(Arc::new(member_watch.read(&node_status)));
                }
                last = Some(node_status);
                sleep_until(next_poll(LOOK_EVERY)).await;
            }
        });
        members
    }

    /// Queries the members whose reports lack their state. Returns whether any was queried.
    async fn ask(&mut self, node_status: &NodeStatus, soon: Duration) -> bool {
        self.replies.retain(|name, _| node_status.members.iter().any(|it| it.name == *name && !it.is_forgotten()));
        let addresses = self.part.handle.plan.borrow().addresses.clone();
        let is_due = |member: &&MemberStatus| {
            let is_complete = |reply: &ServiceReport| addresses.iter().all(|it| known(reply).contains(it));
            let last = self.replies.get(&member.name);
            gossiped(member).is_none_or(|report| report.addresses.is_empty())
                && last.is_none_or(|(at, reply)| at.elapsed() >= if is_complete(reply) { ASK_AGAIN } else { soon })
        };
        let inquiries = &self.part.cluster.members;
        let ask = async |member: &MemberStatus| {
            (member.name.clone(), inquiries.ask(member.gossip, ServiceStates, ANSWER_TIME).await)
        };
        let mut asked = Vec::new();
        for member in others(node_status).filter(is_due).filter(|_| !addresses.is_empty()) {
            asked.push(ask(member));
        }
        let replies = join_all(asked).await;
        let has_asked = !replies.is_empty();
        for (name, reply) in replies {
            let last = self.replies.remove(&name).map_or_default(|(_, last)| last);
            let report = reply.unwrap_or(last);
            self.replies.insert(name, (Instant::now(), report));
        }
        has_asked
    }

    fn read(&mut self, node_status: &NodeStatus) -> Members {
        let reason = node_status.readiness.reason.clone();
        self.part.handle.condition.send_if_modified(|it| std::mem::replace(&mut it.outdated, reason) != it.outdated);
        let all = || node_status.members.iter().filter(|member| !member.this_node);
        // Members that are down or restart may return at any moment.
        let mut peers = Peers::clone(&self.peers.borrow());
        peers.retain(|name, _| all().any(|it| it.name == *name && it.state != MemberState::Left));
        for member in others(node_status) {
            let reports = gossiped(member).into_iter().chain(self.reply_of(member));
            let heartbeats = reports.map(|report| &report.heartbeats).find(|all| !all.is_empty());
            peers.extend(heartbeats.map(|all| (member.name.clone(), all.clone())));
        }
        let has_all_peers = others(node_status).all(|member| peers.contains_key(&member.name));
        publish(&self.peers, Arc::new(peers));
        let own = node_status.members.iter().find(|member| member.this_node).and_then(|own| own.report.as_deref());
        let resolver = |member: &MemberStatus| {
            let report = member.report.as_deref().filter(|it| it.upstreams.is_some_and(|it| !it.is_failing))?;
            Some((member.gossip, own?.shares_upstreams_with(report)))
        };
        Members {
            readiness: node_status.readiness.clone(),
            own_address: Some(node_status.gossip.ip()),
            live: others(node_status).map(candidate).collect(),
            lans: all().filter(|member| !member.is_forgotten()).map(lans_of).collect(),
            resolvers: others(node_status).filter_map(resolver).collect(),
            has_untested_resolver: all().any(|member| match member.report {
                Some(_) => member.state == MemberState::Down && resolver(member).is_some(),
                None => member.state != MemberState::Left,
            }),
            has_all_peers,
        }
    }

    fn reply_of(&self, member: &MemberStatus) -> Option<&ServiceReport> {
        self.replies.get(&member.name).map(|(_, reply)| reply)
    }
}

fn lans_of(member: &MemberStatus) -> NodeLans {
    let (report, is_live) = (member.report.as_deref(), member.state.is_active());
    NodeLans {
        name: member.name.clone(),
        known: is_live.then(|| gossiped(member).map_or_default(known)),
        in_lan: report.map_or_default(|report| report.in_lan.clone()),
        announced: report.filter(|_| is_live).map_or_default(|report| report.announced.clone()),
    }
}

fn gossiped(member: &MemberStatus) -> Option<&ServiceReport> {
    member.report.as_ref()?.details.as_ref().map(|details| &details.service)
}

fn known(report: &ServiceReport) -> Vec<IpAddr> {
    report.addresses.iter().map(|state| state.address).collect()
}

fn candidate(member: &MemberStatus) -> Candidate {
    let offers = member.report.as_ref().map(|report| {
        report.announced.iter().copied().filter(|address| report.address_problem(*address).is_none()).collect()
    });
    let states = gossiped(member).into_iter().flat_map(|report| &report.addresses);
    let held_down = states.filter(|state| state.problem.as_deref() == Some(HOLD_DOWN)).map(|state| state.address);
    let announced = member.report.as_ref().map_or_default(|report| report.announced.clone());
    Candidate { gossip: member.gossip, offers, announced, held_down: held_down.collect() }
}
