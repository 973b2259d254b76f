//! The metadata that stands for access rules. The rules are the only state, so changes by other means show up here too.

use std::collections::BTreeSet;

use axum::http::{HeaderMap, StatusCode};
use tokio::sync::MutexGuard;

use super::deadline::Deadline;
use super::forms::refusal;
use super::settings::KeptSettings;
use super::state::PowerDnsFeature;
use crate::access::{AccessRule, Rule};
use crate::admin::{ApiError, Caller, Needs};
use crate::cluster_state::{ClusterSnapshot, EntryChange, RuleKind, granted_rules};
use crate::net::network;
use crate::node::Part;
use crate::replica::{has_notes, zone_notes};
use crate::tables::{DeletedZone, Row, RowChange};
use crate::zone::Name;

/// The rules that a request adds and removes.
#[derive(Default)]
pub(super) struct RuleChanges {
    added: Vec<AccessRule>,
    removed: Vec<String>,
}

/// The clients of a zone's rules. Only administrators see them.
pub(super) fn clients(kind: RuleKind, zones: &ClusterSnapshot, zone: &Name, caller: &Caller) -> Vec<String> {
    let rules = if caller.may(Needs::Admin, None) { zones.state().decisions().rules() } else { Vec::new() };
    let suffix = format!(" {} {zone}", kind.action);
    let clients = rules.iter().filter_map(|rule| rule.strip_suffix(&suffix));
    clients.filter(|client| network(client).is_none() == kind.has_keys).map(str::to_owned).collect()
}

impl PowerDnsFeature {
    /// Checks the new values of a kind, and notes their spelling.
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
        let is_usable = |rule: &AccessRule| rule.key().is_none_or(|key| zones.state().decisions().key(key).is_some());
        let rule = |value: &String| {
            kind.rule(zone, value).filter(is_usable).ok_or_else(|| match kind.has_keys {
                true => refusal(format!("A TSIG key with the name '{value}' does not exist")),
                false => refusal(format!("{} takes addresses and networks here, not '{value}'", kind.name)),
            })
        };
        let mut added = values.iter().map(rule).collect::<Result<Vec<_>, _>>()?;
        kept.deleted_generations
            .insert(kind.name.to_owned(), last_deletion(&zones, zone).map_or(0, |it| it.generation));
        kept.set_metadata(kind.name, values)?;
        let old = clients(kind, &zones, zone, caller).into_iter().filter_map(|client| kind.rule(zone, &client));
        let mut old = BTreeSet::from_iter(old.map(|rule| rule.to_string()));
        added.retain(|rule| !old.remove(&rule.to_string()));
        Ok(RuleChanges { added, removed: old.into_iter().collect() })
    }

    /// The removal of the rules that this API has added for a zone. As in PowerDNS, a later zone with its name must not inherit them.
    pub(super) fn rule_removal(&self, zone: &Name) -> Option<Part> {
        let granted = granted_rules(zone, &zone_notes(&self.cluster.zones.load(), zone));
        let mut removed = self.cluster.decisions().rules();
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
        let revocations = removal.as_ref().map(|it| it.revocations(&self.cluster.zones.load())).unwrap_or_default();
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

fn last_deletion<'z>(zones: &'z ClusterSnapshot, zone: &Name) -> Option<Row<'z, DeletedZone>> {
    zones.state().tables().with_prefix::<DeletedZone>(&format!("{zone} ")).pop()
}

/// The notices about rules that were added concurrently with the deletion of their zone.
pub(super) fn orphaned_rules(zones: &ClusterSnapshot) -> BTreeSet<String> {
    let notice = |rule: &String| {
        let zone = rule.parse::<AccessRule>().ok()?.zone()?.clone();
        let text = if zones.is_vacant(&zone) {
            format!(
                "the deleted zone {zone} still has access rules from the PowerDNS API, which were set concurrently; \
                 see `grapevine access list`, and remove them"
            )
        } else {
            let replaced = last_deletion(zones, &zone).filter(|it| !it.is_restored)?;
            let generations = KeptSettings::read(zones, &zone).deleted_generations;
            generations.into_values().find(|known| *known < replaced.generation)?;
            format!(
                "{zone} has inherited access rules that the PowerDNS API set for a deleted zone with its name; remove \
                 them, or confirm them by setting the metadata again"
            )
        };
        granted_rules(&zone, &zone_notes(zones, &zone)).contains(rule).then_some(text)
    };
    let rules = if has_notes(zones) { zones.state().decisions().rules() } else { Vec::new() };
    rules.iter().filter_map(notice).collect()
}
