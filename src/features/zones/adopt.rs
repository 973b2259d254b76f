//! The request that removes the signatures of a zone that was signed elsewhere.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};

use super::state::Ctx;
use crate::admin::api_request::{ApiRequest, post_body};
use crate::admin::{ApiError, Caller, parse_origin};
use crate::cluster::Cluster;
use crate::features::access::read;
use crate::features::alias::adopt_aliases;
use crate::features::secondary::stop_following;
use crate::node::Command;
use crate::replica::{EditOrigin, EditSource};
use crate::zone::{Change, Name, served_serial};

/// The options for adopting a zone.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct AdoptZone {
    /// Change nothing unless the zone's signatures can be removed safely now.
    pub only_if_safe: bool,
}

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

pub(crate) const ADOPT_ZONE: ApiRequest<Option<AdoptZone>, Adopted> =
    post_body("/v1/zones/{origin}/adopt", "Adopt a secondary zone or an externally signed zone");

pub(crate) async fn adopt(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<Adopted>, ApiError> {
    let origin = parse_origin(&origin)?;
    let request = read::<Option<AdoptZone>>(&body)?.unwrap_or_default();
    let is_signed = shared.cluster.zones.load().get(&origin).is_some_and(|zone| zone.is_signed());
    let warning = if is_signed { shared.dnssec.reason_to_stay_signed(&origin).await } else { None };
    if let Some(reason) = warning.as_ref().filter(|_| request.only_if_safe) {
        let message = format!(
            "{origin} stays as it is, because its signatures would be removed: {reason}. `grapevine dnssec sign \
             {origin} --key FILE` takes the zone over with its keys, and needs no waiting. `grapevine zone adopt \
             {origin} --yes` removes the signatures anyway"
        );
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    Ok(Json(Adopted { warning, ..take_over(&shared.cluster, origin, &caller).await? }))
}

/// Removes the secondary configuration and all DNSSEC records.
pub(crate) async fn take_over(cluster: &Cluster, origin: Name, caller: &Caller) -> Result<Adopted, ApiError> {
    let zones = cluster.zones.load();
    if zones.get(&origin).is_none() && zones.state().decisions().mirror(&origin).is_some() {
        let message = format!("zone {origin} was not transferred yet; `grapevine zone mirror` shows why");
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    drop(zones);
    let source = EditSource { who: caller.who().to_owned(), ..EditSource::new(EditOrigin::Api) };
    let was_mirrored = stop_following(cluster, &origin, caller).await?;
    if was_mirrored {
        let command = Command::Unmirror { zone: origin.clone(), source: source.clone() };
        cluster.carry_out(command, Duration::ZERO).await?;
    }
    let command = Command::Adopt { zone: origin.clone(), source };
    let applied = cluster.carry_out(command, Duration::ZERO).await?;
    let mut removed = BTreeMap::new();
    for change in applied.detail.iter().flat_map(|detail| &detail.changes) {
        if let Change::Remove(key) = change {
            *removed.entry(key.rtype.to_string()).or_default() += 1;
        }
    }
    let changed = applied.changed || was_mirrored;
    let record_warnings = if changed { adopt_aliases(cluster, &origin).await? } else { Vec::new() };
    let serial = served_serial(cluster.zones.load().get(&origin).map_or(0, |zone| zone.serial()).max(applied.serial));
    if applied.changed {
        tracing::info!(zone = %origin, serial, "the zone is edited here from now on");
    }
    Ok(Adopted { origin, serial, changed, removed, warning: None, record_warnings })
}
