//! Global substring search over zones, names, nodes and devices.

use std::collections::HashMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, Needs};
use grapevine_control::cluster::blocking;
use grapevine_dns::master::rdata_to_text;
use grapevine_dns::zone::{Name, RecordType, Zone};
use grapevine_node::node::{NodeStatus, ZoneStatus};
use grapevine_replication::HistoryEntry;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::state::{ConsoleFeature, Ctx};
use crate::zones::TextSearch;

/// The number of zones in a page.
const USUAL_LIMIT: usize = 100;
const MAX_LIMIT: usize = 1000;
/// The number of changes read to find the most recently changed zones. The others follow by name.
const CHANGES_READ: usize = 2000;
/// The number of names, devices and nodes that a search finds.
const FOUND: usize = 10;
/// How long a status is used for pages that users look through, unless the zones change. With many zones, a new one takes long.
const RECENT: Duration = Duration::from_secs(3);

/// The filter and order of a zone listing.
#[derive(Clone, Debug, Default, Deserialize, schemars::JsonSchema)]
pub(crate) struct ZonesQuery {
    /// A part of the name.
    text: Option<String>,
    /// Only the zone with this name.
    origin: Option<Name>,
    /// `signed`, `mirrored`, `reverse`, or `attention` for zones that need an operator.
    kind: Option<String>,
    /// `changed` for the last changed first, `name`, or `size` for the largest first.
    order: Option<String>,
    /// Whether to omit the zones of blocking, of groups and of lists.
    #[serde(default)]
    without_policies: bool,
    /// The number of zones to skip.
    skip: Option<usize>,
    /// The number of zones, up to 1000.
    limit: Option<usize>,
}

/// A page of zones.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ZonesPage {
    /// The zones.
    pub zones: Vec<ZoneRow>,
    /// The number of matching zones.
    pub found: usize,
    /// The number of all zones.
    pub total: usize,
}

/// A zone with its last change.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ZoneRow {
    /// The zone.
    #[serde(flatten)]
    pub zone: ZoneStatus,
    /// Whether the zone is signed, by this cluster or elsewhere.
    pub has_signatures: bool,
    /// The last change that this node has seen.
    pub last: Option<LastChange>,
}

/// The last change of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LastChange {
    /// When, in milliseconds since 1970.
    pub at_ms: u64,
    /// The author. Empty for automatic changes.
    pub who: String,
    /// Its description.
    pub what: String,
    /// The author's note.
    pub note: String,
}

impl LastChange {
    fn of(entry: &HistoryEntry) -> LastChange {
        let source = entry.cause.made().map(|made| made.source.clone());
        let (who, note) = source.map_or_else(Default::default, |source| (source.who, source.note));
        let at_ms = entry.cause.made().map_or(entry.at_ms, |made| made.hlc.wall_ms().min(entry.at_ms));
        LastChange { at_ms, who, what: entry.cause.to_string(), note }
    }
}

pub(crate) const ZONE_PAGE: ApiRequest<(), ZonesPage> =
    get("/v1/find/zones", "The zones, filtered, sorted and paginated");

pub(crate) async fn zones(
    State(shared): Ctx,
    caller: Caller,
    Query(query): Query<ZonesQuery>,
) -> Result<Json<ZonesPage>, ApiError> {
    let node_status = shared.recent_status().await;
    let text = TextSearch::new(&query.text.unwrap_or_default());
    let has_signatures = |zone: &ZoneStatus| zone.signed || shared.dnssec.has_signatures(&zone.origin);
    let needs_attention = |zone: &ZoneStatus| {
        zone.same_on < zone.live || zone.conflicts + zone.shadowed + zone.contested > 0 || zone.stale
    };
    let is_wanted: Box<dyn Fn(&ZoneStatus) -> bool + Send> = match query.kind.as_deref().unwrap_or_default() {
        "" | "all" => Box::new(|_| true),
        "signed" => Box::new(has_signatures),
        "mirrored" => Box::new(|zone| zone.mirrored),
        "reverse" => Box::new(|zone| zone.origin.without_view().labels().last() == Some(b"arpa")),
        "attention" => Box::new(needs_attention),
        other => {
            let message = format!("{other:?} is no kind of zones: signed, mirrored, reverse or attention");
            return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
        }
    };
    let snapshot = Arc::clone(&shared.cluster.zones.load());
    let is_listed = |zone: &Name| {
        caller.may_list(&snapshot, zone) && !(query.without_policies && snapshot.kind_of(zone).is_managed())
    };
    let mut found = Vec::from_iter(node_status.zones.iter().filter(|zone| is_listed(&zone.origin) && is_wanted(zone)));
    drop(is_wanted);
    found.retain(|zone| query.origin.as_ref().is_none_or(|origin| zone.origin == *origin));
    found.retain(|zone| text.is_empty() || zone.origin.to_string().contains(text.text()));
    let mut last = HashMap::new();
    match query.order.as_deref().unwrap_or("changed") {
        "name" => found.sort_by(|a, b| a.origin.cmp(&b.origin)),
        "size" => found.sort_by_key(|zone| std::cmp::Reverse(zone.records)),
        "changed" => {
            last = shared.last_changes().await?;
            found.sort_by(|a, b| a.origin.cmp(&b.origin));
            let changed = |zone: &&ZoneStatus| last.get(&zone.origin).map(|change: &LastChange| change.at_ms);
            found.sort_by_key(|zone| std::cmp::Reverse(changed(zone)));
        }
        other => {
            let message = format!("zones have no order {other:?}: changed, name or size");
            return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
        }
    }
    let limit = query.limit.unwrap_or(USUAL_LIMIT).min(MAX_LIMIT);
    let (count, total) = (found.len(), node_status.zones.iter().filter(|zone| is_listed(&zone.origin)).count());
    let mut rows = Vec::new();
    for zone in found.into_iter().skip(query.skip.unwrap_or(0)).take(limit) {
        let last = match last.remove(&zone.origin) {
            Some(last) => Some(last),
            None => {
                let page = shared.history.read_changes(Some(&zone.origin), None, 1).await?;
                page.entries.first().map(|(_, entry)| LastChange::of(entry))
            }
        };
        let may_read = caller.may_read(&shared.cluster.zones.load(), &zone.origin);
        let last = last.map(|last| if may_read { last } else { LastChange { note: String::new(), ..last } });
        rows.push(ZoneRow { zone: zone.clone(), has_signatures: has_signatures(zone), last });
    }
    Ok(Json(ZonesPage { zones: rows, found: count, total }))
}

/// A search query.
#[derive(Clone, Debug, Default, Deserialize, schemars::JsonSchema)]
pub(crate) struct FindQuery {
    /// A part of a name, or an address.
    text: String,
    /// Whether to omit the zones of blocking, of groups and of lists.
    #[serde(default)]
    without_policies: bool,
}

/// The search results, best match first.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FoundReport {
    /// Zones.
    pub zones: Vec<Name>,
    /// Names in zones.
    pub names: Vec<FoundName>,
    /// Client devices, if the caller may see them.
    pub devices: Vec<FoundDevice>,
    /// Nodes.
    pub nodes: Vec<String>,
}

/// A name with one of its records.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FoundName {
    /// The name.
    pub name: Name,
    /// Its zone.
    pub zone: Name,
    /// The type of the record.
    pub rtype: String,
    /// The record's data.
    pub data: String,
}

/// A device.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct FoundDevice {
    /// Its name, if it has one.
    pub name: Option<String>,
    /// Its addresses.
    pub addresses: Vec<IpAddr>,
}

/// The names that contain a string, or have an address.
fn names<'z>(zones: impl Iterator<Item = &'z Arc<Zone>>, text: &TextSearch) -> Vec<FoundName> {
    let address: Option<IpAddr> = text.text().parse().ok();
    let rdata = address.map(|address| match address {
        IpAddr::V4(address) => (RecordType::A, address.octets().to_vec()),
        IpAddr::V6(address) => (RecordType::AAAA, address.octets().to_vec()),
    });
    let mut found = Vec::new();
    for zone in zones {
        for block in zone.unpacked_blocks() {
            let entry = block.entry();
            let record = match &rdata {
                Some((rtype, rdata)) => entry.get(*rtype).filter(|rrset| rrset.rdatas().any(|it| it == rdata)),
                None if text.is_in_name(entry) => entry.rrsets().next(),
                None => None,
            };
            let Some((rrset, data)) = record.and_then(|rrset| Some((rrset, rrset.rdatas().next()?))) else { continue };
            let data = rdata.as_ref().map_or(data, |(_, wanted)| wanted);
            let (name, zone) = (entry.name(), zone.origin().clone());
            found.push(FoundName {
                name,
                zone,
                rtype: rrset.rtype.to_string(),
                data: rdata_to_text(rrset.rtype, data),
            });
            if found.len() >= 100 * FOUND {
                return found;
            }
        }
    }
    found
}

/// Ranks prefix matches first, and short matches before long ones.
fn nearest<T>(mut found: Vec<T>, text: &str, of: impl Fn(&T) -> String) -> Vec<T> {
    found.sort_by_cached_key(|it| {
        let name = of(it);
        (!name.starts_with(text), name.len(), name)
    });
    found.truncate(FOUND);
    found
}

pub(crate) const FIND: ApiRequest<(), FoundReport> = get("/v1/find", "Search for zones, names, devices and nodes");

pub(crate) async fn find(
    State(shared): Ctx,
    caller: Caller,
    Query(query): Query<FindQuery>,
) -> Result<Json<FoundReport>, ApiError> {
    let wanted = TextSearch::new(&query.text);
    if wanted.is_empty() {
        return Ok(Json(FoundReport::default()));
    }
    let text = wanted.text().to_owned();
    let has_text = |name: &str| name.to_lowercase().contains(&text);
    let node_status = shared.recent_status().await;
    let snapshot = Arc::clone(&shared.cluster.zones.load());
    let is_omitted =
        move |zones: &ClusterSnapshot, zone: &Name| query.without_policies && zones.kind_of(zone).is_managed();
    let zones = node_status.zones.iter().map(|zone| zone.origin.clone());
    let zones = zones
        .filter(|zone| caller.may_list(&snapshot, zone) && !is_omitted(&snapshot, zone) && has_text(&zone.to_string()));
    let zones = nearest(zones.collect(), &text, Name::to_string);
    let nodes = node_status.members.iter().map(|member| member.name.clone()).filter(|name| has_text(name));
    let nodes = nearest(nodes.collect(), &text, Clone::clone);
    let devices = if caller.may(Needs::QueryReader, None) { shared.found_devices(has_text) } else { Vec::new() };
    let devices = nearest(devices, &text, |device| device.name.clone().unwrap_or_default().to_lowercase());
    let search =
        move || names(caller.readable(&snapshot).filter(|zone| !is_omitted(&snapshot, zone.origin())), &wanted);
    let names = blocking(search).await?;
    let names = nearest(names, &text, |found| found.name.to_string());
    Ok(Json(FoundReport { zones, names, devices, nodes }))
}

impl ConsoleFeature {
    /// The last change of each recently changed zone.
    async fn last_changes(&self) -> Result<HashMap<Name, LastChange>, ApiError> {
        let page = self.history.read_changes(None, None, CHANGES_READ).await?;
        let mut last = HashMap::new();
        for (_, entry) in page.entries.iter().filter(|(_, entry)| !entry.is_configuration()) {
            last.entry(entry.zone.clone()).or_insert_with(|| LastChange::of(entry));
        }
        Ok(last)
    }

    fn found_devices(&self, has_text: impl Fn(&str) -> bool) -> Vec<FoundDevice> {
        let all = self.devices.known_devices().into_iter().filter(|device| {
            device.name.as_deref().is_some_and(&has_text)
                || device.addresses.iter().any(|address| has_text(&address.to_string()))
        });
        all.map(|device| FoundDevice { name: device.name, addresses: device.addresses }).collect()
    }

    /// A status with the present zones. Its member data can be some moments old.
    async fn recent_status(&self) -> Arc<NodeStatus> {
        let generation = self.cluster.zones.load().generation();
        let mut recent = self.recent_status.lock().await;
        if let Some((of, at, node_status)) = &*recent
            && *of == generation
            && at.elapsed() < RECENT
        {
            return Arc::clone(node_status);
        }
        let node_status = self.cluster.node_status().await;
        *recent = Some((generation, Instant::now(), Arc::clone(&node_status)));
        node_status
    }
}
