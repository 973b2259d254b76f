//! The state and the dependencies of the query log.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_io::query_store::QueryStore;

use crate::devices::DevicesFeature;
use crate::explain::ExplainFeature;

/// The query log and its statistics.
pub struct QueryLogFeature {
    pub(super) cluster: Cluster,
    pub(super) queries: Arc<QueryStore>,
    pub(super) devices: Arc<DevicesFeature>,
    pub(super) explain: Arc<ExplainFeature>,
}

pub(super) type Ctx = State<Arc<QueryLogFeature>>;

impl Component for QueryLogFeature {
    fn new(parts: &mut Parts) -> QueryLogFeature {
        let (cluster, queries): (Cluster, Arc<QueryStore>) = (parts.get(), parts.get());
        queries.use_zones(Arc::clone(&cluster.zones));
        QueryLogFeature { cluster, queries, devices: parts.component(), explain: parts.component() }
    }
}
