//! The state and the dependencies of zones and records.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts, Permissions, Process, Reports};
use grapevine_control::transaction::Transactions;
use grapevine_io::ports::FilesHandle;
use tokio_util::sync::CancellationToken;

use crate::dnssec::DnssecFeature;
use crate::secondary::SecondaryFeature;

/// Zones and their records.
pub struct ZonesFeature {
    pub(super) cluster: Cluster,
    pub(super) process: Process,
    pub(super) secondary: Arc<SecondaryFeature>,
    pub(super) transactions: Arc<Transactions>,
    pub(super) files: FilesHandle,
    pub(super) stop: CancellationToken,
    pub(super) permissions: Arc<Permissions>,
    pub(super) reports: Arc<Reports>,
    pub(super) dnssec: Arc<DnssecFeature>,
}

pub(super) type Ctx = State<Arc<ZonesFeature>>;

impl Component for ZonesFeature {
    fn new(parts: &mut Parts) -> ZonesFeature {
        ZonesFeature {
            cluster: parts.get(),
            process: parts.get(),
            secondary: parts.component(),
            transactions: parts.component(),

            files: parts.get(),
            stop: parts.get(),

            permissions: parts.component(),
            reports: parts.component(),

            dnssec: parts.component(),
        }
    }
}
