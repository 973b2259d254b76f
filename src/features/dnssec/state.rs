//! The state and the dependencies of DNSSEC signing.

use std::sync::Arc;

use super::parent_watch::ParentWatch;
use crate::cluster::{Cluster, Component, Parts};
use crate::dnssec::Signer;
use crate::encryption::KeySealer;
use crate::resolver::ResolverSlot;
use crate::wall_clock::wall_ms;

pub(crate) struct DnssecFeature {
    pub(super) cluster: Cluster,
    pub(crate) signing: Arc<Signer>,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) sealer: Arc<KeySealer>,
    /// The DS records of the parent zones.
    pub(super) parents: Arc<ParentWatch>,
}

impl Component for DnssecFeature {
    fn new(parts: &mut Parts) -> DnssecFeature {
        DnssecFeature {
            cluster: parts.get(),
            signing: parts.get(),
            resolver: parts.get(),
            sealer: parts.get(),
            parents: Arc::default(),
        }
    }
}

/// The time in seconds since 1970, as in RRSIG records.
pub(super) fn now_s() -> u32 {
    (wall_ms() / 1000) as u32
}
