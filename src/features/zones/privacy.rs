//! Makes a zone private or public, and warns of a private zone that no client may query.

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_configuration::access::ZonePrivacy;
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange, ZoneOperation};
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, parse_origin, read};
use grapevine_control::transaction::{ALL_MEMBERS, Confirmation};
use grapevine_dns::observation::OwnName;
use grapevine_dns::zone::Name;
use grapevine_node::node::CommandError;
use serde::{Deserialize, Serialize};

use super::state::Ctx;

/// A request to make a zone private or public.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct PrivacyRequest {
    /// Whether only the clients that a rule allows can query the zone.
    pub private: bool,
}

/// The clients of a zone.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct PrivacyReport {
    /// The zone.
    pub(crate) origin: Name,
    /// Whether the zone is private.
    pub(crate) private: bool,
    /// The rules that allow queries while it is private.
    pub(crate) rules: Vec<String>,
}

/// Makes a zone private or public.
pub const SET_PRIVACY: ApiRequest<PrivacyRequest, PrivacyReport> =
    post_body("/v1/zones/{origin}/privacy", "Make the zone private or public");

pub(super) async fn set(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<(Confirmation, Json<PrivacyReport>), ApiError> {
    let (origin, PrivacyRequest { private }) = (parse_origin(&origin)?, read(&body)?);
    if origin.has_view() {
        let message = format!("a zone is private or public in all its views; name the zone {}", origin.without_view());
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    let zones = ClusterSnapshot::clone(&shared.cluster.zones.load());
    let was_private = zones.state().private().contains(&origin);
    if !was_private && zones.is_vacant(&origin) && zones.overlays_of(&origin).next().is_none() {
        private.ok_or_else(|| CommandError::NoSuchZone(origin.clone()))?;
        caller.confirm([format!("there is no zone {origin}; it would be private once it is created")])?;
    }
    if private {
        let status = shared.cluster.node_status().await;
        let older = Vec::from_iter(status.upgrade_waits_for().map(|member| member.name.as_str()));
        if let Some(reason) = obstacle(&zones, &origin, &older) {
            return Err(ApiError::new(StatusCode::CONFLICT, format!("{origin} cannot be private: {reason}")));
        }
    }
    if private && !was_private {
        caller.confirm(broken_aliases(&zones, &origin))?;
    }
    let origins = (private || was_private).then(|| origin.clone());
    let change = EntryChange::Rows(ZonePrivacy::changes(origins, private, zones.state().tables()));
    let members = shared.transactions.commit_config(&caller, change, Some(ALL_MEMBERS)).await?;
    let rules = shared.cluster.configuration().access().query_rules(&origin).map(ToString::to_string).collect();
    Ok((members, Json(PrivacyReport { origin, private, rules })))
}

/// The warnings about public aliases that lose their addresses if a zone on the way to them becomes private.
fn broken_aliases(zones: &ClusterSnapshot, origin: &Name) -> impl Iterator<Item = String> {
    let is_public = |zone: Name| zone != *origin && !zones.state().private().contains(&zone);
    let others =
        zones.of_kinds(|_| true).filter(move |zone| zone.has_aliases() && is_public(zone.origin().without_view()));
    let is_in_zone =
        move |name: &Name| zones.find(name.without_view().as_wire()).is_some_and(|it| it.origin() == origin);
    let into_zone = others.flat_map(move |zone| {
        let view = zone.origin().view();
        zone.aliases().filter(move |alias| {
            let end = OwnName::follow(zones, view.as_ref(), &alias.target, |entry| !is_in_zone(&entry.name()));
            end.and_then(|end| end.zone()).is_some_and(|zone| zone.origin().without_view() == *origin)
        })
    });
    into_zone.map(|alias| format!("the alias {} loses the addresses of {}", alias.owner, alias.target))
}

/// Why a zone would stay public, or needs no protection. `older` are the members of the previous release.
fn obstacle(zones: &ClusterSnapshot, origin: &Name, older: &[&str]) -> Option<String> {
    if !older.is_empty() {
        return Some(format!("{} would answer every client; upgrade or remove these members first", older.join(", ")));
    }
    if zones.state().private().contains(origin) {
        return None;
    }
    if !zones.allows(origin, ZoneOperation::Answer) {
        return Some("it is no ordinary zone, and answers only the clients that may transfer it".to_owned());
    }
    let catalog = zones.state().configuration().access().publishing_key(origin)?.to_string();
    let name = catalog.trim_end_matches(".catalog.invalid.");
    Some(format!("it is published to {name}; withdraw it first with `grapevine zone publish {name} {origin} --remove`"))
}

/// The advice for a private zone without a query rule.
pub(super) fn without_clients(origin: &Name) -> String {
    format!(
        "no client may query the private zone {origin} yet; `grapevine access add resolver query {origin}` allows the \
         clients of the resolver"
    )
}
