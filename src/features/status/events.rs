//! Streams the cluster's state to open web consoles as server-sent events. All streams share the snapshots.

use std::convert::Infallible;
use std::future::ready;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::header;
use axum::response::sse::{Event, KeepAlive, Sse};
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use grapevine_configuration::policy::{group_of, list_of};
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::cluster::{Overview, Refresh, shown_held};
use grapevine_io::host::wall_ms;
use grapevine_membership::report::HeldOn;
use grapevine_membership::swim::MemberEvent;
use grapevine_node::node::{MemberStatus, Node, ZoneStatus};
use grapevine_replication::{ChangeKind, HistoryEntry};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

use super::overview::is_own_zone;
use super::state::{CachedStatusJson, Ctx, StatusFeature};
use crate::blocking::PauseReport;
use crate::history::{UndoneChanges, ZoneChange};

/// The minimum interval between two snapshots.
const PERIOD: Duration = Duration::from_secs(1);
/// The interval per member. A snapshot lists every member, so large clusters get fewer.
const PERIOD_PER_MEMBER: Duration = Duration::from_millis(20);
/// After this time without events, a comment shows the client that the connection is alive. The console reconnects if it misses three.
const HEARTBEAT: Duration = Duration::from_millis(400);
/// The maximum number of zones in a snapshot. Zones that differ between nodes or have conflicts come first.
const MAX_ZONES: usize = 200;
/// The number of changes in a snapshot.
const DEFAULT_CHANGES: usize = 30;
/// The most events of members in a state.
const MAX_MEMBER_EVENTS: usize = 100;
/// The maximum number of changes per response.
const MAX_CHANGES: usize = 500;
/// The maximum number of records listed per change.
const RECORDS: usize = 8;

/// The state that an open web console shows.
#[derive(Serialize)]
struct PageState<'s> {
    node: &'s str,
    cluster: &'s str,
    at_ms: u64,
    overview: &'s Overview,
    members: &'s [MemberStatus],
    /// The names of the drained members.
    drained: &'s [&'s String],
    zones: &'s [&'s ZoneStatus],
    zone_count: usize,
    /// The number of zones without those of blocking and of views.
    own_zone_count: usize,
    pauses: Vec<PauseReport>,
    member_events: &'s [MemberEvent],
    held: Vec<HeldOn>,
    changes: &'s [ZoneChange],
}

/// Streams the states until the client disconnects or the node stops.
pub(crate) async fn events(State(shared): Ctx, caller: Caller) -> Response {
    let first = shared.cached_status(&caller).await;
    let stopped = shared.stop.clone().cancelled_owned();
    let later = stream::unfold((), move |()| {
        let (shared, caller) = (Arc::clone(&shared), caller.clone());
        // The stream of a stalled client is not polled after a heartbeat, so it must not hold the lock of the shared state.
        let state = AbortOnDropHandle::new(tokio::spawn(async move {
            sleep(PERIOD).await;
            shared.cached_status(&caller).await
        }));
        async { Some((state.await.ok()?, ())) }
    });
    let mut last = None;
    let states = stream::iter([first]).chain(later);
    let changed = states.filter(move |state| ready(last.replace(Arc::clone(state)).as_ref() != Some(state)));
    let events = changed.map(|state| Ok::<_, Infallible>(Event::default().data(state))).take_until(stopped);
    let heartbeat = KeepAlive::new().interval(HEARTBEAT).text("no news");
    ([(header::CACHE_CONTROL, "no-store")], Sse::new(events).keep_alive(heartbeat)).into_response()
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct ChangesQuery {
    /// The number of changes.
    limit: Option<usize>,
    /// Only changes before the one with this number.
    before: Option<u64>,
    /// Only changes by this user, token or program.
    who: Option<String>,
    /// Only changes with this string in their zone's name, their note or their records.
    text: Option<String>,
    /// Only changes before this time, in milliseconds since 1970.
    until: Option<u64>,
}

impl ChangesQuery {
    fn is_wanted(&self, change: &ZoneChange) -> bool {
        let (by, text) = (change.entry.by.as_ref(), self.text.as_deref().unwrap_or_default().trim().to_lowercase());
        let has_text = |found: &str| found.to_lowercase().contains(&text);
        let says_text =
            || by.is_some_and(|by| has_text(&by.note)) || change.entry.changes.iter().any(|line| has_text(line));
        let who = self.who.as_deref().filter(|who| !who.is_empty());
        self.until.is_none_or(|until| change.entry.at_ms < until)
            && who.is_none_or(|who| by.is_some_and(|by| by.who.eq_ignore_ascii_case(who)))
            && (text.is_empty() || has_text(&change.origin.to_string()) || says_text())
    }

    fn is_any(&self) -> bool {
        self.who.is_none() && self.text.is_none() && self.until.is_none()
    }
}

/// The changes of all zones, the newest first.
pub(crate) async fn changes(
    State(shared): Ctx,
    caller: Caller,
    Query(query): Query<ChangesQuery>,
) -> Result<Json<Vec<ZoneChange>>, ApiError> {
    let limit = query.limit.unwrap_or(DEFAULT_CHANGES).min(MAX_CHANGES);
    let (mut found, mut before) = (Vec::new(), query.before);
    let mut undone = match before {
        Some(before) => shared.history.undone_from(before).await?,
        None => UndoneChanges::default(),
    };
    loop {
        let count = if query.is_any() { limit } else { MAX_CHANGES };
        let page = shared.changes(count, before, &mut undone).await?;
        before = page.last().map(|change| change.entry.number);
        let is_last = page.len() < count;
        // Nobody finds out by a search what is hidden.
        found.extend(shared.shown_changes(&caller, page).into_iter().filter(|change| query.is_wanted(change)));
        if is_last || found.len() >= limit {
            found.truncate(limit);
            return Ok(Json(found));
        }
    }
}

impl StatusFeature {
    /// The state of the cluster in JSON, which is at most as old as the time between two snapshots.
    pub(crate) async fn cached_status(&self, caller: &Caller) -> Arc<str> {
        let mut last = self.cached_status.lock().await;
        if let Some(snapshot) = last.as_ref().filter(|snapshot| Instant::now() < snapshot.until) {
            return snapshot.text_for(caller);
        }
        let (status, public) = self.whole_status(Refresh::Differing, Some(&Caller::public_reader())).await;
        let changes = self.changes(DEFAULT_CHANGES, None, &mut UndoneChanges::default()).await.unwrap_or_default();
        let mut zones: Vec<&ZoneStatus> = status.node_status.zones.iter().collect();
        zones.sort_by_key(|zone| zone.same_on >= zone.live && zone.conflicts + zone.shadowed + zone.contested == 0);
        let (snapshot, member_events) = (Arc::clone(&self.cluster.zones.load()), self.member_events().await);
        let own_zone_count = zones.iter().filter(|zone| is_own_zone(&snapshot, &zone.origin)).count();
        let is_drained = |member: &&MemberStatus| member.report.as_ref().is_some_and(|report| report.is_drained);
        let drained = Vec::from_iter(status.node_status.members.iter().filter(is_drained).map(|it| &it.name));
        let text_for = |caller: &Caller| {
            let zones = Vec::from_iter(zones.iter().copied().filter(|zone| caller.may_list(&snapshot, &zone.origin)));
            let held = status.held.iter().chain(&status.held_elsewhere).cloned();
            let mut pauses = PauseReport::all(snapshot.state().blocking(), wall_ms() / 1000);
            pauses.retain(|pause| pause.group.is_none() || !caller.is_public_reader());
            let state = PageState {
                node: &status.node_status.name,
                cluster: &status.node_status.cluster,
                at_ms: status.node_status.at_ms,
                overview: public.as_ref().filter(|_| caller.is_public_reader()).unwrap_or(&status.overview),
                members: &status.node_status.members,
                drained: &drained,
                zones: &zones[..zones.len().min(MAX_ZONES)],
                zone_count: zones.len(),
                own_zone_count,
                pauses,
                member_events: &member_events,
                held: held.filter_map(|held| shown_held(caller, &snapshot, held)).collect(),
                changes: &self.shown_changes(caller, changes.clone()),
            };
            Arc::from(serde_json::to_string(&state).unwrap_or_default())
        };
        let period = PERIOD.max(PERIOD_PER_MEMBER * status.node_status.members.len() as u32);
        let snapshot = CachedStatusJson {
            until: Instant::now() + period,
            text: text_for(&Caller::administrator()),
            for_readers: text_for(&Caller::default()),
            for_public_readers: text_for(&Caller::public_reader()),
        };
        let text = snapshot.text_for(caller);
        *last = Some(snapshot);
        text
    }

    /// Changes as a client may see them.
    fn shown_changes(&self, caller: &Caller, changes: Vec<ZoneChange>) -> Vec<ZoneChange> {
        let zones = self.cluster.zones.load();
        let shown = |it: ZoneChange| ZoneChange { entry: it.entry.shown_to(caller, &zones, &it.origin), ..it };
        changes.into_iter().filter(|change| caller.may_list(&zones, &change.origin)).map(shown).collect()
    }

    /// The newest changes before the one with this number. `undone` has visited the newer ones.
    async fn changes(
        &self,
        limit: usize,
        before: Option<u64>,
        undone: &mut UndoneChanges,
    ) -> Result<Vec<ZoneChange>, ApiError> {
        let page = self.history.read_changes(None, before, limit).await?;
        let logged = self.history.log_entries(&page.entries, RECORDS).await?;
        let zones = self.cluster.zones.load();
        let change = |((_, stored), entry): ((u64, HistoryEntry), _)| ZoneChange {
            is_policy: zones.kind_of(&stored.zone).is_managed(),
            is_undo: stored.kind() == Some(ChangeKind::Undo),
            is_undone: undone.visit(&stored),
            is_dnssec: stored.kind().is_some_and(ChangeKind::is_dnssec),
            group: group_of(&stored.zone),
            list: list_of(&stored.zone),
            origin: stored.zone,
            entry,
        };
        Ok(page.entries.into_iter().zip(logged).map(change).collect())
    }

    /// The newest member events, oldest first.
    async fn member_events(&self) -> Vec<MemberEvent> {
        let mut events = self.cluster.inspect(Node::member_events).await.unwrap_or_default();
        events.split_off(events.len().saturating_sub(MAX_MEMBER_EVENTS))
    }
}
