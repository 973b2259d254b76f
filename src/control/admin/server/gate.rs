//! Authentication and authorisation of HTTP requests, by token or session cookie.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use axum::extract::{ConnectInfo, Request, State};
use axum::http::{Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use grapevine_configuration::access::{CredentialKind, RefusalReason};
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::policy::POLICY_ZONE;
use grapevine_configuration::users::{Token, TokenScope, User};
use grapevine_dns::text::shell_words;
use grapevine_dns::zone::Name;
use grapevine_io::audit::{AuditJournal, RefusedClient};
use grapevine_io::host::wall_ms;
use grapevine_io::metrics::Metrics;
use grapevine_io::ports::CredentialCheck;
use percent_encoding::percent_decode_str;

use super::revocable::run_while_valid;
use crate::admin::login::Logins;
use crate::admin::routes::{ApiRoute, RouteTable};
use crate::api::{ApiError, Caller, Needs, parse_origin, parse_question};
use crate::cluster::{Cluster, ClusterKeys, Registry};

/// The access policy of the HTTP server.
pub(super) struct Gate {
    cluster: Cluster,
    logins: Arc<Logins>,
    keys: Arc<dyn ClusterKeys>,
    audit: Arc<AuditJournal>,
    metrics: Arc<Metrics>,
    routes: Vec<ApiRoute>,
    /// The host names at which browsers may open the web console.
    hosts: Vec<String>,
    /// Whether clients without a token may read. If it is not set, they get only totals.
    anonymous: Option<bool>,
}

/// The identity that a client claims.
#[derive(Clone)]
enum Identity {
    Nobody,
    UnknownToken,
    Token(Token),
    /// A user who has logged in, perhaps long ago.
    User {
        user: User,
        login_ms: u64,
        is_old: bool,
        /// The `Cookie` header.
        cookies: String,
    },
}

/// Why a request is not authorised.
struct Refused {
    reason: RefusalReason,
    status: StatusCode,
    message: String,
    /// The scope of a token that would permit it.
    least: Option<String>,
}

/// Authorises a request, or reports the missing permission.
pub(super) async fn admit(State(gate): State<Arc<Gate>>, mut request: Request, next: Next) -> Response {
    let peer =
        request.extensions().get::<ConnectInfo<Caller>>().map_or_else(Caller::public_reader, |info| info.0.clone());
    let identity = gate.identify(&request, &peer);
    let used = match &identity {
        Identity::Token(token) => Some((CredentialKind::Token, token.name.clone())),
        Identity::User { user, .. } => Some((CredentialKind::Person, user.name.clone())),
        Identity::Nobody | Identity::UnknownToken => None,
    };
    let token = used.iter().find(|(kind, _)| *kind == CredentialKind::Token).map(|(_, name)| name.clone());
    let credential = gate.credential_check(&identity);
    let mut response = match gate.check(&request, &peer, identity) {
        Ok(caller) => {
            request.extensions_mut().insert(ConnectInfo(caller.with_credential(credential.clone())));
            match used {
                Some((kind, name)) => {
                    peer.address().into_iter().for_each(|address| gate.audit.used(kind, &name, address));
                    let revoked = "the token or the session was revoked during this request";
                    let response = run_while_valid(request, next, credential).await;
                    response.unwrap_or_else(|| ApiError::new(StatusCode::UNAUTHORIZED, revoked).into_response())
                }
                None => next.run(request).await,
            }
        }
        Err(refused) => gate.refuse(&request, &peer, token, refused),
    };
    if response.status() == StatusCode::UNAUTHORIZED {
        response.headers_mut().insert(header::WWW_AUTHENTICATE, header::HeaderValue::from_static("Bearer"));
    }
    response
}

impl Gate {
    pub(super) fn new(registry: &Registry, hosts: Vec<String>, anonymous: Option<bool>) -> Gate {
        let routes = registry.get::<RouteTable>().routes();
        let (cluster, logins, keys) = (registry.get(), registry.get(), registry.get());
        Gate { cluster, logins, keys, audit: registry.get(), metrics: registry.get(), routes, hosts, anonymous }
    }

    fn identify(&self, request: &Request, peer: &Caller) -> Identity {
        let configuration = self.cluster.configuration();
        if let Some(secret) = secret(request) {
            return configuration
                .token(&Token::hash_of(secret))
                .cloned()
                .map_or(Identity::UnknownToken, Identity::Token);
        }
        let cookies = request.headers().get_all(header::COOKIE).iter().filter_map(|value| value.to_str().ok());
        let now_s = wall_ms() / 1000;
        let read =
            |header| Some((self.logins.sessions.read(header, &configuration, now_s, self.keys.is_secret())?, header));
        // A browser sends the cookie only where nobody reads along.
        match cookies.filter(|_| peer.is_protected()).find_map(read) {
            Some((session, header)) => Identity::User {
                user: session.user.clone(),
                login_ms: session.login_ms,
                is_old: session.is_old,
                cookies: header.to_owned(),
            },
            None => Identity::Nobody,
        }
    }

    /// Checks that the credential would still be accepted, with the same scope.
    fn credential_check(&self, identity: &Identity) -> CredentialCheck {
        let zones = Arc::clone(&self.cluster.zones);
        match identity.clone() {
            Identity::Nobody | Identity::UnknownToken => CredentialCheck::default(),
            Identity::Token(token) => {
                CredentialCheck::new(move || zones.load().state().configuration().token(&token.hash) == Some(&token))
            }
            Identity::User { user, cookies, .. } => {
                let (logins, is_secret) = (Arc::clone(&self.logins), self.keys.is_secret());
                CredentialCheck::new(move || {
                    let zones = zones.load();
                    let session =
                        logins.sessions.read(&cookies, zones.state().configuration(), wall_ms() / 1000, is_secret);
                    session.is_some_and(|session| *session.user == user)
                })
            }
        }
    }

    fn check(&self, request: &Request, peer: &Caller, identity: Identity) -> Result<Caller, Refused> {
        let has_token = matches!(identity, Identity::Token(_) | Identity::UnknownToken);
        self.check_origin(request, has_token)?;
        let caller = match identity {
            Identity::Token(token) => peer.with_token(&token.name, &token.scope).reading(true),
            Identity::User { user, login_ms, is_old, .. } => {
                peer.with_user(&user).with_session(login_ms, is_old).reading(true)
            }
            Identity::UnknownToken => {
                let message = "this token does not exist".to_owned();
                let (reason, status) = (RefusalReason::UnknownToken, StatusCode::UNAUTHORIZED);
                return Err(Refused { reason, status, message, least: None });
            }
            Identity::Nobody => peer.clone().reading(self.anonymous == Some(true)),
        };
        let (needs, zone) = needed(&self.routes, request.method(), request.uri().path());
        let may_see = || self.may_read(&caller, &self.cluster.zones.load(), request.uri().path());
        let may_see = match needs {
            Needs::Reader => may_see(),
            Needs::PolicyReader => !caller.is_public_reader(),
            _ => true,
        };
        let is_within = || match caller.has_scope() {
            true => caller.may_in(&self.cluster.zones.load(), needs, zone.as_ref()),
            false => self.anonymous.map_or(needs == Needs::Monitor, |is_open| {
                is_open && needs.are_within(&TokenScope::Read, zone.as_ref())
            }),
        };
        let is_allowed = needs == Needs::Nobody || may_see && is_within();
        if is_allowed {
            return Ok(caller);
        }
        let least = needs.least_scope(zone.as_ref()).to_string();
        let advice = format!("`grapevine token add NAME --scope {}` on any node creates one", shell_words(&least));
        let (reason, status) = match caller.has_scope() {
            true => (RefusalReason::TokenScope, StatusCode::FORBIDDEN),
            false => (RefusalReason::NoToken, StatusCode::UNAUTHORIZED),
        };
        let message = match caller.has_scope() {
            true if has_token => format!("this token does not permit it: {advice}"),
            true => format!("{} may not do that: it requires the scope `{least}`", caller.who()),
            false => format!("this request needs a token: {advice}"),
        };
        Err(Refused { reason, status, message, least: Some(least) })
    }

    /// Records a refusal, and builds the response.
    fn refuse(&self, request: &Request, peer: &Caller, token: Option<String>, refused: Refused) -> Response {
        let Refused { reason, status, message, least } = refused;
        self.metrics.http_refused.inc();
        self.audit.refused(RefusedClient {
            reason,
            client: peer.address().unwrap_or(IpAddr::V4(Ipv4Addr::UNSPECIFIED)),
            credential: token,
            // Without the part after the question mark, which could have a secret.
            wanted: format!("{} {}", request.method(), request.uri().path()),
            advice: least.map(|least| format!("grapevine token add NAME --scope {}", shell_words(&least))),
        });
        ApiError::new(status, message).into_response()
    }

    /// Whether a client may read what a path names: a zone, or a name that can be in one.
    fn may_read(&self, caller: &Caller, zones: &ClusterSnapshot, path: &str) -> bool {
        names_in(&self.routes, path).iter().all(|name| {
            let zone = zones.find(name.as_wire()).map(|zone| zone.origin());
            [Some(name), zone].into_iter().flatten().all(|zone| caller.may_read(zones, zone))
        })
    }

    /// Refuses cross-site requests. A browser sends the site's name in `Host` if an attacker has pointed that name at
    /// this address (DNS rebinding), and the requesting site in `Origin`. Such a site has no token, so a client with
    /// a token can use any name for the node.
    fn check_origin(&self, request: &Request, has_token: bool) -> Result<(), Refused> {
        let refuse = |status, message| Err(Refused { reason: RefusalReason::OtherSite, status, message, least: None });
        let text = |name| request.headers().get(name).and_then(|value| value.to_str().ok());
        let host = text(header::HOST).or_else(|| request.uri().authority().map(|authority| authority.as_str()));
        // Only browsers are in danger, and they name the host.
        if !has_token && host.is_some_and(|host| !self.is_own(host_name(host))) {
            let host = host.unwrap_or_default();
            let message = format!(
                "this node is not named {host:?}: send a token, add the name to http.hosts, or use the address"
            );
            return refuse(StatusCode::MISDIRECTED_REQUEST, message);
        }
        let is_foreign = |origin: &str| origin.split_once("://").is_none_or(|(_, origin)| Some(origin) != host);
        if text(header::ORIGIN).is_some_and(is_foreign) {
            return refuse(StatusCode::FORBIDDEN, "the request comes from another origin".to_owned());
        }
        Ok(())
    }

    fn is_own(&self, host: &str) -> bool {
        host.parse::<IpAddr>().is_ok()
            || host.eq_ignore_ascii_case("localhost")
            || self.hosts.iter().any(|own| own.eq_ignore_ascii_case(host))
    }
}

/// The token in a request, in this API's or PowerDNS's header.
fn secret(request: &Request) -> Option<&str> {
    let text = |name: &str| request.headers().get(name).and_then(|value| value.to_str().ok());
    let bearer = text("authorization").and_then(|value| value.strip_prefix("Bearer "));
    bearer.or_else(|| text("x-api-key")).map(str::trim)
}

/// A host without its port.
fn host_name(host: &str) -> &str {
    match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None => host.split(':').next().unwrap_or_default(),
    }
}

/// The permission that a request needs, and the zone that it is about. An unknown request needs the highest.
pub fn needed(routes: &[ApiRoute], method: &Method, path: &str) -> (Needs, Option<Name>) {
    let wanted = if *method == Method::HEAD { &Method::GET } else { method };
    let of_route = |route: &ApiRoute| (route.method == *wanted).then_some((route.needs, name_in(path, route.path)?));
    let (needs, name) = match routes.iter().find_map(of_route) {
        Some(found) => found,
        // The answer only says that there is no such request.
        None if *wanted == Method::GET => return (Needs::Reader, None),
        None => return (Needs::Admin, None),
    };
    if needs == Needs::PolicyEditor {
        return (needs, POLICY_ZONE.parse().ok());
    }
    if !matches!(needs, Needs::RecordEditor | Needs::Editor) || name.is_empty() {
        return (needs, None);
    }
    // PowerDNS has `=` in its ids for the `%` of an escaped name.
    let id =
        if path.starts_with("/api/") { unescaped(name).map(|id| id.replace('=', "%")) } else { Some(name.to_owned()) };
    match id.and_then(|id| parse_origin(&unescaped(&id)?).ok()) {
        Some(zone) => (needs, Some(zone)),
        None => (Needs::Admin, None),
    }
}

/// The zone or the name that the path of a read request is about, in each way that its handler could parse it.
pub fn names_in(routes: &[ApiRoute], path: &str) -> Vec<Name> {
    let reading = routes.iter().filter(|route| route.method == Method::GET);
    let text = reading.filter_map(|route| name_in(path, route.path)).find(|text| !text.is_empty());
    let Some(text) = text.and_then(unescaped) else { return Vec::new() };
    // PowerDNS has `=` in its ids for the `%` of an escaped name.
    let of_id = unescaped(&text.replace('=', "%")).filter(|_| path.starts_with("/api/"));
    let texts = [Some(text), of_id].into_iter().flatten();
    texts.flat_map(|text| [parse_origin(&text).ok(), parse_question(&text).ok()]).flatten().collect()
}

/// The first parameter of a path that matches this pattern, or an empty string. `None` if it does not match.
fn name_in<'p>(path: &'p str, form: &str) -> Option<&'p str> {
    let (mut parts, mut name) = (path.trim_matches('/').split('/'), None);
    for expected in form.trim_matches('/').split('/') {
        let part = parts.next()?;
        if expected.starts_with('{') && !part.is_empty() {
            name = name.or(Some(part));
        } else if part != expected {
            return None;
        }
    }
    parts.next().is_none().then_some(name.unwrap_or_default())
}

/// Percent-decodes a path segment like the router, so that the gate checks the name that the handler gets.
pub fn unescaped(part: &str) -> Option<String> {
    percent_decode_str(part).decode_utf8().ok().map(String::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_is_compared_without_its_port() {
        for (host, name) in [("[::1]:80", "::1"), ("ns1.example:8053", "ns1.example"), ("192.0.2.1", "192.0.2.1")] {
            assert_eq!(host_name(host), name);
        }
    }
}
