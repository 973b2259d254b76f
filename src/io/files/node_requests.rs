//! Requests to the node whose answers are events for the files.

use grapevine_dns::master::Marker;
use grapevine_dns::zone::Name;
use grapevine_node::node::Command;
use grapevine_node::working_copy::FileEvent;
use grapevine_replication::{FileBaseline, VersionName};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;

use crate::ports::{CommandRequest, VersionRequest};

/// The most commands that are sent to the node at once. They are stored together, so several files that are saved at
/// once take no longer than one.
const AT_ONCE: usize = 64;

/// The node has ended, so no file can be accepted any more.
#[derive(Debug)]
pub(super) struct NodeGone;

/// Requests to the node without an answer.
pub(super) struct Requests {
    commands: mpsc::Sender<CommandRequest>,
    versions: mpsc::Sender<VersionRequest>,
    under_way: JoinSet<Option<(Name, FileEvent)>>,
}

impl Requests {
    pub(super) fn new(commands: mpsc::Sender<CommandRequest>, versions: mpsc::Sender<VersionRequest>) -> Requests {
        Requests { commands, versions, under_way: JoinSet::new() }
    }

    /// Whether more commands may be sent.
    pub(super) fn has_room(&self) -> bool {
        self.under_way.len() < AT_ONCE
    }

    /// Sends a command to the node.
    pub(super) fn ask(&mut self, origin: &Name, command: Command) {
        let (commands, origin) = (self.commands.clone(), origin.clone());
        self.under_way.spawn(async move {
            let (reply, answer) = oneshot::channel();
            commands.send((command, reply)).await.ok()?;
            Some((origin, FileEvent::Answered(answer.await.ok()?)))
        });
    }

    /// Asks the node to delete what is stored about a file.
    pub(super) fn forget(&mut self, baseline: FileBaseline) {
        let commands = self.commands.clone();
        self.under_way.spawn(async move {
            let (reply, answer) = oneshot::channel();
            commands.send((Command::Baseline(baseline), reply)).await.ok()?;
            // If the baseline stays, it is harmless: its zone is gone.
            let _ = answer.await;
            None
        });
    }

    /// Looks up a version of a zone.
    pub(super) fn find(&mut self, origin: &Name, marker: Marker) {
        let (versions, zone) = (self.versions.clone(), origin.clone());
        self.under_way.spawn(async move {
            let (reply, answer) = oneshot::channel();
            let wanted = VersionName { serial: marker.serial, hash: marker.version };
            versions.send((zone.clone(), wanted, reply)).await.ok()?;
            Some((zone, FileEvent::Found(marker, answer.await.ok()?)))
        });
    }

    /// Waits for an answer, or for ever if there is no request.
    pub(super) async fn next(&mut self) -> Result<Option<(Name, FileEvent)>, NodeGone> {
        match self.under_way.join_next().await {
            Some(done) => done.map_err(|_| NodeGone),
            None => std::future::pending().await,
        }
    }
}
