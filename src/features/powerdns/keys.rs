//! The keys of signed zones, as PowerDNS lists them.

use axum::Json;
use axum::extract::{Path, State};
use grapevine_configuration::dnssec::{PlannedKey, SigningPlan};
use grapevine_control::api::ApiError;
use grapevine_dns::zone::RecordType;
use serde_json::{Value, json};

use super::content::content_text;
use super::forms::refusal;
use super::state::Ctx;
use crate::dnssec::ds_text;

/// The public parts of the keys with which the cluster signs a zone.
pub(crate) async fn keys(State(shared): Ctx, Path(id): Path<String>) -> Result<Json<Value>, ApiError> {
    let zone = shared.power_zone(&id)?;
    let plan = shared.dnssec.present_plan(zone.origin())?;
    let keys = plan.as_ref().map_or(&[][..], |plan| &plan.keys);
    let is_shared = keys.iter().any(|planned| !planned.key.is_named());
    let keys = (1..).zip(keys).map(|(number, PlannedKey { key, .. })| {
        let kind = match (key.is_named(), is_shared) {
            (true, false) => "csk",
            (true, true) => "ksk",
            (false, _) => "zsk",
        };
        let is_present = plan.iter().flat_map(SigningPlan::present_keys).any(|it| it == key);
        let ds = (key.is_named() && is_present).then(|| ds_text(&key.ds(zone.origin())));
        json!({
            "type": "Cryptokey", "id": number, "active": true, "published": true, "keytype": kind,
            "flags": if key.is_named() { 257 } else { 256 }, "algorithm": key.algorithm().to_string(),
            "bits": key.bits(), "dnskey": content_text(RecordType::DNSKEY, key.dnskey()), "ds": ds.into_iter().collect::<Vec<_>>(),
        })
    });
    Ok(Json(keys.collect()))
}

/// The cluster generates and rolls the keys itself.
pub(crate) async fn add_key(State(shared): Ctx, Path(id): Path<String>) -> Result<(), ApiError> {
    let origin = shared.power_zone(&id)?.origin().clone();
    Err(refusal(format!("Keys cannot be added through this API; run `grapevine dnssec sign {origin}`")))
}
