//! The state and the dependencies of the query log.

use std::sync::Arc;

use axum::extract::State;

use crate::cluster::{Cluster, Component, Parts};
use crate::features::devices::DevicesFeature;
use crate::features::explain::ExplainFeature;
use crate::query_store::QueryStore;

pub(crate) struct QueryLogFeature {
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
