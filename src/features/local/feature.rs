//! Registers local names.

use std::sync::Arc;

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::ApiError;
use grapevine_control::api::Needs::PolicyReader;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{ClusterFacts, Notice, Parts, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Diagnostic, Effect, WarningCode};
use grapevine_node::node::Part;

use super::jobs::{DeviceNamesJob, LeaseJob};
use super::state::LocalFeature;
use super::{commands, handlers};

impl Feature for LocalFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![on(handlers::LOCAL, PolicyReader, handlers::list).query::<handlers::LocalQuery>()]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![CommandSpec::subcommands("local", commands::run).group(HelpGroup::Resolver)]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![console_file!("local.js").page(21, "Local names", "home")]
    }

    fn start(self: Arc<Self>, config: &Config, _: &mut Parts, tasks: &mut Tasks) {
        self.domain.send_replace(config.device_domain.clone());
        // The stored leases are answered from the first query on.
        self.assign_names();
        tasks.spawn_job(LeaseJob(Arc::clone(&self)));
        tasks.spawn_job(DeviceNamesJob(self));
    }

    fn reconfigure(&self, config: &Config) {
        if self.domain.send_replace(config.device_domain.clone()) != config.device_domain {
            self.assign_names();
        }
    }

    fn refusal(&self, parts: &[Part]) -> Option<ApiError> {
        handlers::refusal(&self.cluster.zones.load(), parts)
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        WarningCode::HiddenLocalName
            .all(handlers::newly_hidden(effect))
            .into_iter()
            .chain(WarningCode::SharedTtl.all(handlers::shared_ttls(effect)))
            .map(Diagnostic::restricted)
            .collect()
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        notices.extend(self.problems().into_iter().map(Notice::restricted));
    }
}
