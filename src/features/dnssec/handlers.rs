//! The requests that sign a zone, start a key rollover, and unsign it.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use futures_util::{StreamExt, stream};
use grapevine_configuration::dnssec::{
    Algorithm, Denial, KeyUse, PlannedKey, SigningPlan, begin, end, finish, new_keys, public_key, wanted_keys,
};
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::transaction::refuse_packed;
use grapevine_dns::text::capitalised;
use grapevine_dns::zone::Name;
use grapevine_io::host::{random, wall_ms};
use grapevine_replication::{EditSource, TAKEN_OVER};
use serde::{Deserialize, Serialize};

use super::nesting::denied_zones;
use super::report::SignedZone;
use super::state::{DnssecFeature, now_s};
use super::warnings::losses_by_signing;

/// The number of zones reported concurrently. Each report queries the parent's servers.
const REPORTS_AT_ONCE: usize = 32;

/// The options for signing a zone.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct SignZone {
    /// The private keys that sign the zone now, as the other server stores them. Without any, it gets a new key.
    pub keys: Vec<String>,
    /// The names of their files, in the same order, for messages.
    pub key_names: Vec<String>,
    /// Whether another server signs the zone with these keys, although it has no signatures here.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub in_use: bool,
    /// The algorithm of a new key: `ecdsa` or `ed25519`.
    pub algorithm: Option<String>,
    /// Whether to generate a separate KSK and ZSK.
    pub zone_key: bool,
    /// The denial of existence: `nsec` or `nsec3`.
    pub denial: Option<String>,
}

/// The options of a key rollover.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct RollKey {
    /// Remove the old key now, regardless of the parent's DS records.
    pub finish: bool,
    /// The algorithm of the new key: `ecdsa` or `ed25519`. Without it, the algorithm stays.
    pub algorithm: Option<String>,
    /// Whether to roll the ZSK instead of the KSK.
    pub zone_key: bool,
    /// The interval of automatic rollovers, in days. 0 disables them. If set, no rollover starts now.
    pub every_days: Option<u16>,
}

/// The options for unsigning a zone.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub struct UnsignZone {
    /// Remove the signatures now, regardless of the parent's DS records.
    pub now: bool,
    /// Change nothing unless the signatures can be removed safely now.
    pub only_if_safe: bool,
}

/// The filter of the signed zones.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct SignedQuery {
    /// Only the zone with this name.
    origin: Option<Name>,
}

pub(crate) const SIGNED_ZONES: ApiRequest<(), Vec<SignedZone>> = get("/v1/signed", "The zones that the cluster signs");

pub(crate) async fn list(
    State(dnssec): State<Arc<DnssecFeature>>,
    caller: Caller,
    Query(query): Query<SignedQuery>,
) -> Json<Vec<SignedZone>> {
    let mut plans = dnssec.listed_plans(&caller);
    if let Some(origin) = query.origin {
        // The error could reveal a view.
        let origin = dnssec.requested_zone(&origin.to_string()).unwrap_or(origin);
        plans.retain(|plan| plan.origin == origin);
    }
    Json(stream::iter(plans).map(|plan| dnssec.report(plan)).buffered(REPORTS_AT_ONCE).collect().await)
}

/// Signs a zone.
pub const SIGN: ApiRequest<Option<SignZone>, SignedZone> =
    post_body("/v1/zones/{origin}/sign", "Sign the zone on all nodes").longer_by(15);

pub(crate) async fn sign(
    State(dnssec): State<Arc<DnssecFeature>>,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<SignedZone>, ApiError> {
    let origin = dnssec.requested_zone(&origin)?;
    let request = read::<Option<SignZone>>(&body)?.unwrap_or_default();
    let problem = || unusable("denial of existence must be nsec or nsec3".to_owned());
    let denial = request.denial.as_deref().map(|text| text.parse::<Denial>().map_err(|()| problem())).transpose()?;
    let algorithm = parse_algorithm(request.algorithm.as_deref())?;
    let node_status = dnssec.cluster.node_status().await;
    let Some(zone) = node_status.zones.iter().find(|zone| zone.origin == origin) else {
        return Err(ApiError::new(StatusCode::NOT_FOUND, format!("there is no zone {origin}")));
    };
    // The status can be ahead of the disk, so it can show a takeover before the zone has its plan.
    let (now_s, stored) = (now_s(), dnssec.cluster.zones.load().get(&origin).cloned());
    let is_signed = zone.signed || stored.as_ref().is_some_and(|zone| zone.is_signed());
    if let Some(known) = dnssec.present_plan(&origin)? {
        // The keys of a deleted zone sign the next one, so an import that is repeated finds its own.
        let is_known =
            |text: &String| public_key(text).is_some_and(|key| known.keys.iter().any(|it| it.key.dnskey() == key));
        let has_other_keys = !request.keys.iter().all(is_known);
        if has_other_keys || algorithm.is_some() || request.zone_key {
            return Err(refused(format!(
                "{origin} has keys already; `grapevine dnssec roll {origin}` starts a key rollover"
            )));
        }
        let plan = if known.is_ending() { dnssec.continued(&known).await } else { known.clone() };
        let plan = SigningPlan { denial: denial.unwrap_or(known.denial), ..plan };
        return if plan == known {
            Ok(Json(dnssec.report(known).await))
        } else {
            let step = if known.is_ending() { "the keys stay" } else { "denial of existence changed" };
            dnssec.change(Some(&known), plan, step, &caller).await
        };
    }
    dnssec.check_views(&origin)?;
    refuse_packed(&dnssec.cluster.zones.load(), &origin, "signing")?;
    let is_foreign = is_signed || zone.mirrored;
    let mut left_out = Vec::new();
    let mut keys: Vec<PlannedKey> = match &request.keys[..] {
        [] if is_foreign => {
            return Err(refused(format!(
                "{origin} is signed elsewhere or is a secondary zone; give its private keys with --key, so that \
                 validation keeps working"
            )));
        }
        [] => {
            let algorithm = algorithm.unwrap_or_default();
            let wanted = [(algorithm, true), (algorithm, false)];
            let keys = new_keys(&[], &wanted[..1 + usize::from(request.zone_key)], &mut random);
            keys.into_iter().map(|key| PlannedKey { is_for: KeyUse::Next, key }).collect()
        }
        _ => {
            let given = dnssec.given_keys(&origin, &request)?;
            left_out = given.left_out;
            given.keys
        }
    };
    // Caches still have answers without signatures, and the parent zone must not name a key yet.
    if !is_signed && (!request.in_use || request.keys.is_empty()) {
        keys.iter_mut().for_each(|planned| planned.is_for = KeyUse::Next);
    }
    // A migrated zone keeps its denial of existence (NSEC or NSEC3), unless the request names one.
    let was_hashed = stored.is_some_and(|zone| zone.has_nsec3());
    let denial = denial.unwrap_or(if was_hashed { Denial::Nsec3 } else { Denial::Nsec });
    let earlier = dnssec.plans_of(&origin);
    // In a merge, no earlier command may count as later than this plan. A simultaneous takeover has the next serial, and may.
    let set_ms = SigningPlan::for_serial(&earlier, zone.serial).map_or_default(|it| it.set_ms);
    // A member that has missed the end of an earlier signing must not bring its keys back, and neither must a deleted zone.
    let gone = SigningPlan::joined(&earlier)
        .filter(|it| is_foreign || it.keys.is_empty())
        .map_or_default(|it| it.with_keys(keys.clone(), now_s).gone);
    let mut plan = SigningPlan { gone, set_ms, ..SigningPlan::new(origin, now_s, keys, denial) };
    if request.denial.is_some() {
        plan.set_ms.denial = set_ms.next(wall_ms());
    }
    let losses = losses_by_signing(&dnssec.cluster.zones.load(), &plan.origin);
    caller.confirm(losses.iter().cloned())?;
    let Json(mut report) = if is_foreign {
        dnssec.start_takeover(plan, &caller).await?
    } else {
        dnssec.change(None, plan, "", &caller).await?
    };
    report.notes.extend(left_out);
    report.record_warnings.extend(losses);
    Ok(Json(report))
}

pub(crate) const ROLL_KEY: ApiRequest<Option<RollKey>, SignedZone> =
    post_body("/v1/zones/{origin}/roll", "Start or finish a DNSSEC key rollover").longer_by(15);

pub(crate) async fn roll(
    State(dnssec): State<Arc<DnssecFeature>>,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<SignedZone>, ApiError> {
    let origin = dnssec.requested_zone(&origin)?;
    let request = read::<Option<RollKey>>(&body)?.unwrap_or_default();
    let (plan, algorithm) = (dnssec.signed_plan(&origin)?, parse_algorithm(request.algorithm.as_deref())?);
    if let Some(days) = request.every_days {
        let scheduled = SigningPlan { roll_days: Some(days).filter(|days| *days > 0), ..plan.clone() };
        return dnssec.change(Some(&plan), scheduled, "rollover interval changed", &caller).await;
    }
    let is_changing = plan.has(KeyUse::Next) && !plan.is_first();
    let keys = match (request.finish, is_changing, plan.has(KeyUse::Past)) {
        _ if plan.is_ending() => {
            return Err(refused(format!("the signing of {origin} ends; `grapevine dnssec sign {origin}` keeps it")));
        }
        (false, false, false) => {
            if request.zone_key && plan.keys.iter().all(|planned| planned.key.is_named()) {
                return Err(refused(format!("{origin} has a single key (CSK); roll it without --zone-key")));
            }
            let wanted = wanted_keys(&plan, algorithm, !request.zone_key);
            begin(&plan, new_keys(&plan.keys, &wanted, &mut random))
        }
        (true, false, true) => finish(&plan),
        (true, false, false) => return Err(refused(format!("{origin} has no old key"))),
        _ => {
            return Err(refused(format!(
                "{origin} is in a key rollover; `grapevine dnssec list` says what comes next"
            )));
        }
    };
    let step = if request.finish { "key rollover finished" } else { "key rollover started" };
    dnssec.change(Some(&plan), plan.with_keys(keys, now_s()), step, &caller).await
}

pub(crate) const UNSIGN: ApiRequest<Option<UnsignZone>, Option<SignedZone>> =
    post_body("/v1/zones/{origin}/unsign", "Unsign the zone, once its DS records are gone from the parent zone")
        .longer_by(15);

/// Unsigns the zone now if the parent zone has no DS record, and otherwise later.
pub(crate) async fn unsign(
    State(dnssec): State<Arc<DnssecFeature>>,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<Option<SignedZone>>, ApiError> {
    let origin = dnssec.requested_zone(&origin)?;
    let request = read::<Option<UnsignZone>>(&body)?.unwrap_or_default();
    // That is also possible without the keys.
    let is_closed = request.now && dnssec.present_plan(&origin).is_err();
    let plan = match is_closed {
        true => SigningPlan::new(origin.clone(), now_s(), Vec::new(), Denial::Nsec),
        false => dnssec.signed_plan(&origin)?,
    };
    if plan.is_ending() && !request.now {
        return Ok(Json(Some(dnssec.report(plan).await)));
    }
    let reason = dnssec.reason_to_stay_signed(&origin).await;
    if let Some(reason) = reason.as_ref().filter(|_| request.only_if_safe) {
        let way_out = match request.now {
            true => format!("`grapevine dnssec unsign {origin} --now --yes` removes the signatures anyway"),
            false => {
                format!("`grapevine dnssec unsign {origin} --yes` removes the signatures automatically when it is safe")
            }
        };
        return Err(refused(format!("{origin} stays signed: {reason}. {way_out}")));
    }
    if reason.is_some() && !request.now {
        let ending = plan.with_keys(end(&plan), now_s());
        let Json(report) = dnssec.change(Some(&plan), ending, "end of signing requested", &caller).await?;
        return Ok(Json(Some(report)));
    }
    let ended =
        dnssec.put_plan((!is_closed).then_some(&plan), plan.with_keys(Vec::new(), now_s()), "", &caller).await?;
    let Some(reason) = reason else { return Ok(Json(None)) };
    Ok(Json(Some(SignedZone { next: format!("{}.", capitalised(&reason)), ..dnssec.report(ended).await })))
}

pub(super) fn refused(message: String) -> ApiError {
    ApiError::new(StatusCode::CONFLICT, message)
}

pub(super) fn unusable(message: String) -> ApiError {
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message)
}

fn parse_algorithm(text: Option<&str>) -> Result<Option<Algorithm>, ApiError> {
    text.map(|text| text.parse::<Algorithm>().map_err(|error| unusable(error.to_string()))).transpose()
}

impl DnssecFeature {
    /// The plan of a zone that the cluster signs.
    fn signed_plan(&self, origin: &Name) -> Result<SigningPlan, ApiError> {
        let plan = self.present_plan(origin)?;
        plan.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, format!("the cluster does not sign {origin}")))
    }

    /// The plan that resumes signing with the keys of a plan that is ending. A rollover that it has interrupted continues.
    async fn continued(&self, ending: &SigningPlan) -> SigningPlan {
        let mut earlier = self.plans_of(&ending.origin);
        earlier.retain(|plan| !plan.is_ending());
        // Serials do not order the plans of a zone that was deleted and adopted with a lower one.
        earlier.sort_by_key(|plan| std::cmp::Reverse(plan.recency()));
        let last_use =
            |planned: &PlannedKey| earlier.iter().flat_map(|plan| &plan.keys).find(|it| it.key == planned.key).cloned();
        let keys: Option<Vec<PlannedKey>> = ending.keys.iter().map(last_use).collect();
        if let Some(keys) = keys.filter(|keys| keys.iter().any(|it| it.is_for != keys[0].is_for)) {
            return ending.with_keys(keys, now_s());
        }
        let is_named =
            self.parent_records(&ending.origin).await.is_some_and(|parent| parent.names_one(ending, KeyUse::Past));
        let is_for = if is_named { KeyUse::Current } else { KeyUse::Next };
        ending.with_keys(ending.keys.iter().map(|planned| PlannedKey { is_for, ..planned.clone() }).collect(), now_s())
    }

    /// Signs the zone with a plan that is derived from `base`.
    pub(super) async fn change(
        &self,
        base: Option<&SigningPlan>,
        plan: SigningPlan,
        step: &str,
        caller: &Caller,
    ) -> Result<Json<SignedZone>, ApiError> {
        let node_status = self.cluster.node_status().await;
        self.check_clock(&node_status).await?;
        let plan = match base {
            Some(base) => plan.set_by_command(base, wall_ms()),
            None => plan,
        };
        let plan = self.put_plan(base, plan, step, caller).await?;
        Ok(self.report_change(plan, Vec::new()).await)
    }

    /// Signs a secondary zone, or one that is signed elsewhere, and makes it a primary zone.
    async fn start_takeover(&self, plan: SigningPlan, caller: &Caller) -> Result<Json<SignedZone>, ApiError> {
        self.check_clock(&*self.cluster.node_status().await).await?;
        let ((plan, rows), source) = (self.with_rows(plan)?, EditSource::dnssec(caller.who(), true, TAKEN_OVER));
        // The row signs the version that loses the previous signatures.
        self.publish(rows, &source).await?;
        let warnings = self.take_over(&plan, source, caller).await?;
        Ok(self.report_change(plan, warnings).await)
    }

    async fn report_change(&self, plan: SigningPlan, mut record_warnings: Vec<String>) -> Json<SignedZone> {
        let denied = denied_zones(&self.cluster.zones.load(), |parent| *parent.origin() == plan.origin);
        record_warnings.extend(denied.into_iter().map(|notice| notice.text));
        Json(SignedZone { record_warnings, ..self.report(plan).await })
    }
}
