//! What the handlers and the renewal job of DNSSEC need.

use std::sync::Arc;

use super::parent_watch::ParentWatch;
use crate::cluster::Cluster;
use crate::dnssec::Signer;
use crate::encryption::KeySealer;
use crate::resolver::ResolverSlot;

/// DNSSEC signing on this node.
#[derive(Clone, Debug)]
pub struct Dnssec {
    pub(super) cluster: Cluster,
    pub(crate) signing: Arc<Signer>,
    pub(super) parents: Arc<ParentWatch>,
    /// Finds the DS records of parent zones.
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) sealer: Arc<KeySealer>,
}

impl Dnssec {
    /// `sealer` encrypts the signing plans.
    pub fn new(cluster: Cluster, signing: Arc<Signer>, resolver: Arc<ResolverSlot>, sealer: Arc<KeySealer>) -> Dnssec {
        Dnssec { cluster, signing, parents: Arc::default(), resolver, sealer }
    }
}
