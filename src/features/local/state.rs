//! The state and the dependencies of local names.

use std::sync::Arc;

use axum::extract::State;
use grapevine_configuration::local::DeviceName;
use grapevine_control::cluster::{Cluster, Component, Parts, ServedZones};
use grapevine_dns::zone::Name;
use grapevine_io::serve::ClientAnswers;
use tokio::sync::watch;

use crate::devices::KnownDevices;

/// Local names.
pub struct LocalFeature {
    pub(super) cluster: Cluster,
    pub(super) served: ServedZones,
    pub(super) answers: ClientAnswers,
    pub(super) devices: Arc<KnownDevices>,
    /// The setting `devices.domain`.
    pub(super) domain: watch::Sender<Option<Name>>,
    /// The device names that are answered, with their domain.
    pub(super) assigned: watch::Sender<Option<(Name, Vec<DeviceName>)>>,
}

pub(super) type Ctx = State<Arc<LocalFeature>>;

impl Component for LocalFeature {
    fn new(parts: &mut Parts) -> LocalFeature {
        let (domain, assigned) = Default::default();
        LocalFeature {
            cluster: parts.get(),
            served: parts.get(),
            answers: parts.get(),
            devices: parts.get(),
            domain,
            assigned,
        }
    }
}
