//! The state and the dependencies of the web console.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::admin::Assets;
use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_node::node::NodeStatus;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::devices::DevicesFeature;
use crate::dnssec::DnssecFeature;
use crate::history::HistoryFeature;
use crate::status::StatusFeature;
use crate::users::UsersFeature;

/// The web console.
pub struct ConsoleFeature {
    pub(super) cluster: Cluster,
    pub(super) assets: Arc<Assets>,
    pub(super) devices: Arc<DevicesFeature>,
    pub(super) dnssec: Arc<DnssecFeature>,
    pub(super) history: Arc<HistoryFeature>,
    pub(super) status: Arc<StatusFeature>,
    pub(super) users: Arc<UsersFeature>,
    /// The last status for paged lists, with the generation of its zones.
    pub(super) recent_status: Mutex<Option<(u64, Instant, Arc<NodeStatus>)>>,
}

pub(super) type Ctx = State<Arc<ConsoleFeature>>;

impl Component for ConsoleFeature {
    fn new(parts: &mut Parts) -> ConsoleFeature {
        ConsoleFeature {
            cluster: parts.get(),
            assets: parts.get(),
            devices: parts.component(),
            dnssec: parts.component(),
            history: parts.component(),
            status: parts.component(),
            users: parts.component(),
            recent_status: Mutex::default(),
        }
    }
}
