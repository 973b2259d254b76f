//! The settings of one node.

use std::net::SocketAddr;
use std::sync::Arc;

use grapevine_configuration::encryption::KeySealer;
use grapevine_membership::swim::Settings;

/// The settings of one node.
#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// Its name, unique in the cluster.
    pub name: String,
    /// The cluster's name, for display.
    pub cluster: String,
    /// Its gossip address as the others reach it.
    pub gossip: SocketAddr,
    /// The id of its process, from [`grapevine_membership::swim::process_id`].
    pub id: u64,
    /// Gossip addresses of nodes to join by. A node without any starts a cluster.
    pub seeds: Vec<SocketAddr>,
    /// Whether seeds are configured, even if none of their names can be resolved yet. Such a node starts a cluster
    /// only if it is one of them.
    pub joins: bool,
    /// The settings of the membership protocol.
    pub settings: Settings,
    /// The seed of all random choices.
    pub seed: u64,
    /// The most bytes of writes that may wait for the disk. Beyond it the node accepts no more edits of other members.
    pub waiting_bytes: usize,
    /// The most bytes that the history takes. Of a change that would exceed it alone, only the counts are kept.
    pub history_bytes: u64,
    /// Opens and seals what the cluster keeps secret in its metazone.
    pub sealer: Arc<KeySealer>,
}
