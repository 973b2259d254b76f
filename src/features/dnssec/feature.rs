//! Registers DNSSEC signing.

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join_all;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, Reader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{ClusterFacts, Notice, Parts, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Diagnostic, Effect, FollowUp, WarningCode};
use grapevine_dns::zone::Zone;

use super::renewal::RenewalJob;
use super::state::DnssecFeature;
use super::{commands, handlers, nesting, signed_zones};

impl Feature for DnssecFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::SIGN, Admin, handlers::sign),
            on(handlers::ROLL_KEY, Admin, handlers::roll),
            on(handlers::UNSIGN, Admin, handlers::unsign),
            on(handlers::SIGNED_ZONES, Reader, handlers::list).query::<handlers::SignedQuery>(),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![CommandSpec::subcommands("dnssec", commands::run).group(HelpGroup::Zones)]
    }

    fn start(self: Arc<Self>, _: &Config, _: &mut Parts, tasks: &mut Tasks) {
        tasks.spawn_named("the signatures", signed_zones::prepare(self.signing.clone(), tasks.stop()));
        tasks.spawn_job(RenewalJob(self));
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        let created = Vec::from_iter(effect.edits.iter().filter(|it| it.is_created).map(|it| it.zone.origin()));
        let of_devices = WarningCode::Loss.all(self.of_signed_zones(&effect.zones, &created));
        let of_edits = effect.edits.iter().flat_map(|edit| self.of_change(&effect.zones, edit));
        of_edits.chain(of_devices.into_iter().map(Diagnostic::restricted)).collect()
    }

    fn follow_up<'a>(&'a self, effect: &'a Effect<'a>, limit: Option<Duration>) -> FollowUp<'a> {
        let created = effect.edits.iter().filter(|edit| edit.is_created && !effect.dry_run);
        Some(Box::pin(join_all(created.map(|it| self.await_renewal(it.zone.origin(), limit))).map(|all| all.concat())))
    }

    fn notices(&self, _: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        notices.extend(self.late_renewals());
        notices.extend(nesting::denied_zones(&self.served.0.load(), Zone::is_served_signed));
    }
}
