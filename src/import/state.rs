//! The state that the imports' handlers share.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use axum::extract::State;
use grapevine_control::api::ApiError;
use grapevine_control::client::ControlClient;
use grapevine_control::cluster::{Component, Parts};
use grapevine_features::history::HistoryFeature;

/// The imports from other servers.
pub struct ImportFeature {
    pub(super) history: Arc<HistoryFeature>,
    /// The node's control socket.
    pub(crate) control: OnceLock<PathBuf>,
}

pub(super) type Ctx = State<Arc<ImportFeature>>;

impl Component for ImportFeature {
    fn new(parts: &mut Parts) -> ImportFeature {
        ImportFeature { history: parts.component(), control: OnceLock::new() }
    }
}

impl ImportFeature {
    /// A client of this node.
    pub(super) fn own_client(&self) -> Result<ControlClient, ApiError> {
        self.control.get().map(|path| ControlClient::new(path)).ok_or_else(ApiError::stopping)
    }
}
