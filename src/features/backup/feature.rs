//! Registers backups, and streams one while it is written.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use futures_util::stream;
use grapevine_control::admin::routes::{ApiRoute, get};
use grapevine_control::api::ApiError;
use grapevine_control::api::Needs::Admin;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Cluster, Component, Parts, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_io::ports::BackupRequest;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::commands;
use super::restore_job::{RESTORE_FILE, RestoreJob};

/// The maximum number of backup chunks buffered for a slow reader.
const WAITING: usize = 4;
/// How long a backup waits for a node that is starting.
const START_TIME: Duration = Duration::from_secs(3);

/// Backup and restore.
pub struct BackupFeature {
    cluster: Cluster,
    backups: mpsc::Sender<BackupRequest>,
}

impl Component for BackupFeature {
    fn new(parts: &mut Parts) -> BackupFeature {
        BackupFeature { cluster: parts.get(), backups: parts.get() }
    }
}

impl Feature for BackupFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            get("/v1/backup", Admin, backup)
                .about("The content of the store, for `grapevine restore`")
                .sends("application/octet-stream"),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("backup", commands::back_up).group(HelpGroup::History),
            CommandSpec::args("restore", commands::restore).group(HelpGroup::History),
        ]
    }

    fn start(self: Arc<Self>, config: &Config, _: &mut Parts, tasks: &mut Tasks) {
        let file = config.data.join(RESTORE_FILE);
        if file.exists() {
            tasks.spawn_job(RestoreJob { cluster: self.cluster.clone(), file });
        }
    }
}

async fn backup(State(shared): State<Arc<BackupFeature>>) -> Result<Response, ApiError> {
    // An empty backup could replace the last good one.
    if timeout(START_TIME, shared.cluster.status_handle.wait_for(|node_status| node_status.initialised)).await.is_err()
        && !shared.cluster.node_status().await.initialised
    {
        let message =
            "this node has not received its cluster's zones yet, so the backup would be empty; use another node";
        return Err(ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message));
    }
    let (pieces, mut body) = mpsc::channel(WAITING);
    shared.backups.send(pieces).await.map_err(|_| ApiError::stopping())?;
    let content_type = (header::CONTENT_TYPE, "application/octet-stream");
    Ok(([content_type], Body::from_stream(stream::poll_fn(move |context| body.poll_recv(context)))).into_response())
}
