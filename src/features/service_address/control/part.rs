//! The connections between the tasks for service addresses and the rest of the node.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use tokio::sync::mpsc;

use crate::address_holder::{HolderState, StateFiles};
use crate::cluster::MemberClient;
use crate::gossip::Secrets;
use crate::metrics::Metrics;
use crate::ports::{Published, StatusHandle};
use crate::resolver::ResolverSlot;
use crate::route_announcer::RouteState;
use crate::serve::LaterListeners;

/// The connections to the rest of the node.
pub(crate) struct ServicePart {
    pub(crate) name: String,
    pub(crate) site: String,
    pub(crate) gossip_port: u16,
    /// Whether the node joins a cluster or has been in one.
    pub(crate) has_peers: bool,
    pub(crate) secrets: Arc<Secrets>,
    pub(crate) files: StateFiles,
    pub(crate) handle: HolderState,
    pub(crate) routes: RouteState,
    pub(crate) status_handle: StatusHandle,
    pub(crate) zones: Arc<Published>,
    pub(crate) resolver: Arc<ResolverSlot>,
    pub(crate) members: MemberClient,
    /// The addresses where the node answers DNS, and the port of the service addresses.
    pub(crate) dns: Vec<SocketAddr>,
    pub(crate) dns_port: u16,
    /// The addresses of `dns.anycast`.
    pub(crate) static_anycast: Vec<IpAddr>,
    /// Opens sockets for further ones.
    pub(crate) listeners: mpsc::Sender<LaterListeners>,
    pub(crate) metrics: Arc<Metrics>,
}
