//! Finds the upstreams for a name. The time does not depend on the number of routes: public lists have a hundred thousand.

use std::sync::Arc;

use hashbrown::HashMap;

use super::anchors::Anchors;
use super::local;
use super::route::Upstreams;
use super::settings::{ResolverSettings, UpstreamAddress};
use super::transport::SharedByUpstreams;
use crate::metrics::Metrics;
use crate::recursion::RootEngine;
use crate::zone::wire_parent;

/// The root's name in wire form.
const ROOT: &[u8] = &[0];

/// The upstreams for all names.
#[derive(Debug)]
pub(super) struct RouteTable {
    /// By domain, in wire form and lower case. The root is not among them.
    domains: HashMap<Box<[u8]>, Arc<Upstreams>>,
    /// The upstreams for names outside these domains.
    others: Arc<Upstreams>,
    /// The upstreams for single-label names, if they have their own.
    pub(super) single_label: Upstreams,
    /// The engine of the upstream `root`, in any route.
    pub(super) root: Arc<RootEngine>,
}

impl RouteTable {
    /// Must be called on a tokio runtime.
    pub(super) fn new(settings: &ResolverSettings, metrics: Arc<Metrics>) -> RouteTable {
        let mut shared = SharedByUpstreams::new(settings, metrics);
        let mut upstreams = |domain: &[u8], list: &[UpstreamAddress], anchors: Option<&Anchors>| {
            Upstreams::new(domain, list, anchors, &mut shared)
        };
        let mut domains = HashMap::<Box<[u8]>, _>::new();
        for route in &settings.routes {
            let of_route = Arc::new(upstreams(route.domains[0].as_wire(), &route.upstreams, None));
            domains.extend(route.domains.iter().map(|domain| (domain.as_wire().into(), Arc::clone(&of_route))));
        }
        // Only resolvers of this network can know the names of its machines. An answer about them is never signed.
        let private: Vec<_> = settings.upstreams.iter().filter(|upstream| upstream.is_private()).cloned().collect();
        if !private.is_empty() {
            domains
                .entry(local::MULTICAST.into())
                .or_insert_with(|| upstreams(local::MULTICAST, &private, None).into());
        }
        let others = domains.remove(ROOT).filter(|route| !route.is_empty()).unwrap_or_else(|| {
            let [main, fallback] =
                [&settings.upstreams, &settings.fallback].map(|list| upstreams(ROOT, list, settings.anchors.as_ref()));
            Arc::new(main.with_fallback(fallback))
        });
        let single_label = upstreams(ROOT, &settings.single_label, None);
        RouteTable { domains, others, single_label, root: shared.factory.root }
    }

    /// The closest domain at or above a name that has upstreams, with these. The name is in lower case.
    pub(super) fn find<'n>(&self, name: &'n [u8]) -> (&'n [u8], &Upstreams) {
        let mut domains = std::iter::successors(Some(name), |name| wire_parent(name));
        domains
            .find_map(|domain| Some((domain, &**self.domains.get(domain)?)))
            .filter(|(_, route)| !route.is_empty())
            .unwrap_or((ROOT, &self.others))
    }
}
