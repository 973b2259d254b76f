//! Login, logout, and the permissions of the current client.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use grapevine_configuration::access::{CredentialKind, RefusalReason};
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::users::{FailedLogins, User};
use grapevine_control::admin::Sessions;
use grapevine_control::api::api_request::{ApiRequest, get, post, post_body};
use grapevine_control::api::{ApiError, Caller, Needs, read};
use grapevine_control::transaction::Confirmation;
use grapevine_dns::zone::Name;
use grapevine_io::audit::RefusedClient;
use grapevine_io::host::{spawn_blocking, wall_ms};
use grapevine_node::inquiry::LoginFailures;
use serde::{Deserialize, Serialize};

use super::password::{hash_password, is_right};
use super::state::{Ctx, UsersFeature};

/// How long other members may take to report their failed logins. An unresponsive member must not block logins.
const ASK_TIME: Duration = Duration::from_millis(500);

/// A login request.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LogIn {
    /// The name.
    pub name: String,
    /// The password.
    pub password: String,
}

/// A password change by the logged-in user.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct NewPassword {
    /// The current password.
    pub old: String,
    /// The new password.
    pub new: String,
}

/// The permissions of the current client.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SessionReport {
    /// The name of the user, or `token NAME`. `null` if the client is anonymous.
    pub who: Option<String>,
    /// Whether the caller may read the state of the cluster.
    pub reads: bool,
    /// Whether the caller may edit all zones, and blocking.
    pub edits: bool,
    /// Whether the caller may change records in all zones.
    #[serde(default)]
    pub edits_records: bool,
    /// The zones in which it may change records otherwise.
    #[serde(default)]
    pub zones: Vec<Name>,
    /// Whether the caller may read blocking and the settings. Then its permission for a zone is not limited to records.
    #[serde(default)]
    pub reads_settings: bool,
    /// Whether the caller may see devices and the query log.
    pub sees_queries: bool,
    /// Whether the caller is an administrator.
    pub is_admin: bool,
    /// Whether any user exists.
    pub has_people: bool,
    /// Whether passwords are accepted on this connection: they need TLS, or a local connection.
    pub takes_passwords: bool,
    /// Identifies the release of the web console.
    pub page: String,
}

impl UsersFeature {
    /// The permissions of a client.
    pub(crate) fn session_of(&self, caller: &Caller) -> SessionReport {
        let may = |needs| caller.may(needs, None);
        SessionReport {
            who: Some(caller.who().to_owned()).filter(|who| !who.is_empty()),
            reads: caller.reads() || may(Needs::Reader),
            edits: may(Needs::PolicyEditor),
            edits_records: may(Needs::RecordEditor),
            zones: caller.named_zones().to_vec(),
            reads_settings: may(Needs::PolicyReader),
            sees_queries: may(Needs::QueryReader),
            is_admin: may(Needs::Admin),
            has_people: self.cluster.configuration().tables().all::<User>().next().is_some(),
            takes_passwords: caller.is_protected(),
            page: self.assets.release.clone(),
        }
    }

    /// The failed logins on all nodes.
    async fn failed_logins(&self, caller: &Caller, name: &str) -> FailedLogins {
        let Some(client) = caller.address() else { return FailedLogins::default() };
        let own = self.logins.wrong.lock().count(wall_ms(), client, name);
        let node_status = self.cluster.node_status().await;
        let elsewhere =
            self.cluster.members.ask_each(&node_status, |_| LoginFailures(client, name.to_owned()), ASK_TIME).await;
        elsewhere.into_iter().filter_map(|member| member.reply.ok()).fold(own, FailedLogins::and)
    }

    /// The user with this name and this password.
    async fn check_password(&self, caller: &Caller, name: &str, password: String) -> Result<User, Response> {
        if !caller.is_protected() {
            let message =
                "passwords need an encrypted connection: open the console with https:// in front of its address";
            return Err(ApiError::new(StatusCode::FORBIDDEN, message).into_response());
        }
        let _turn = self.logins.checks.acquire().await;
        let wait = self.failed_logins(caller, name).await.wait();
        if !wait.is_zero() {
            let seconds = wait.as_secs() + 1;
            let message = format!("too many wrong passwords: try again in {seconds} s");
            let mut refusal = ApiError::new(StatusCode::TOO_MANY_REQUESTS, message).into_response();
            refusal.headers_mut().insert(header::RETRY_AFTER, seconds.into());
            return Err(refusal);
        }
        let users: Vec<User> = self.cluster.configuration().users_named(name).cloned().collect();
        let check = move || match users.is_empty() {
            true => is_right(&password, None).then_some(None)?,
            false => users.into_iter().find(|user| is_right(&password, Some(&user.hash))),
        };
        if let Ok(Some(user)) = spawn_blocking(check).await {
            return Ok(user);
        }
        if let Some(client) = caller.address() {
            self.logins.wrong.lock().note(wall_ms(), client, name);
            self.audit.refused(RefusedClient {
                reason: RefusalReason::WrongPassword,
                client,
                credential: None,
                wanted: "to log in".to_owned(),
                advice: None,
            });
        }
        let message =
            "the name or the password is wrong; `grapevine user set password NAME` on any node sets another one";
        Err(ApiError::new(StatusCode::UNAUTHORIZED, message).into_response())
    }

    /// Starts a session in the client's browser, or renews the one with this login time.
    fn begin_session(&self, user: &User, caller: &Caller, login_ms: Option<u64>) -> Response {
        let now_ms = wall_ms();
        let login_ms = login_ms.unwrap_or_else(|| self.cluster.configuration().next_login_ms(&user.name, now_ms));
        let session = self.logins.sessions.begin(user, login_ms, now_ms / 1000, self.keys.is_secret());
        let Some(session) = session else { return ApiError::stopping().into_response() };
        with_cookie(&session, Json(self.session_of(&caller.with_user(user))))
    }
}

fn with_cookie(cookie: &str, answer: impl IntoResponse) -> Response {
    let value = HeaderValue::try_from(cookie).expect("a cookie has no control characters");
    ([(header::SET_COOKIE, value), (header::CACHE_CONTROL, HeaderValue::from_static("no-store"))], answer)
        .into_response()
}

pub(crate) const SESSION: ApiRequest<(), SessionReport> = get("/v1/session", "The permissions of the current client");

/// Reports the client's permissions, and renews a session that is in use.
pub(crate) async fn session(State(shared): Ctx, caller: Caller) -> Response {
    match shared.cluster.configuration().user(caller.who()).filter(|_| caller.has_old_session()) {
        Some(user) => shared.begin_session(user, &caller, caller.login_ms()),
        None => ([(header::CACHE_CONTROL, "no-store")], Json(shared.session_of(&caller))).into_response(),
    }
}

pub(crate) const LOG_IN: ApiRequest<LogIn, SessionReport> =
    post_body("/v1/session", "Log in; the response sets a cookie that all nodes accept");

pub(crate) async fn log_in(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Response, Response> {
    let LogIn { name, password } = read(&body).map_err(IntoResponse::into_response)?;
    let user = shared.check_password(&caller, name.trim(), password).await?;
    if let Some(client) = caller.address() {
        shared.audit.used(CredentialKind::Person, &user.name, client);
    }
    Ok(shared.begin_session(&user, &caller, None))
}

pub(crate) const LOG_OUT: ApiRequest<(), SessionReport> = post("/v1/session/end", "Log out");

pub(crate) async fn log_out(State(shared): Ctx, caller: Caller) -> Response {
    let mut confirmation = Confirmation::default();
    if let Some(login_ms) = caller.login_ms() {
        let now_s = wall_ms() / 1000;
        let ended = Sessions::ended(caller.who(), login_ms, now_s);
        // The browser drops its cookie in any case, and reachable nodes refuse it.
        match shared.access.revoke(EntryChange::EndSessions { ended, now_s }, &caller).await {
            Ok(confirmed) => confirmation = confirmed,
            Err(error) => {
                tracing::warn!(user = caller.who(), error = error.message(), "a logout is not stored yet");
                return with_cookie(&Sessions::end(), error);
            }
        }
    }
    (confirmation, with_cookie(&Sessions::end(), Json(shared.session_of(&caller.anonymous())))).into_response()
}

pub(crate) const CHANGE_PASSWORD: ApiRequest<NewPassword, SessionReport> =
    post_body("/v1/session/password", "Change the password of the logged-in user");

/// Changes the password of the logged-in user. Its other sessions end.
pub(crate) async fn change_password(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Response, ApiError> {
    let NewPassword { old, new } = read(&body)?;
    let is_user = shared.cluster.configuration().user(caller.who()).is_some();
    if !is_user || caller.address().is_none() {
        return Err(ApiError::new(StatusCode::FORBIDDEN, "log in with your current password first"));
    }
    let user = match shared.check_password(&caller, caller.who(), old).await {
        Ok(user) => user,
        Err(refusal) => return Ok(refusal),
    };
    let hashed = spawn_blocking(move || hash_password(&new)).await;
    let hash = hashed.map_err(|_| ApiError::stopping())?;
    let hash = hash.map_err(|error| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string()))?;
    let change = EntryChange::ChangeUser { name: user.name.clone(), rights: None, hash: Some(hash.clone()) };
    let confirmation = shared.access.revoke(change, &caller).await?;
    let user = User { hash, ..user };
    Ok((confirmation, shared.begin_session(&user, &caller, None)).into_response())
}
