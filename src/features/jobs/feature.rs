//! Registers the job list.

use super::commands;
use super::handlers::{self, JOBS, ListJobs};
use super::state::JobsFeature;
use crate::admin::routes::{ApiRoute, on};
use crate::api::Needs::Admin;
use crate::cli::{CommandSpec, HelpGroup};
use crate::cluster::Responders;
use crate::features::Feature;
use crate::report::{NodeDetails, NodeReport};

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
