//! The state and the dependencies of the change history.

use std::sync::Arc;

use axum::extract::State;

use super::table_conflicts::TableConflicts;
use crate::cluster::{Cluster, Component, Parts, Permissions};
use crate::encryption::KeySealer;
use crate::features::access::AccessFeature;
use crate::features::blocking::{BlockingFeature, EditGuard};
use crate::features::devices::DevicesFeature;
use crate::features::dnssec::DnssecFeature;
use crate::features::encryption::UrlSealer;
use crate::features::local::LocalFeature;
use crate::features::settings::SettingsFeature;
use crate::features::views::ViewsFeature;
use crate::features::zones::ZonesFeature;

pub(crate) struct HistoryFeature {
    pub(super) cluster: Cluster,
    pub(super) sealer: Arc<KeySealer>,
    pub(super) urls: Arc<UrlSealer>,
    pub(super) guard: Arc<EditGuard>,
    pub(super) permissions: Arc<Permissions>,
    pub(super) table_conflicts: Arc<TableConflicts>,
    pub(super) access: Arc<AccessFeature>,
    pub(super) blocking: Arc<BlockingFeature>,
    pub(super) devices: Arc<DevicesFeature>,
    pub(super) dnssec: Arc<DnssecFeature>,
    pub(super) local: Arc<LocalFeature>,
    pub(super) views: Arc<ViewsFeature>,
    pub(super) settings: Arc<SettingsFeature>,
    pub(super) zones: Arc<ZonesFeature>,
}

pub(super) type Ctx = State<Arc<HistoryFeature>>;

impl Component for HistoryFeature {
    fn new(parts: &mut Parts) -> HistoryFeature {
        HistoryFeature {
            cluster: parts.get(),
            sealer: parts.get(),
            urls: parts.component(),
            guard: parts.component(),
            permissions: parts.component(),
            table_conflicts: parts.component(),
            access: parts.component(),
            blocking: parts.component(),
            devices: parts.component(),
            dnssec: parts.component(),
            local: parts.component(),
            views: parts.component(),
            settings: parts.component(),
            zones: parts.component(),
        }
    }
}
