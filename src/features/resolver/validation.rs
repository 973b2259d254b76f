//! Passes the tables of DNSSEC validation to the resolver, and stores its verdicts in them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::system_tables::LEVEL;
use grapevine_configuration::tables::RowChange;
use grapevine_configuration::validation_policy::{InheritedExemptions, SigningUpstream, ValidationRules};
use grapevine_dns::zone::ZoneSet;
use grapevine_io::host::wall_ms;
use grapevine_io::ports::{Published, RecentStatus, StatusScope};
use grapevine_io::resolver::ResolverSlot;
use grapevine_node::node::Command;
use tokio::sync::watch;
use tokio::time::sleep;

use super::state::ResolverFeature;

/// How often negative trust anchors are checked for expiry. The wall clock can jump, so no timer is set for it.
const EXPIRY_CHECK: Duration = Duration::from_millis(250);
/// The pause while verdicts cannot be stored, as during a rolling upgrade.
const RETRY: Duration = Duration::from_secs(1);

/// Gives the resolver its rules before the first query. `predates_validation` if the store is from an earlier release.
pub fn start_validation(resolver: &ResolverSlot, zones: &Published, predates_validation: bool) {
    let has_exemptions = InheritedExemptions::of(zones.load().state().tables()).is_some();
    resolver.validation().set_upgrading(predates_validation && !has_exemptions);
    apply_rules(resolver, zones);
}

fn apply_rules(resolver: &ResolverSlot, zones: &Published) {
    resolver.follow_rules(|| ValidationRules::read(zones.load().state().tables(), wall_ms()));
}

impl ResolverFeature {
    /// Applies the current tables.
    pub(super) fn apply_rules(&self) {
        apply_rules(&self.resolver, &self.cluster.zones);
    }

    /// Applies each change of the tables and of the verdicts, and the expiry of negative trust anchors. It never ends.
    pub(super) async fn follow_validation(self: Arc<Self>, mut published: watch::Receiver<Arc<ZoneSet>>) {
        let mut unstored = self.resolver.validation().unstored();
        loop {
            self.apply_rules();
            let has_anchors = !self.resolver.validation().rules().negative_anchors.is_empty();
            tokio::select! {
                Ok(()) = published.changed() => {}
                _ = unstored.changed() => {}
                () = sleep(EXPIRY_CHECK), if has_anchors => {}
            }
        }
    }

    /// Stores which upstreams supply signatures, and the exemptions after an upgrade. It never ends.
    pub(super) async fn store_verdicts(self: Arc<Self>, mut published: watch::Receiver<Arc<ZoneSet>>) {
        let (state, status_handle) = (self.resolver.validation(), self.cluster.status_handle.clone());
        let (mut unstored, mut status) = (state.unstored(), RecentStatus::new(status_handle, StatusScope::Members));
        loop {
            if unstored.borrow_and_update().is_empty() && !state.is_upgrading() {
                tokio::select! {
                    Ok(()) = published.changed() => self.apply_rules(),
                    _ = unstored.changed() => {}
                }
                continue;
            }
            // Members of the previous release would report the rows as a problem.
            let is_possible = status.get().await.level >= LEVEL;
            let signing = unstored.borrow().clone();
            if !is_possible || !self.store(signing).await {
                sleep(RETRY).await;
            }
        }
    }

    /// Returns whether the tables have everything now.
    async fn store(&self, signing: BTreeSet<u64>) -> bool {
        let state = self.resolver.validation();
        let mut rows = Vec::from_iter(signing.iter().map(|&id| RowChange::put(&SigningUpstream { id })));
        let exemptions = state.is_upgrading().then(|| self.exemptions());
        rows.extend(exemptions.iter().map(RowChange::put));
        let note = "the DNSSEC support of upstreams recorded".to_owned();
        if let Err(error) = self.cluster.execute(Command::system(EntryChange::Rows(rows), note)).await {
            tracing::debug!(%error, "the verdicts about upstreams are not stored yet");
            return false;
        }
        self.apply_rules();
        let rules = state.rules();
        if exemptions.is_some() && rules.inherited.is_some() {
            state.set_upgrading(false);
        }
        rules.signing.is_superset(&signing) && !state.is_upgrading()
    }

    /// The exemptions of this node's upstreams, with those that other members have stored.
    fn exemptions(&self) -> InheritedExemptions {
        let own = self.resolver.get().map_or_default(|resolver| resolver.exemptions_to_inherit());
        let stored = InheritedExemptions::of(self.cluster.configuration().tables()).cloned().unwrap_or_default();
        let routes = BTreeSet::from_iter(own.routes.into_iter().chain(stored.routes));
        InheritedExemptions { forwarders: own.forwarders || stored.forwarders, routes: Vec::from_iter(routes) }
    }
}
