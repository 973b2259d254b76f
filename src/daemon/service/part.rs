//! The connections between the tasks for service addresses and the rest of the node.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use tokio::sync::mpsc;

use crate::address_holder::{HolderState, StateFiles};
use crate::gossip::Secrets;
use crate::metrics::Metrics;
use crate::ports::{OutgoingInquiry, Published, Views};
use crate::resolver::ResolverSlot;
use crate::route_announcer::RouteState;
use crate::serve::LaterListeners;

/// The connections to the rest of the node.
pub(in crate::daemon) struct ServicePart {
    pub(in crate::daemon) name: String,
    pub(in crate::daemon) site: String,
    pub(in crate::daemon) gossip_port: u16,
    /// Whether the node joins a cluster or has been in one.
    pub(in crate::daemon) has_peers: bool,
    pub(in crate::daemon) secrets: Arc<Secrets>,
    pub(in crate::daemon) files: StateFiles,
    pub(in crate::daemon) handle: HolderState,
    pub(in crate::daemon) routes: RouteState,
    pub(in crate::daemon) views: Views,
    pub(in crate::daemon) zones: Arc<Published>,
    pub(in crate::daemon) resolver: Arc<ResolverSlot>,
    pub(in crate::daemon) members: mpsc::Sender<OutgoingInquiry>,
    /// The addresses where the node answers DNS, and the port of the service addresses.
    pub(in crate::daemon) dns: Vec<SocketAddr>,
    pub(in crate::daemon) dns_port: u16,
    /// The addresses of `dns.anycast`.
    pub(in crate::daemon) static_anycast: Vec<IpAddr>,
    /// Opens sockets for further ones.
    pub(in crate::daemon) listeners: mpsc::Sender<LaterListeners>,
    pub(in crate::daemon) metrics: Arc<Metrics>,
}
