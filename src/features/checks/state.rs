//! The state and the dependencies of health checks.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, Parts};
use parking_lot::Mutex;

use crate::checks::logic::{CheckMonitor, ProbeNetworks};

/// The number of connections that probes may have open at a time.
#[derive(Clone, Copy, Debug)]
pub struct ProbeSockets(pub usize);

/// Health checks.
pub struct ChecksFeature {
    pub(super) cluster: Cluster,
    pub(super) monitor: Mutex<CheckMonitor>,
    /// The setting `checks.networks`.
    pub(super) networks: Mutex<ProbeNetworks>,
    pub(super) faults: Mutex<ProbingFaults>,
}

pub(super) type Ctx = State<Arc<ChecksFeature>>;

/// The current reasons why this node cannot do its part of the checks.
#[derive(Clone, Debug, Default)]
pub(super) struct ProbingFaults {
    /// The local error of a recent probe, such as a lack of file descriptors.
    pub(super) local: Option<String>,
    /// The number of connections that are allowed, if probes start late for lack of more.
    pub(super) late: Option<usize>,
    /// Why the last verdicts were not stored.
    pub(super) not_stored: Option<String>,
}

impl Component for ChecksFeature {
    fn new(parts: &mut Parts) -> ChecksFeature {
        ChecksFeature {
            cluster: parts.get(),
            monitor: Mutex::default(),
            networks: Mutex::default(),
            faults: Mutex::default(),
        }
    }
}

impl ProbingFaults {
    /// The warnings for this node's report.
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        let local =
            self.local.as_ref().map(|error| format!("it cannot probe some addresses of health checks: {error}"));
        let late = self.late.map(|most| {
            format!(
                "its health checks run late, because {most} probes wait for a response; raise the limit on open files \
                 (LimitNOFILE=), or lengthen the intervals"
            )
        });
        let not_stored =
            self.not_stored.as_ref().map(|error| format!("it cannot record results of health checks: {error}"));
        [local, late, not_stored].into_iter().flatten()
    }
}
