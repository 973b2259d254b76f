//! The status of the node for users and tools. It is built on request, and kept up to date while someone waits for a
//! change. With thousands of zones it is too expensive to be built for nobody, so background tasks ask for the members only.

use std::sync::{Arc, Weak};
use std::time::Duration;

use grapevine_node::node::NodeStatus;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;

use super::requests::exchange;
use crate::pace::next_poll_after;

/// How long a [`RecentStatus`] is used.
const STATUS_AGE: Duration = Duration::from_secs(1);

/// The parts of a status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StatusScope {
    /// Everything.
    Whole,
    /// Everything except the zones, which may be missing.
    Members,
}

/// Asks for a status.
pub type StatusRequest = (StatusScope, oneshot::Sender<Arc<NodeStatus>>);

/// A status without zones.
#[derive(Debug)]
struct MembersStatus {
    status: Arc<NodeStatus>,
    /// The whole status that preceded it.
    after: Weak<NodeStatus>,
}

/// Access to the node's status.
#[derive(Clone, Debug)]
pub struct StatusHandle {
    newest: watch::Sender<Arc<NodeStatus>>,
    members: watch::Sender<Option<MembersStatus>>,
    requests: mpsc::Sender<StatusRequest>,
}

impl StatusHandle {
    /// `newest` receives a new status after every request for a whole one, and some time after every change while it has
    /// subscribers. `requests` asks for a status.
    pub fn new(newest: watch::Sender<Arc<NodeStatus>>, requests: mpsc::Sender<StatusRequest>) -> StatusHandle {
        StatusHandle { newest, members: watch::Sender::new(None), requests }
    }

    /// The last whole status that was built. With many zones, it can be minutes old.
    pub fn last(&self) -> Arc<NodeStatus> {
        Arc::clone(&self.newest.borrow())
    }

    /// The present status. It includes everything that was acknowledged before the call. After the node has ended, this
    /// is the last status.
    pub async fn now(&self) -> Arc<NodeStatus> {
        exchange(&self.requests, StatusScope::Whole).await.unwrap_or_else(|| self.last())
    }

    /// Like [`StatusHandle::now`], but the zones may be missing.
    pub async fn members(&self) -> Arc<NodeStatus> {
        let after = Arc::downgrade(&self.last());
        let Some(status) = exchange(&self.requests, StatusScope::Members).await else { return self.last_members() };
        self.members.send_replace(Some(MembersStatus { status: Arc::clone(&status), after }));
        status
    }

    /// The last status of any scope that was built. The zones may be missing.
    pub fn last_members(&self) -> Arc<NodeStatus> {
        let whole = self.last();
        match &*self.members.borrow() {
            Some(members) if members.after.as_ptr() == Arc::as_ptr(&whole) => Arc::clone(&members.status),
            _ => whole,
        }
    }

    /// Waits until the predicate holds, or for ever if the node has ended.
    pub async fn wait_for(&self, mut is_so: impl FnMut(&NodeStatus) -> bool) {
        let mut seen = self.newest.subscribe();
        // This request makes the node build a status now.
        self.now().await;
        // `self` has a sender, so this cannot fail.
        let _ = seen.wait_for(|node_status| is_so(node_status)).await;
    }
}

/// A status that is at most some seconds old, for tasks that need it again and again.
#[derive(Debug)]
pub struct RecentStatus {
    status_handle: StatusHandle,
    scope: StatusScope,
    node_status: Option<Arc<NodeStatus>>,
    next: Instant,
}

impl RecentStatus {
    /// The first status is built when it is needed.
    pub fn new(status_handle: StatusHandle, scope: StatusScope) -> RecentStatus {
        RecentStatus { node_status: None, status_handle, scope, next: Instant::now() }
    }

    /// The status. It is built anew if it is older than a second, or some seconds if it takes long.
    pub async fn get(&mut self) -> Arc<NodeStatus> {
        let began = Instant::now();
        if let Some(status) = self.node_status.as_ref().filter(|_| began < self.next) {
            return Arc::clone(status);
        }
        let status = match self.scope {
            StatusScope::Whole => self.status_handle.now().await,
            StatusScope::Members => self.status_handle.members().await,
        };
        self.next = next_poll_after(began.elapsed(), STATUS_AGE);
        Arc::clone(self.node_status.insert(status))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node_status(at_ms: u64) -> Arc<NodeStatus> {
        let gossip = ([127, 0, 0, 1], 1).into();
        let [name, cluster] = ["a", "home"].map(str::to_owned);
        let (actor, members, zones) = (None, Vec::new(), Vec::new());
        Arc::new(NodeStatus {
            name,
            cluster,
            gossip,
            generation: 0,
            actor,
            initialised: true,
            readiness: Default::default(),
            synced: true,
            rejoining: false,
            problems: Vec::new(),
            warnings: Vec::new(),
            disk_fault: None,
            level: grapevine_configuration::system_tables::LEVEL,
            health_score: 0,
            at_ms,
            members,
            zones,
        })
    }

    /// A handle for statuses, with the channel ends of the task that makes them.
    fn status_handle() -> (StatusHandle, watch::Sender<Arc<NodeStatus>>, mpsc::Receiver<StatusRequest>) {
        let (newest, (requests_in, requests)) = (watch::Sender::new(node_status(0)), mpsc::channel(1));
        (StatusHandle::new(newest.clone(), requests_in), newest, requests)
    }

    #[tokio::test]
    async fn a_waiting_task_is_subscribed_from_its_request_to_its_end() {
        let (status_handle, newest, mut requests) = status_handle();
        let waiting = {
            let status_handle = status_handle.clone();
            tokio::spawn(async move { status_handle.wait_for(|node_status| node_status.at_ms == 2).await })
        };
        let (_, request) = requests.recv().await.expect("a request");
        assert_eq!(newest.receiver_count(), 1);
        request.send(node_status(1)).expect("a client waits");
        newest.send_replace(node_status(2));
        waiting.await.expect("it ends");
        assert_eq!(newest.receiver_count(), 0);
    }

    #[tokio::test]
    async fn the_last_members_are_from_the_newest_status_of_either_scope() {
        let (status_handle, newest, mut requests) = status_handle();
        let mut recent = RecentStatus::new(status_handle.clone(), StatusScope::Members);
        let asked = tokio::spawn(async move { recent.get().await.at_ms });
        let (scope, reply) = requests.recv().await.expect("a request");
        assert_eq!(scope, StatusScope::Members);
        reply.send(node_status(1)).expect("a client waits");
        assert_eq!(asked.await.expect("it ends"), 1);
        assert_eq!((status_handle.last_members().at_ms, status_handle.last().at_ms), (1, 0));
        newest.send_replace(node_status(2));
        assert_eq!(status_handle.last_members().at_ms, 2);
    }

    #[tokio::test]
    async fn of_a_node_that_has_ended_the_last_view_is_shown() {
        let (status_handle, newest, mut requests) = status_handle();
        let asked = {
            let status_handle = status_handle.clone();
            tokio::spawn(async move { status_handle.now().await.at_ms })
        };
        drop(requests.recv().await.expect("a request"));
        assert_eq!(asked.await.expect("it ends"), 0, "it ended before it answered");
        drop(requests);
        newest.send_replace(node_status(1));
        assert_eq!((status_handle.now().await.at_ms, status_handle.last().at_ms), (1, 1));
    }
}
