//! Turns a secondary zone, or one that was signed elsewhere, into a zone that the cluster edits.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use axum::http::StatusCode;
use serde::{Deserialize, Serialize};

use super::state::SecondaryFeature;
use crate::admin::{ApiError, Caller};
use crate::cluster_state::EntryChange;
use crate::features::alias::adopt_aliases;
use crate::node::Command;
use crate::replica::{EditOrigin, EditSource};
use crate::secondary::{MirroredZone, abandoned_members, all_mirrored_zones};
use crate::tables::RowId;
use crate::zone::{Change, Name, served_serial};

/// The zone is not signed any more, so its records can be edited on any node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Adopted {
    /// The zone.
    pub origin: Name,
    /// Its serial.
    pub serial: u32,
    /// Whether the zone was signed before, or was a secondary zone.
    pub changed: bool,
    /// The number of removed records of each type.
    pub removed: BTreeMap<String, usize>,
    /// Why validating resolvers may reject its answers now.
    #[serde(default)]
    pub warning: Option<String>,
    /// The aliases that were converted, and the records that have no effect here.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub record_warnings: Vec<String>,
}

impl SecondaryFeature {
    /// Adopts a zone. The unsigned members of a catalog zone are adopted with it, because nothing would refresh them.
    pub(crate) async fn adopt(&self, origin: Name, caller: &Caller) -> Result<Adopted, ApiError> {
        let followed =
            || BTreeSet::from_iter(all_mirrored_zones(&self.cluster.zones.load()).into_iter().map(|it| it.origin));
        let (zones, mut members) = (Arc::clone(&self.cluster.zones.load()), followed());
        // These have arrived after an earlier adoption of the catalog.
        members.extend(zones.get(&origin).map(|catalog| abandoned_members(&zones, catalog)).unwrap_or_default());
        let mut adopted = self.take_over(origin, caller).await?;
        members.remove(&adopted.origin);
        for member in &members - &followed() {
            if self.cluster.zones.load().get(&member).is_none_or(|zone| zone.is_signed()) {
                adopted.record_warnings.push(format!(
                    "the member {member} is signed or not transferred yet, so it is neither adopted nor refreshed"
                ));
            } else {
                let outcome =
                    self.take_over(member, caller).await.map_err(|error| error.after("the catalog is adopted"));
                adopted.record_warnings.extend(outcome?.record_warnings);
            }
        }
        Ok(adopted)
    }

    /// Removes the secondary configuration and all DNSSEC records.
    pub(crate) async fn take_over(&self, origin: Name, caller: &Caller) -> Result<Adopted, ApiError> {
        let cluster = &self.cluster;
        let zones = cluster.zones.load();
        if zones.get(&origin).is_none() && zones.state().decisions().mirror(&origin).is_some() {
            let message = format!("zone {origin} was not transferred yet; `grapevine zone mirror` shows why");
            return Err(ApiError::new(StatusCode::CONFLICT, message));
        }
        drop(zones);
        let source = EditSource { who: caller.who().to_owned(), ..EditSource::new(EditOrigin::Api) };
        let was_following = cluster.zones.load().state().secondaries().contains(&origin);
        cluster.submit(Command::Unmirror { zone: origin.clone(), source: source.clone() }).await?;
        let was_configured = self.stop_following(&origin, caller).await?;
        if was_following && !was_configured {
            // The member of a catalog has no row, whose removal would be in the history.
            self.transactions.record_irreversible(caller, format!("zone {origin} adopted")).await?;
        }
        let was_mirrored = was_configured || was_following;
        let command = Command::Adopt { zone: origin.clone(), source };
        let applied = cluster.submit(command).await?;
        let mut removed = BTreeMap::new();
        for change in applied.detail.iter().flat_map(|detail| &detail.changes) {
            if let Change::Remove(key) = change {
                *removed.entry(key.rtype.to_string()).or_default() += 1;
            }
        }
        let changed = applied.changed || was_mirrored;
        let record_warnings = if changed { adopt_aliases(&self.aliases, &origin).await? } else { Vec::new() };
        let serial =
            served_serial(cluster.zones.load().get(&origin).map_or(0, |zone| zone.serial()).max(applied.serial));
        if applied.changed {
            tracing::info!(zone = %origin, serial, "the zone is edited here from now on");
        }
        Ok(Adopted { origin, serial, changed, removed, warning: None, record_warnings })
    }

    /// Removes a zone's secondary configuration. Returns whether it had one.
    pub(crate) async fn stop_following(&self, origin: &Name, caller: &Caller) -> Result<bool, ApiError> {
        let zones = Arc::clone(&self.cluster.zones.load());
        let known = zones.state().decisions();
        let is_noted = known.silent().contains_key(origin) || known.expired().contains(origin);
        let is_configured = known.tables().has_key(&RowId::of::<MirroredZone>(&origin.to_string()));
        if is_noted || is_configured {
            self.transactions.commit_config(caller, EntryChange::StopFollowing(origin.clone()), None).await?;
        }
        Ok(is_configured)
    }
}
