//! The channels between the tasks for service addresses and the rest of the node.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use grapevine_control::cluster::{Cluster, Parts, Process};
use grapevine_control::config::Config;
use grapevine_failover::address_holder::HolderState;
use grapevine_failover::route_announcer::RouteState;
use grapevine_io::gossip::Secrets;
use grapevine_io::metrics::Metrics;
use grapevine_io::resolver::ResolverSlot;
use grapevine_io::serve::LaterListeners;
use tokio::sync::mpsc;

use crate::service_address::state::ServiceAddressFeature;

/// The channels to the rest of the node.
pub(crate) struct ServicePart {
    pub(crate) name: String,
    pub(crate) site: String,
    pub(crate) gossip_port: u16,
    pub(crate) secrets: Arc<Secrets>,
    pub(crate) handle: HolderState,
    pub(crate) routes: RouteState,
    pub(crate) cluster: Cluster,
    pub(crate) resolver: Arc<ResolverSlot>,
    /// The addresses where the node answers DNS, and the port of the service addresses.
    pub(crate) dns: Vec<SocketAddr>,
    pub(crate) dns_port: u16,
    /// The addresses of `dns.anycast`.
    pub(crate) static_anycast: Vec<IpAddr>,
    /// Opens sockets for further ones.
    pub(crate) listeners: mpsc::Sender<LaterListeners>,
    pub(crate) metrics: Arc<Metrics>,
}

/// The port of the gossip sockets.
#[derive(Clone, Copy)]
pub struct GossipPort(pub u16);

impl ServicePart {
    pub(crate) fn new(feature: &ServiceAddressFeature, config: &Config, parts: &Parts) -> ServicePart {
        ServicePart {
            name: config.name.clone(),
            site: config.site.clone(),
            gossip_port: parts.get::<GossipPort>().0,
            secrets: parts.get(),
            handle: feature.service.clone(),
            routes: feature.routes.clone(),
            cluster: feature.cluster.clone(),
            resolver: parts.get(),
            dns: parts.get::<Process>().dns,
            dns_port: config.dns.service_port(),
            static_anycast: config.dns.anycast.iter().map(SocketAddr::ip).collect(),
            listeners: parts.get(),
            metrics: parts.get(),
        }
    }
}
