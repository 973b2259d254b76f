//! The cluster's TSIG keys in PowerDNS's format.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use grapevine_configuration::access::TsigKey;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::tables::RowChange;
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::transaction::Confirmation;
use grapevine_dns::zone::{Name, metazone_name};
use grapevine_io::host::random;
use serde::Deserialize;
use serde_json::{Value, json};

use super::deadline::Deadline;
use super::describe::{id_of, name_of};
use super::forms::{or_default, refusal};
use super::state::{Ctx, PowerDnsFeature};

#[derive(Deserialize)]
struct NewKey {
    name: Name,
    algorithm: String,
    /// Without a secret, one is generated.
    #[serde(default, deserialize_with = "or_default")]
    key: String,
}

pub(super) async fn list(State(shared): Ctx) -> Json<Value> {
    Json(shared.cluster.configuration().tables().all::<TsigKey>().map(|key| describe(&key, "")).collect())
}

pub(super) async fn show(State(shared): Ctx, Path(id): Path<String>) -> Result<Json<Value>, ApiError> {
    shared.tsig_key(&id).map(|key| Json(describe(&key, &key.secret_text())))
}

pub(super) async fn add(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(StatusCode, HeaderMap, Json<Value>), ApiError> {
    let NewKey { name, algorithm, key } = read(&body)?;
    if shared.cluster.configuration().key(&name).is_some() {
        return Err(ApiError::new(StatusCode::CONFLICT, format!("A TSIG key with the name '{name}' already exists")));
    }
    let secret = if key.is_empty() {
        TsigKey::generate(name.clone(), algorithm.parse().ok(), random()).secret_text()
    } else {
        key
    };
    let key = TsigKey::new(&name.to_string(), &algorithm, &secret).map_err(|error| refusal(error.to_string()))?;
    let described = describe(&key, &secret);
    let parts = vec![EntryChange::AddKeys(vec![key]).into()];
    let headers = shared.commit(&caller, &metazone_name(), parts, Deadline::start(), None).await?;
    Ok((StatusCode::CREATED, headers, Json(described)))
}

pub(super) async fn change(State(shared): Ctx, Path(id): Path<String>) -> Result<(), ApiError> {
    shared.tsig_key(&id)?;
    Err(refusal("a TSIG key cannot be changed; delete it and create it again, which keeps its access rules".to_owned()))
}

pub(super) async fn remove(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
) -> Result<(StatusCode, Confirmation, ()), ApiError> {
    let removal = RowChange::remove::<TsigKey>(&shared.tsig_key(&id)?.name.to_string());
    Ok((StatusCode::NO_CONTENT, shared.access.revoke(removal.into(), &caller).await?, ()))
}

impl PowerDnsFeature {
    fn tsig_key(&self, id: &str) -> Result<TsigKey, ApiError> {
        let key = name_of(id).parse().ok().and_then(|name| self.cluster.configuration().key(&name).cloned());
        key.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, format!("TSIG key with name '{id}' not found")))
    }
}

fn describe(key: &TsigKey, secret: &str) -> Value {
    let (name, algorithm) = (key.name.to_string(), key.algorithm.to_string());
    let (id, name) = (id_of(&name), name.trim_end_matches('.'));
    json!({ "type": "TSIGKey", "id": id, "name": name, "algorithm": algorithm, "key": secret })
}
