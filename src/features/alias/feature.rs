//! Registers ALIAS records.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use grapevine_control::api::Caller;
use grapevine_control::cluster::{ClusterFacts, Gauge, Notice, Parts, Problem, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Effect, FollowUp};

use super::jobs::{AliasCleanupJob, AliasJob};
use super::state::AliasFeature;
use super::target::TargetResolver;

impl Feature for AliasFeature {
    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        let resolver = TargetResolver::new(self.resolver.clone(), self.answers.clone());
        tasks.spawn_job(AliasJob::new(self.cluster.clone(), resolver));
        tasks.spawn_job(AliasCleanupJob(self.cluster.clone()));
    }

    fn gauges(&self, caller: &Caller) -> Vec<Gauge> {
        vec![self.alias_gauge(caller)]
    }

    fn follow_up<'a>(&'a self, effect: &'a Effect<'a>, limit: Option<Duration>) -> FollowUp<'a> {
        // A client that does not wait may have many zones to deploy.
        let edits = effect
            .edits
            .iter()
            .filter(|edit| !effect.dry_run && edit.zone.has_aliases() && (limit.is_some() || !edit.is_deployed));
        Some(Box::pin(join_all(edits.map(|edit| self.await_aliases(edit, limit))).map(|all| all.concat())))
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        notices.extend(Problem::Zones.says_all(self.alias_notices(true)));
        notices.extend(Problem::Zones.says_all(self.alias_notices(false)).map(Notice::restricted));
    }
}
