//! The state and the dependencies of the recursive resolver.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_control::transaction::Transactions;
use grapevine_io::resolver::ResolverSlot;

/// The commands and reports of the resolver.
pub struct ResolverFeature {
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
