//! Registers health checks.

use std::sync::Arc;

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Caller;
use grapevine_control::api::Needs::Reader;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{ClusterFacts, Gauge, Notice, Parts, Responders, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode, ZoneEffect};
use grapevine_membership::report::{NodeDetails, NodeReport};
use parking_lot::Mutex;

use super::commands::{edit, list};
use super::probing::run_probes;
use super::state::ChecksFeature;
use super::upkeep::CheckUpkeepJob;
use super::votes::AskVotes;
use super::{handlers, maintenance};
use crate::checks::logic::ProbeNetworks;

impl Feature for ChecksFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::CHECKS, Reader, handlers::list).query::<handlers::ChecksQuery>(),
            on(handlers::CHECK, Reader, handlers::show),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::noun("check", "Manages health checks, which remove dead addresses from answers")
                .group(HelpGroup::Zones),
            CommandSpec::args("check list", list::list),
            CommandSpec::args("check show", list::show),
            CommandSpec::args("check add", edit::add),
            CommandSpec::args("check set", edit::set).about("Replaces the probe of a name, with all its options"),
            CommandSpec::args("check remove", edit::remove)
                .about("Removes the health check of a name, and ends any maintenance"),
            CommandSpec::args("check maintenance", edit::maintenance),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![console_file!("checks.js").page(23, "Health checks", "pulse")]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|it, AskVotes(targets)| it.votes(&targets));
    }

    fn start(self: Arc<Self>, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.reconfigure(config);
        tasks.spawn_until_stop("health checks", run_probes(Arc::clone(&self), parts.get()));
        tasks.spawn_job(CheckUpkeepJob { cluster: self.cluster.clone(), due: Mutex::default() });
    }

    fn reconfigure(&self, config: &Config) {
        *self.networks.lock() = ProbeNetworks(config.probe_networks.clone());
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.warnings.extend(self.faults.lock().warnings());
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        let of_zone = |edit: &ZoneEffect<'_>| {
            let (origin, last) = (edit.zone.origin(), maintenance::loss(effect.before, edit));
            [WarningCode::UnprobedAddress.about(origin, self.unprobed(edit)), WarningCode::Loss.about(origin, last)]
                .concat()
        };
        effect
            .edits
            .iter()
            .filter(|edit| edit.zone.has_checks())
            .flat_map(of_zone)
            .chain(super::ended_probes::warnings(effect))
            .collect()
    }

    fn notices(&self, status: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        self.add_problems(&status.node_status, notices);
    }

    fn gauges(&self, caller: &Caller) -> Vec<Gauge> {
        self.check_gauges(caller)
    }
}
