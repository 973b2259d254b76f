//! Registers the recursive resolver.

use std::sync::Arc;

use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Caller;
use grapevine_control::api::Needs::{Admin, PolicyReader};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::{Cluster, Gauge, Parts, Responders, Tasks};
use grapevine_control::config::Config;
use grapevine_control::feature::Feature;
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_node::inquiry::{FlushCache, ProbeUpstreams, SharedResolution};

use super::sharing::CacheSharing;
use super::state::ResolverFeature;
use super::{commands, handlers, negative_anchors, unsigned};

impl Feature for ResolverFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(handlers::RESOLVER, PolicyReader, handlers::report),
            on(handlers::CACHED, PolicyReader, handlers::cached),
            on(handlers::SILENT_UPSTREAMS, Admin, handlers::silent),
            on(handlers::FLUSH, Admin, handlers::flush),
            on(unsigned::ACCEPT_UNSIGNED, Admin, unsigned::accept),
            on(negative_anchors::LIST_ANCHORS, PolicyReader, negative_anchors::list),
            on(negative_anchors::ADD_ANCHOR, Admin, negative_anchors::add),
            on(negative_anchors::REMOVE_ANCHOR, Admin, negative_anchors::remove),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::subcommands("cache", commands::cache::run).group(HelpGroup::Resolver),
            CommandSpec::noun("upstream", "Shows the state of the upstream resolvers").group(HelpGroup::Resolver),
            CommandSpec::args("upstream list", commands::upstreams::run)
                .about("Shows the upstream resolvers with their latency and failures, and the size of the cache"),
            CommandSpec::args("upstream accept-unsigned", commands::upstreams::accept_unsigned)
                .about("Uses the upstreams that have stopped supplying DNSSEC signatures without validation"),
            CommandSpec::subcommands("nta", commands::nta::run).group(HelpGroup::Resolver),
            CommandSpec::args("resolve-from-root", commands::recursor::run).group(HelpGroup::Internal),
        ]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|it, FlushCache(name)| it.resolver.get().map_or(0, |resolver| resolver.flush(&name)));
        on.later(|it, SharedResolution(question, upstreams, is_relay)| async move {
            let Some(resolver) = it.resolver.get() else { return Some(None) };
            Some(resolver.answer_member_with(question, upstreams, is_relay).await)
        });
        on.later(|it, ProbeUpstreams| async move {
            let Some(resolver) = it.resolver.get() else { return Some(false) };
            Some(resolver.test_upstreams().await)
        });
    }

    fn start(self: Arc<Self>, _: &Config, parts: &mut Parts, tasks: &mut Tasks) {
        let Cluster { status_handle, members, .. } = self.cluster.clone();
        let (questions, owners, metrics) = (parts.take(), parts.take(), parts.get());
        tasks.spawn(CacheSharing { status_handle, members, questions, owners, metrics }.run(tasks.stop()));
        tasks.spawn_until_stop("the rules of validation", Arc::clone(&self).follow_validation(parts.get()));
        tasks.spawn_until_stop("the verdicts about upstreams", self.store_verdicts(parts.get()));
    }

    fn report(&self, report: &mut NodeReport, details: &mut NodeDetails) {
        report.upstreams = self.resolver.get().map(|resolver| resolver.upstream_facts());
        details.warnings.extend(self.failing_upstreams());
        details.warnings.extend(self.resolver.get().iter().flat_map(|it| unsigned::stripping_warnings(it)));
    }

    fn gauges(&self, _: &Caller) -> Vec<Gauge> {
        let mut gauge = Gauge::new(
            "upstreams_stripping",
            "Upstreams whose answers fail, because they supply no DNSSEC signatures.",
        );
        gauge.add(&[], self.resolver.get().map_or(0, |it| unsigned::stripping_warnings(&it).len() as u64));
        vec![gauge]
    }
}
