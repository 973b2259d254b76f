//! The resolver's part in DNSSEC validation: its cache follows the rules, and it reports the upstreams without signatures.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use grapevine_answering::answer::Deferred;
use grapevine_configuration::validation_policy::{InheritedExemptions, ValidationRules};
use grapevine_dns::zone::{Name, RecordType};

use super::Resolver;
use crate::resolver::settings::Route;
use crate::resolver::validation::{Dns64Upstream, UnsignedUpstream, ValidationScope, route_id};

impl Resolver {
    /// Flushes the answers that would differ with the new rules and verdicts.
    pub(in crate::resolver) fn follow_rules(&self, previous: &ValidationRules, rules: &ValidationRules) {
        let upstreams = &self.routes.signatures;
        // An upstream that is validated from now on has precedence over those that have answered without validation.
        let is_outranked =
            !rules.signing.is_subset(&previous.signing) && upstreams.iter().any(|it| it.is_used_unvalidated());
        if upstreams.iter().filter(|upstream| upstream.follow_verdict()).count() > 0 || is_outranked {
            self.remove_answers(|_, _| true);
        }
        for domain in previous.negative_anchors.symmetric_difference(&rules.negative_anchors) {
            self.flush(domain);
            // A failure does not record the aliases that led to the domain.
            self.remove_answers(|_, answer| answer.is_failure());
        }
    }

    /// The upstreams that are known to supply no signatures, except exempt ones.
    pub fn unsigned_upstreams(&self) -> Vec<UnsignedUpstream> {
        self.routes.signatures.iter().filter_map(|upstream| upstream.unsigned()).collect()
    }

    /// The upstreams that are known to synthesize IPv6 addresses, unless the node does that itself.
    pub fn dns64_upstreams(&self) -> Vec<Dns64Upstream> {
        self.routes.signatures.iter().filter_map(|upstream| upstream.dns64()).collect()
    }

    /// Probes whether the default upstreams, and those of the routes, supply signatures.
    pub fn probe_signatures(&self) -> BoxFuture<'_, ()> {
        let scopes = Vec::from_iter(self.routes.all().map(|upstreams| &*upstreams.validation));
        Box::pin(async { ValidationScope::examine(scopes).await })
    }

    /// Whether the default upstreams are not validated, because the cluster had a private forwarder before an upgrade.
    pub fn has_inherited_forwarder(&self) -> bool {
        self.default_upstreams().validation.has_inherited_forwarder()
    }

    /// See [`crate::resolver::ValidationState::is_upgrading`].
    pub fn is_upgrading(&self) -> bool {
        self.default_upstreams().validation.state.is_upgrading()
    }

    /// The exemptions that keep the present upstreams unvalidated after an upgrade.
    pub fn exemptions_to_inherit(&self) -> InheritedExemptions {
        let is_public = |route: &&Route| {
            !route.upstreams.is_empty() && !route.upstreams.iter().any(|upstream| upstream.is_private())
        };
        InheritedExemptions {
            forwarders: self.settings.is_without_system || self.default_upstreams().validation.may_be_internal(),
            routes: self.settings.routes.iter().filter(is_public).map(route_id).collect(),
        }
    }

    /// The name that needs a negative trust anchor if a query fails validation: the last bogus one in its chain of aliases.
    /// `None` if the cause is an upstream without signatures.
    pub fn bogus_name<'a>(self: &'a Arc<Self>, name: &'a Name, rtype: RecordType) -> BoxFuture<'a, Option<Name>> {
        Box::pin(async move {
            let query = |name: &[u8]| Deferred::local(name, rtype, 0);
            let (asked, key) = (query(name.as_wire()), self.outside(&query(name.as_wire())));
            if !self.resolve(&asked).await.is_bogus() || self.route(&key).1.validation.has_stripping_upstream() {
                return None;
            }
            let unchecked = self.resolve(&Deferred { checking_disabled: true, ..asked }).await;
            for target in Vec::from_iter(unchecked.targets()).into_iter().rev() {
                if self.resolve(&query(target)).await.is_bogus() {
                    return Name::from_wire(target).ok();
                }
            }
            Some(name.clone())
        })
    }
}
