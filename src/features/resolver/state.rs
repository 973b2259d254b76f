//! The state and the dependencies of the recursive resolver.

use std::sync::Arc;

use axum::extract::State;

use crate::cluster::{Cluster, Component, Parts};
use crate::resolver::ResolverSlot;
use crate::transaction::Transactions;

pub(crate) struct ResolverFeature {
    pub(super) cluster: Cluster,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) transactions: Arc<Transactions>,
}

pub(super) type Ctx = State<Arc<ResolverFeature>>;

impl Component for ResolverFeature {
    fn new(parts: &mut Parts) -> ResolverFeature {
        ResolverFeature { cluster: parts.get(), resolver: parts.get(), transactions: parts.component() }
    }
}
