//! Registers the job list.

use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::Admin;
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::Responders;
use grapevine_control::feature::Feature;
use grapevine_membership::report::{NodeDetails, NodeReport};

use super::commands;
use super::handlers::{self, JOBS, ListJobs};
use super::state::JobsFeature;

impl Feature for JobsFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![on(JOBS, Admin, handlers::list)]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::noun("job", "Shows the background jobs of all nodes").group(HelpGroup::Monitoring),
            CommandSpec::args("job list", commands::list)
                .about("Lists the background jobs that have run on each node, with their last results"),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|it, ListJobs {}| it.jobs.all());
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.warnings.extend(self.jobs.warnings());
    }
}
