//! Handlers that change blocking: names, lists, groups and pauses.
//!
//! They translate requests into typed changes, which the node validates when it makes the edit.

use std::net::{IpAddr, Ipv4Addr};

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_configuration::blocking::{
    BlockingChange, GroupClients, ListPurpose, RuleScope, Subject, checked_source, is_generated,
};
use grapevine_configuration::policy::{Hours, POLICY_ZONE, Pause, Schedule, group_of, group_origin};
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, ErrorCode, parse_origin, read};
use grapevine_control::cluster::blocking;
use grapevine_control::transaction::{Edited, EditedResponse, Requester, respond};
use grapevine_dns::zone::Name;
use grapevine_node::node::Part;
use serde::{Deserialize, Serialize};

use super::messages::reason;
use super::state::{BlockingFeature, Ctx};

/// Names to block, allow or unblock.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamesRequest {
    /// Names, including their subdomains. `ads-*.example.net` and `/EXPRESSION/` cover all matching names, and
    /// `*` those that no other rule allows.
    pub names: Vec<String>,
    /// Only for this device, address or network. Such rules take precedence over those of its group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<String>,
    /// The schedule during which they are blocked or allowed. Default: always.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hours: Option<Schedule>,
}

/// A list to add or to change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListRequest {
    /// Its short name.
    pub name: String,
    /// Its URL, or `file://NODE/PATH` for a file on one node.
    pub source: String,
    /// Whether the list is an allowlist.
    #[serde(default)]
    pub allow: bool,
    /// The groups that it applies to. Empty means all clients.
    #[serde(default)]
    pub groups: Vec<String>,
    /// The schedule during which it applies. Default: always.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hours: Option<Schedule>,
}

/// The groups of a list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListGroupsRequest {
    /// The name of the list.
    pub name: String,
    /// The groups that it applies to. Empty means all clients.
    pub groups: Vec<String>,
}

/// Whether a list applies.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct SwitchList {
    /// The name of the list.
    pub(crate) name: String,
    /// A disabled list keeps its rules, groups and schedule, but neither applies nor is refreshed.
    pub(crate) enabled: bool,
}

/// A group to create or change.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GroupRequest {
    /// Its short name.
    pub name: String,
    /// All its clients: devices by their names, MAC addresses, addresses and networks. If absent, `add` and `remove`
    /// change the current ones.
    #[serde(default)]
    pub clients: Option<Vec<String>>,
    /// Clients to add.
    #[serde(default)]
    pub add: Vec<String>,
    /// Clients to remove.
    #[serde(default)]
    pub remove: Vec<String>,
    /// Whether the group is exempt from the rules for all clients. `null` leaves it unchanged.
    #[serde(default)]
    pub exempt: Option<bool>,
}

/// A pause to begin or to end.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct PauseRequest {
    /// The duration, as `10m` or `2h`. To end a pause, omit it.
    pub time: Option<String>,
    /// Only for the clients of this group.
    pub group: Option<String>,
    /// Only for the clients that are in no group.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub ungrouped: bool,
}

pub(crate) const BLOCK: ApiRequest<NamesRequest, Edited> = post_body(
    "/v1/zones/{origin}/block",
    "Block names: for all clients in the zone rpz, and for those of a group in GROUP.group",
);

pub(crate) const ALLOW: ApiRequest<NamesRequest, Edited> =
    post_body("/v1/zones/{origin}/allow", "Allow names, overriding the blocklists");

pub(crate) const UNBLOCK: ApiRequest<NamesRequest, Edited> =
    post_body("/v1/zones/{origin}/unblock", "Remove the block or allow rules for names");

/// Sets rules with an action. `None` removes them.
pub(crate) async fn names(
    State(shared): Ctx,
    by: Requester,
    Path(origin): Path<String>,
    body: Bytes,
    action: Option<ListPurpose>,
) -> EditedResponse {
    let request: NamesRequest = read(&body)?;
    let place = shared.narrowed(shared.place(parse_origin(&origin)?), request.device.as_deref())?;
    let hours = request.hours()?;
    let names = request.subjects().await?;
    let change = BlockingChange::Names { place: place.clone(), names, action, hours };
    let outcome = shared.change_blocking(change, by).await;
    outcome.map_err(|error| if action.is_none() { shared.with_advice(error, &place) } else { error })
}

pub(crate) const SET_LIST: ApiRequest<ListRequest, Edited> =
    post_body("/v1/blocklists", "Subscribe to a blocklist, or change it");

pub(crate) async fn set_list(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    shared.change_blocking(read::<ListRequest>(&body)?.change()?, by).await
}

pub(crate) const SET_LIST_GROUPS: ApiRequest<ListGroupsRequest, Edited> =
    post_body("/v1/blocklists/groups", "Set the groups that a blocklist applies to");

pub(crate) async fn set_list_groups(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    let ListGroupsRequest { name, groups } = read(&body)?;
    shared.change_blocking(BlockingChange::SetListGroups { name, groups }, by).await
}

pub(crate) const SWITCH_LIST: ApiRequest<SwitchList, Edited> =
    post_body("/v1/blocklists/switch", "Disable or enable a blocklist");

pub(crate) async fn switch_list(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    let SwitchList { name, enabled } = read(&body)?;
    shared.change_blocking(BlockingChange::SwitchList { name, is_off: !enabled }, by).await
}

pub(crate) const REFRESH_LISTS: ApiRequest<Vec<String>, Edited> =
    post_body("/v1/blocklists/refresh", "Refresh blocklists now, or all of them if no name is given");

pub(crate) async fn refresh_lists(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    shared.change_blocking(BlockingChange::RefreshLists(read(&body)?), by).await
}

pub(crate) const REMOVE_LIST: ApiRequest<String, Edited> =
    post_body("/v1/blocklists/remove", "Unsubscribe from a blocklist");

pub(crate) async fn remove_list(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    shared.change_blocking(BlockingChange::RemoveList(read(&body)?), by).await
}

pub(crate) const SET_GROUP: ApiRequest<GroupRequest, Edited> =
    post_body("/v1/groups", "Create or change a group of clients");

pub(crate) async fn set_group(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    let change = shared.group_change(read(&body)?, true)?;
    shared.change_blocking(change, by).await
}

pub(crate) const REMOVE_GROUP: ApiRequest<String, Edited> =
    post_body("/v1/groups/remove", "Remove a group, and the names that are blocked and allowed for it");

pub(crate) async fn remove_group(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    let name: String = read(&body)?;
    // The zone of the group goes with it. If a user has written that zone, this needs the permission to delete it.
    let is_written = |zone: &Name| shared.cluster.zones.load().get(zone).is_some_and(|zone| !is_generated(zone));
    let written = group_origin(&name.to_ascii_lowercase()).filter(is_written).map(Part::Delete);
    let change = BlockingChange::RemoveGroup(name);
    respond(shared.transactions.commit_blocking(by, change, Vec::from_iter(written)).await?)
}

pub(crate) const PAUSE: ApiRequest<PauseRequest, Edited> =
    post_body("/v1/pause", "Pause blocking for a while, or resume it");

pub(crate) async fn pause(State(shared): Ctx, by: Requester, body: Bytes) -> EditedResponse {
    /// The first cluster level at which all members apply a pause for clients without a group.
    const UNGROUPED_LEVEL: u8 = 9;
    let PauseRequest { time, mut group, ungrouped } = read(&body)?;
    if ungrouped && group.replace(Pause::UNGROUPED.to_owned()).is_some() {
        return Err(bad("a pause has `group` or `ungrouped`, but not both"));
    }
    if group.as_deref() == Some(Pause::UNGROUPED) && shared.cluster.node_status().await.level < UNGROUPED_LEVEL {
        let message = "nothing was changed: upgrade all members before you pause only the clients without a group";
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    let change = match time {
        Some(time) => {
            let time = humantime::parse_duration(&time)
                .map_err(|_| bad(format!("{time:?}: write a time with its unit, such as 10m")))?;
            BlockingChange::Pause { group, seconds: time.as_secs() }
        }
        None => BlockingChange::Resume(group),
    };
    shared.change_blocking(change, by).await
}

impl BlockingFeature {
    /// The change of a group. Without `moves_clients`, a client of another group is refused.
    pub(crate) fn group_change(&self, request: GroupRequest, moves_clients: bool) -> Result<BlockingChange, ApiError> {
        let GroupRequest { name, clients, add, remove, exempt } = request;
        let zones = self.cluster.zones.load();
        let present = zones.state().blocking().group(&name.to_ascii_lowercase());
        let clients = match clients {
            Some(_) if !add.is_empty() || !remove.is_empty() => {
                return Err(bad("give either all clients, or those that come and go"));
            }
            Some(clients) => GroupClients::All(self.devices.members(&clients, present)?),
            None => GroupClients::But {
                add: self.devices.members(&add, present)?,
                remove: self.devices.members(&remove, present)?,
            },
        };
        Ok(BlockingChange::SetGroup { name, clients, exempt, moves_clients })
    }

    /// The clients that a policy zone applies to.
    pub(super) fn place(&self, origin: Name) -> RuleScope {
        if origin.to_string() == POLICY_ZONE {
            return RuleScope::Everybody;
        }
        let zones = self.cluster.zones.load();
        // `group` is a domain of the Internet too.
        let is_ordinary = zones.get(&origin).is_some() && !zones.state().is_managed(&origin);
        match group_of(&origin).filter(|_| !is_ordinary) {
            Some(group) => RuleScope::Group(group),
            None => RuleScope::Zone(origin),
        }
    }

    /// The clients of a rule that can be limited to a device.
    pub(crate) fn narrowed(&self, place: RuleScope, device: Option<&str>) -> Result<RuleScope, ApiError> {
        let Some(device) = device else { return Ok(place) };
        if place != RuleScope::Everybody {
            return Err(bad("a rule for a device cannot also have a group or another policy zone"));
        }
        self.devices.rule_client(device).map(RuleScope::Device)
    }

    /// The address of a client of a group.
    pub(super) fn client_of_group(&self, group: &str) -> Option<IpAddr> {
        self.cluster.zones.load().state().client_of(group, |hardware| self.devices.known.addresses_of(hardware))
    }

    /// The refusal to remove a rule. If the name has none, it reports what else blocks the name.
    fn with_advice(&self, refused: ApiError, place: &RuleScope) -> ApiError {
        if refused.status() != StatusCode::CONFLICT {
            return refused;
        }
        let client = if let RuleScope::Group(group) = place { self.client_of_group(group) } else { None };
        let client = client.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
        let name = refused.subject().filter(|_| refused.code() == ErrorCode::NoSuchRule);
        let other = name.and_then(|name| Some(reason(name, &self.answers.policy_rule(name, false, client)?)));
        refused.and(other.as_deref().unwrap_or("`grapevine block` lists all"))
    }

    async fn change_blocking(&self, change: BlockingChange, by: Requester) -> EditedResponse {
        respond(self.transactions.commit_blocking(by, change, Vec::new()).await?)
    }
}

impl ListRequest {
    pub(crate) fn change(self) -> Result<BlockingChange, ApiError> {
        let ListRequest { name, source, allow, groups, hours } = self;
        let hours = hours.as_ref().map(Schedule::read).transpose().map_err(bad)?;
        let purpose = if allow { ListPurpose::Allow } else { ListPurpose::Block };
        Ok(BlockingChange::SetList { name, source: checked_source(&source).map_err(bad)?, purpose, groups, hours })
    }
}

impl NamesRequest {
    pub(crate) fn hours(&self) -> Result<Option<Hours>, ApiError> {
        self.hours.as_ref().map(Schedule::read).transpose().map_err(bad)
    }

    pub(crate) async fn subjects(self) -> Result<Vec<Subject>, ApiError> {
        let read = |text: &String| Subject::read(text).map_err(|advice| bad(format!("{text:?}: {advice}")));
        // Each expression takes time.
        blocking(move || self.names.iter().map(read).collect()).await?
    }
}

pub(super) fn bad(reason: impl std::fmt::Display) -> ApiError {
    ApiError::new(StatusCode::BAD_REQUEST, reason.to_string())
}
