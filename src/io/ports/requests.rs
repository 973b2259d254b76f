//! Requests between the tasks of the daemon, each with the channel that its answer goes to.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use bytes::Bytes;
use grapevine_dns::zone::Name;
use grapevine_node::inquiry::{AskError, Inquiry, Reply};
use grapevine_node::node::{Applied, Command, CommandError, NoVersion, Node};
use grapevine_replication::{FoundVersion, HistoryError, HistoryPage, HistoryQuery, VersionName};
use tokio::sync::{mpsc, oneshot};

use crate::host::block_on;

/// A command for the node.
pub type CommandRequest = (Command, oneshot::Sender<Result<Applied, CommandError>>);

/// Reads details of the node's state between two events, and sends them to the client.
pub type InspectionRequest = Box<dyn FnOnce(&Node) + Send>;

/// A request about the history of a zone.
pub type HistoryRequest = (HistoryQuery, oneshot::Sender<Result<HistoryPage, HistoryError>>);

/// Sends a request to another task and waits for its answer. `None` if that task has stopped.
pub async fn exchange<Q, A>(task: &mpsc::Sender<(Q, oneshot::Sender<A>)>, request: Q) -> Option<A> {
    let (reply, answer) = oneshot::channel();
    task.send((request, reply)).await.ok()?;
    answer.await.ok()
}

/// Has the driver run a function on the node, and waits for its result. `None` if the driver has stopped.
pub async fn inspect<T: Send + 'static>(
    driver: &mpsc::Sender<InspectionRequest>,
    read: impl FnOnce(&Node) -> T + Send + 'static,
) -> Option<T> {
    let (reply, answer) = oneshot::channel();
    // The client may have stopped waiting.
    driver.send(Box::new(move |node: &Node| drop(reply.send(read(node))))).await.ok()?;
    answer.await.ok()
}

/// Reads a page of the history from the store. Blocks the thread.
pub fn read_history(store: &mpsc::Sender<HistoryRequest>, query: HistoryQuery) -> Result<HistoryPage, HistoryError> {
    block_on(exchange(store, query)).ok_or(HistoryError::Stopping)?
}

/// A request for a backup: the channel that receives its bytes. An error ends it. Without a regular end the backup is
/// not complete.
pub type BackupRequest = mpsc::Sender<io::Result<Bytes>>;

/// A request for another member, with its gossip address.
pub type OutgoingInquiry = (SocketAddr, Inquiry, oneshot::Sender<Result<Reply, AskError>>);

/// A request from another member.
pub type IncomingInquiry = (Inquiry, oneshot::Sender<Reply>);

/// A request to the node for an older version of a zone.
pub type VersionRequest = (Name, VersionName, oneshot::Sender<Result<Arc<FoundVersion>, NoVersion>>);
