//! Waits until a zone meets a condition.
//!
//! A wait covers every save that was complete when it began, on any live member. First each member applies the saved
//! files in its zone directory, then the members are queried for the version that they serve. This node's own
//! information about the others can be older than the save, so it only decides when to query them.

use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiCall, ApiError, Caller, parse_origin};
use grapevine_control::cluster::{WaitReport, shown_held};
use grapevine_control::transaction::parse_time_limit;
use grapevine_dns::zone::{Name, serial_gt};
use grapevine_io::ports::Stopped;
use grapevine_membership::report::HeldOn;
use grapevine_node::node::NodeStatus;
use serde::Deserialize;
use tokio::time::{sleep, timeout};

use super::state::{Ctx, ZonesFeature};

/// The default timeout of a wait.
const DEFAULT_WAIT: Duration = Duration::from_mins(1);

/// The pause before members are queried again after they served different versions. It doubles each time.
const FIRST_PAUSE: Duration = Duration::from_millis(10);
const LONGEST_PAUSE: Duration = Duration::from_millis(500);

/// The condition of a wait. All parts that are set must hold at once.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Condition {
    /// The zone is replicated and every live member serves the same version.
    pub converged: bool,
    /// At least this many members are alive, including this node.
    pub live: Option<usize>,
    /// The serial is this one or newer.
    pub serial: Option<u32>,
}

impl Condition {
    /// The request to wait until a zone meets it.
    pub fn request(self, origin: &Name, timeout: Duration) -> ApiCall<WaitReport> {
        let request = WAIT.of(origin).query("timeout", format!("{}ms", timeout.as_millis()));
        let request = request.flag("converged", self.converged).maybe("live", self.live).maybe("serial", self.serial);
        request.longer_by(timeout)
    }

    /// Whether the condition holds, as far as this node knows. A missing zone may still arrive.
    fn holds(self, node_status: &NodeStatus, origin: &Name) -> bool {
        let Some(zone) = node_status.zones.iter().find(|zone| zone.origin == *origin) else { return false };
        let converged = node_status.initialised && !zone.provisional && zone.same_on == zone.live;
        (converged || !self.converged)
            && self.live.is_none_or(|least| zone.live >= least)
            && self.serial.is_none_or(|wanted| !serial_gt(wanted, zone.serial))
    }
}

/// The query of a wait. A flag is set if it is present.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct WaitQuery {
    /// Until all live members serve the same version, recent saves included.
    #[schemars(with = "Option<bool>")]
    converged: Option<String>,
    /// Until this many members serve the same version.
    live: Option<usize>,
    /// Until this serial or a later one is served.
    serial: Option<u32>,
    /// The time limit, such as 30s.
    timeout: Option<String>,
}

pub(crate) const WAIT: ApiRequest<(), WaitReport> =
    get("/v1/zones/{origin}/wait", "Wait until a version of the zone is served");

pub(crate) async fn wait(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(query): Query<WaitQuery>,
) -> Result<Json<WaitReport>, ApiError> {
    let origin = parse_origin(&origin)?;
    let limit = query.timeout.as_deref().map_or(Ok(DEFAULT_WAIT), parse_time_limit)?;
    let converged = query.converged.is_some_and(|value| value != "false");
    let condition = Condition { converged, live: query.live, serial: query.serial };
    if condition == Condition::default() {
        let message = "nothing to wait for: add converged, live=N or serial=N";
        return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
    }
    let mut silent = Vec::new();
    let outcome = tokio::select! {
        biased;
        () = shared.stop.cancelled() => return Err(ApiError::stopping()),
        outcome = timeout(limit, until(&shared, condition, &origin, &mut silent)) => outcome,
    };
    let (reached, held) = match outcome {
        Ok(Ok(held)) => (held.is_none(), held),
        Ok(Err(Stopped)) => return Err(ApiError::stopping()),
        Err(_) => (false, None),
    };
    let held = Vec::from_iter(held.and_then(|held| shown_held(&caller, &shared.cluster.zones.load(), held)));
    let zone = shared.cluster.node_status().await.zones.iter().find(|zone| zone.origin == origin).cloned();
    Ok(Json(WaitReport { reached, zone, held, silent: if reached { Vec::new() } else { silent } }))
}

/// Returns when the condition holds, or with the held file that prevents it.
async fn until(
    shared: &ZonesFeature,
    condition: Condition,
    origin: &Name,
    silent: &mut Vec<String>,
) -> Result<Option<HeldOn>, Stopped> {
    let reached = || shared.cluster.status_handle.wait_for(|node_status| condition.holds(node_status, origin));
    if !condition.converged {
        if condition.serial.is_some() {
            // The serial may come with a save that is held.
            tokio::select! {
                biased;
                () = reached() => return Ok(None),
                held = shared.transactions.settle_everywhere(origin, silent) => if let Some(held) = held? {
                    return Ok(Some(held));
                },
            }
        }
        reached().await;
        return Ok(None);
    }
    if let Some(held) = shared.transactions.settle_everywhere(origin, silent).await? {
        return Ok(Some(held));
    }
    let mut pause = FIRST_PAUSE;
    loop {
        reached().await;
        if shared.cluster.is_served_everywhere(origin, silent).await {
            return Ok(None);
        }
        sleep(pause).await;
        pause = LONGEST_PAUSE.min(pause * 2);
    }
}
