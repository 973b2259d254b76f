//! The state and the dependencies of the service addresses.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts, Process, Reports};
use grapevine_failover::address_holder::HolderState;
use grapevine_failover::route_announcer::RouteState;

/// Virtual IPs and anycast addresses.
pub struct ServiceAddressFeature {
    pub(super) cluster: Cluster,
    pub(super) reports: Arc<Reports>,
    /// This node's virtual IPs and its condition.
    pub(crate) service: HolderState,
    /// This node's BGP announcements.
    pub(super) routes: RouteState,
}

pub(super) type Ctx = State<Arc<ServiceAddressFeature>>;

impl Component for ServiceAddressFeature {
    fn new(parts: &mut Parts) -> ServiceAddressFeature {
        ServiceAddressFeature {
            cluster: parts.get(),
            reports: parts.component(),
            service: HolderState::new(parts.get::<Process>().data_dir),
            routes: RouteState::default(),
        }
    }
}
