//! The state and the dependencies of backups.

use std::sync::Arc;

use axum::extract::State;
use tokio::sync::mpsc;

use crate::cluster::{Cluster, Component, Parts};
use crate::ports::BackupRequest;

pub(crate) struct BackupFeature {
    pub(super) cluster: Cluster,
    pub(super) backups: mpsc::Sender<BackupRequest>,
}

pub(super) type Ctx = State<Arc<BackupFeature>>;

impl Component for BackupFeature {
    fn new(parts: &mut Parts) -> BackupFeature {
        BackupFeature { cluster: parts.get(), backups: parts.get() }
    }
}
