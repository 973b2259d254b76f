//! The request that removes the signatures of a zone that was signed elsewhere.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, parse_origin, read};
use serde::{Deserialize, Serialize};

use super::state::Ctx;
use crate::secondary::Adopted;

/// The options for adopting a zone.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub(crate) struct AdoptZone {
    /// Change nothing unless the zone's signatures can be removed safely now.
    pub(super) only_if_safe: bool,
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
    let mut adopted = shared.secondary.adopt(origin, &caller).await?;
    if adopted.changed {
        let resumed = shared.dnssec.resume_signing(adopted.members.iter().chain([&adopted.origin]).collect()).await;
        adopted.record_warnings.extend(resumed.map_err(|error| error.after("the zone is adopted"))?);
    }
    Ok(Json(Adopted { warning, ..adopted }))
}
