//! The requests about users who log in with a password.

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::access::{CredentialKind, Removal};
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::tables::{Kind, Row, RowChange, Trouble};
use grapevine_configuration::users::{ScopeError, User, UserScope};
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::transaction::Confirmation;
use grapevine_io::host::spawn_blocking;
use serde::{Deserialize, Serialize};

use super::password::{hash_password, hash_within_limits};
use super::state::{Ctx, UsersFeature};
use crate::access::{LastUse, MadeBy, SilentMember};

/// A user who may log in.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "PersonReport")]
pub struct UserReport {
    /// The name.
    pub name: String,
    /// The user's scope, such as `edit+queries`.
    pub rights: UserScope,
    /// The author of the last change of the password or the scope.
    pub made: Option<MadeBy>,
    /// The last time the user logged in.
    pub last_use: Option<LastUse>,
    /// The members that did not report when the user last logged in.
    pub unknown_on: Vec<SilentMember>,
    /// Whether the scope or the password was set to different values concurrently.
    #[serde(default)]
    pub has_conflict: bool,
    /// Why a part of the scope matches nothing.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

/// A new user, or a new scope or password for an existing one.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "SetPerson")]
pub struct SetUser {
    /// The name.
    pub name: String,
    /// The password. If absent, an existing user keeps the current one.
    pub password: Option<String>,
    /// The hash of the password (Argon2id, as a PHC string), instead of the password.
    pub hash: Option<String>,
    /// The user's scope, as for tokens, optionally with `+queries`. If absent, a new user gets full access, and an
    /// existing one keeps the current scope.
    pub rights: Option<String>,
}

pub(crate) const USERS: ApiRequest<(), Vec<UserReport>> = get("/v1/people", "The users who may log in");

pub(crate) async fn list(State(shared): Ctx) -> Json<Vec<UserReport>> {
    let uses = shared.access.credential_uses().await;
    let configuration = shared.cluster.configuration();
    let zones = shared.cluster.zones.load();
    let origins = zones.ordinary_origins();
    let report = |user: Row<'_, User>| {
        let made = MadeBy::of(&user);
        // Another password does not make another user.
        let last_use = uses.last(CredentialKind::Person, &user.name, None);
        let (name, rights) = (user.name.clone(), user.rights.clone());
        let has_conflict = configuration.tables().has_trouble::<User>(&user.key(), Trouble::Conflict);
        let warning = rights.scope.warning(&origins);
        UserReport { name, rights, made, last_use, unknown_on: uses.silent.clone(), has_conflict, warning }
    };
    let mut users: Vec<UserReport> = configuration.tables().all().map(report).collect();
    users.sort_by(|a, b| a.name.cmp(&b.name));
    users.dedup_by(|a, b| (&a.name, &a.rights) == (&b.name, &b.rights));
    Json(users)
}

/// Adds a user.
pub const ADD_USER: ApiRequest<SetUser, ()> = post_body("/v1/people", "Add a user who logs in with a password");

pub(crate) async fn add(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Json<()>, ApiError> {
    shared.set_user(read(&body)?, true, &caller).await.map(|_| Json(()))
}

pub(crate) const CHANGE_USER: ApiRequest<SetUser, ()> =
    post_body("/v1/people/change", "Change a user's password or scope");

pub(crate) async fn change(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<()>), ApiError> {
    Ok((shared.set_user(read(&body)?, false, &caller).await?, Json(())))
}

pub(crate) const REMOVE_USER: ApiRequest<String, ()> = post_body("/v1/people/remove", "Remove a user");

pub(crate) async fn remove(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<()>), ApiError> {
    let removal = RowChange::remove::<User>(&User::key_of(&read::<String>(&body)?));
    Ok((shared.access.revoke(removal.into(), &caller).await?, Json(())))
}

impl UsersFeature {
    async fn set_user(&self, request: SetUser, is_new: bool, caller: &Caller) -> Result<Confirmation, ApiError> {
        let refuse = |message: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message);
        let SetUser { name, password, hash, rights } = request;
        if let Some(problem) = User::misnamed(&name) {
            return Err(refuse(problem.to_string()));
        }
        let invalid_scope = |error: ScopeError| refuse(error.to_string());
        let rights: Option<UserScope> = rights.map(|rights| rights.parse()).transpose().map_err(invalid_scope)?;
        caller.confirm(
            rights.as_ref().and_then(|rights| rights.scope.warning(&[]).or_else(|| rights.scope.misfit(&name))),
        )?;
        let hash = match (password, hash) {
            (Some(password), None) => {
                let hashed = spawn_blocking(move || hash_password(&password)).await;
                Some(hashed.map_err(|_| ApiError::stopping())?.map_err(|error| refuse(error.to_string()))?)
            }
            (None, Some(hash)) => Some(
                hash_within_limits(&hash)
                    .ok_or_else(|| refuse("this is not an Argon2id hash with up to 64 MiB and 4 passes".to_owned()))?,
            ),
            (None, None) if !is_new => None,
            _ => return Err(refuse("a new user needs a password, or its hash".to_owned())),
        };
        if is_new {
            let rights = rights.map_or_else(|| "admin".parse(), Ok).map_err(invalid_scope)?;
            let user = User { name, rights, hash: hash.unwrap_or_default() };
            return self.transactions.commit_config(caller, RowChange::insert(&user).into(), None).await;
        }
        if self.cluster.configuration().user(&name).is_none() {
            let unknown = ApiError::new(StatusCode::NOT_FOUND, format!("there is no user {name}"));
            let removal = Removal::UserEntry { name, rights: rights.map(|rights| rights.to_string()), hash };
            return self.access.revoke_elsewhere(removal, caller).await.ok_or(unknown);
        }
        self.access.revoke(EntryChange::ChangeUser { name, rights, hash }, caller).await
    }
}
