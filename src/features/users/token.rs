//! Handlers for API tokens: random strings that stand for a name and a scope.

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use data_encoding::BASE64URL_NOPAD;
use grapevine_configuration::access::CredentialKind;
use grapevine_configuration::tables::{Row, RowChange};
use grapevine_configuration::users::{Token, TokenScope};
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::transaction::Confirmation;
use grapevine_io::host::random;
use serde::{Deserialize, Serialize};

use super::state::Ctx;
use crate::access::{LastUse, MadeBy, SilentMember};

/// Every token begins with this, so that scanners find tokens that were published by mistake.
const PREFIX: &str = "grapevine_";

/// A token without its secret.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct TokenReport {
    /// Its name, which appears in the history of zones.
    pub name: String,
    /// Its scope.
    pub scope: TokenScope,
    /// The token itself, only in the response to the request that created it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// Its creator. Absent for tokens from releases that did not record it.
    #[serde(default)]
    pub made: Option<MadeBy>,
    /// When a node last accepted it.
    #[serde(default)]
    pub last_use: Option<LastUse>,
    /// The members that did not report when they last accepted it.
    #[serde(default)]
    pub unknown_on: Vec<SilentMember>,
    /// Why it permits nothing, if so.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

/// A request for a new token.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct AddToken {
    /// Its name.
    pub name: String,
    /// Its scope: `read`, `records:ZONE,ZONE:NAMES:TYPES`, `edit`, `edit:ZONE,ZONE` or `admin`.
    pub scope: String,
}

pub(crate) const ADD_TOKEN: ApiRequest<AddToken, TokenReport> = post_body("/v1/tokens", "Create a token");

pub(crate) async fn add(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Json<TokenReport>, ApiError> {
    let AddToken { name, scope } = read(&body)?;
    let refuse = |message: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message);
    let scope = scope.parse::<TokenScope>().map_err(|error| refuse(error.to_string()))?;
    let is_usual = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
    if name.is_empty() || name.len() > 63 || !name.bytes().all(is_usual) {
        let message = format!("{name:?} is not a token's name: it has letters, digits, dots, hyphens and underscores");
        return Err(refuse(message));
    }
    if let Some(message) = scope.misfit(&name) {
        return Err(refuse(message));
    }
    caller.confirm(scope.warning(&[]))?;
    let secret = PREFIX.to_owned() + &BASE64URL_NOPAD.encode(&random::<[u8; 32]>());
    let token = Token::new(name, scope, &secret);
    shared.transactions.commit_config(&caller, RowChange::insert(&token).into(), None).await?;
    let made = shared.cluster.configuration().tables().find::<Token>(&token.hash).and_then(|row| MadeBy::of(&row));
    let Token { name, scope, .. } = token;
    let warning = scope.warning(&shared.cluster.zones.load().ordinary_origins());
    Ok(Json(TokenReport { name, warning, scope, token: Some(secret), made, last_use: None, unknown_on: Vec::new() }))
}

pub(crate) const TOKENS: ApiRequest<(), Vec<TokenReport>> = get("/v1/tokens", "The tokens, without their secrets");

pub(crate) async fn list(State(shared): Ctx) -> Json<Vec<TokenReport>> {
    let uses = shared.access.credential_uses().await;
    let report = |stored: Row<'_, Token>| {
        let made = MadeBy::of(&stored);
        let last_use = uses.last(CredentialKind::Token, &stored.name, made.as_ref());
        let (name, scope) = (stored.name.clone(), stored.scope.clone());
        let warning = scope.warning(&[]);
        TokenReport { name, scope, token: None, made, last_use, unknown_on: uses.silent.clone(), warning }
    };
    Json(shared.cluster.configuration().tables().all().map(report).collect())
}

pub(crate) const REMOVE_TOKEN: ApiRequest<String, ()> = post_body("/v1/tokens/remove", "Revoke a token");

pub(crate) async fn remove(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<()>), ApiError> {
    Ok((shared.access.revoke(RowChange::remove::<Token>(&read::<String>(&body)?).into(), &caller).await?, Json(())))
}
