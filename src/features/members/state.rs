//! The state and the dependencies of the member list.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts, Reports};
use grapevine_control::transaction::Transactions;

/// The members of the cluster, and joining it.
pub struct MembersFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) reports: Arc<Reports>,
}

pub(super) type Ctx = State<Arc<MembersFeature>>;

impl Component for MembersFeature {
    fn new(parts: &mut Parts) -> MembersFeature {
        MembersFeature { cluster: parts.get(), transactions: parts.component(), reports: parts.component() }
    }
}
