//! Finds the upstreams for a name. The time does not depend on the number of routes: public lists have a hundred thousand.

use std::sync::Arc;

use grapevine_dns::zone::wire_parent;
use hashbrown::HashMap;

use super::local;
use super::route::Upstreams;
use super::settings::{ResolverSettings, UpstreamAddress};
use super::transport::SharedByUpstreams;
use super::validation::{Purpose, UpstreamSignatures, ValidationScopes, ValidationState, route_id};
use crate::metrics::Metrics;
use crate::recursion::RootEngine;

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
    /// The validation of each address, in any route.
    pub(super) signatures: Vec<Arc<UpstreamSignatures>>,
}

impl RouteTable {
    /// Must be called on a tokio runtime.
    pub(super) fn new(
        settings: &ResolverSettings,
        validation: Arc<ValidationState>,
        metrics: Arc<Metrics>,
    ) -> RouteTable {
        let mut shared = SharedByUpstreams::new(settings, metrics);
        let mut scopes = ValidationScopes::new(settings, validation);
        let default_scope =
            scopes.scope(Purpose::Default, settings.upstreams.iter().chain(&settings.fallback), &mut shared);
        let [main, fallback] = [&settings.upstreams, &settings.fallback]
            .map(|list| Upstreams::new(ROOT, list, Arc::clone(&default_scope), &mut shared));
        let mut upstreams = |domain: &[u8], list: &[UpstreamAddress], purpose| {
            Upstreams::new(domain, list, scopes.scope(purpose, list, &mut shared), &mut shared)
        };
        let mut domains = HashMap::<Box<[u8]>, _>::new();
        for route in &settings.routes {
            // A route for the root replaces the default upstreams, so it has none of the exemptions of routes.
            let is_default = route.domains.iter().any(|domain| domain.is_root());
            let purpose = if is_default { Purpose::Default } else { Purpose::Route(route_id(route)) };
            let of_route = Arc::new(upstreams(route.domains[0].as_wire(), &route.upstreams, purpose));
            domains.extend(route.domains.iter().map(|domain| (domain.as_wire().into(), Arc::clone(&of_route))));
        }
        // Only resolvers of this network can know the names of its machines. An answer about them is never signed.
        let private: Vec<_> = settings.upstreams.iter().filter(|upstream| upstream.is_private()).cloned().collect();
        if !private.is_empty() {
            domains
                .entry(local::MULTICAST.into())
                .or_insert_with(|| upstreams(local::MULTICAST, &private, Purpose::Unvalidated).into());
        }
        let others = domains
            .remove(ROOT)
            .filter(|route| !route.is_empty())
            .unwrap_or_else(|| Arc::new(main.with_fallback(fallback)));
        let single_label = upstreams(ROOT, &settings.single_label, Purpose::Unvalidated);
        RouteTable { domains, others, single_label, root: shared.factory.root, signatures: scopes.into_upstreams() }
    }

    /// The default upstreams, and those of each domain.
    pub(super) fn all(&self) -> impl Iterator<Item = &Upstreams> {
        self.domains.values().chain([&self.others]).map(|upstreams| &**upstreams)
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
