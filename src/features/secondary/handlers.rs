//! Handlers for secondary zones, whose primary is outside the cluster.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::notices::long_silent;
use super::state::{Ctx, SecondaryFeature};
use crate::admin::api_request::{ApiRequest, get, post_body};
use crate::admin::{ApiError, Caller, parse_base_origin, read};
use crate::cluster_state::EntryChange;
use crate::features::alias::zone_remarks;
use crate::host::unix_time;
use crate::inquiry::FailingSecondaries;
use crate::node::NodeStatus;
use crate::secondary::{CatalogZone, MirrorState, MirroredZone, MirroredZoneError, all_mirrored_zones, member_owner};
use crate::tables::{Kind, RowChange};
use crate::zone::{Name, RecordType, Zone};

/// The most failing zones in a node report.
const MAX_FAILURES: usize = 1000;

/// How long a request for a new catalog waits for the member that creates its zone.
const CREATION_TIME: Duration = Duration::from_secs(5);

/// The primaries of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MirrorRequest {
    /// Their addresses, with ports if they are not 53.
    pub primaries: Vec<String>,
    /// The name of the TSIG key for transfers.
    pub key: Option<Name>,
    /// Whether the zone is a catalog (RFC 9432), whose member zones become secondary zones too.
    pub catalog: bool,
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

pub(crate) const MIRROR: ApiRequest<MirrorRequest, ()> =
    post_body("/v1/zones/{origin}/mirror", "Make the zone a secondary zone");

pub(crate) async fn mirror(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<()>, ApiError> {
    let (origin, request): (Name, MirrorRequest) = (parse_base_origin(&origin)?, read(&body)?);
    let key = request.key.map(|key| format!(" key={key}")).unwrap_or_default();
    let catalog = if request.catalog { " catalog" } else { "" };
    let text = format!("{origin} {}{key}{catalog}", request.primaries.join(","));
    let mirror: MirroredZone = text
        .parse()
        .map_err(|error: MirroredZoneError| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, error.to_string()))?;
    shared.transactions.commit_config(&caller, EntryChange::Follow(mirror), None).await.map(|_| Json(()))
}

pub(crate) const KEEP_CATALOG: ApiRequest<bool, ()> =
    post_body("/v1/zones/{origin}/catalog", "Start or stop generating a catalog zone");

/// Starts or stops generating a catalog zone of the cluster's zones.
pub(crate) async fn catalog(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<()>, ApiError> {
    let (origin, is_kept): (Name, bool) = (parse_base_origin(&origin)?, read(&body)?);
    if is_kept && member_owner(&origin, &origin).is_none() {
        let message = format!("{origin} is too long for a catalog: the names in it would have more than 255 bytes");
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    let zones = shared.cluster.zones.load();
    let is_catalog = zones.state().decisions().tables().get::<CatalogZone>(&origin.to_string()).is_some();
    // Both directions delete records: those below `zones`, or the whole zone.
    if let Some(name) = zones.get(&origin).filter(|_| !is_catalog).and_then(|zone| ordinary_name(zone)) {
        let remedy = if is_kept {
            format!("give the catalog a name of its own, such as catalog.{origin}")
        } else {
            format!("`grapevine zone remove {origin}` removes it")
        };
        let message = format!("{origin} is an ordinary zone, with names such as {name}; {remedy}");
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    let zone = CatalogZone { origin: origin.clone() };
    let change = if is_kept { RowChange::put(&zone) } else { RowChange::discard::<CatalogZone>(&zone.key()) };
    shared.transactions.commit_config(&caller, change.into(), None).await?;
    if is_kept {
        // The client's next request can be an edit or a transfer. If the job fails, the status reports that.
        let exists = |_: &NodeStatus| shared.cluster.zones.load().get(&origin).is_some();
        let _ = timeout(CREATION_TIME, shared.cluster.status_handle.wait_for(exists)).await;
    }
    Ok(Json(()))
}

/// A name that shows that a zone is no catalog, and was not just created for one.
fn ordinary_name(zone: &Zone) -> Option<Name> {
    let has_version = zone.get(zone.origin().child(b"version").ok()?.as_wire()).is_some();
    let servers = zone.apex().get(RecordType::NS);
    let is_server =
        |owner: &[u8]| servers.is_some_and(|servers| servers.rdatas().any(|it| it.eq_ignore_ascii_case(owner)));
    let mut entries = zone.sorted().into_iter().filter(|it| !has_version && it.rrsets().next().is_some());
    entries.find(|it| it.owner() != zone.origin().as_wire() && !is_server(it.owner())).map(|it| it.name())
}

/// The command that configures a secondary zone with its primaries.
pub(crate) fn follow_command(mirror: &MirroredZone) -> String {
    let primaries: String = mirror.primaries.iter().map(|primary| format!(" {primary}")).collect();
    let key = mirror.key.as_ref().map(|key| format!(" --key {key}")).unwrap_or_default();
    let catalog = if mirror.is_catalog { " --catalog" } else { "" };
    format!("grapevine zone mirror {}{primaries}{key}{catalog}", mirror.origin)
}

pub(crate) const MIRRORS: ApiRequest<(), Vec<MirrorReport>> =
    get("/v1/mirrors", "The secondary zones and their primaries");

pub(crate) async fn mirrors(State(shared): Ctx) -> Json<Vec<MirrorReport>> {
    let states = shared.not_refreshed(&*shared.cluster.node_status().await).await;
    let zones = shared.cluster.zones.load();
    let report = |mirror: MirroredZone| MirrorReport {
        serial: zones.get(&mirror.origin).map(|zone| zone.soa().serial),
        problem: states.iter().find(|state| state.origin == mirror.origin).and_then(|state| state.problem.clone()),
        remark: zones.get(&mirror.origin).and_then(|zone| zone_remarks(zone, true).into_iter().next()),
        primaries: mirror.primaries.iter().map(ToString::to_string).collect(),
        origin: mirror.origin,
    };
    Json(all_mirrored_zones(&zones).into_iter().map(report).collect())
}

impl SecondaryFeature {
    /// The secondary zones that this node could not refresh, with the reasons.
    pub(super) fn own_failures(&self) -> Vec<MirrorState> {
        self.mirrors.borrow().iter().filter(|state| state.problem.is_some()).take(MAX_FAILURES).cloned().collect()
    }

    /// The secondary zones that were not refreshed, with the reasons. One node refreshes each of them.
    pub(crate) async fn not_refreshed(&self, node_status: &NodeStatus) -> Vec<MirrorState> {
        if all_mirrored_zones(&self.cluster.zones.load()).is_empty() {
            return Vec::new();
        }
        let answers = self.cluster.members.ask_all(node_status, FailingSecondaries).await;
        let elsewhere = answers.replies.into_iter().flat_map(|(_, states)| states);
        self.with_silent_mirrors(self.own_failures().into_iter().chain(elsewhere).collect())
    }

    /// One state for each secondary zone that was not refreshed, from those that the nodes report.
    pub(crate) fn with_silent_mirrors(&self, mut states: Vec<MirrorState>) -> Vec<MirrorState> {
        // The node that follows a zone may not answer. Its replicated note comes last.
        states.extend(long_silent(&self.cluster.zones.load(), unix_time()));
        states.sort_by(|a, b| a.origin.cmp(&b.origin));
        states.dedup_by(|a, b| a.origin == b.origin);
        states
    }
}
