//! The state and the dependencies of ALIAS records.

use std::sync::Arc;

use crate::cluster::{Cluster, Component, Parts};
use crate::resolver::ResolverSlot;
use crate::serve::ClientAnswers;

pub(crate) struct AliasFeature {
    pub(super) cluster: Cluster,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) answers: ClientAnswers,
}

impl Component for AliasFeature {
    fn new(parts: &mut Parts) -> AliasFeature {
        AliasFeature { cluster: parts.get(), resolver: parts.get(), answers: parts.get() }
    }
}
