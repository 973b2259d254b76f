//! The state and the dependencies of the PowerDNS API.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts, Permissions};
use grapevine_control::transaction::Transactions;
use grapevine_io::metrics::Metrics;

use crate::access::AccessFeature;
use crate::dnssec::DnssecFeature;
use crate::zones::ZonesFeature;

/// The PowerDNS API.
pub struct PowerDnsFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) permissions: Arc<Permissions>,
    pub(super) zones: Arc<ZonesFeature>,
    pub(super) dnssec: Arc<DnssecFeature>,
    pub(super) access: Arc<AccessFeature>,
    /// Held while the settings or metadata of a zone are read and written back.
    pub(super) metadata_lock: tokio::sync::Mutex<()>,
}

pub(super) type Ctx = State<Arc<PowerDnsFeature>>;

impl Component for PowerDnsFeature {
    fn new(parts: &mut Parts) -> PowerDnsFeature {
        PowerDnsFeature {
            cluster: parts.get(),
            transactions: parts.component(),
            metrics: parts.get(),

            permissions: parts.component(),
            zones: parts.component(),
            dnssec: parts.component(),
            access: parts.component(),
            metadata_lock: Default::default(),
        }
    }
}
