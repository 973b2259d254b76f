//! Handlers for TSIG keys and access rules.

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::access::{AccessRule, ClientAction, Rule, RuleError, TsigKey};
use grapevine_configuration::cluster_state::{EntryChange, ZoneKind};
use grapevine_configuration::tables::RowChange;
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::transaction::{ALL_MEMBERS, Confirmation};
use grapevine_dns::zone::Name;
use grapevine_io::host::random;
use serde::{Deserialize, Serialize};

use super::state::Ctx;

/// A TSIG key with its secret.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SharedKey {
    /// Its name.
    pub name: Name,
    /// Its algorithm, such as `hmac-sha256`.
    pub algorithm: String,
    /// The secret in base64.
    pub secret: String,
}

/// A request for new keys.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct AddKeys {
    /// Keys that exist elsewhere.
    pub keys: Vec<SharedKey>,
    /// The name of a key to generate.
    pub new: Option<Name>,
    /// Its algorithm.
    pub algorithm: Option<String>,
}

/// A rule that was added.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct AddedRule {
    /// The rule in its canonical form.
    pub rule: String,
    /// The key or the zone of the rule, if it does not exist yet. The rule has no effect without it.
    pub missing: Vec<String>,
    /// Why it permits nothing, if so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

impl From<&TsigKey> for SharedKey {
    fn from(key: &TsigKey) -> SharedKey {
        SharedKey { name: key.name.clone(), algorithm: key.algorithm.to_string(), secret: key.secret_text() }
    }
}

/// Lists the TSIG keys.
pub const TSIG_KEYS: ApiRequest<(), Vec<SharedKey>> = get("/v1/tsig", "The TSIG keys");

pub(crate) async fn keys(State(shared): Ctx) -> Json<Vec<SharedKey>> {
    let mut keys: Vec<SharedKey> =
        shared.cluster.configuration().tables().all::<TsigKey>().map(|key| key.value.into()).collect();
    keys.sort_by(|a, b| a.name.cmp(&b.name));
    // Of keys that were added concurrently, the first one applies.
    keys.dedup_by(|a, b| a.name == b.name);
    Json(keys)
}

/// Adds TSIG keys.
pub const ADD_TSIG_KEYS: ApiRequest<AddKeys, Vec<SharedKey>> = post_body("/v1/tsig", "Add TSIG keys");

pub(crate) async fn add_keys(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<Vec<SharedKey>>), ApiError> {
    let request: AddKeys = read(&body)?;
    let bad = |message: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message);
    let mut keys = Vec::new();
    for key in &request.keys {
        let key = TsigKey::new(&key.name.to_string(), &key.algorithm, &key.secret);
        keys.push(key.map_err(|error| bad(error.to_string()))?);
    }
    if let Some(name) = request.new {
        let algorithm = request.algorithm.map(|text| {
            text.parse().map_err(|_| bad(format!("algorithm {text} is unknown; use hmac-sha256 or hmac-sha512")))
        });
        keys.push(TsigKey::generate(name, algorithm.transpose()?, random()));
    }
    let added = keys.iter().map(SharedKey::from).collect();
    Ok((shared.transactions.commit_config(&caller, EntryChange::AddKeys(keys), Some(ALL_MEMBERS)).await?, Json(added)))
}

/// Removes a TSIG key.
pub const REMOVE_TSIG_KEY: ApiRequest<Name, ()> = post_body("/v1/tsig/remove", "Remove a TSIG key");

pub(crate) async fn remove_key(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<()>), ApiError> {
    let removal = RowChange::remove::<TsigKey>(&read::<Name>(&body)?.to_string());
    Ok((shared.revoke(removal.into(), &caller).await?, Json(())))
}

/// Lists the access rules.
pub const RULES: ApiRequest<(), Vec<String>> = get("/v1/access", "The access rules for DNS clients");

pub(crate) async fn rules(State(shared): Ctx) -> Json<Vec<String>> {
    Json(shared.cluster.configuration().rules())
}

/// Adds an access rule.
pub const ADD_RULE: ApiRequest<String, AddedRule> = post_body("/v1/access/add", "Add a rule");

pub(crate) async fn add_rule(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<AddedRule>), ApiError> {
    let rule = parse_rule(&read::<String>(&body)?)?;
    let is_address = |key: &&Name| key.to_string().bytes().all(|it| it.is_ascii_digit() || b"./".contains(&it));
    if let Some(key) = rule.key().filter(is_address).filter(|it| shared.cluster.configuration().key(it).is_none()) {
        let message = format!("{} is not an IP address, a network or a TSIG key", key.display_name());
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    caller.confirm(rule.warning(&[]))?;
    let members = shared.transactions.commit_config(&caller, EntryChange::add_rule(&rule), Some(ALL_MEMBERS)).await?;
    let key = rule.key().filter(|name| shared.cluster.configuration().key(name).is_none());
    let zones = shared.cluster.zones.load();
    let is_query = rule.action() == ClientAction::Query;
    let exists = |zone: &Name| zones.get(zone).is_some() || is_query && zones.overlays_of(zone).next().is_some();
    let zone = rule.zone().filter(|zone| !exists(zone) && !zone.in_view(rule.view()).is_ok_and(|it| exists(&it)));
    let view = rule.view().filter(|view| zones.views().position(view).is_none()).map(|view| format!("view {view}"));
    let missing = key.map(|key| format!("key {key}")).into_iter().chain(zone.map(|zone| format!("zone {zone}")));
    let is_public = |zone: &&Name| is_query && !zones.state().private().contains(zone);
    let public = rule.zone().filter(is_public).map(|zone| {
        format!("{zone} is public, so every client can query it until you run `grapevine zone set {zone} private`")
    });
    let orphaned = zones.state().configuration().is_orphaned(&rule.to_string()).then(|| {
        "it permits nothing, because the PowerDNS API set it for a deleted zone; set the metadata again".to_owned()
    });
    let read_only = rule.zone().filter(|_| rule.action() == ClientAction::Update).and_then(|zone| {
        let kind = match zones.kind_of(zone) {
            ZoneKind::Secondary => "secondary",
            ZoneKind::PreSigned => "pre-signed",
            _ => return None,
        };
        Some(format!("{zone} is a {kind} zone, which refuses updates until you run `grapevine zone adopt {zone}`"))
    });
    let (missing, warning) = (
        missing.chain(view).collect(),
        public.or(orphaned).or(read_only).or_else(|| rule.warning(&zones.ordinary_origins())),
    );
    Ok((members, Json(AddedRule { rule: rule.to_string(), missing, warning })))
}

/// Removes an access rule.
pub const REMOVE_RULE: ApiRequest<String, String> = post_body("/v1/access/remove", "Remove a rule");

pub(crate) async fn remove_rule(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<String>), ApiError> {
    let rule = parse_rule(&read::<String>(&body)?)?;
    Ok((shared.revoke(RowChange::remove::<Rule>(&rule.to_string()).into(), &caller).await?, Json(rule.to_string())))
}

fn parse_rule(text: &str) -> Result<AccessRule, ApiError> {
    text.parse().map_err(|error: RuleError| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string()))
}
