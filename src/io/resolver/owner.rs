//! The owner of a query: the member that queries the upstreams about it for the whole cluster.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwapOption;
use grapevine_answering::resolution::{OutsideQuestion, SharedAnswer};
use grapevine_dns::rendezvous::choose_member;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// After this time, queries are forwarded again, until the member list is refreshed.
const KNOWN_FOR: Duration = Duration::from_secs(1);

/// A query for its owner. If the other end is dropped, this node has to query the upstreams.
#[derive(Debug)]
pub struct OwnerRequest {
    /// The query.
    pub question: OutsideQuestion,
    /// The latency of this node's best upstream in milliseconds, or 0 if it is unknown. An owner that is farther away
    /// is not worth asking.
    pub upstream_ms: u32,
    /// The fingerprint of this node's upstreams for the query.
    pub upstreams: u64,
    /// Whether the query has a route of its own.
    pub is_routed: bool,
    /// If they fail, the number of earlier attempts to resolve through another member.
    pub relay_attempt: Option<usize>,
    /// Receives the answer.
    pub reply: oneshot::Sender<SharedAnswer>,
}

/// The members that share the queries.
#[derive(Debug)]
pub struct SharingMembers {
    /// The name of this node.
    pub own: String,
    /// The names of the live nodes that have the same upstreams and reach them. This one can be among them.
    pub alive: Vec<String>,
    /// When that was so.
    pub at: Instant,
}

/// Finds out which queries are this node's own, and passes the others on.
#[derive(Clone, Debug)]
pub struct QueryOwners {
    requests: mpsc::Sender<OwnerRequest>,
    members: Arc<ArcSwapOption<SharingMembers>>,
}

impl From<mpsc::Sender<OwnerRequest>> for QueryOwners {
    /// Until the members are known, all queries are passed on.
    fn from(requests: mpsc::Sender<OwnerRequest>) -> QueryOwners {
        QueryOwners { requests, members: Arc::default() }
    }
}

impl QueryOwners {
    /// These members share the queries from now on.
    pub fn know(&self, members: SharingMembers) {
        self.members.store(Some(Arc::new(members)));
    }

    /// Whether this node certainly owns a query. If nobody has looked for a while, that is unknown.
    pub(super) fn is_own(&self, question: &OutsideQuestion) -> bool {
        let members = self.members.load();
        let Some(members) = members.as_ref().filter(|members| members.at.elapsed() < KNOWN_FOR) else { return false };
        choose_member(question, members.alive.iter().map(String::as_str)) == Some(&members.own)
    }

    /// Whether certainly no other member can resolve for this node.
    pub(super) fn is_alone(&self) -> bool {
        let members = self.members.load();
        members.as_ref().is_some_and(|it| it.at.elapsed() < KNOWN_FOR && it.alive.iter().all(|name| *name == it.own))
    }

    /// Whether another member could resolve for this node when that was last checked.
    pub(super) fn has_others(&self) -> bool {
        self.members.load().as_ref().is_some_and(|it| it.alive.iter().any(|name| *name != it.own))
    }

    /// Forwards a query. Fails if too many wait.
    pub(super) fn pass_on(&self, request: OwnerRequest) -> bool {
        self.requests.try_send(request).is_ok()
    }
}
