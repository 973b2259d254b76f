//! Zone metadata. Access lists become [rules](super::rules), custom kinds are stored, and other kinds are refused with a remedy.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use grapevine_configuration::cluster_state::{RULE_KINDS, UPDATE_KEYS, UPDATE_NETWORKS, granted_rules};
use grapevine_control::api::{ApiError, Caller, Needs, read};
use grapevine_dns::zone::Name;
use grapevine_replication::zone_annotations;
use serde::Deserialize;
use serde_json::{Value, json};

use super::change::parts_of;
use super::deadline::{Deadline, outcome_headers};
use super::forms::refusal;
use super::rules::{RuleChanges, clients};
use super::settings::KeptSettings;
use super::state::{Ctx, PowerDnsFeature};

#[derive(Default, Deserialize)]
#[serde(default)]
struct SentMetadata {
    kind: String,
    metadata: Option<Vec<String>>,
}

type ZoneAndKind = Path<(String, String)>;

pub(super) async fn list(State(shared): Ctx, caller: Caller, Path(id): Path<String>) -> Result<Json<Value>, ApiError> {
    let all = shared.metadata(shared.power_zone(&id)?.origin(), &caller);
    Ok(Json(all.iter().map(|(kind, values)| describe(kind, values)).collect()))
}

pub(super) async fn show(
    State(shared): Ctx,
    caller: Caller,
    Path((id, kind)): ZoneAndKind,
) -> Result<Json<Value>, ApiError> {
    let values = shared.metadata(shared.power_zone(&id)?.origin(), &caller).remove(&kind);
    Ok(Json(describe(&kind, &values.unwrap_or_default())))
}

pub(super) async fn append(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
    body: Bytes,
) -> Result<(StatusCode, (HeaderMap, Json<Value>)), ApiError> {
    let SentMetadata { kind, metadata } = read(&body)?;
    Ok((StatusCode::CREATED, shared.set_metadata(&id, &kind, metadata, true, &caller).await?))
}

pub(super) async fn replace(
    State(shared): Ctx,
    caller: Caller,
    Path((id, kind)): ZoneAndKind,
    body: Bytes,
) -> Result<(HeaderMap, Json<Value>), ApiError> {
    shared.set_metadata(&id, &kind, read::<SentMetadata>(&body)?.metadata, false, &caller).await
}

pub(super) async fn remove(
    State(shared): Ctx,
    caller: Caller,
    Path((id, kind)): ZoneAndKind,
) -> Result<(StatusCode, HeaderMap), ApiError> {
    let (headers, _) = shared.set_metadata(&id, &kind, Some(Vec::new()), false, &caller).await?;
    Ok((StatusCode::NO_CONTENT, headers))
}

impl PowerDnsFeature {
    fn metadata(&self, zone: &Name, caller: &Caller) -> BTreeMap<String, Vec<String>> {
        let zones = self.cluster.zones.load();
        let KeptSettings { mut metadata, soa_edit, soa_edit_api, .. } = KeptSettings::read(&zones, zone);
        for kind in RULE_KINDS {
            let sent = metadata.remove(kind.name).unwrap_or_default();
            let sent =
                BTreeMap::from_iter(sent.iter().map(|value| (kind.rule(zone, value).map(|it| it.to_string()), value)));
            let spelled = |client: String| {
                sent.get(&kind.rule(zone, &client).map(|it| it.to_string())).map_or(client, |it| (*it).clone())
            };
            metadata
                .insert(kind.name.to_owned(), clients(kind, &zones, zone, caller).into_iter().map(spelled).collect());
        }
        if !caller.may(Needs::Admin, None) {
            metadata.remove(UPDATE_NETWORKS);
        }
        metadata.insert("SOA-EDIT".to_owned(), soa_edit.filter(|it| !it.is_empty()).into_iter().collect());
        metadata.insert("SOA-EDIT-API".to_owned(), vec![soa_edit_api.unwrap_or_else(|| "DEFAULT".to_owned())]);
        metadata.retain(|_, values| !values.is_empty());
        metadata
    }

    async fn set_metadata(
        &self,
        id: &str,
        kind: &str,
        values: Option<Vec<String>>,
        appends: bool,
        caller: &Caller,
    ) -> Result<(HeaderMap, Json<Value>), ApiError> {
        let deadline = Deadline::start();
        // Terraform sets several kinds of one zone at once, and they share an annotation.
        let lock = self.metadata_lock.lock().await;
        let zone = self.power_zone(id)?.origin().clone();
        let new = values.ok_or_else(|| refusal("metadata is not specified or not an array".to_owned()))?;
        let old = self.metadata(&zone, caller).remove(kind).filter(|_| appends).unwrap_or_default();
        let mut seen = BTreeSet::new();
        let values = Vec::from_iter(old.into_iter().chain(new.clone()).filter(|value| seen.insert(value.clone())));
        let zones = self.cluster.zones.load().zones().clone();
        let mut kept = KeptSettings::read(&zones, &zone);
        let rules = match RULE_KINDS.into_iter().find(|known| known.name == kind) {
            Some(kind) => {
                let rules = self.plan_rules(kind, &zone, &values, &mut kept, caller)?;
                // The earlier values include manual rules, which must outlive the zone.
                let granted = granted_rules(&zone, &zone_annotations(&zones, &zone));
                let is_own = |value: &&String| {
                    new.contains(value) || kind.rule(&zone, value).is_some_and(|it| granted.contains(&it.to_string()))
                };
                kept.set_metadata(kind.name, &Vec::from_iter(values.iter().filter(is_own).cloned()))?;
                rules
            }
            None if kind == UPDATE_NETWORKS => self.plan_update_networks(&zone, &values, &mut kept, caller)?,
            None if kind.starts_with("X-") => kept.set_metadata(kind, &values).map(|()| RuleChanges::default())?,
            None => return Err(refusal(format!("Unsupported metadata kind '{kind}': {}", remedy(kind)))),
        };
        let parts = parts_of(&zone, Vec::new(), None, (zone_annotations(&zones, &zone), vec![kept.annotation()]));
        let mut headers = self.commit_with_rules(caller, &zone, parts, rules, deadline, Some(lock)).await?;
        if let Some(warning) = awaited(kind, &kept) {
            for (name, value) in &outcome_headers(&zone, &[], &[warning]) {
                headers.append(name, value.clone());
            }
        }
        Ok((headers, Json(describe(kind, &values))))
    }
}

/// The warning after a request that leaves only one of the two kinds that updates need.
fn awaited(kind: &str, kept: &KeptSettings) -> Option<String> {
    match [UPDATE_KEYS.name, UPDATE_NETWORKS].map(|name| kept.metadata.contains_key(name)) {
        [true, false] if kind == UPDATE_KEYS.name => {
            Some(format!("new keys may update only from loopback addresses until {UPDATE_NETWORKS} is set"))
        }
        [false, true] if kind == UPDATE_NETWORKS => {
            Some(format!("updates from these networks also need a key in {}", UPDATE_KEYS.name))
        }
        _ => None,
    }
}

fn describe(kind: &str, values: &[String]) -> Value {
    json!({ "type": "Metadata", "kind": kind, "metadata": values })
}

fn remedy(kind: &str) -> &'static str {
    match kind {
        "ALSO-NOTIFY" => "`grapevine settings add dns.also-notify ADDRESS` notifies a secondary of all zones",
        "SOA-EDIT" | "SOA-EDIT-API" | "SOA-EDIT-DNSUPDATE" | "API-RECTIFY" => "every edit raises the serial",
        "AXFR-MASTER-TSIG" | "AXFR-SOURCE" | "IXFR" => "`grapevine zone mirror` configures secondary zones",
        "NSEC3PARAM" | "NSEC3NARROW" | "PRESIGNED" | "PUBLISH-CDS" | "PUBLISH-CDNSKEY" => "see `grapevine dnssec`",
        _ => {
            "this server has ALLOW-AXFR-FROM, ALLOW-DNSUPDATE-FROM, TSIG-ALLOW-AXFR, TSIG-ALLOW-DNSUPDATE, and kinds \
              that begin with X-"
        }
    }
}
