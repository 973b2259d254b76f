//! Turns a secondary zone, or one that was signed elsewhere, into a zone that the cluster edits.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::http::StatusCode;
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::member_zones::dependent_members;
use grapevine_configuration::secondary::SecondaryZone;
use grapevine_configuration::tables::RowId;
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::cluster::source_of;
use grapevine_control::transaction::irreversible;
use grapevine_dns::zone::{Change, Name, served_serial};
use grapevine_node::node::{Command, Part, Transaction};
use grapevine_replication::{EditOrigin, EditSource};
use serde::{Deserialize, Serialize};

use super::state::SecondaryFeature;
use crate::alias::adopt_aliases;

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
    /// The member zones that were adopted with a catalog zone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<Name>,
}

impl SecondaryFeature {
    /// Adopts a zone. The unsigned members of a catalog zone are adopted with it, because nothing would refresh them.
    pub(crate) async fn adopt(&self, origin: Name, caller: &Caller) -> Result<Adopted, ApiError> {
        let zones = Arc::clone(&self.cluster.zones.load());
        let is_unsigned = |member: &Name| zones.get(member).is_some_and(|zone| !zone.is_signed());
        let (members, left): (Vec<_>, _) = dependent_members(&zones, &origin).into_iter().partition(is_unsigned);
        let mut adopted = self.take_over(origin, &members, caller).await?;
        adopted.record_warnings.extend(left.iter().map(|member| {
            format!("the member {member} is signed or not transferred yet, so it is neither adopted nor refreshed")
        }));
        for member in &members {
            let warnings = adopt_aliases(&self.aliases, member).await;
            adopted.record_warnings.extend(warnings.map_err(|error| error.after("the catalog is adopted"))?);
        }
        Ok(adopted)
    }

    /// Ends the transfers of a zone and of these member zones in one transaction. Then it removes the zone's DNSSEC records.
    pub(crate) async fn take_over(&self, origin: Name, members: &[Name], caller: &Caller) -> Result<Adopted, ApiError> {
        let (cluster, zones) = (&self.cluster, Arc::clone(&self.cluster.zones.load()));
        if zones.get(&origin).is_none() && zones.state().configuration().mirror(&origin).is_some() {
            let message = format!("zone {origin} was not transferred yet; `grapevine zone mirror` shows why");
            return Err(ApiError::new(StatusCode::CONFLICT, message));
        }
        let source = EditSource { who: caller.who().to_owned(), ..EditSource::new(EditOrigin::Api) };
        let was_configured = is_configured(&zones, &origin);
        let was_mirrored = was_configured || zones.state().secondaries().contains(&origin);
        let parts_of =
            |zone: &Name| self.removal_of_configuration(zone).into_iter().chain([Part::Unmirror(zone.clone())]);
        let mut parts = Vec::from_iter([&origin].into_iter().chain(members).flat_map(parts_of));
        // The member of a catalog has no row, whose removal would be in the history.
        let unrecorded = (was_mirrored && !was_configured).then_some(&origin).into_iter().chain(members);
        parts.extend(match Vec::from_iter(unrecorded)[..] {
            [] => None,
            [zone] => Some(irreversible(format!("zone {zone} adopted")).into()),
            _ => Some(irreversible(format!("{} member zones of {origin} adopted", members.len())).into()),
        });
        self.transactions.commit(caller, Transaction::new(parts, source_of(caller)), None).await?;
        let command = Command::Adopt { zone: origin.clone(), source };
        let applied = cluster.submit(command).await?;
        let mut removed = BTreeMap::new();
        for change in applied.detail.iter().flat_map(|detail| &detail.changes) {
            if let Change::Remove(key) = change {
                *removed.entry(key.rtype.to_string()).or_default() += 1;
            }
        }
        let changed = applied.changed || was_mirrored || !members.is_empty();
        let record_warnings = if changed { adopt_aliases(&self.aliases, &origin).await? } else { Vec::new() };
        let serial =
            served_serial(cluster.zones.load().get(&origin).map_or(0, |zone| zone.serial()).max(applied.serial));
        if applied.changed {
            tracing::info!(zone = %origin, serial, "the zone is edited here from now on");
        }
        Ok(Adopted { origin, serial, changed, removed, warning: None, record_warnings, members: members.to_vec() })
    }

    /// The part that removes a zone's secondary configuration and the facts about its primaries, if it has any.
    pub(super) fn removal_of_configuration(&self, origin: &Name) -> Option<Part> {
        let zones = self.cluster.zones.load();
        let known = zones.state().configuration();
        let is_noted = known.silent().contains_key(origin) || known.expired().contains(origin);
        (is_noted || is_configured(&zones, origin)).then(|| EntryChange::StopFollowing(origin.clone()).into())
    }
}

/// Whether a secondary zone has a row, even one that a merge has made invalid.
fn is_configured(zones: &ClusterSnapshot, origin: &Name) -> bool {
    zones.state().tables().has_key(&RowId::of::<SecondaryZone>(&origin.to_string()))
}
