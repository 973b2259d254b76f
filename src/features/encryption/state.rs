//! The state and the dependencies of the cluster key.

use std::sync::Arc;

use axum::extract::State;

use super::cluster_keys::ClusterKeys;
use super::sealed_urls::UrlSealer;
use crate::cluster::{Cluster, Component, Parts};
use crate::features::service_address::ServiceAddressFeature;

pub(crate) struct EncryptionFeature {
    pub(super) cluster: Cluster,
    pub(super) keys: Arc<dyn ClusterKeys>,
    pub(super) urls: Arc<UrlSealer>,
    pub(super) service_address: Arc<ServiceAddressFeature>,
}

pub(super) type Ctx = State<Arc<EncryptionFeature>>;

impl Component for EncryptionFeature {
    fn new(parts: &mut Parts) -> EncryptionFeature {
        EncryptionFeature {
            cluster: parts.get(),
            keys: parts.get(),
            urls: parts.component(),
            service_address: parts.component(),
        }
    }
}
