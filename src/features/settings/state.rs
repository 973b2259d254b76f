//! The state and the dependencies of the cluster's settings.

use std::sync::{Arc, OnceLock, Weak};

use axum::extract::State;
use tokio::sync::Mutex;

use super::shared::SharedSettings;
use super::table_conflicts::TableConflicts;
use super::validator::SettingValidator;
use crate::cluster::ServedZones;
use crate::cluster::{Cluster, Component, Parts};
use crate::transaction::{Transactions, UrlSealer};

pub(crate) struct SettingsFeature {
    pub(super) cluster: Cluster,
    pub(super) served: ServedZones,
    pub(super) transactions: Arc<Transactions>,
    pub(super) settings: Arc<dyn SharedSettings>,
    pub(super) urls: Arc<UrlSealer>,
    pub(super) table_conflicts: Arc<TableConflicts>,
    /// It is weak, because that feature holds this state too.
    pub(crate) validator: OnceLock<Weak<dyn SettingValidator>>,
    /// Held from reading a setting until its change is stored, so that concurrent requests build on each other.
    pub(crate) lock: Mutex<()>,
}

pub(super) type Ctx = State<Arc<SettingsFeature>>;

impl Component for SettingsFeature {
    fn new(parts: &mut Parts) -> SettingsFeature {
        SettingsFeature {
            cluster: parts.get(),
            served: parts.get(),
            transactions: parts.component(),
            settings: parts.get(),
            urls: parts.component(),
            table_conflicts: parts.component(),
            validator: OnceLock::new(),
            lock: Mutex::default(),
        }
    }
}
