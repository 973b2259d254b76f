//! The metadata that stands for access rules. The rules are the only state, so changes by other means show up here too.

use std::collections::{BTreeMap, BTreeSet};

use axum::http::{HeaderMap, StatusCode};
use grapevine_configuration::access::{AccessRule, Rule};
use grapevine_configuration::cluster_state::{
    ClusterSnapshot, EntryChange, RuleKind, UPDATE_KEYS, UPDATE_NETWORKS, granted_rules,
};
use grapevine_configuration::system_tables::DeletedZone;
use grapevine_configuration::tables::RowChange;
use grapevine_control::api::{ApiError, Caller, Needs};
use grapevine_dns::net::network;
use grapevine_dns::zone::Name;
use grapevine_node::node::Part;
use grapevine_replication::{has_annotations, zone_annotations};
use tokio::sync::MutexGuard;

use super::deadline::Deadline;
use super::forms::refusal;
use super::settings::KeptSettings;
use super::state::PowerDnsFeature;

/// The rules that a request adds and removes.
#[derive(Default)]
pub(super) struct RuleChanges {
    added: Vec<AccessRule>,
    removed: Vec<String>,
}

/// The clients of a zone's rules. Only administrators see them.
pub(super) fn clients(kind: RuleKind, zones: &ClusterSnapshot, zone: &Name, caller: &Caller) -> Vec<String> {
    let mut rules = if caller.may(Needs::Admin, None) { rules_of(kind, zones, zone) } else { Vec::new() };
    let mut seen = BTreeSet::new();
    rules.retain(|(client, rule)| !zones.state().configuration().is_orphaned(rule) && seen.insert(client.clone()));
    rules.into_iter().map(|(client, _)| client).collect()
}

/// The rules of a kind for a whole zone, each after its client. A key can have a rule for each of several networks.
fn rules_of(kind: RuleKind, zones: &ClusterSnapshot, zone: &Name) -> Vec<(String, String)> {
    let suffix = format!(" {} {zone}", kind.action);
    let with_client = |text: String| Some((client_of(kind, &text.parse().ok()?)?, text));
    zones
        .state()
        .configuration()
        .rules()
        .into_iter()
        .filter(|rule| rule.ends_with(&suffix))
        .filter_map(with_client)
        .collect()
}

/// The value that stands for a rule in a kind of metadata.
fn client_of(kind: RuleKind, rule: &AccessRule) -> Option<String> {
    match rule.key() {
        Some(key) => kind.has_keys.then(|| key.to_string()),
        None => Some(rule.network().filter(|_| !kind.has_keys)?.to_string()),
    }
}

impl PowerDnsFeature {
    /// Checks the new values of a kind, and records their spelling.
    pub(super) fn plan_rules(
        &self,
        kind: RuleKind,
        zone: &Name,
        values: &[String],
        kept: &mut KeptSettings,
        caller: &Caller,
    ) -> Result<RuleChanges, ApiError> {
        self.permissions.check_right(caller, Needs::Admin, None)?;
        let zones = self.cluster.zones.load();
        let is_usable =
            |rule: &AccessRule| rule.key().is_none_or(|key| zones.state().configuration().key(key).is_some());
        let rule = |value: &String| {
            kind.rule(zone, value).filter(is_usable).ok_or_else(|| match kind.has_keys {
                true => refusal(format!("A TSIG key with the name '{value}' does not exist")),
                false => not_a_network(kind.name, value),
            })
        };
        let wanted = values.iter().map(|value| Ok(client_of(kind, &rule(value)?).unwrap_or_default()));
        let wanted = wanted.collect::<Result<Vec<String>, ApiError>>()?;
        let last_deletion = DeletedZone::last_of(zone, zones.state().tables());
        kept.deleted_generations.insert(kind.name.to_owned(), last_deletion.map_or(0, |it| it.generation));
        kept.set_metadata(kind.name, values)?;
        // A client that stays keeps its rules, which can be narrower than new ones.
        let (staying, removed): (Vec<_>, Vec<_>) =
            rules_of(kind, &zones, zone).into_iter().partition(|(client, _)| wanted.contains(client));
        let new = values.iter().zip(&wanted).filter(|(_, client)| staying.iter().all(|(it, _)| it != *client));
        let added = new.flat_map(|(value, _)| kind.rules(zone, value, &kept.metadata)).collect();
        Ok(RuleChanges { added, removed: removed.into_iter().map(|(_, rule)| rule).collect() })
    }

    /// Checks and records the networks from which keys may update a zone. They replace those in the rules of all its keys.
    pub(super) fn plan_update_networks(
        &self,
        zone: &Name,
        values: &[String],
        kept: &mut KeptSettings,
        caller: &Caller,
    ) -> Result<RuleChanges, ApiError> {
        self.permissions.check_right(caller, Needs::Admin, None)?;
        if let Some(value) = values.iter().find(|value| network(value).is_none()) {
            return Err(not_a_network(UPDATE_NETWORKS, value));
        }
        let zones = self.cluster.zones.load();
        // Tools also delete metadata that is not set, which must not restrict the keys.
        if values.is_empty() && !kept.metadata.contains_key(UPDATE_NETWORKS) {
            return Ok(RuleChanges::default());
        }
        kept.set_metadata(UPDATE_NETWORKS, values)?;
        let keys = clients(UPDATE_KEYS, &zones, zone, caller);
        let wanted = Vec::from_iter(keys.iter().flat_map(|key| UPDATE_KEYS.rules(zone, key, &kept.metadata)));
        let mut wanted = BTreeMap::from_iter(wanted.into_iter().map(|rule| (rule.to_string(), rule)));
        let old = rules_of(UPDATE_KEYS, &zones, zone).into_iter().map(|(_, rule)| rule);
        let removed = old.filter(|rule| wanted.remove(rule).is_none()).collect();
        Ok(RuleChanges { added: wanted.into_values().collect(), removed })
    }

    /// The removal of the rules that this API has added for a zone. As in PowerDNS, a later zone with its name must not inherit them.
    pub(super) fn rule_removal(&self, zone: &Name) -> Option<Part> {
        let granted = granted_rules(zone, &zone_annotations(&self.cluster.zones.load(), zone));
        let mut removed = self.cluster.configuration().rules();
        removed.retain(|rule| granted.contains(rule));
        (!removed.is_empty())
            .then(|| EntryChange::Rows(removed.iter().map(|it| RowChange::discard::<Rule>(it)).collect()).into())
    }

    /// Like [`PowerDnsFeature::commit`], with changes of rules in the same transaction.
    pub(super) async fn commit_with_rules(
        &self,
        caller: &Caller,
        zone: &Name,
        mut parts: Vec<Part>,
        RuleChanges { added, removed }: RuleChanges,
        deadline: Deadline,
        lock: Option<MutexGuard<'_, ()>>,
    ) -> Result<HeaderMap, ApiError> {
        let removal = (!removed.is_empty())
            .then(|| EntryChange::Rows(removed.iter().map(|it| RowChange::remove::<Rule>(it)).collect()));
        let revocations = removal.as_ref().map_or_default(|it| it.revocations(&self.cluster.zones.load()));
        let only_removes = parts.is_empty() && added.is_empty();
        parts.extend(added.iter().map(EntryChange::add_rule).chain(removal).map(Part::from));
        let headers = match self.commit(caller, zone, parts, deadline, lock).await {
            // A revocation applies although this node's disk is full.
            Err(error) if only_removes && error.status() == StatusCode::INSUFFICIENT_STORAGE => {
                for rule in &removed {
                    self.access.revoke(RowChange::remove::<Rule>(rule).into(), caller).await?;
                }
                HeaderMap::new()
            }
            result => result?,
        };
        // A member that cannot store the removal applies it from memory.
        deadline.attempt(self.access.confirm(revocations)).await;
        Ok(headers)
    }
}

fn not_a_network(kind: &str, value: &str) -> ApiError {
    refusal(format!("{kind} takes addresses and networks here, not '{value}'"))
}

/// The notices about rules that were added concurrently with the deletion of their zone.
pub(super) fn orphaned_rules(zones: &ClusterSnapshot) -> BTreeSet<String> {
    let notice = |rule: &String| {
        let zone = rule.parse::<AccessRule>().ok()?.zone()?.clone();
        if zones.is_vacant(&zone) {
            let text = format!(
                "the deleted zone {zone} still has access rules from the PowerDNS API, which were set concurrently; \
                 see `grapevine access list`, and remove them"
            );
            return granted_rules(&zone, &zone_annotations(zones, &zone)).contains(rule).then_some(text);
        }
        zones.state().configuration().is_orphaned(rule).then(|| {
            format!(
                "{zone} ignores access rules that the PowerDNS API set for a deleted zone with its name; remove them, or \
                 confirm them by setting the metadata again"
            )
        })
    };
    let rules = if has_annotations(zones) { zones.state().configuration().rules() } else { Vec::new() };
    rules.iter().filter_map(notice).collect()
}
