//! The dependencies of views.

use std::sync::Arc;

use crate::cluster::{Cluster, Component, Parts, ServedZones};
use crate::zone::{Name, Zone};

pub(crate) struct ViewsFeature {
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
