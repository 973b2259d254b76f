//! The resolver that is in use. It changes with the configuration.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use grapevine_configuration::validation_policy::ValidationRules;
use parking_lot::Mutex;

use super::{QueryOwners, Resolver, ResolverSettings, ValidationState};
use crate::metrics::Metrics;

/// The resolver that is in use, if any.
#[derive(Debug)]
pub struct ResolverSlot {
    resolver: ArcSwapOption<Resolver>,
    owners: QueryOwners,
    validation: Arc<ValidationState>,
    /// Held while rules are read and applied, so that earlier ones never replace later ones.
    following: Mutex<()>,
    metrics: Arc<Metrics>,
}

impl ResolverSlot {
    /// No resolver yet. `owners` knows which member a query belongs to.
    pub fn new(owners: impl Into<QueryOwners>, metrics: Arc<Metrics>) -> ResolverSlot {
        let (resolver, validation, following) = Default::default();
        ResolverSlot { resolver, owners: owners.into(), validation, following, metrics }
    }

    /// The resolver with these settings. If they are unchanged, it keeps its cache. Must be called on a tokio runtime.
    pub fn configure(&self, settings: Option<&ResolverSettings>) -> Option<Arc<Resolver>> {
        let old = self.resolver.load_full();
        if old.as_ref().map(|resolver| resolver.settings()) != settings {
            let new = settings.map(|settings| {
                Resolver::start_with(
                    settings.clone(),
                    self.owners.clone(),
                    self.validation.clone(),
                    self.metrics.clone(),
                )
            });
            self.resolver.store(new);
        }
        self.resolver.load_full()
    }

    /// The state of DNSSEC validation.
    pub fn validation(&self) -> &ValidationState {
        &self.validation
    }

    /// Applies the current rules of validation and the verdicts about upstreams, also to cached answers.
    pub fn follow_rules(&self, read: impl FnOnce() -> ValidationRules) {
        let _following = self.following.lock();
        let previous = self.validation.replace_rules(read());
        if let Some(resolver) = self.get() {
            resolver.follow_rules(&previous, &self.validation.rules());
        }
    }

    /// The present one.
    pub fn get(&self) -> Option<Arc<Resolver>> {
        self.resolver.load_full()
    }
}
