//! The client of a request: the peer user of the control socket, as the kernel reports it, or a token's name. Anonymous
//! clients and tokens limited to some records cannot read policy zones or the secrets in settings.

use std::net::IpAddr;
use std::sync::Arc;

use axum::extract::{ConnectInfo, FromRequestParts};
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode};
use grapevine_configuration::access::NotCovered;
use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneKind, ZoneOperation};
use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::tables::Permission;
use grapevine_configuration::users::{RecordsScope, TokenScope, User, UserScope};
use grapevine_dns::zone::{Change, Name, RecordType, Zone};
use grapevine_io::account;
use grapevine_io::host::random;
use grapevine_io::ports::CredentialCheck;
use tokio::net::unix::UCred;

use super::error::ApiError;
use super::needs::Needs;

/// The prefix of a token's name in the history.
const TOKEN: &str = "token ";
/// The header with which a client joins several requests into one change. Its value is a random 64-bit number in decimal.
pub(crate) const CHANGE_HEADER: &str = "x-grapevine-change";
/// The header with which a client confirms a change in advance, as `--yes` does. Its value is `true`.
pub(crate) const CONFIRM_HEADER: &str = "x-grapevine-confirm";
/// The status with which a change is refused until the client confirms it.
pub const NEEDS_CONFIRMATION: StatusCode = StatusCode::PRECONDITION_REQUIRED;
/// The most reasons in a request for a confirmation.
const MAX_REASONS: usize = 10;

/// The user behind the requests of one connection.
#[derive(Clone, Debug, Default)]
pub struct Caller {
    name: Arc<str>,
    is_public_reader: bool,
    is_admin: bool,
    /// The address, if the client is not on the control socket.
    address: Option<IpAddr>,
    /// Set if the client may only change some records.
    records: Option<Arc<RecordAccess>>,
    /// The scope of its token or user, if it has one.
    scope: Option<Arc<TokenScope>>,
    /// Whether the caller may read the query log, regardless of its scope.
    sees_queries: bool,
    /// Whether others could eavesdrop: the connection is neither encrypted nor local.
    is_exposed: bool,
    /// Whether the caller has public read access.
    reads: bool,
    /// Whether the caller's session should be renewed.
    has_old_session: bool,
    /// The login time of its session, in milliseconds since 1970.
    login_ms: Option<u64>,
    credential: CredentialCheck,
    /// Equal for all requests whose edits are one change.
    change_key: Option<u64>,
    /// Whether the client has confirmed a change that has no effect, or causes a loss.
    is_confirmed: bool,
}

/// The permission to change some records.
#[derive(Clone, Debug)]
pub(crate) struct RecordAccess {
    /// The name of the client's token.
    pub(super) token: String,
    scope: RecordsScope,
}

impl RecordAccess {
    /// The changes if they are permitted.
    pub(crate) fn check(&self, served: &Zone, changes: Vec<Change>) -> Result<Vec<Change>, NotCovered> {
        self.scope.check(&self.token, served, changes)
    }

    /// Whether changes of an RRset are permitted.
    pub(crate) fn covers(&self, zone: &Name, owner: &Name, rtype: RecordType) -> bool {
        self.scope.covers(&self.token, zone, owner, rtype)
    }

    /// The scope of the token.
    pub(crate) fn scope_text(&self) -> String {
        TokenScope::Records(self.scope.clone()).to_string()
    }
}

impl Caller {
    /// A client with this name.
    pub(crate) fn named(name: &str) -> Caller {
        Caller { name: name.into(), is_admin: true, ..Caller::default() }
    }

    /// A client with the scope `admin`, and without a name in the history.
    pub fn administrator() -> Caller {
        Caller { name: Arc::default(), ..Caller::default().with_token("", &TokenScope::Admin) }
    }

    /// A client without a token.
    pub fn public_reader() -> Caller {
        Caller { is_public_reader: true, ..Caller::default() }
    }

    /// A client at this address, before its request is authenticated.
    pub(crate) fn at(address: IpAddr) -> Caller {
        Caller { address: Some(address), ..Caller::public_reader() }
    }

    /// Sets whether others could eavesdrop.
    pub(crate) fn exposed(self, is_exposed: bool) -> Caller {
        Caller { is_exposed, ..self }
    }

    /// Sets whether the client has public read access.
    pub(crate) fn reading(self, reads: bool) -> Caller {
        Caller { reads, ..self }
    }

    /// The client after logout.
    pub fn anonymous(&self) -> Caller {
        let Caller { address, is_exposed, reads, .. } = *self;
        Caller { address, is_exposed, reads, ..Caller::public_reader() }
    }

    /// Authenticates the client as this user.
    pub fn with_user(&self, user: &User) -> Caller {
        let UserScope { scope, sees_queries } = &user.rights;
        let caller = self.with_token(&user.name, scope);
        Caller { name: user.name[..].into(), sees_queries: *sees_queries, has_old_session: false, ..caller }
    }

    /// Attaches its session.
    pub(crate) fn with_session(self, login_ms: u64, has_old_session: bool) -> Caller {
        Caller { has_old_session, login_ms: Some(login_ms), ..self }
    }

    /// Attaches the check of its token or session.
    pub(crate) fn with_credential(self, credential: CredentialCheck) -> Caller {
        Caller { credential, ..self }
    }

    /// Groups the client's further edits into one change.
    pub fn in_one_change(&self) -> Caller {
        Caller { change_key: self.change_key.or_else(|| Some(random())), ..self.clone() }
    }

    /// The key that its edits share if they are one change.
    pub(crate) fn change_key(&self) -> Option<u64> {
        self.change_key
    }

    /// The same client with its changes confirmed.
    pub fn confirmed(&self) -> Caller {
        Caller { is_confirmed: true, ..self.clone() }
    }

    /// Whether the client has confirmed a change that has no effect, or causes a loss.
    pub fn is_confirmed(&self) -> bool {
        self.is_confirmed
    }

    /// Refuses a change if there are reasons against it, unless the client has confirmed it.
    pub fn confirm(&self, reasons: impl IntoIterator<Item = String>) -> Result<(), ApiError> {
        let mut reasons = Vec::from_iter(reasons);
        if self.is_confirmed || reasons.is_empty() {
            return Ok(());
        }
        let more = reasons.drain(reasons.len().min(MAX_REASONS)..).count();
        reasons.extend((more > 0).then(|| format!("and {more} more")));
        Err(ApiError::new(NEEDS_CONFIRMATION, format!("nothing was changed, because {}", reasons.join("; "))))
    }

    /// The check of its token or session, for permissions that outlast the request.
    pub fn credential(&self) -> CredentialCheck {
        self.credential.clone()
    }

    /// The login time of its session, which identifies the session among those of the user.
    pub fn login_ms(&self) -> Option<u64> {
        self.login_ms
    }

    /// Whether the caller's session should be renewed.
    pub fn has_old_session(&self) -> bool {
        self.has_old_session
    }

    /// Whether a password is safe on its connection.
    pub fn is_protected(&self) -> bool {
        !self.is_exposed
    }

    /// Whether the caller has public read access.
    pub fn reads(&self) -> bool {
        self.reads
    }

    /// Whether the caller gets only totals, which name no zone, domain, upstream or client.
    pub fn sees_only_totals(&self) -> bool {
        self.is_public_reader && !self.reads
    }

    /// Whether the caller is authenticated.
    pub(crate) fn has_scope(&self) -> bool {
        self.scope.is_some()
    }

    /// Authenticates the client with a token.
    pub(crate) fn with_token(&self, name: &str, scope: &TokenScope) -> Caller {
        let records = match scope {
            TokenScope::Records(scope) => Some(Arc::new(RecordAccess { token: name.to_owned(), scope: scope.clone() })),
            _ => None,
        };
        let (is_public_reader, is_admin) = (records.is_some(), *scope == TokenScope::Admin);
        let (name, scope) = (format!("{TOKEN}{name}").into(), Some(Arc::new(scope.clone())));
        Caller { name, is_public_reader, is_admin, records, scope, ..self.clone() }
    }

    /// The address of the client, if it is not on the control socket.
    pub fn address(&self) -> Option<IpAddr> {
        self.address
    }

    /// The records that the client may change; `None` if it may change all of a zone that it may edit.
    pub(crate) fn record_access(&self) -> Option<&Arc<RecordAccess>> {
        self.records.as_ref()
    }

    /// Whether the client may make a request about this zone, or about all. A client on the control socket may make
    /// all.
    pub fn may(&self, needs: Needs, zone: Option<&Name>) -> bool {
        let is_seen = needs == Needs::QueryReader && self.sees_queries;
        self.scope.as_ref().map_or(!self.is_public_reader, |scope| is_seen || needs.are_within(scope, zone))
    }

    /// Like [`Caller::may`]. A scope for the records of all zones does not extend to the zones that it may not read.
    pub(crate) fn may_in(&self, zones: &ClusterSnapshot, needs: Needs, zone: Option<&Name>) -> bool {
        let is_for_all = self.records.as_ref().is_some_and(|rights| rights.scope.zones().is_empty());
        let is_hidden =
            is_for_all && needs == Needs::RecordEditor && zone.is_some_and(|zone| !self.may_read(zones, zone));
        self.may(needs, zone) && !is_hidden
    }

    /// The zones that its scope names.
    pub fn named_zones(&self) -> &[Name] {
        match self.scope.as_deref() {
            Some(TokenScope::Edit(zones)) => zones,
            Some(TokenScope::Records(records)) => records.zones(),
            _ => &[],
        }
    }

    /// The name of its token.
    pub(crate) fn token(&self) -> Option<&str> {
        self.scope.as_ref().and_then(|_| self.name.strip_prefix(TOKEN))
    }

    /// The scope of its token.
    pub(crate) fn scope_text(&self) -> String {
        self.scope.as_ref().map_or_default(ToString::to_string)
    }

    /// The user of a process, as the kernel knows it.
    pub(crate) fn of(peer: Option<&UCred>) -> Caller {
        Caller::named(&peer.map_or_default(|peer| account::name_of(peer.uid())))
    }

    /// The user's name for the history. Empty if the system does not know it.
    pub fn who(&self) -> &str {
        &self.name
    }

    /// Whether the client has only public read access.
    pub fn is_public_reader(&self) -> bool {
        self.is_public_reader
    }

    /// Whether the client may read passwords and tokens in the settings, and excerpts from blocklists.
    pub fn sees_secrets(&self) -> bool {
        self.is_admin
    }

    /// Whether the client has the permission that a table requires.
    pub fn has(&self, permission: Permission) -> bool {
        match permission {
            Permission::Public => true,
            Permission::Read => self.may(Needs::PolicyReader, None),

            Permission::EditPolicy => self.may(Needs::Editor, Some(&policy_zone())),
            Permission::Admin => self.sees_secrets(),
        }
    }

    /// Whether the client may read the records of a zone, also earlier ones.
    pub fn may_read(&self, zones: &ClusterSnapshot, zone: &Name) -> bool {
        let is_named = || {
            self.names(zones, zone) && !zones.kind_of(zone).is_managed() && zones.kind_of(zone) != ZoneKind::Metazone
        };
        !self.is_public_reader || zones.allows(zone, ZoneOperation::ReadPublicly) || is_named()
    }

    /// Whether the client may know that a zone exists.
    pub fn may_list(&self, zones: &ClusterSnapshot, zone: &Name) -> bool {
        !self.is_public_reader || zones.allows(zone, ZoneOperation::ListPublicly) || self.names(zones, zone)
    }

    /// The zones whose records the client may read, in no particular order.
    pub fn readable<'z>(&self, zones: &'z ClusterSnapshot) -> impl Iterator<Item = &'z Arc<Zone>> {
        zones.of_kinds(ZoneKind::is_zone).filter(|zone| self.may_read(zones, zone.origin()))
    }

    /// Whether the caller's scope for records names a zone. A scope for all zones names the private ones too.
    fn names(&self, zones: &ClusterSnapshot, zone: &Name) -> bool {
        let is_private = || !zone.has_view() && zones.state().private().contains(zone);
        let named = self.records.as_ref().map(|rights| rights.scope.zones());
        named.is_some_and(|named| named.contains(zone) || named.is_empty() && is_private())
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Caller {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _state: &S) -> Result<Caller, ApiError> {
        let caller = parts.extensions.get::<ConnectInfo<Caller>>().map_or_else(Caller::default, |info| info.0.clone());
        let read = |key: &HeaderValue| {
            let message = || format!("the header {CHANGE_HEADER} must be a 64-bit number in decimal");
            key.to_str()
                .ok()
                .and_then(|key| key.parse().ok())
                .ok_or_else(|| ApiError::new(StatusCode::BAD_REQUEST, message()))
        };
        let is_confirmed = parts.headers.get(CONFIRM_HEADER).is_some_and(|value| value == "true");
        Ok(Caller { change_key: parts.headers.get(CHANGE_HEADER).map(read).transpose()?, is_confirmed, ..caller })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unprivileged_callers_read_no_current_or_former_policy_zone() {
        let zones = ClusterSnapshot::default();
        let tool = Caller::public_reader().with_token("tool", &"records".parse().expect("a scope"));
        let may_read = |caller: &Caller, zone: &str| caller.may_read(&zones, &zone.parse().expect("a name"));
        for zone in ["rpz.", "ads.list.", "kids.group."] {
            assert!(!may_read(&Caller::public_reader(), zone) && may_read(&Caller::named("token ci"), zone), "{zone}");
            assert!(!may_read(&tool, zone), "{zone}");
        }
        assert!(may_read(&Caller::public_reader(), "policy.example."));
    }
}
