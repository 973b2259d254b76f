//! The state and the dependencies of `ask` and `explain`.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts, Permissions, ServedZones};
use grapevine_io::resolver::ResolverSlot;
use grapevine_io::serve::ClientAnswers;

use crate::checks::ChecksFeature;
use crate::devices::DevicesFeature;

/// The explanation of an answer.
pub struct ExplainFeature {
    pub(super) cluster: Cluster,
    pub(super) served: ServedZones,
    pub(super) answers: ClientAnswers,
    pub(super) resolver: Arc<ResolverSlot>,
    pub(super) permissions: Arc<Permissions>,
    pub(super) devices: Arc<DevicesFeature>,
    pub(super) checks: Arc<ChecksFeature>,
}

pub(super) type Ctx = State<Arc<ExplainFeature>>;

impl Component for ExplainFeature {
    fn new(parts: &mut Parts) -> ExplainFeature {
        ExplainFeature {
            cluster: parts.get(),
            served: parts.get(),
            answers: parts.get(),
            resolver: parts.get(),
            permissions: parts.component(),
            devices: parts.component(),
            checks: parts.component(),
        }
    }
}
