//! Reports on the blocking configuration.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::response::Response;
use grapevine_configuration::blocking::{
    Blocking, BlockingRefusal, ListPurpose, ListState, ListedName, RuleEffect, RuleScope, Subject, device_rules,
    filter_of, filter_url, listed_names, rule_count,
};
use grapevine_configuration::encryption::{is_sealed_url, shown_url, without_credentials};
use grapevine_configuration::migration::IgnoredRecord;
use grapevine_configuration::policy::{GroupMember, Hours, Pause, Schedule, policy_zone};
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, JSON, Needs, Remedy, parse_origin, streamed};
use grapevine_control::cluster;
use grapevine_control::transaction::pauses_message;
use grapevine_dns::zone::Name;
use grapevine_io::host::wall_ms;
use ipnet::IpNet;
use serde::{Deserialize, Serialize, Serializer};

use super::messages::with_remedy;
use super::state::{BlockingFeature, Ctx};
use crate::local::answered_owner;

/// The blocking configuration, without the names.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct BlockingReport {
    /// The active pauses.
    pub active_pauses: Vec<PauseReport>,
    /// The groups of clients.
    pub groups: Vec<GroupReport>,
    /// The lists.
    pub lists: Vec<ListReport>,
    /// The records of the policy zones that have no effect, with the reasons.
    pub ignored: Vec<IgnoredRecord>,
    /// The rules for single devices.
    #[serde(default)]
    pub device_rules: Vec<DeviceRuleReport>,
}

/// A rule for one device, address or network.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct DeviceRuleReport {
    /// The device, address or network.
    pub device: String,
    /// The domain, or a regular expression between slashes.
    pub name: String,
    /// Whether the rule allows the name instead of blocking it.
    pub allow: bool,
    /// Its schedule. `null` if always.
    pub schedule: Option<Schedule>,
    /// The local name that is answered despite this block rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub local_name: Option<Name>,
}

/// A name in a policy zone.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "ListedName")]
pub struct NameReport {
    /// The rule.
    #[serde(flatten)]
    pub rule: ListedName,
    /// The local name that is answered despite this block rule. It needs the permission to list local names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) local_name: Option<Name>,
}

/// An active pause of blocking.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct PauseReport {
    /// The group that it applies to, or `null`.
    pub group: Option<String>,
    /// Whether the pause is only for clients without a group. A pause without either applies to all clients.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ungrouped: bool,
    /// Its end, in milliseconds since 1970.
    pub until_ms: u64,
}

impl PauseReport {
    /// The pauses that are active at a time in seconds since 1970.
    pub(crate) fn all(blocking: &Blocking, now_s: u64) -> Vec<PauseReport> {
        let report = |(group, end_s): (Option<&str>, u64)| PauseReport {
            group: group.filter(|it| *it != Pause::UNGROUPED).map(str::to_owned),
            ungrouped: group == Some(Pause::UNGROUPED),
            until_ms: end_s.saturating_mul(1000),
        };
        blocking.active_pauses(now_s).map(report).collect()
    }

    /// One line for each pause, with how to end it.
    pub(crate) fn message(pauses: &[PauseReport]) -> String {
        pauses_message(pauses.iter().map(|pause| {
            (pause.group.as_deref().or(pause.ungrouped.then_some(Pause::UNGROUPED)), pause.until_ms / 1000)
        }))
    }
}

/// A group of clients.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct GroupReport {
    /// Its name.
    pub name: String,
    /// The networks of its clients.
    #[schemars(with = "Vec<String>")]
    pub clients: Vec<IpNet>,
    /// Its devices: their names or MAC addresses, and `new` for those without a name or a group.
    #[serde(default)]
    pub devices: Vec<String>,
    /// Whether the group is exempt from the rules for all clients.
    pub exempt: bool,
    /// The lists for this group only.
    pub lists: Vec<String>,
    /// The number of names that are blocked and allowed for this group.
    pub names: usize,
    /// The address of one of its clients. `null` if all are in smaller networks of other groups, or have not been seen.
    /// The addresses of devices need the scope `queries`.
    pub example: Option<IpAddr>,
}

/// A list with its size and state.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ListReport {
    /// Its name.
    pub name: String,
    /// Its source, without a password or a token.
    pub source: String,
    /// The number of rules. `null` before the first download, or if the list's zone was deleted.
    pub rules: Option<usize>,
    /// The detected format, and a summary of skipped lines.
    pub read: Option<String>,
    /// The groups that it applies to. Empty means all clients.
    pub groups: Vec<String>,
    /// Its schedule. `null` if always.
    pub schedule: Option<Schedule>,
    /// Whether the list applies and is refreshed.
    #[serde(default = "yes")]
    pub enabled: bool,
    /// The name of the content filter, if the list is one.
    #[serde(default)]
    pub filter: Option<String>,
    /// Whether the list is an allowlist.
    #[serde(default)]
    pub allow: bool,
    /// When its source was last read, in milliseconds since 1970.
    pub read_ms: Option<u64>,
    /// Why the last attempt failed.
    pub problem: Option<String>,
}

fn yes() -> bool {
    true
}

/// Reports the lists, groups and pauses.
pub const BLOCKING: ApiRequest<(), BlockingReport> =
    get("/v1/blocking", "The blocking configuration: blocklists, groups and pauses");

pub(crate) async fn blocking(State(shared): Ctx, caller: Caller) -> Result<Json<BlockingReport>, ApiError> {
    let node_status = shared.cluster.node_status().await;
    let states = shared.list_states(&node_status, caller.sees_secrets()).await;
    let counts = missing_counts(&shared, &states).await?;
    let zones = shared.cluster.zones.load();
    let blocking = zones.state().blocking();
    // The SOA and the NS record are no rules.
    let records = |zone: &Name| zones.get(zone).map(|zone| zone.written_count().saturating_sub(2));
    let groups = blocking.groups.iter().map(|group| GroupReport {
        name: group.name.clone(),
        clients: group.clients.iter().filter_map(network_of).collect(),
        devices: group.clients.iter().filter(|client| network_of(client).is_none()).map(ToString::to_string).collect(),
        exempt: group.is_exempt,
        lists: blocking
            .lists
            .iter()
            .filter(|list| list.groups.contains(&group.name))
            .map(|list| list.name.clone())
            .collect(),
        // Each name has a record for itself and one for all below it.
        names: records(&group.zone).unwrap_or_default() / 2,
        example: match caller.may(Needs::QueryReader, None) {
            true => shared.client_of_group(&group.name),
            false => zones.state().client_of(&group.name, |_| Vec::new()),
        },
    });
    let lists = blocking.lists.iter().map(|list| {
        let state = states.iter().find(|state| state.name == list.name);
        // The last download says nothing about a zone that was deleted since.
        let rules = state.and_then(|state| state.rules).filter(|_| zones.get(&list.zone).is_some());
        let of_filter = filter_url(&list.name, &list.source, &shared.filter_source());
        let source = of_filter.as_ref().unwrap_or(&list.source);
        ListReport {
            name: list.name.clone(),
            source: if caller.sees_secrets() && !is_sealed_url(source) {
                without_credentials(source)
            } else {
                shown_url(source)
            },
            allow: list.purpose == ListPurpose::Allow,
            rules: rules.or_else(|| counts.get(&list.name).copied()),
            read: state.and_then(|state| state.read.clone()),
            groups: list.groups.clone(),
            schedule: list.hours.map(Hours::to_schedule),
            enabled: !list.is_off,
            filter: filter_of(list).map(str::to_owned),
            read_ms: state.and_then(|state| state.read_ms),
            problem: state.and_then(|state| state.problem.clone()),
        }
    });
    let (now_s, local) = (wall_ms() / 1000, shared.answers.server_without_devices().local);
    let rules = zones.get(&policy_zone()).into_iter().flat_map(|zone| device_rules(zone));
    let mut device_rules = Vec::from_iter(rules.map(|rule| DeviceRuleReport {
        device: rule.client.short_text(),
        name: rule.subject.to_text(),
        allow: rule.is_allowed,
        schedule: rule.hours.map(Hours::to_schedule),
        local_name: match &rule.subject {
            Subject::Domain(name) if !rule.is_allowed => answered_owner(&zones, &local, name),
            _ => None,
        },
    }));
    device_rules.sort();
    Ok(Json(BlockingReport {
        device_rules,
        active_pauses: PauseReport::all(blocking, now_s),
        groups: groups.collect(),
        lists: lists.collect(),
        ignored: zones.state().ignored().into_iter().map(with_remedy).collect(),
    }))
}

/// The number of rules of each list that no node has read since its start. Counting a large one takes a while.
async fn missing_counts(shared: &BlockingFeature, states: &[ListState]) -> Result<BTreeMap<String, usize>, ApiError> {
    let zones = Arc::clone(&shared.cluster.zones.load());
    let is_counted = |name: &str| states.iter().any(|state| state.name == name && state.rules.is_some());
    let lists = zones.state().blocking().lists.iter().filter(|list| !is_counted(&list.name));
    let lists = Vec::from_iter(lists.filter_map(|list| Some((list.name.clone(), Arc::clone(zones.get(&list.zone)?)))));
    cluster::blocking(move || lists.into_iter().map(|(name, zone)| (name, rule_count(&zone))).collect()).await
}

fn network_of(client: &GroupMember) -> Option<IpNet> {
    if let GroupMember::Network(network) = client { Some(*network) } else { None }
}

/// Lists the rules of a policy zone.
pub const POLICY_NAMES: ApiRequest<(), Vec<NameReport>> =
    get("/v1/zones/{origin}/names", "The names that a policy zone blocks and allows");

/// The names that a policy zone blocks and allows. Without the zone, there are none.
pub(crate) async fn names(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
) -> Result<Response, ApiError> {
    let (origin, zones) = (parse_origin(&origin)?, Arc::clone(&shared.cluster.zones.load()));
    if let RuleScope::Group(group) = shared.place(origin.clone())
        && zones.state().blocking().group(&group).is_none()
    {
        return Err(ApiError::new(StatusCode::CONFLICT, BlockingRefusal::NoGroup(group).with_remedy()));
    }
    let local = caller.may(Needs::PolicyReader, None).then(|| shared.answers.server_without_devices().local);
    streamed(JSON, move |out| {
        let reports = zones.get(&origin).into_iter().flat_map(|zone| listed_names(zone)).map(|rule| {
            let local = local.as_ref().filter(|_| rule.effect != RuleEffect::Allowed);
            NameReport { local_name: local.and_then(|it| answered_owner(&zones, it, &rule.name.parse().ok()?)), rule }
        });
        Ok(serde_json::Serializer::new(out).collect_seq(reports)?)
    })
    .await
}
