//! The state and the dependencies of device identification.

use std::path::PathBuf;
use std::sync::Arc;

use axum::extract::State;
use grapevine_configuration::policy::GroupMember;
use grapevine_control::cluster::{Cluster, Component, Parts};
use grapevine_control::transaction::Transactions;
use grapevine_io::serve::ClientAnswers;
use ipnet::IpNet;
use tokio::sync::{Mutex, watch};

use super::holders::NamedAddresses;
use super::known_devices::KnownDevices;

/// Devices and their names.
pub struct DevicesFeature {
    pub(super) cluster: Cluster,
    pub(super) transactions: Arc<Transactions>,
    pub(super) answers: ClientAnswers,
    pub(crate) known: Arc<KnownDevices>,
    /// The configured lease files.
    pub(super) leases: watch::Sender<Vec<PathBuf>>,
    /// The setting `queries.ignore-clients`.
    pub(super) unlogged: watch::Sender<Vec<GroupMember>>,
    /// The setting `devices.forwarders`.
    pub(super) forwarders: watch::Sender<Vec<IpNet>>,
    pub(super) named: Mutex<NamedAddresses>,
}

pub(super) type Ctx = State<Arc<DevicesFeature>>;

impl Component for DevicesFeature {
    fn new(parts: &mut Parts) -> DevicesFeature {
        DevicesFeature {
            cluster: parts.get(),
            transactions: parts.component(),
            answers: parts.get(),
            known: parts.get(),
            leases: Default::default(),
            unlogged: Default::default(),
            forwarders: Default::default(),
            named: Default::default(),
        }
    }
}
