//! Refuses to undo the creation of a group, a device or a view that later changes depend on.

use std::collections::BTreeMap;
use std::sync::Arc;

use grapevine_configuration::access::Rule;
use grapevine_configuration::blocking::{Blocking, ClientGroup, DeviceRule, listed_names};
use grapevine_configuration::local::{LocalDomain, LocalRecord};
use grapevine_configuration::policy::GroupMember;
use grapevine_configuration::tables::{Author, Kind};
use grapevine_configuration::view::View;
use grapevine_control::api::{ApiError, not_undone};
use grapevine_dns::zone::{Change, Name, Zone};
use grapevine_node::node::Part;
use grapevine_replication::HistoryEntry;

use super::plan::Planner;
use crate::history::state::HistoryFeature;

impl Planner<'_> {
    /// Refuses to remove a group whose rules would stay, unless they are older than the change.
    pub(super) async fn check_removed_groups(&self) -> Result<(), ApiError> {
        /// The SOA and the NS record.
        const EMPTY_ZONE: usize = 2;
        let zones = self.shared.cluster.zones.load();
        let parts = BTreeMap::from_iter(self.plan.parts.iter().map(|part| (part.zone(), part)));
        let keeps_rules = |zone: &Arc<Zone>| match parts.get(zone.origin()) {
            Some(Part::Delete(_)) => false,
            Some(Part::Records { changes, .. }) => {
                zone.record_count()
                    > EMPTY_ZONE + changes.iter().filter(|change| matches!(change, Change::Remove(_))).count()
            }
            _ => listed_names(zone).next().is_some(),
        };
        for ClientGroup { name, zone, .. } in &self.removed_groups {
            let is_older =
                |_, entry: HistoryEntry| Some(entry.cause.made().is_some_and(|made| made.hlc < self.change.made.hlc));
            if zones.get(zone).is_some_and(keeps_rules)
                && self.shared.cluster.search_history(Some(zone), None, is_older).await? != Some(true)
            {
                return Err(not_undone(format_args!(
                    "the group {name} has rules by now; `grapevine group remove {name}` removes both"
                )));
            }
        }
        Ok(())
    }

    /// Refuses to restore the records of a view that does not exist.
    pub(super) fn check_restored_overlays(&self) -> Result<(), ApiError> {
        let (zones, restored) =
            (self.shared.cluster.zones.load(), self.rows.removed(self.shared.cluster.configuration().tables()));
        let created = self.plan.parts.iter().filter(|part| matches!(part, Part::Restore(_) | Part::Create(_)));
        let mut views = created.filter_map(|part| part.zone().view());
        match views.find(|it| zones.views().position(it).is_none() && restored.get::<View>(it.as_str()).is_none()) {
            Some(view) => Err(not_undone(format_args!("the view {view} has been removed since; add it again first"))),
            None => Ok(()),
        }
    }

    /// Refuses to remove a view whose local names, records or newer access rules would stay.
    pub(super) fn check_removed_views(&self) -> Result<(), ApiError> {
        let zones = self.shared.cluster.zones.load();
        let reversals = self.rows.inverse(zones.state().tables()).unwrap_or_default();
        let removed = Vec::from_iter(
            reversals.iter().filter_map(|it| it.rows::<View>()?.0.filter(|_| it.change.written::<View>().is_none())),
        );
        if removed.is_empty() {
            return Ok(());
        }
        let changes = Vec::from_iter(reversals.into_iter().map(|it| it.change));
        let after = zones.state().tables_after(&changes).map_err(not_undone)?;
        let keeps_records = |zone: &&Arc<Zone>| match self.plan.parts.iter().find(|part| part.zone() == *zone.origin())
        {
            Some(Part::Delete(_)) => false,
            Some(Part::Records { changes, .. }) => zone.preview(changes).written_count() > 0,
            _ => zone.written_count() > 0,
        };
        let overlays = zones.overlays().filter(keeps_records).map(|zone| zone.origin());
        let local = after
            .all::<LocalRecord>()
            .map(|row| &row.value.name)
            .chain(after.all::<LocalDomain>().map(|row| &row.value.name));
        let is_newer = |author: &Author| author.at_ms >= self.change.made.hlc.wall_ms();
        let rules = after.all::<Rule>().filter(|rule| rule.author.is_none_or(is_newer));
        let rules = rules.filter_map(|rule| rule.text.rsplit_once(" view=")?.1.parse().ok());
        let mut used = overlays.chain(local).filter_map(Name::view).chain(rules);
        match used.find(|view| removed.iter().any(|it| it.key() == view.as_str())) {
            Some(view) => Err(not_undone(format_args!(
                "the view {view} has names or access rules by now; use `grapevine view remove {view}`"
            ))),
            None => Ok(()),
        }
    }
}

impl HistoryFeature {
    /// Describes how one of these rules, or the query log, uses a device name that an undo removes.
    pub(super) fn lost_device(&self, after: &Blocking, rules: Vec<DeviceRule>) -> Option<String> {
        let zones = self.cluster.zones.load();
        let is_lost = |member: &GroupMember| match member {
            GroupMember::Device(name) => {
                zones.state().blocking().device(name).is_some() && after.device(name).is_none()
            }
            _ => false,
        };
        let of_rules = rules.into_iter().map(|rule| (rule.client, "a rule"));
        let unlogged = self.devices.unlogged().into_iter().map(|client| (client, "queries.ignore-clients"));
        let (device, user) = of_rules.chain(unlogged).find(|(client, _)| is_lost(client))?;
        Some(format!("{user} uses the name of the device {device}"))
    }
}
