//! Registers secondary zones and NOTIFY.

use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::secondary::SecondarySettings;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, Reader};
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::cli::CommandSpec;
use grapevine_control::cluster::{ClusterFacts, Notice, Parts, Problem, Reports, Responders, Status, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_control::transaction::{Diagnostic, Effect, FollowUp, PartsOrigin};
use grapevine_dns::zone::Name;
use grapevine_io::host::unix_time;
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_node::inquiry::FailingSecondaries;
use grapevine_node::node::Part;

use super::catalogs::{CatalogJob, remove_deleted, restore_deployed};
use super::notices::{mirror_notices, missing_keys};
use super::notifier::Notifier;
use super::refresh_job::RefreshJob;
use super::state::{NotifiedZones, SecondaryFeature};
use super::{catalog_request, commands, handlers, warnings};

impl Feature for SecondaryFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::MIRROR, Admin, handlers::mirror),
            on(catalog_request::KEEP_CATALOG, Admin, catalog_request::catalog),
            on(handlers::MIRRORS, Reader, handlers::mirrors),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::args("zone catalog", commands::catalog::run),
            CommandSpec::args("zone mirror", commands::mirror::run),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|secondary, FailingSecondaries| secondary.own_failures());
    }

    fn start(self: Arc<Self>, config: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        self.reconfigure(config);
        tasks.spawn_until_stop("the NOTIFY sender", Notifier::new(&self, parts).run());
        let NotifiedZones(notified) = parts.take();
        let (refresh, late) =
            RefreshJob::new(self.cluster.clone(), (parts.get(), parts.get()), notified, self.mirrors.clone());
        tasks.spawn_until_stop("the probes of primaries", refresh.probes());
        tasks.spawn_job(refresh);
        tasks.spawn_job(late);
        tasks.spawn_job(CatalogJob(self.cluster.clone()));
        parts.component::<Reports>().follow(self.mirrors.subscribe(), tasks);
    }

    fn reconfigure(&self, config: &Config) {
        let (own, shared) = (config.dns.listen.clone(), config.dns.shared());
        let (notify, also_notify) = (config.dns.notify, config.dns.also_notify.clone());
        let allow_transfer = config.dns.allow_private_transfer();
        self.settings.send_replace(SecondarySettings { notify, also_notify, allow_transfer, own, shared });
    }

    fn deleted_with(&self, zone: &Name, _: &Caller, origin: PartsOrigin) -> Option<Part> {
        // The undo of a creation must keep a secondary zone that was added concurrently.
        (origin == PartsOrigin::Request).then(|| self.removal_of_configuration(zone))?
    }

    fn refusal(&self, parts: &[Part]) -> Option<ApiError> {
        warnings::refusal(&self.cluster.zones.load(), parts)
    }

    fn warnings(&self, effect: &Effect<'_>) -> Vec<Diagnostic> {
        warnings::of_deletions(effect)
    }

    fn follow_up<'a>(&'a self, effect: &'a Effect<'a>, _: Option<Duration>) -> FollowUp<'a> {
        let deleted = Vec::from_iter(effect.deleted());
        let deployed = effect.parts.iter().filter(|part| matches!(part, Part::Declare(_))).map(Part::zone);
        let created = Vec::from_iter(deployed.filter(|zone| effect.before.get(zone).is_none()));
        if effect.dry_run || deleted.is_empty() && created.is_empty() {
            return None;
        }
        Some(Box::pin(async move {
            remove_deleted(&self.cluster, &deleted).await;
            restore_deployed(&self.cluster, &created).await;
            Vec::new()
        }))
    }

    fn report(&self, _: &mut NodeReport, details: &mut NodeDetails) {
        details.mirrors = self.own_failures();
    }

    fn notices(&self, status: &Status, _: &ClusterFacts, notices: &mut Vec<Notice>) {
        let zones = self.cluster.zones.load();
        notices.extend(Problem::Zones.says_all(mirror_notices(&status.not_refreshed, &zones, unix_time())));
        notices.extend(missing_keys(&self.settings.borrow(), &zones).into_iter().map(Notice::restricted));
    }
}
