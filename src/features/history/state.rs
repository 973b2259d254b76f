//! The state and the dependencies of the change history.

use std::sync::Arc;

use axum::extract::State;
use tokio::sync::Mutex;

use super::undone::UndoIndex;
use crate::cluster::{Cluster, Component, Parts, Permissions};
use crate::encryption::KeySealer;
use crate::features::access::AccessFeature;
use crate::features::blocking::BlockingFeature;
use crate::features::devices::DevicesFeature;
use crate::features::dnssec::DnssecFeature;
use crate::features::settings::SettingsFeature;
use crate::features::views::ViewsFeature;
use crate::transaction::Transactions;

pub(crate) struct HistoryFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) sealer: Arc<KeySealer>,
    pub(super) permissions: Arc<Permissions>,
    pub(super) access: Arc<AccessFeature>,
    pub(super) blocking: Arc<BlockingFeature>,
    pub(super) devices: Arc<DevicesFeature>,
    pub(super) dnssec: Arc<DnssecFeature>,
    pub(super) views: Arc<ViewsFeature>,
    pub(super) settings: Arc<SettingsFeature>,
    pub(super) undos: Mutex<UndoIndex>,
}

pub(super) type Ctx = State<Arc<HistoryFeature>>;

impl Component for HistoryFeature {
    fn new(parts: &mut Parts) -> HistoryFeature {
        HistoryFeature {
            cluster: parts.get(),
            transactions: parts.component(),
            sealer: parts.get(),

            permissions: parts.component(),
            access: parts.component(),
            blocking: parts.component(),
            devices: parts.component(),
            dnssec: parts.component(),

            views: parts.component(),
            settings: parts.component(),
            undos: Mutex::default(),
        }
    }
}
