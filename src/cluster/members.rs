//! Requests to the other live members for a person, each over its own stream.

use std::net::SocketAddr;
use std::time::{Duration, UNIX_EPOCH};

use futures_util::future::join_all;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use super::files::{not_refreshed, served};
use crate::admin::HandlerState;
use crate::features::secondary::long_silent;
use crate::inquiry::{Inquiry, Reply, SIGNING};
use crate::membership::MemberState;
use crate::node::{MemberStatus, NodeStatus};
use crate::ports::{OutgoingInquiry, Stopped};
use crate::secondary::{MirrorState, all_mirrored_zones};
use crate::working_copy::HeldOn;
use crate::zone::Name;

/// How long a member may take to answer from memory. People wait for this.
pub(crate) const ANSWER_TIME: Duration = Duration::from_secs(1);

/// How soon a member that did not answer is asked again.
const ASK_AGAIN: Duration = Duration::from_millis(200);

/// The other members that count as alive.
pub(crate) fn others(node_status: &NodeStatus) -> impl Iterator<Item = &MemberStatus> {
    let is_live = |member: &&MemberStatus| matches!(member.state, MemberState::Alive | MemberState::Suspect);
    node_status.members.iter().filter(|member| !member.this_node).filter(is_live)
}

/// Sends an inquiry to one member. The node limits the waiting time.
pub async fn inquire(
    members: &mpsc::Sender<OutgoingInquiry>,
    to: SocketAddr,
    inquiry: Inquiry,
) -> Result<Reply, String> {
    let (reply, answer) = oneshot::channel();
    let stopping = || "the node is stopping".to_owned();
    members.send((to, inquiry, reply)).await.map_err(|_| stopping())?;
    answer.await.unwrap_or_else(|_| Err(stopping()))
}

/// What one member said to an inquiry.
pub(crate) struct MemberReply {
    pub(crate) node: String,
    /// The answer, or the reason why there is none.
    pub(crate) reply: Result<Reply, String>,
    pub(crate) took: Duration,
}

/// The answers of the other members by name, and the names of the members that did not answer.
pub(crate) struct Answers {
    pub(crate) replies: Vec<(String, Reply)>,
    pub(crate) silent: Vec<String>,
}

impl HandlerState {
    /// Sends one inquiry to all other live members at the same time, and waits for each until the limit. The replies are
    /// in the order of the members' names.
    pub(crate) async fn ask_each(
        &self,
        node_status: &NodeStatus,
        inquiry: &Inquiry,
        limit: Duration,
    ) -> Vec<MemberReply> {
        self.ask_each_its_own(node_status, |_| inquiry.clone(), limit).await
    }

    /// The same with an inquiry for each member, by its name.
    pub(crate) async fn ask_each_its_own(
        &self,
        node_status: &NodeStatus,
        inquiry: impl Fn(&str) -> Inquiry,
        limit: Duration,
    ) -> Vec<MemberReply> {
        let mut asked = JoinSet::new();
        for member in others(node_status) {
            let (members, inquiry) = (self.admin.members.clone(), inquiry(&member.name));
            let (node, to) = (member.name.clone(), member.gossip);
            asked.spawn(async move {
                let began = Instant::now();
                let answer = timeout(limit, inquire(&members, to, inquiry)).await;
                let reply = answer.unwrap_or_else(|_| Err("no answer in time".to_owned()));
                MemberReply { node, reply, took: began.elapsed() }
            });
        }
        let mut replies = asked.join_all().await;
        replies.sort_by(|a, b| a.node.cmp(&b.node));
        replies
    }

    /// The replies of the members that can answer from memory.
    pub(crate) async fn inquire_all(&self, node_status: &NodeStatus, inquiry: &Inquiry) -> Answers {
        let mut answers = Answers { replies: Vec::new(), silent: Vec::new() };
        for MemberReply { node, reply, .. } in self.ask_each(node_status, inquiry, ANSWER_TIME).await {
            match reply {
                Ok(reply) => answers.replies.push((node, reply)),
                Err(_) => answers.silent.push(node),
            }
        }
        answers
    }

    /// The first live member that lacks a capability or is suspected. Only members without a report are asked.
    pub(crate) async fn member_without(&self, node_status: &NodeStatus, capability: &str) -> Option<String> {
        let lacks = async |member: &MemberStatus| {
            let ask = |inquiry| timeout(ANSWER_TIME, inquire(&self.admin.members, member.gossip, inquiry));
            let has = match &member.report {
                Some(report) => report.has(capability) && member.state == MemberState::Alive,
                // Releases of protocol 5 that sign zones do not list it, but they know this inquiry.
                None if capability == SIGNING => matches!(ask(Inquiry::Service).await, Ok(Ok(_))),
                None => {
                    matches!(ask(Inquiry::Abilities).await, Ok(Ok(Reply::Abilities(all))) if all.iter().any(|it| it == capability))
                }
            };
            (!has).then(|| member.name.clone())
        };
        join_all(others(node_status).map(lacks)).await.into_iter().flatten().next()
    }

    /// The files that are held on other members, and the members that did not answer.
    pub(crate) async fn held_elsewhere(&self, node_status: &NodeStatus) -> (Vec<HeldOn>, Vec<String>) {
        let Answers { replies, silent } = self.inquire_all(node_status, &Inquiry::Held).await;
        let files = replies.into_iter().flat_map(|(node, reply)| {
            let held = if let Reply::Held(held) = reply { held } else { Vec::new() };
            held.into_iter().map(move |held| HeldOn { node: node.clone(), held })
        });
        (files.collect(), silent)
    }

    /// The mirrored zones that were not refreshed, with the reasons. One node follows each of them.
    pub(crate) async fn not_refreshed(&self, node_status: &NodeStatus) -> Vec<MirrorState> {
        if all_mirrored_zones(&self.admin.zones.load()).is_empty() {
            return Vec::new();
        }
        let answers = self.inquire_all(node_status, &Inquiry::Mirrors).await.replies.into_iter();
        let elsewhere =
            answers.flat_map(|(_, reply)| if let Reply::Mirrors(states) = reply { states } else { Vec::new() });
        self.with_silent_mirrors(not_refreshed(&self.admin.mirrors).into_iter().chain(elsewhere).collect())
    }

    /// One state for each secondary zone that was not refreshed, from those that the nodes report.
    pub(crate) fn with_silent_mirrors(&self, mut states: Vec<MirrorState>) -> Vec<MirrorState> {
        // The node that follows a zone may not answer. What it has noted for all nodes comes last.
        states.extend(long_silent(&self.admin.zones.load(), UNIX_EPOCH.elapsed().unwrap_or_default()));
        states.sort_by(|a, b| a.origin.cmp(&b.origin));
        states.dedup_by(|a, b| a.origin == b.origin);
        states
    }

    /// Waits until all complete saves of the zone's file are applied on every live member, or until one member holds
    /// the file. `silent` keeps the members that have not answered.
    pub(crate) async fn settle_everywhere(
        &self,
        zone: &Name,
        silent: &mut Vec<String>,
    ) -> Result<Option<HeldOn>, Stopped> {
        let node_status = self.node_status().await;
        let mut settling = JoinSet::new();
        let (files, here, origin) = (self.admin.files.clone(), node_status.name.clone(), zone.clone());
        settling.spawn(async move { files.settle(&origin).await.map(|held| (here, held)) });
        for member in others(&node_status) {
            silent.push(member.name.clone());
            let (members, status_handle, zone) =
                (self.admin.members.clone(), self.admin.status_handle.clone(), zone.clone());
            let (name, to) = (member.name.clone(), member.gossip);
            settling.spawn(async move {
                loop {
                    if let Ok(Reply::Settled(held)) = inquire(&members, to, Inquiry::Settle(zone.clone())).await {
                        return Ok((name, held));
                    }
                    // It may be busy with a large file, or be down without this node having noticed yet.
                    sleep(ASK_AGAIN).await;
                    let node_status = status_handle.now().await;
                    if !others(&node_status).any(|member| member.gossip == to) {
                        return Ok((name, None));
                    }
                }
            });
        }
        while let Some(settled) = settling.join_next().await {
            // A task of this set neither panics nor is cancelled while the set is here.
            let (node, held) = settled.unwrap_or(Err(Stopped))?;
            silent.retain(|name| *name != node);
            if let Some(held) = held {
                return Ok(Some(HeldOn { node, held }));
            }
        }
        Ok(None)
    }

    /// Whether every live member serves the same version of a zone. `silent` receives the members that did not answer.
    pub(crate) async fn is_served_everywhere(&self, zone: &Name, silent: &mut Vec<String>) -> bool {
        let Some(version) = served(&self.admin.zones, zone) else { return false };
        let node_status = self.node_status().await;
        let answers = self.inquire_all(&node_status, &Inquiry::Served(zone.clone())).await;
        *silent = answers.silent;
        silent.is_empty() && answers.replies.iter().all(|(_, reply)| *reply == Reply::Served(Some(version)))
    }
}
