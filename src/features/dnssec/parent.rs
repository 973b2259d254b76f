//! Queries the parent zone for a zone's DS records, and records for all members when they changed.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::dnssec::{Departure, ParentAnswer, ParentFact, ParentRecords};
use grapevine_dns::text::span;
use grapevine_dns::zone::{Name, RecordType, Zone, is_wire_occluded};
use grapevine_node::node::Command;
use grapevine_replication::{SharedFactKind, shared_facts};

use super::state::{DnssecFeature, now_s};

impl DnssecFeature {
    /// The last known DS records of all zones that are or were signed.
    pub(super) fn parent_facts(&self) -> HashMap<Name, ParentFact> {
        let mut facts = HashMap::<Name, ParentFact>::new();
        for text in shared_facts(&self.cluster.zones.load(), SharedFactKind::Parent) {
            let Ok(fact) = text.parse::<ParentFact>() else { continue };
            let known = facts.remove(&fact.origin);
            let joined = ParentFact::joined(known.into_iter().chain([fact]));
            facts.extend(joined.map(|fact| (fact.origin.clone(), fact)));
        }
        facts
    }

    /// Whether a zone is signed, by this cluster or elsewhere.
    pub(crate) fn has_signatures(&self, origin: &Name) -> bool {
        self.signing.signed(origin).is_some()
            || self.cluster.zones.load().get(origin).is_some_and(|zone| zone.is_signed())
    }

    /// The DNSKEY TTL of a zone, signed by this cluster or elsewhere.
    fn key_ttl(&self, origin: &Name) -> u32 {
        let zone = self.signing.signed(origin).or_else(|| self.cluster.zones.load().get(origin).cloned());
        zone.and_then(|zone| Some(zone.apex().get(RecordType::DNSKEY)?.ttl)).unwrap_or_default()
    }

    /// The DS records of a zone at its parent now. `None` if they cannot be determined.
    pub(super) async fn parent_records(&self, origin: &Name) -> Option<ParentRecords> {
        let known = self.parent_facts().remove(origin);
        let (fact, records) = self.look_at_parent(origin, known.as_ref()).await?;
        if known.as_ref() != Some(&fact) {
            self.replace_facts(vec![(origin.clone(), Some(fact))]).await;
        }
        Some(records)
    }

    /// Queries the DS records of a zone. `known` is the last fact about them. Returns the next one, too.
    pub(super) async fn look_at_parent(
        &self,
        origin: &Name,
        known: Option<&ParentFact>,
    ) -> Option<(ParentFact, ParentRecords)> {
        let found = self.find_parent_records(origin).await?;
        let now = self.clock.now();
        let next = ParentFact::next(known, origin, &found, self.key_ttl(origin), (now.wall_ms / 1000) as u32);
        let fact = next.or_else(|| known.cloned())?;
        let mut timers = self.parents.lock();
        let records = fact.records(found.is_direct, timers.entry(origin.clone()).or_default().age_s(fact.since_s, now));
        Some((fact, records))
    }

    /// Replaces the facts on the parents of these zones, for all members.
    pub(super) async fn replace_facts(&self, facts: Vec<(Name, Option<ParentFact>)>) {
        // A fact from a node with a wrong clock would mislead others.
        if facts.is_empty() || self.check_clock(&*self.cluster.node_status().await).await.is_err() {
            return;
        }
        let facts: HashMap<Name, Option<ParentFact>> = facts.into_iter().collect();
        let mut remove = shared_facts(&self.cluster.zones.load(), SharedFactKind::Parent);
        // Entries of a later release stay.
        remove.retain(|text| text.parse().is_ok_and(|fact: ParentFact| facts.contains_key(&fact.origin)));
        let add = facts.into_values().flatten().map(|fact| fact.to_string()).collect();
        if let Err(error) = self.cluster.submit(Command::facts(SharedFactKind::Parent, remove, add)).await {
            tracing::warn!(error = error.message(), "the DS records of parent zones are not noted");
        }
    }

    /// The parent of a zone, if this cluster is authoritative for it. That of an overlay is the one in its view.
    pub(super) fn local_parent(&self, origin: &Name) -> Option<Arc<Zone>> {
        let (view, origin) = (origin.view(), origin.without_view());
        let zones = if view.is_some() { self.served.0.load() } else { self.cluster.zones.load() };
        // A zone further up can have delegated the parent to other servers.
        let is_parent = |zone: &&Arc<Zone>| !is_wire_occluded(zone, origin.as_wire());
        zones.of_view(view.as_ref()).unwrap_or(&zones).find(origin.parent()?.as_wire()).filter(is_parent).cloned()
    }

    /// The parents of a base zone that views change or add. A view that signs the zone with its own keys does not count.
    pub(super) fn parents_in_views(&self, origin: &Name) -> Vec<Arc<Zone>> {
        let zones = self.cluster.zones.load();
        let views = zones.views().names().iter().filter(|_| !origin.has_view());
        let overlays = views.filter_map(|view| origin.in_view(Some(view)).ok()).filter(|it| !self.has_signatures(it));
        overlays.filter_map(|it| self.local_parent(&it)).filter(|parent| parent.overlay().is_some()).collect()
    }

    /// The DS records at the parent of a zone, from this cluster or from the parent's own servers.
    pub(super) async fn ds_at_parent(&self, origin: &Name) -> Option<ParentAnswer> {
        let name = origin.without_view();
        name.parent()?;
        match self.local_parent(origin) {
            Some(parent) => Some(ds_in(&parent, origin)),
            None => self.resolver.get()?.ds_records(&name).await,
        }
    }

    /// The same, with those that the parent has in views.
    async fn find_parent_records(&self, origin: &Name) -> Option<ParentAnswer> {
        let mut found = self.ds_at_parent(origin).await?;
        for ParentAnswer { ds, ttl, .. } in self.parents_in_views(origin).iter().map(|parent| ds_in(parent, origin)) {
            found.ds.extend(ds);
            // The TTL of records from a cache stays unknown.
            found.ttl = found.ttl.max(ttl).filter(|_| found.is_direct);
        }
        Some(found)
    }

    /// Why a zone must keep its signatures for now. `None` if they can be removed.
    pub(crate) async fn reason_to_stay_signed(&self, origin: &Name) -> Option<String> {
        let parent = self.parent_records(origin).await;
        let date = |in_s: u32| date(now_s().saturating_add(in_s));
        match ParentRecords::departure(parent.as_ref()) {
            Departure::Safe => None,
            Departure::Later(in_s) => Some(format!(
                "the parent zone has no DS record for {origin}, but caches can have one until {}, and validating \
                 resolvers would reject unsigned answers",
                date(in_s)
            )),
            Departure::Named(wait_s) => Some(format!(
                "the parent zone has a DS record for {origin}, so validating resolvers reject unsigned answers. \
                 Remove the record there; the signatures can be removed {} after that",
                span(wait_s.into())
            )),
            Departure::Unknown => Some(format!(
                "this node cannot find out whether the parent zone has a DS record for {origin}, which would make \
                 validating resolvers reject unsigned answers. If there is one, remove it, and wait until its TTL has passed"
            )),
        }
    }
}

/// The DS records of a zone in a parent that this cluster is authoritative for.
pub(super) fn ds_in(parent: &Zone, origin: &Name) -> ParentAnswer {
    let name = origin.without_view();
    let rrset = parent.rrset(&name, RecordType::DS);
    let ds = rrset.iter().flat_map(|it| it.rdatas().map(<[u8]>::to_vec)).collect();
    ParentAnswer { ds, ttl: rrset.map(|it| it.ttl), is_direct: true }
}

/// Formats a time for users.
pub(super) fn date(time_s: u32) -> String {
    let time = std::time::UNIX_EPOCH + Duration::from_secs(u64::from(time_s).next_multiple_of(60));
    humantime::format_rfc3339_seconds(time).to_string()
}
