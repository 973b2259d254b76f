//! Registers health checks.

use std::sync::{Arc, Mutex};

use super::probing::{AskVotes, run_probes};
use super::state::ChecksFeature;
use super::upkeep::CheckUpkeepJob;
use crate::checks::ProbeNetworks;
use crate::cluster::{Parts, Responders, Tasks};
use crate::config::Config;
use crate::features::Feature;
use crate::report::{NodeDetails, NodeReport};

impl Feature for ChecksFeature {
    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|it, AskVotes(targets)| it.votes(&targets));
    }

    fn start(self: Arc<Self>, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.reconfigure(config);
        tasks.spawn_until_stop("health checks", run_probes(Arc::clone(&self), parts.get()));
        tasks.spawn_job(CheckUpkeepJob { checks: self, due: Mutex::default() });
    }

    fn reconfigure(&self, config: &Config) {
        *self.networks() = ProbeNetworks(config.probe_networks.clone());
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.warnings.extend(self.faults().warnings());
    }
}
