//! The state and the dependencies of TSIG keys, access rules and revocations.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_control::transaction::Transactions;
use grapevine_io::audit::AuditJournal;

/// TSIG keys, access rules and API tokens.
pub struct AccessFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) audit: Arc<AuditJournal>,
}

pub(super) type Ctx = State<Arc<AccessFeature>>;

impl Component for AccessFeature {
    fn new(parts: &mut Parts) -> AccessFeature {
        AccessFeature { cluster: parts.get(), transactions: parts.component(), audit: parts.get() }
    }
}
