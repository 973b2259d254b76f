//! Registers device identification.

use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::blocking::device_rules;
use grapevine_configuration::policy::{GroupMember, policy_zone};
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{PolicyEditor, QueryReader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{ClusterFacts, Notice, Parts, Problem, Responders, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{ChangeOptions, Effect, FollowUp};
use grapevine_io::ports::publish;
use grapevine_node::inquiry::{ListDevices, ShareDevices};

use super::holders::HolderJob;
use super::leases::follow_leases;
use super::neighbour_table::follow_neighbours;
use super::sharing::{ListEnds, ShareEnds};
use super::state::DevicesFeature;
use super::{commands, handlers};

impl Feature for DevicesFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::DEVICES, QueryReader, handlers::devices),
            on(handlers::NAME_DEVICE, PolicyEditor, handlers::name).query::<ChangeOptions>().may_be_pending(),
            on(handlers::FORGET_DEVICE, PolicyEditor, handlers::forget).query::<ChangeOptions>().may_be_pending(),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![CommandSpec::args("device", commands::run).group(HelpGroup::Resolver)]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|devices, ListDevices| (devices.known.all(), devices.known.problems()));
        on.now(|devices, ShareDevices(seen)| devices.known.learn(&seen));
        on.now(|devices, ShareEnds(ends)| devices.known.learn_ends(&ends));
        on.now(|devices, ListEnds| devices.known.ends());
    }

    fn start(self: Arc<Self>, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.reconfigure(config);
        self.recall_holders();
        tasks.spawn_job(HolderJob(Arc::clone(&self)));
        tasks.spawn_until_stop("the neighbour table", follow_neighbours(self.known.clone()));
        tasks.spawn_until_stop("the lease files", follow_leases(self.known.clone(), self.leases.subscribe()));
        tasks.spawn_until_stop("the devices of clients", self.share_sightings(parts.take()));
    }

    fn follow_up<'a>(&'a self, effect: &'a Effect<'a>, _: Option<Duration>) -> FollowUp<'a> {
        if effect.dry_run || effect.parts.iter().all(|part| part.blocking_change().is_none()) {
            return None;
        }
        Some(Box::pin(async {
            // After a failure, the job tries again and reports it.
            let _ = self.note_holders().await;
            Vec::new()
        }))
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        let zones = self.cluster.zones.load();
        let is_missing = |it: &GroupMember| zones.state().blocking().is_unknown_device(it);
        if self.unlogged.borrow().iter().any(is_missing) {
            let text = "queries.ignore-clients has a name that no device has; see `grapevine device list`";
            notices.push(Problem::Devices.says(text.to_owned()));
        }
        if zones.get(&policy_zone()).is_some_and(|zone| device_rules(zone).iter().any(|rule| is_missing(&rule.client)))
        {
            let text = "a rule is for a name that no device has, so it has no effect; see `grapevine block`";
            notices.push(Problem::Devices.says(text.to_owned()));
        }
    }

    fn reconfigure(&self, config: &Config) {
        publish(&self.leases, config.leases.clone());
        publish(&self.forwarders, config.forwarders.clone());
        publish(&self.unlogged, config.queries.ignored_clients.clone());
    }
}
