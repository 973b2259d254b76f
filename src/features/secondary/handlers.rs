//! Handlers for secondary zones, whose primary is outside the cluster.

use std::net::SocketAddr;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_configuration::blocking::new_policy_zone;
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::member_zones::all_secondary_zones;
use grapevine_configuration::secondary::{MirrorState, MirroredZoneError, SecondaryZone};
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, Caller, parse_base_origin, read};
use grapevine_control::cluster::source_of;
use grapevine_dns::zone::Name;
use grapevine_io::host::unix_time;
use grapevine_io::late_address::is_own;
use grapevine_node::inquiry::FailingSecondaries;
use grapevine_node::node::{NodeStatus, Part, Transaction};
use serde::{Deserialize, Serialize};

use super::notices::long_silent;
use super::state::{Ctx, SecondaryFeature};
use crate::alias::zone_remarks;

/// The most failing zones in a node report.
const MAX_FAILURES: usize = 1000;

/// The primaries of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MirrorRequest {
    /// Their addresses, with ports if they are not 53.
    pub primaries: Vec<String>,
    /// The name of the TSIG key for transfers. Without it, an existing secondary zone keeps its key.
    pub key: Option<Name>,
    /// Stop using a TSIG key.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_key: bool,
    /// Treat the zone as a catalog (RFC 9432), whose member zones become secondary zones too. An existing catalog stays one.
    pub catalog: bool,
    /// Stop treating the zone as a catalog.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub no_catalog: bool,
}

/// A secondary zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct MirrorReport {
    /// The zone.
    pub origin: Name,
    /// Its primaries.
    pub primaries: Vec<String>,
    /// The serial that this node serves. `None` before the first transfer.
    pub serial: Option<u32>,
    /// Why the last transfer failed.
    pub problem: Option<String>,
    /// Names without an address here, although the last transfer was complete.
    #[serde(default)]
    pub remark: Option<String>,
}

/// Adds a secondary zone.
pub const MIRROR: ApiRequest<MirrorRequest, ()> =
    post_body("/v1/zones/{origin}/mirror", "Make the zone a secondary zone");

pub(crate) async fn mirror(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<()>, ApiError> {
    let (origin, request): (Name, MirrorRequest) = (parse_base_origin(&origin)?, read(&body)?);
    let invalid = |message: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message);
    if request.no_key && request.key.is_some() || request.no_catalog && request.catalog {
        return Err(invalid("no_key excludes key, and no_catalog excludes catalog".to_owned()));
    }
    let text = format!("{origin} {}", request.primaries.join(","));
    let mut mirror: SecondaryZone = text.parse().map_err(|error: MirroredZoneError| invalid(error.to_string()))?;
    let own = shared.settings.borrow().clone();
    let is_own = |primary: &SocketAddr| is_own(*primary, &own.own) || own.shared.contains(primary);
    let itself = || format!("{} is this node itself, so {origin} never arrives", request.primaries.join(", "));
    let itself = mirror.primaries.iter().all(is_own).then(itself);
    caller.confirm(itself.into_iter().chain(shared.hidden_by(&caller, &origin).await))?;
    let before = configuration_of(&shared.cluster.zones.load(), &origin);
    let (key, is_catalog) = before.map_or_default(|before| (before.key, before.is_catalog));
    mirror.key = request.key.or(key).filter(|_| !request.no_key);
    mirror.is_catalog = (request.catalog || is_catalog) && !request.no_catalog;
    shared.transactions.commit_config(&caller, EntryChange::Follow(mirror), None).await.map(|_| Json(()))
}

/// The configuration of a secondary zone: its own, also if a merge has left it without primaries, or that of its catalog.
fn configuration_of(zones: &ClusterSnapshot, origin: &Name) -> Option<SecondaryZone> {
    let own = zones.state().tables().unchecked(&origin.to_string());
    if own.is_some() || !zones.state().configuration().mirrors().any(|mirror| mirror.is_catalog) {
        return own;
    }
    all_secondary_zones(zones).into_iter().find(|member| member.origin == *origin)
}

/// The command that configures a secondary zone with its primaries.
pub(crate) fn follow_command(mirror: &SecondaryZone) -> String {
    let primaries: String = mirror.primaries.iter().map(|primary| format!(" {primary}")).collect();
    let key = mirror.key.as_ref().map_or_default(|key| format!(" --key {key}"));
    let catalog = if mirror.is_catalog { " --catalog" } else { "" };
    format!("grapevine zone mirror {}{primaries}{key}{catalog}", mirror.origin)
}

pub(crate) const MIRRORS: ApiRequest<(), Vec<MirrorReport>> =
    get("/v1/mirrors", "The secondary zones and their primaries");

pub(crate) async fn mirrors(State(shared): Ctx, caller: Caller) -> Json<Vec<MirrorReport>> {
    let states = shared.not_refreshed(&*shared.cluster.node_status().await).await;
    let zones = shared.cluster.zones.load();
    let report = |mirror: SecondaryZone| MirrorReport {
        serial: zones.get(&mirror.origin).map(|zone| zone.soa().serial),
        problem: states.iter().find(|state| state.origin == mirror.origin).and_then(|state| state.problem.clone()),
        remark: zones.get(&mirror.origin).and_then(|zone| zone_remarks(zone, true).into_iter().next()),
        primaries: mirror.primaries.iter().map(ToString::to_string).collect(),
        origin: mirror.origin,
    };
    let listed = all_secondary_zones(&zones).into_iter().filter(|mirror| caller.may_list(&zones, &mirror.origin));
    Json(listed.map(report).collect())
}

impl SecondaryFeature {
    /// The names that a new secondary zone would hide. A dry run finds them with an empty zone in its place.
    async fn hidden_by(&self, caller: &Caller, origin: &Name) -> Vec<String> {
        let creation = Transaction::new(vec![Part::Create(Box::new(new_policy_zone(origin)))], source_of(caller));
        // It is refused if the zone exists, and then nothing more is hidden.
        let preview = self.transactions.commit(caller, Transaction { dry_run: true, ..creation }, None).await;
        preview.map_or_default(|it| it.into_zone(origin).questions())
    }

    /// The secondary zones that this node could not refresh, with the reasons.
    pub(super) fn own_failures(&self) -> Vec<MirrorState> {
        self.mirrors.borrow().iter().take(MAX_FAILURES).cloned().collect()
    }

    /// The secondary zones that were not refreshed, with the reasons. One node refreshes each of them.
    pub(crate) async fn not_refreshed(&self, node_status: &NodeStatus) -> Vec<MirrorState> {
        if self.cluster.configuration().mirrors().next().is_none() {
            return Vec::new();
        }
        let answers = self.cluster.members.ask_all(node_status, FailingSecondaries).await;
        let elsewhere = answers.replies.into_iter().flat_map(|(_, states)| states);
        self.with_silent_mirrors(self.own_failures().into_iter().chain(elsewhere).collect())
    }

    /// One state for each secondary zone that was not refreshed, from those that the nodes report.
    pub(crate) fn with_silent_mirrors(&self, mut states: Vec<MirrorState>) -> Vec<MirrorState> {
        // The node that follows a zone may not answer. Its replicated fact comes last.
        states.extend(long_silent(&self.cluster.zones.load(), unix_time()));
        states.sort_by(|a, b| a.origin.cmp(&b.origin));
        states.dedup_by(|a, b| a.origin == b.origin);
        states
    }
}
