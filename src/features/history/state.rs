//! The state and the dependencies of the change history.

use std::sync::Arc;

use axum::extract::State;
use grapevine_configuration::encryption::KeySealer;
use grapevine_control::cluster::{Cluster, Component, Parts, Permissions};
use grapevine_control::transaction::Transactions;
use tokio::sync::Mutex;

use super::undone::UndoIndex;
use crate::access::AccessFeature;
use crate::blocking::BlockingFeature;
use crate::devices::DevicesFeature;
use crate::dnssec::DnssecFeature;
use crate::settings::SettingsFeature;
use crate::views::ViewsFeature;

/// The history, undo and change sets.
pub struct HistoryFeature {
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
