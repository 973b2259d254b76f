//! The state and the dependencies of ALIAS records.

use std::sync::Arc;

use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_io::resolver::ResolverSlot;
use grapevine_io::serve::ClientAnswers;

/// ALIAS records.
pub struct AliasFeature {
    pub(super) cluster: Cluster,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) answers: ClientAnswers,
}

impl Component for AliasFeature {
    fn new(parts: &mut Parts) -> AliasFeature {
        AliasFeature { cluster: parts.get(), resolver: parts.get(), answers: parts.get() }
    }
}
