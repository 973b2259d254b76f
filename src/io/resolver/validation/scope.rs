//! The validation of one list of upstreams: the default ones, or those of a route.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use domain::base::Message;
use futures_util::future::join_all;
use grapevine_configuration::validation_policy::InheritedExemptions;
use grapevine_dns::rendezvous::weight;

use super::probe::is_signed;
use super::signatures::{MissingSignatures, UpstreamSignatures};
use super::state::ValidationState;
use crate::resolver::local::is_host_query;
use crate::resolver::message_records::is_answer;
use crate::resolver::settings::{ResolverSettings, Route, UpstreamAddress, UpstreamProtocol, ValidationMode};
use crate::resolver::transport::SharedByUpstreams;
use crate::resolver::upstream_query::UpstreamQuery;
use crate::resolver::use_limit::UseLimit;
use crate::resolver::validator::Validity;

/// The names that a list of upstreams is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::resolver) enum Purpose {
    /// All names without a route.
    Default,
    /// Those of the route with this id.
    Route(u64),
    /// Names that exist only in this network, or none.
    Unvalidated,
}

/// Identifies a route in the tables. With other upstreams it is a new one.
pub(in crate::resolver) fn route_id(route: &Route) -> u64 {
    let domain = route.domains[0].to_string();
    route.upstreams.iter().fold(0, |sum: u64, upstream| sum.wrapping_add(weight(&upstream.to_string(), &domain)))
}

/// Creates the scopes of a resolver.
pub(in crate::resolver) struct ValidationScopes<'s> {
    settings: &'s ResolverSettings,
    state: Arc<ValidationState>,
    by_address: BTreeMap<String, Arc<UpstreamSignatures>>,
}

impl ValidationScopes<'_> {
    pub(in crate::resolver) fn new(settings: &ResolverSettings, state: Arc<ValidationState>) -> ValidationScopes<'_> {
        ValidationScopes { settings, state, by_address: BTreeMap::new() }
    }

    /// The scope of some upstreams. Must be called on a tokio runtime.
    pub(in crate::resolver) fn scope<'a>(
        &mut self,
        purpose: Purpose,
        list: impl IntoIterator<Item = &'a UpstreamAddress>,
        shared: &mut SharedByUpstreams,
    ) -> Arc<ValidationScope> {
        let (settings, state) = (self.settings, &self.state);
        let signatures = |address: &UpstreamAddress| {
            let new =
                || UpstreamSignatures::new(address, shared.transport(address), settings, Arc::clone(state)).into();
            Arc::clone(self.by_address.entry(address.to_string()).or_insert_with(new))
        };
        let has_root = || settings.upstreams.iter().any(|upstream| upstream.protocol == UpstreamProtocol::Root);
        let mode = match purpose {
            _ if settings.anchors.is_none() => ValidationMode::Off,
            Purpose::Unvalidated => ValidationMode::Off,
            // A forwarder beside full recursion must not weaken it.
            Purpose::Default if has_root() => ValidationMode::Always,
            Purpose::Default | Purpose::Route(_) => settings.validation,
        };
        let upstreams = list.into_iter().map(signatures).collect();
        Arc::new(ValidationScope { purpose, mode, upstreams, state: Arc::clone(state) })
    }

    /// The upstreams of all scopes, each once.
    pub(in crate::resolver) fn into_upstreams(self) -> Vec<Arc<UpstreamSignatures>> {
        self.by_address.into_values().collect()
    }
}

/// See the module.
#[derive(Debug)]
pub(in crate::resolver) struct ValidationScope {
    purpose: Purpose,
    /// The mode unless the upstreams are exempt.
    mode: ValidationMode,
    upstreams: Vec<Arc<UpstreamSignatures>>,
    pub(in crate::resolver) state: Arc<ValidationState>,
}

impl ValidationScope {
    /// The part of one of its upstreams.
    pub(in crate::resolver) fn upstream(&self, address: &UpstreamAddress) -> Arc<UpstreamSignatures> {
        let found = self.upstreams.iter().find(|upstream| upstream.address == *address);
        Arc::clone(found.expect("a scope is made for the upstreams that use it"))
    }

    /// The mode for its forwarders.
    fn mode(&self) -> ValidationMode {
        let is_exempt = match self.purpose {
            _ if self.mode == ValidationMode::Off => true,
            Purpose::Route(id) => self.is_inherited(|it| it.routes.binary_search(&id).is_ok()) || self.is_internal(),
            Purpose::Default | Purpose::Unvalidated => self.has_inherited_forwarder(),
        };
        if is_exempt { ValidationMode::Off } else { self.mode }
    }

    fn is_inherited(&self, is_stored: impl Fn(&InheritedExemptions) -> bool) -> bool {
        self.state.is_upgrading() || self.state.rules().inherited.as_ref().is_some_and(is_stored)
    }

    fn is_internal(&self) -> bool {
        self.upstreams.iter().any(|upstream| upstream.is_internal())
    }

    /// Whether the default upstreams are not validated, because the cluster had a private forwarder before an upgrade.
    pub(in crate::resolver) fn has_inherited_forwarder(&self) -> bool {
        self.purpose == Purpose::Default
            && self.mode == ValidationMode::Unset
            && self.is_inherited(|it| it.forwarders)
            && self.is_internal()
    }

    /// Whether a forwarder is internal, or has a host name that may lead to an internal one.
    pub(in crate::resolver) fn may_be_internal(&self) -> bool {
        let is_named = |it: &UpstreamAddress| it.host.is_some() && it.protocol == UpstreamProtocol::Plain;
        self.is_internal() || self.upstreams.iter().any(|upstream| is_named(&upstream.address))
    }

    /// Whether the answers of an upstream fail, because it supplies no signatures.
    pub(in crate::resolver) fn has_stripping_upstream(&self) -> bool {
        let mut unsigned = self.upstreams.iter().filter_map(|upstream| upstream.unsigned());
        unsigned.any(|upstream| upstream.missing != MissingSignatures::Unvalidated)
    }

    /// Whether the answers of an upstream are validated.
    pub(in crate::resolver) fn validates(&self, upstream: &UpstreamSignatures) -> bool {
        upstream.is_root()
            || (self.mode == ValidationMode::Always || upstream.has_supplied_any())
                && self.mode() != ValidationMode::Off
    }

    /// The same, for display. `None` while it is unknown whether the upstream supplies signatures.
    pub(in crate::resolver) fn verdict(&self, upstream: &UpstreamSignatures) -> Option<bool> {
        let validates = self.validates(upstream);
        (validates || upstream.is_used_unvalidated() || self.mode() == ValidationMode::Off).then_some(validates)
    }

    /// Whether a query needs the CD bit. Otherwise an upstream that validates too would withhold a bogus answer.
    pub(in crate::resolver) fn needs_checking_disabled(&self, upstream: &UpstreamSignatures, name: &[u8]) -> bool {
        if self.validates(upstream) {
            return upstream.needs_checking_disabled();
        }
        self.state.rules().is_suspended(name)
    }

    /// Learns from a response whether an upstream supplies signatures.
    pub(in crate::resolver) async fn observe(
        &self,
        upstream: &Arc<UpstreamSignatures>,
        name: &[u8],
        response: &Message<Bytes>,
    ) {
        if !self.validates(upstream) && self.mode() != ValidationMode::Off {
            upstream.observe(name, response).await;
        }
    }

    /// Validates a response. `None` if its upstream is not validated.
    pub(in crate::resolver) async fn check(
        &self,
        upstream: &Arc<UpstreamSignatures>,
        query: &UpstreamQuery,
        response: &Message<Bytes>,
    ) -> Option<Validity> {
        if !self.validates(upstream) {
            if is_answer(response.header().rcode()) && self.mode() != ValidationMode::Off {
                upstream.note_unvalidated();
            }
            return None;
        }
        let is_required = self.mode == ValidationMode::Always;
        // Routers answer for the bare names of their DHCP clients, which the root zone denies.
        if !is_required && is_host_query(&query.name, query.rtype) && upstream.is_internal() && !is_signed(response) {
            return Some(Validity::Insecure(response.clone(), UseLimit::default()));
        }
        // A future of some kilobytes, which many answers do not need.
        Box::pin(upstream.check(response, is_required)).await
    }

    /// Records that the cache has the answer of a member, which validates no more upstreams than this node.
    pub(in crate::resolver) fn note_shared_answer(&self) {
        if let [first, ..] = &self.upstreams[..]
            && self.mode() != ValidationMode::Off
            && !self.upstreams.iter().any(|upstream| self.validates(upstream))
        {
            first.note_unvalidated();
        }
    }

    /// Equal on nodes that validate the same upstreams and have the same negative trust anchors. 0 if no forwarder is validated,
    /// and there is no anchor.
    pub(in crate::resolver) fn fingerprint(&self) -> u64 {
        let validated = self.upstreams.iter().filter(|upstream| !upstream.is_root() && self.validates(upstream));
        let upstreams = validated.map(|upstream| weight(&upstream.address.to_string(), "validated"));
        let rules = self.state.rules();
        upstreams.chain(rules.negative_anchors.iter().map(|it| weight(&it.as_wire(), ""))).fold(0, u64::wrapping_add)
    }

    /// Probes the forwarders of some scopes, each once. Exempt ones are left out.
    pub(in crate::resolver) async fn examine(scopes: Vec<&ValidationScope>) {
        /// The most upstreams that are probed. Thousands of routes usually share a few.
        const MAX_PROBED: usize = 64;
        let mut wanted = BTreeMap::new();
        for scope in scopes {
            if scope.mode() == ValidationMode::Off {
                continue;
            }
            let forwarders = scope.upstreams.iter().filter(|upstream| !upstream.is_root());
            wanted.extend(forwarders.map(|upstream| (upstream.id(), (upstream, scope.mode == ValidationMode::Always))));
        }
        let probes = wanted.into_values().take(MAX_PROBED).map(|(upstream, is_required)| upstream.examine(is_required));
        join_all(Vec::from_iter(probes)).await;
    }
}
