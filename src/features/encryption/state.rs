//! The state and the dependencies of the cluster key.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, ClusterKeys, Component, Parts};
use grapevine_control::transaction::{Transactions, UrlSealer};

use crate::service_address::ServiceAddressFeature;

/// The cluster keys, and their rotation.
pub struct EncryptionFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) keys: Arc<dyn ClusterKeys>,
    pub(super) urls: Arc<UrlSealer>,
    pub(super) service_address: Arc<ServiceAddressFeature>,
}

pub(super) type Ctx = State<Arc<EncryptionFeature>>;

impl Component for EncryptionFeature {
    fn new(parts: &mut Parts) -> EncryptionFeature {
        EncryptionFeature {
            cluster: parts.get(),
            transactions: parts.component(),
            keys: parts.get(),
            urls: parts.component(),
            service_address: parts.component(),
        }
    }
}
