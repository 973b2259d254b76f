//! The state and the dependencies of the cluster key.

use std::sync::Arc;

use axum::extract::State;

use crate::cluster::{Cluster, ClusterKeys, Component, Parts};
use crate::features::service_address::ServiceAddressFeature;
use crate::transaction::{Transactions, UrlSealer};

pub(crate) struct EncryptionFeature {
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
