//! Typed requests to one member or to all. The gossip connections bound their concurrency, apart from replication.

use std::net::SocketAddr;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use grapevine_io::ports::OutgoingInquiry;
use grapevine_node::inquiry::{AskError, Inquiry, MemberRequest, Reply};
use grapevine_node::node::{MemberStatus, NodeStatus};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, timeout};

/// How long a member may take to answer from memory. Users wait for this.
pub const ANSWER_TIME: Duration = Duration::from_secs(1);

/// Sends requests to other members.
#[derive(Clone, Debug)]
pub struct MemberClient {
    ordinary: mpsc::Sender<OutgoingInquiry>,
    urgent: mpsc::Sender<OutgoingInquiry>,
}

/// The outcome of a request to one of several members.
pub struct MemberReply<T> {
    /// The name of the member.
    pub node: String,
    /// Its reply, or why there is none.
    pub reply: Result<T, AskError>,
    /// The time until the reply.
    pub took: Duration,
}

/// The responses by member name, and the names of the members without one.
pub struct Answers<T> {
    /// The replies, each with the name of its member.
    pub replies: Vec<(String, T)>,
    /// The members that did not reply.
    pub silent: Vec<String>,
}

impl MemberClient {
    /// `urgent` receives copies of the requests that cannot wait for a long step of the node.
    pub fn new(ordinary: mpsc::Sender<OutgoingInquiry>, urgent: mpsc::Sender<OutgoingInquiry>) -> MemberClient {
        MemberClient { ordinary, urgent }
    }

    /// Sends a request to the member with this gossip address.
    pub async fn ask<Q: MemberRequest>(
        &self,
        to: SocketAddr,
        request: Q,
        limit: Duration,
    ) -> Result<Q::Response, AskError> {
        response::<Q>(self.exchange(to, request.into_inquiry(), limit).await)
    }

    /// Sends a request that goes out even while this node is in a long step.
    pub async fn ask_urgently<Q: MemberRequest>(
        &self,
        to: SocketAddr,
        request: Q,
        limit: Duration,
    ) -> Result<Q::Response, AskError> {
        tokio::select! {
            response = self.ask(to, request.clone(), limit) => response,
            Ok(response) = send(&self.urgent, to, request.into_inquiry()).map(response::<Q>) => Ok(response),
        }
    }

    /// Asks all other live members concurrently, each with the request for its name. The replies are sorted by name.
    pub async fn ask_each<Q: MemberRequest>(
        &self,
        status: &NodeStatus,
        request: impl Fn(&str) -> Q,
        limit: Duration,
    ) -> Vec<MemberReply<Q::Response>> {
        let inquiries = others(status).map(|member| (member, request(&member.name).into_inquiry())).collect();
        let replies = self.exchange_with_each(inquiries, limit).await.into_iter();
        replies
            .map(|MemberReply { node, reply, took }| MemberReply { node, reply: response::<Q>(reply), took })
            .collect()
    }

    /// Sends all other live members a request that they answer from memory.
    pub async fn ask_all<Q: MemberRequest>(&self, status: &NodeStatus, request: Q) -> Answers<Q::Response> {
        let mut answers = Answers { replies: Vec::new(), silent: Vec::new() };
        for MemberReply { node, reply, .. } in self.ask_each(status, |_| request.clone(), ANSWER_TIME).await {
            match reply {
                Ok(response) => answers.replies.push((node, response)),
                Err(_) => answers.silent.push(node),
            }
        }
        answers
    }

    /// This and the following functions have no type parameter, so they are compiled once for all requests.
    async fn exchange(&self, to: SocketAddr, inquiry: Inquiry, limit: Duration) -> Result<Reply, AskError> {
        timeout(limit, send(&self.ordinary, to, inquiry)).await.unwrap_or(Err(AskError::TimedOut))
    }

    async fn exchange_with(&self, member: &MemberStatus, inquiry: Inquiry, limit: Duration) -> MemberReply<Reply> {
        let began = Instant::now();
        let reply = self.exchange(member.gossip, inquiry, limit).await;
        MemberReply { node: member.name.clone(), reply, took: began.elapsed() }
    }

    async fn exchange_with_each(
        &self,
        mut inquiries: Vec<(&MemberStatus, Inquiry)>,
        limit: Duration,
    ) -> Vec<MemberReply<Reply>> {
        inquiries.sort_by(|(a, _), (b, _)| a.name.cmp(&b.name));
        join_all(inquiries.into_iter().map(|(to, inquiry)| self.exchange_with(to, inquiry, limit))).await
    }
}

async fn send(channel: &mpsc::Sender<OutgoingInquiry>, to: SocketAddr, inquiry: Inquiry) -> Result<Reply, AskError> {
    let (reply, answer) = oneshot::channel();
    channel.send((to, inquiry, reply)).await.map_err(|_| AskError::Stopping)?;
    answer.await.map_err(|_| AskError::Stopping)?
}

fn response<Q: MemberRequest>(reply: Result<Reply, AskError>) -> Result<Q::Response, AskError> {
    Q::response(reply?).ok_or(AskError::Unsupported)
}

/// The other members that count as alive.
pub fn others(node_status: &NodeStatus) -> impl Iterator<Item = &MemberStatus> {
    node_status.members.iter().filter(|member| !member.this_node && member.state.is_active())
}
