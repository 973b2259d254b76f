//! The state and the dependencies of secondary zones and NOTIFY.

use std::sync::Arc;

use axum::extract::State;
use grapevine_configuration::secondary::{MirrorState, SecondarySettings};
use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_control::transaction::Transactions;
use grapevine_io::serve::Notification;
use tokio::sync::{mpsc, watch};

use crate::alias::AliasFeature;

/// Secondary zones and catalog zones.
pub struct SecondaryFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) aliases: Arc<AliasFeature>,
    /// The states of the secondary zones that this node has failed to refresh.
    pub(super) mirrors: watch::Sender<Arc<Vec<MirrorState>>>,
    /// The settings for outgoing NOTIFY.
    pub(super) settings: watch::Sender<SecondarySettings>,
}

pub(super) type Ctx = State<Arc<SecondaryFeature>>;

impl Component for SecondaryFeature {
    fn new(parts: &mut Parts) -> SecondaryFeature {
        SecondaryFeature {
            cluster: parts.get(),
            transactions: parts.component(),
            aliases: parts.component(),
            mirrors: Default::default(),
            settings: Default::default(),
        }
    }
}

/// The zones for which a primary has sent a NOTIFY.
pub struct NotifiedZones(pub mpsc::Receiver<Notification>);
