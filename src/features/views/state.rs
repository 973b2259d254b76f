//! The dependencies of views.

use std::sync::Arc;

use grapevine_control::cluster::{Cluster, Component, Parts, ServedZones};
use grapevine_dns::zone::{Name, Zone};

/// Views.
pub struct ViewsFeature {
    pub(super) cluster: Cluster,
    pub(super) served: ServedZones,
}

impl Component for ViewsFeature {
    fn new(parts: &mut Parts) -> ViewsFeature {
        ViewsFeature { cluster: parts.get(), served: parts.get() }
    }
}

impl ViewsFeature {
    /// The whole zone that the clients of an overlay get.
    pub(crate) fn served_zone(&self, origin: &Name) -> Option<Arc<Zone>> {
        self.served.0.load().served_zone(origin).cloned()
    }
}
