//! The handle through which features read the cluster's state, change it, and reach other members.

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use grapevine_configuration::cluster_state::Configuration;
use grapevine_dns::zone::{Change, Name};
use grapevine_io::ports::{
    CommandRequest, HistoryRequest, InspectionRequest, Published, StatusHandle, exchange, inspect,
};
use grapevine_node::inquiry::ServedZone;
use grapevine_node::node::{Applied, Command, CommandError, Edit, Node, NodeStatus};
use grapevine_replication::{ChangeKey, EditSource, HistoryEntry, HistoryPage, HistoryQuery, Standing};
use tokio::sync::mpsc;

use super::members::MemberClient;
use super::served::served;
use crate::api::{ApiError, Remedy};

/// This node's access to the cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// The node's status.
    pub status_handle: StatusHandle,
    /// The written zones in their served versions, and the configuration.
    pub zones: Arc<Published>,
    /// Receives commands for the node.
    pub commands: mpsc::Sender<CommandRequest>,
    /// Receives requests for details of the node's state.
    pub questions: mpsc::Sender<InspectionRequest>,
    /// Receives requests for entries of the history.
    pub history: mpsc::Sender<HistoryRequest>,
    /// Sends requests to other members.
    pub members: MemberClient,
}

/// Why a command of a background job failed.
#[derive(Clone, Debug, thiserror::Error)]
pub enum CommandFailed {
    /// The node refused it, and nothing has changed.
    #[error("{}", .0.with_remedy())]
    Refused(#[from] CommandError),
    /// The node is shutting down. It may have stored the change.
    #[error("the node is stopping")]
    Stopping,
}

impl Cluster {
    /// Executes a command of a background job. Unlike a client, it waits without a time limit.
    pub async fn execute(&self, command: Command) -> Result<Applied, CommandFailed> {
        Ok(exchange(&self.commands, command).await.ok_or(CommandFailed::Stopping)??)
    }

    /// The node's current status. If the node does not answer in time, its last one.
    pub async fn node_status(&self) -> Arc<NodeStatus> {
        let now = tokio::time::timeout(COMMAND_TIMEOUT, self.status_handle.now());
        now.await.unwrap_or_else(|_| self.status_handle.last())
    }

    /// The cluster's configuration, except blocking.
    pub fn configuration(&self) -> Arc<Configuration> {
        Arc::clone(self.zones.load().state().configuration())
    }

    /// Submits a command for a client, who does not wait for ever. Changes that clients request go through `crate::transaction`.
    pub async fn submit(&self, command: Command) -> Result<Applied, ApiError> {
        Ok(self.result_of(command).await??)
    }

    /// Submits a command that creates a zone if no published one has its name. The node can have one that it has not published yet.
    pub async fn submit_unless_exists(&self, command: Command) -> Result<(), ApiError> {
        match self.result_of(command).await? {
            Ok(_) | Err(CommandError::ZoneExists(_)) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }

    /// Like [`Cluster::submit`], for a caller that handles some refusals.
    pub async fn result_of(&self, command: Command) -> Result<Result<Applied, CommandError>, ApiError> {
        let wait = command.wait().map_or(Duration::ZERO, |wait| wait.timeout);
        in_time(exchange(&self.commands, command), wait).await
    }

    /// Reads details of the node's state. The node handles no events meanwhile.
    pub async fn inspect<T: Send + 'static>(
        &self,
        read: impl FnOnce(&Node) -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        in_time(inspect(&self.questions, read), Duration::ZERO).await
    }

    /// See [`Node::standings`].
    pub async fn standings(&self, zone: &Name, owner: Option<Name>) -> Result<Vec<Standing>, ApiError> {
        let zone = zone.clone();
        let standings = self.inspect(move |node| node.standings(&zone, owner.as_ref())).await?;
        standings.map_err(|error| ApiError::from(error).with_views(&self.zones.load()))
    }

    /// Whether this node serves a zone as a primary zone. After a merge, it can also be configured as a secondary one.
    pub async fn is_primary(&self, zone: &Name) -> bool {
        let zone = zone.clone();
        self.inspect(move |node| node.is_primary(&zone)).await.unwrap_or(false)
    }

    /// Reads entries of the history from the store, without those of observations.
    pub async fn read_history(
        &self,
        zone: Option<&Name>,
        mut older_than: Option<u64>,
        limit: usize,
    ) -> Result<HistoryPage, ApiError> {
        let (limit, mut stride, mut entries) = (limit.max(1), limit, Vec::new());
        loop {
            let query = HistoryQuery { set: None, zone: zone.cloned(), older_than, limit: stride };
            let page = in_time(exchange(&self.history, query), Duration::ZERO).await??;
            older_than = page.entries.last().map(|(number, _)| *number);
            let has_observations = page.entries.iter().any(|(_, entry)| entry.is_derived());
            entries.extend(page.entries.into_iter().filter(|(_, entry)| !entry.is_derived()));
            // One entry beyond the limit shows that there are more.
            if !has_observations && !entries.is_empty() || entries.len() > limit || !page.more {
                let more = page.more || entries.len() > limit;
                entries.truncate(limit);
                return Ok(HistoryPage { entries, more });
            }
            stride = stride.max(STRIDE);
        }
    }

    /// The entries of a change that can have several, the oldest first. With a zone, only those of that zone.
    pub async fn entries_of_set(
        &self,
        key: ChangeKey,
        zone: Option<&Name>,
    ) -> Result<Vec<(u64, HistoryEntry)>, ApiError> {
        let mut entries = Vec::new();
        loop {
            let older_than = entries.last().map(|(number, _)| *number);
            let query = HistoryQuery { set: Some(key), zone: zone.cloned(), older_than, limit: STRIDE };
            let page = in_time(exchange(&self.history, query), Duration::ZERO).await??;
            entries.extend(page.entries);
            if !page.more {
                return Ok(entries.into_iter().rev().collect());
            }
        }
    }

    /// Writes changes of a zone's observations.
    pub async fn observe(&self, zone: &Name, changes: Vec<Change>) -> Result<(), CommandFailed> {
        for changes in changes.chunks(OBSERVATIONS_PER_EDIT) {
            let edit =
                Edit { zone: zone.clone(), changes: changes.to_vec(), serial: None, source: EditSource::observation() };
            self.execute(Command::Edit(edit)).await?;
        }
        Ok(())
    }

    /// Visits the entries of the history, the newest first, until `visit` returns a result.
    pub async fn search_history<T>(
        &self,
        zone: Option<&Name>,
        mut older_than: Option<u64>,
        mut visit: impl FnMut(u64, HistoryEntry) -> Option<T>,
    ) -> Result<Option<T>, ApiError> {
        loop {
            let page = self.read_history(zone, older_than, STRIDE).await?;
            older_than = page.entries.last().map(|(number, _)| *number);
            let found = page.entries.into_iter().find_map(|(number, entry)| visit(number, entry));
            if found.is_some() || !page.more || older_than.is_none() {
                return Ok(found);
            }
        }
    }

    /// Whether every live member serves the same version of a zone. `silent` receives the members that did not answer.
    pub async fn is_served_everywhere(&self, zone: &Name, silent: &mut Vec<String>) -> bool {
        let Some(version) = served(&self.zones, zone) else { return false };
        let answers = self.members.ask_all(&*self.node_status().await, ServedZone(zone.clone())).await;
        *silent = answers.silent;
        silent.is_empty() && answers.replies.iter().all(|(_, there)| *there == Some(version))
    }
}

/// How long the node may take for a command. No disk should need as long.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(30);

/// Waits for the answer of another task, for a client. `longer` extends the time limit.
async fn in_time<A>(answer: impl Future<Output = Option<A>>, longer: Duration) -> Result<A, ApiError> {
    let Ok(answer) = tokio::time::timeout(COMMAND_TIMEOUT + longer, answer).await else {
        let message = format!(
            "the edit is not stored yet after {} s, but may be soon: `grapevine change list` then shows it; \
             a large edit can keep the node busy, and `grapevine status` says whether its disk fails",
            COMMAND_TIMEOUT.as_secs()
        );
        return Err(ApiError::new(StatusCode::GATEWAY_TIMEOUT, message));
    };
    answer.ok_or_else(ApiError::stopping)
}

/// How many entries of the history are read at once in a search.
pub(super) const STRIDE: usize = 200;

/// The most changes of observations in one edit, so that the history keeps its delta for IXFR.
const OBSERVATIONS_PER_EDIT: usize = 500;
