//! Requests to the task that manages the zone files.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use grapevine_dns::zone::{Change, Name};
use grapevine_membership::report::{Decision, FileRemarks, HeldFile};
use grapevine_node::inquiry::DecisionOutcome;
use tokio::sync::{mpsc, oneshot, watch};

/// How long an edit waits for its warning about a shared file, whose file system may not respond.
const SHARING_TIME: Duration = Duration::from_secs(1);

/// The channels to the task that manages the zone files.
#[derive(Clone, Debug)]
pub struct FilesHandle {
    /// The files that are held now.
    pub held: watch::Receiver<Arc<Vec<HeldFile>>>,
    /// The warnings about files that are served.
    pub remarks: watch::Receiver<Arc<Vec<FileRemarks>>>,
    /// Receives decisions.
    pub requests: mpsc::Sender<DecisionRequest>,
    /// Receives requests to wait for the saves of a file.
    pub barriers: mpsc::Sender<BarrierRequest>,
    /// Receives the texts from which new zones are made.
    pub texts: mpsc::Sender<FirstText>,
    /// Receives edits that may concern shared files.
    pub sharing: SharingPort,
}

/// The channel for those edits. It is empty until a zone has a shared or an included file, so other nodes never wait for the task.
pub type SharingPort = Arc<OnceLock<mpsc::Sender<SharingRequest>>>;

/// A request for the warning that an edit is not written into a shared file.
#[derive(Debug)]
pub struct SharingRequest {
    /// The zone.
    pub zone: Name,
    /// The edit.
    pub changes: Vec<Change>,
    /// Receives the warning, or is dropped.
    pub reply: oneshot::Sender<String>,
}

/// The text from which a zone is about to be made. The zone's new file keeps its comments and directives. `None` if the zone
/// was not made. The channel tells when the zone may be made.
pub type FirstText = (Name, Option<Arc<[u8]>>, oneshot::Sender<()>);

/// A user's decision about a held file.
#[derive(Debug)]
pub struct DecisionRequest {
    /// The zone.
    pub origin: Name,
    /// The decision about its file.
    pub decision: Decision,
    /// Receives a sentence: the action taken, or the reason why there was none.
    pub reply: oneshot::Sender<Result<String, String>>,
}

/// A request to read a zone's file now. It is answered when every save that was complete at the time of the request is
/// served by this node or held.
#[derive(Debug)]
pub struct BarrierRequest {
    /// The zone, which need not exist yet.
    pub zone: Name,
    /// Receives the file if it is held. A client that stops waiting drops the other end.
    pub reply: oneshot::Sender<Option<HeldFile>>,
}

/// The task of the zone files has ended, so the daemon is stopping.
#[derive(Debug)]
pub struct Stopped;

impl FilesHandle {
    /// The file of a zone, if it is held.
    pub fn held(&self, zone: &Name) -> Option<HeldFile> {
        self.held.borrow().iter().find(|held| held.origin == *zone).cloned()
    }

    /// Waits until no save of a zone's file is waiting. Returns the file if it is held.
    pub async fn await_saves(&self, zone: &Name) -> Result<Option<HeldFile>, Stopped> {
        let (reply, held) = oneshot::channel();
        self.barriers.send(BarrierRequest { zone: zone.clone(), reply }).await.map_err(|_| Stopped)?;
        held.await.map_err(|_| Stopped)
    }

    /// The warning about an edit that makes a zone differ from a shared file of this node.
    pub async fn sharing_warning(&self, zone: &Name, changes: &[Change]) -> Option<String> {
        let (task, (reply, warning)) = (self.sharing.get().filter(|_| !changes.is_empty())?, oneshot::channel());
        let asked = async {
            task.send(SharingRequest { zone: zone.clone(), changes: changes.to_vec(), reply }).await.ok()?;
            warning.await.ok()
        };
        tokio::time::timeout(SHARING_TIME, asked).await.ok()?
    }

    /// Executes a decision about a held file.
    pub async fn decide(&self, zone: &Name, decision: Decision, may_delete: bool) -> Result<DecisionOutcome, Stopped> {
        match self.held(zone) {
            None => {
                let message = format!("no file of zone {zone} is held; `grapevine status` lists those that are");
                return Ok(DecisionOutcome::Refused(message));
            }
            Some(held) if held.missing && decision == Decision::Approve && !may_delete => {
                return Ok(DecisionOutcome::WouldDelete);
            }
            Some(_) => {}
        }
        let (reply, outcome) = oneshot::channel();
        let request = DecisionRequest { origin: zone.clone(), decision, reply };
        self.requests.send(request).await.map_err(|_| Stopped)?;
        Ok(outcome.await.map_err(|_| Stopped)?.map_or_else(DecisionOutcome::Refused, DecisionOutcome::Done))
    }
}
