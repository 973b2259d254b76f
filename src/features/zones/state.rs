//! The state and the dependencies of zones and records.

use std::sync::Arc;

use axum::extract::State;
use tokio_util::sync::CancellationToken;

use crate::cluster::{Cluster, Component, Parts, Permissions, Reports, ServedZones};
use crate::features::alias::AliasFeature;
use crate::features::blocking::EditGuard;
use crate::features::checks::ChecksFeature;
use crate::features::dnssec::DnssecFeature;
use crate::features::encryption::UrlSealer;
use crate::features::views::ViewsFeature;
use crate::ports::FilesHandle;

pub(crate) struct ZonesFeature {
    pub(super) cluster: Cluster,
    pub(super) served: ServedZones,
    pub(super) files: FilesHandle,
    pub(super) stop: CancellationToken,
    pub(super) urls: Arc<UrlSealer>,
    pub(super) guard: Arc<EditGuard>,
    pub(super) permissions: Arc<Permissions>,
    pub(super) reports: Arc<Reports>,
    pub(super) alias: Arc<AliasFeature>,
    pub(super) dnssec: Arc<DnssecFeature>,
    pub(super) checks: Arc<ChecksFeature>,
    pub(super) views: Arc<ViewsFeature>,
}

pub(super) type Ctx = State<Arc<ZonesFeature>>;

impl Component for ZonesFeature {
    fn new(parts: &mut Parts) -> ZonesFeature {
        ZonesFeature {
            cluster: parts.get(),
            served: parts.get(),
            files: parts.get(),
            stop: parts.get(),
            urls: parts.component(),
            guard: parts.component(),
            permissions: parts.component(),
            reports: parts.component(),
            alias: parts.component(),
            dnssec: parts.component(),
            checks: parts.component(),
            views: parts.component(),
        }
    }
}
