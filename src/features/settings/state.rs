//! The state and the dependencies of the cluster's settings.

use std::sync::Arc;

use axum::extract::State;
use tokio::sync::Mutex;

use super::shared::SharedSettings;
use crate::cluster::{Cluster, Component, Parts};
use crate::features::encryption::UrlSealer;
use crate::features::history::TableConflicts;
use crate::features::service_address::ServiceAddressFeature;

pub(crate) struct SettingsFeature {
    pub(super) cluster: Cluster,
    pub(super) settings: Arc<dyn SharedSettings>,
    pub(super) urls: Arc<UrlSealer>,
    pub(super) table_conflicts: Arc<TableConflicts>,
    pub(super) service_address: Arc<ServiceAddressFeature>,
    /// Held from reading a setting until its change is stored, so that concurrent requests build on each other.
    pub(crate) lock: Mutex<()>,
}

pub(super) type Ctx = State<Arc<SettingsFeature>>;

impl Component for SettingsFeature {
    fn new(parts: &mut Parts) -> SettingsFeature {
        SettingsFeature {
            cluster: parts.get(),
            settings: parts.get(),
            urls: parts.component(),
            table_conflicts: parts.component(),
            service_address: parts.component(),
            lock: Mutex::default(),
        }
    }
}
