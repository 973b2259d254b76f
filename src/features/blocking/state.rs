//! The state and the dependencies of blocking.

use std::sync::Arc;

use axum::extract::State;
use grapevine_configuration::blocking::{FILTER_SOURCE, ListState};
use grapevine_configuration::encryption::KeySealer;
use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_control::transaction::Transactions;
use grapevine_io::serve::ClientAnswers;
use tokio::sync::watch;

use super::filters::CachedFilters;
use crate::devices::DevicesFeature;

/// Blocking rules, lists, groups and pauses.
pub struct BlockingFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) answers: ClientAnswers,
    pub(super) sealer: Arc<KeySealer>,
    pub(super) devices: Arc<DevicesFeature>,
    /// The states of the blocklists that this node refreshes.
    pub(super) lists: watch::Sender<Vec<ListState>>,
    /// The setting `resolver.filter-source`.
    pub(super) filter_source: watch::Sender<String>,
    pub(super) available: Arc<tokio::sync::Mutex<Option<CachedFilters>>>,
}

pub(super) type Ctx = State<Arc<BlockingFeature>>;

impl Component for BlockingFeature {
    fn new(parts: &mut Parts) -> BlockingFeature {
        BlockingFeature {
            cluster: parts.get(),
            transactions: parts.component(),
            answers: parts.get(),
            sealer: parts.get(),
            devices: parts.component(),
            lists: Default::default(),
            filter_source: watch::Sender::new(FILTER_SOURCE.to_owned()),
            available: Arc::default(),
        }
    }
}
