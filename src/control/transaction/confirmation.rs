//! Waits until other members have stored a change, and reports those that have not.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use axum::response::{IntoResponseParts, ResponseParts};
use futures_util::{StreamExt, stream};
use grapevine_dns::zone::{Name, metazone_name};
use grapevine_node::node::{Applied, Command, Detail, NodeStatus, Part, Spread, Wait, WaitFor};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, timeout};

use super::state::Transactions;
use crate::cluster::others;

/// The response headers with comma-separated member names.
const CONFIRMED: HeaderName = HeaderName::from_static("x-grapevine-confirmed");
const PENDING: HeaderName = HeaderName::from_static("x-grapevine-pending");
const DOWN: HeaderName = HeaderName::from_static("x-grapevine-down");

/// The most zones that are confirmed at once. Members remember only some requests that they cannot answer yet.
const AT_ONCE: usize = 128;

/// How long the node may take to report its members. The PowerDNS API has half a second after its wait.
const STATUS_TIME: Duration = Duration::from_millis(400);

/// The wait of a command without such an option, so that the next command can go to any node. It does not affect the exit code.
pub const ALL_MEMBERS: Wait = Wait { level: WaitFor::All, timeout: Duration::from_secs(3) };

/// The members that have and have not confirmed a change. It is empty if the client did not wait.
///
/// Routes whose released body has no room for it send it in headers.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Confirmation {
    /// The number of members that have the change, including this one.
    pub confirmed: usize,
    /// The live members that did not confirm it in time, or cannot store it.
    pub pending: Vec<String>,
    /// The members that are down or stopped. They get it when they return.
    pub down: Vec<String>,
}

impl Confirmation {
    /// `None` if the client did not wait.
    pub(super) fn of(detail: &Detail, members: &NodeStatus) -> Option<Confirmation> {
        let down = members.missing().map(|member| member.name.clone());
        Some(Confirmation { confirmed: detail.spread?.seen, pending: detail.lagging.clone(), down: down.collect() })
    }

    /// The nodes that have the change: `all nodes`, or `2 of 3 nodes`.
    pub fn nodes(&self) -> String {
        match self.pending.len() + self.down.len() {
            0 => "all nodes".to_owned(),
            missing => format!("{} of {} nodes", self.confirmed, self.confirmed + missing),
        }
    }

    /// The members that lack the change, each with the reason.
    pub fn missing(&self) -> Option<String> {
        let pending = self.pending.iter().map(|node| format!("{node} (no answer or a full disk)"));
        let names = Vec::from_iter(pending.chain(self.down.iter().map(|node| format!("{node} (down)"))));
        (!names.is_empty()).then(|| names.join(", "))
    }

    /// Reads the headers of a response.
    pub(crate) fn read(headers: &HeaderMap) -> Confirmation {
        let text = |name| headers.get(name).and_then(|value| value.to_str().ok());
        let names = |name| text(name).into_iter().flat_map(|names| names.split(", ")).map(str::to_owned).collect();
        let confirmed = text(CONFIRMED).and_then(|count| count.parse().ok()).unwrap_or_default();
        Confirmation { confirmed, pending: names(PENDING), down: names(DOWN) }
    }

    /// The names of the members that lack the change.
    pub fn unconfirmed(&self) -> Option<String> {
        let names = [&self.pending[..], &self.down].concat().join(", ");
        (!names.is_empty()).then_some(names)
    }
}

impl IntoResponseParts for Confirmation {
    type Error = Infallible;

    fn into_response_parts(self, mut parts: ResponseParts) -> Result<ResponseParts, Infallible> {
        if self.confirmed > 0 {
            parts.headers_mut().insert(CONFIRMED, self.confirmed.into());
        }
        for (header, names) in [(PENDING, self.pending), (DOWN, self.down)] {
            let names = HeaderValue::try_from(names.join(", ")).ok().filter(|names| !names.is_empty());
            parts.headers_mut().extend(names.map(|names| (header, names)));
        }
        Ok(parts)
    }
}

impl Transactions {
    /// Waits until members have a zone, or the metazone, as it is on this node.
    pub async fn await_members(&self, zone: Name, wait: Wait) -> Confirmation {
        let detail = self.await_zone(zone, None, wait).await.unwrap_or_default();
        Confirmation::of(&detail, &*self.members_after(detail.spread).await).unwrap_or_default()
    }

    /// The members at the end of a wait. The last status lacks those that have failed during it.
    pub(super) async fn members_after(&self, spread: Option<Spread>) -> Arc<NodeStatus> {
        let last = self.cluster.status_handle.last_members();
        let is_stale =
            spread.is_some_and(|it| it.live != 1 + others(&last).count() || it.down > last.missing().count());
        if is_stale { timeout(STATUS_TIME, self.cluster.status_handle.members()).await.unwrap_or(last) } else { last }
    }

    /// Completes the results for which the node has not waited. The metazone counts for each if the transaction has changed it.
    pub(super) async fn confirm(
        &self,
        parts: &[Part],
        results: &[(Name, Applied)],
        wait: Option<(Wait, Instant)>,
    ) -> Vec<(Name, Applied)> {
        let has_waited = |(_, it): &(Name, Applied)| it.detail.as_ref().is_some_and(|detail| detail.spread.is_some());
        let Some((wait, deadline)) = wait.filter(|_| !results.iter().all(has_waited)) else { return results.to_vec() };
        let wait = move || Wait { timeout: remaining(deadline), ..wait };
        let of_metazone = async {
            let is_changed =
                parts.iter().any(is_in_metazone) || results.iter().any(|(zone, _)| *zone == metazone_name());
            if is_changed { self.await_zone(metazone_name(), None, wait()).await } else { None }
        };
        let of_zone = |(zone, applied): (Name, Applied)| async move {
            let edit = applied.detail.clone();
            let waited = if zone == metazone_name() { None } else { self.await_zone(zone.clone(), edit, wait()).await };
            (zone, with_wait(applied, waited.as_deref()))
        };
        let of_zones = stream::iter(results.to_vec()).map(of_zone).buffered(AT_ONCE).collect::<Vec<_>>();
        let (of_metazone, results) = tokio::join!(of_metazone, of_zones);
        results.into_iter().map(|(zone, applied)| (zone, with_wait(applied, of_metazone.as_deref()))).collect()
    }

    /// The result has no spread if the zone is deleted.
    async fn await_zone(&self, zone: Name, edit: Option<Arc<Detail>>, wait: Wait) -> Option<Arc<Detail>> {
        match self.cluster.submit(Command::Await { zone, edit, wait }).await {
            Ok(applied) => applied.detail,
            // The change is stored, but the node is stopping or too busy to ask the members.
            Err(_) => {
                let lagging =
                    Vec::from_iter(others(&self.cluster.status_handle.last_members()).map(|it| it.name.clone()));
                let spread = Spread { reached: lagging.is_empty(), seen: 1, live: 1 + lagging.len(), down: 0 };
                Some(Arc::new(Detail { spread: Some(spread), lagging, ..Detail::default() }))
            }
        }
    }
}

pub(super) fn remaining(deadline: Instant) -> Duration {
    deadline.saturating_duration_since(Instant::now())
}

fn is_in_metazone(part: &Part) -> bool {
    match part {
        Part::Config(change) => change.zone() == metazone_name() || change.edits_two_zones(),
        Part::Delete(_) | Part::Annotations { .. } | Part::Unmirror(_) => true,
        _ => false,
    }
}

/// Adds the result of a wait. A member counts only if it has confirmed every wait.
fn with_wait(applied: Applied, waited: Option<&Detail>) -> Applied {
    let Some((waited, spread)) = waited.and_then(|waited| Some((waited, waited.spread?))) else { return applied };
    let mut detail = applied.detail.map_or_default(Arc::unwrap_or_clone);
    detail.lagging = Vec::from_iter(BTreeSet::from_iter(detail.lagging.iter().chain(&waited.lagging).cloned()));
    let reached = spread.reached && detail.spread.is_none_or(|earlier| earlier.reached);
    detail.spread = Some(Spread { reached, seen: spread.live.saturating_sub(detail.lagging.len()).max(1), ..spread });
    detail.rivals.extend_from_slice(&waited.rivals);
    detail.is_overtaken |= waited.is_overtaken;
    Applied { detail: Some(Arc::new(detail)), ..applied }
}
