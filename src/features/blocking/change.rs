//! Handlers that change blocking: names, lists, groups and pauses.
//!
//! The node validates each change when it makes the edit. This module converts requests to typed changes, and adds to
//! the responses what only this layer knows.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};

use crate::admin::{ApiError, Caller, parse_origin};
use crate::blocking::{
    BlockingChange, ForWhom, GroupClients, ListPurpose, Subject, checked_source, device_rules, new_policy_zone,
    policy_zone, zone_of_removed,
};
use crate::cluster::{blocking, source_of};
use crate::features::access::read;
use crate::features::explain::reason;
use crate::features::zones::{Edited, Saves, answer, parse_wait, report, who};

use super::messages::result_message;
use super::state::{BlockingFeature, Ctx};
use crate::admin::Remedy;
use crate::admin::api_request::{ApiRequest, post_body};
use crate::blocking::{BlockingRefusal, Hours, POLICY_ZONE, Schedule, group_of};
use crate::devices::DeviceIndex;
use crate::node::{Command, CommandError, ConfigChange, Declare, Part, Transaction, Wait, WaitFor};
use crate::replica::{EditOrigin, EditSource};
use crate::tables::ChangeRefused;
use crate::zone::Name;

/// The options of a change.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ChangeOptions {
    /// The members to wait for: `local`, `quorum` or `all`.
    pub wait: Option<String>,
    /// How long to wait, as `10s` or `2m`.
    pub timeout: Option<String>,
    /// The author, for the zone's history.
    pub who: Option<String>,
    /// The reason, for the zone's history.
    pub note: Option<String>,
}

/// Names to block, allow or unblock.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamesRequest {
    /// Names, including their subdomains. `ads-*.example.net` and `/EXPRESSION/` cover all matching names.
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
    /// Whether it is an allowlist.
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
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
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
}

pub(crate) type ChangeAnswer = Result<(StatusCode, Json<Edited>), ApiError>;

pub(crate) const BLOCK: ApiRequest<NamesRequest, Edited> = post_body(
    "/v1/zones/{origin}/block",
    "Block names: for all clients in the zone rpz, and for those of a group in GROUP.group",
);

pub(crate) async fn block(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let request: NamesRequest = read(&body)?;
    shared.change_names(&origin, request, Some(ListPurpose::Block), options, &caller).await
}

pub(crate) const ALLOW: ApiRequest<NamesRequest, Edited> =
    post_body("/v1/zones/{origin}/allow", "Allow names, overriding the blocklists");

pub(crate) async fn allow(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let request: NamesRequest = read(&body)?;
    shared.change_names(&origin, request, Some(ListPurpose::Allow), options, &caller).await
}

pub(crate) const UNBLOCK: ApiRequest<NamesRequest, Edited> =
    post_body("/v1/zones/{origin}/unblock", "Remove the block or allow rules for names");

pub(crate) async fn unblock(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let request: NamesRequest = read(&body)?;
    shared.change_names(&origin, request, None, options, &caller).await
}

pub(crate) const SET_LIST: ApiRequest<ListRequest, Edited> =
    post_body("/v1/blocklists", "Subscribe to a blocklist, or change it");

pub(crate) async fn set_list(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let (change, readable) = shared.list_change(read(&body)?)?;
    let (_, Json(mut edited)) = shared.change_blocking(change, options, &caller).await?;
    edited.warnings.extend(readable);
    Ok(answer(edited))
}

pub(crate) const SET_LIST_GROUPS: ApiRequest<ListGroupsRequest, Edited> =
    post_body("/v1/blocklists/groups", "Set the groups that a blocklist applies to");

pub(crate) async fn set_list_groups(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let ListGroupsRequest { name, groups } = read(&body)?;
    shared.change_blocking(BlockingChange::SetListGroups { name, groups }, options, &caller).await
}

pub(crate) const SWITCH_LIST: ApiRequest<SwitchList, Edited> =
    post_body("/v1/blocklists/switch", "Disable or enable a blocklist");

pub(crate) async fn switch_list(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let SwitchList { name, enabled } = read(&body)?;
    shared.change_blocking(BlockingChange::SwitchList { name, is_off: !enabled }, options, &caller).await
}

pub(crate) const REFRESH_LISTS: ApiRequest<Vec<String>, Edited> =
    post_body("/v1/blocklists/refresh", "Refresh blocklists now, or all of them if no name is given");

pub(crate) async fn refresh_lists(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let names: Vec<String> = read(&body)?;
    shared.change_blocking(BlockingChange::RefreshLists(names), options, &caller).await
}

pub(crate) const REMOVE_LIST: ApiRequest<String, Edited> =
    post_body("/v1/blocklists/remove", "Unsubscribe from a blocklist");

pub(crate) async fn remove_list(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let name: String = read(&body)?;
    shared.change_blocking(BlockingChange::RemoveList(name), options, &caller).await
}

pub(crate) const SET_GROUP: ApiRequest<GroupRequest, Edited> =
    post_body("/v1/groups", "Create or change a group of clients");

pub(crate) async fn set_group(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let change = shared.group_change(read(&body)?)?;
    shared.change_blocking(change, options, &caller).await
}

pub(crate) const REMOVE_GROUP: ApiRequest<String, Edited> =
    post_body("/v1/groups/remove", "Remove a group, and the names that are blocked and allowed for it");

pub(crate) async fn remove_group(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let name: String = read(&body)?;
    shared.change_blocking(BlockingChange::RemoveGroup(name), options, &caller).await
}

pub(crate) const PAUSE: ApiRequest<PauseRequest, Edited> =
    post_body("/v1/pause", "Pause blocking for a while, or resume it");

pub(crate) async fn pause(
    State(shared): Ctx,
    caller: Caller,
    Query(options): Query<ChangeOptions>,
    body: Bytes,
) -> ChangeAnswer {
    let PauseRequest { time, group } = read(&body)?;
    let change = match time {
        Some(time) => {
            let time = humantime::parse_duration(&time)
                .map_err(|_| bad(format!("{time:?}: write a time with its unit, such as 10m")))?;
            BlockingChange::Pause { group, seconds: time.as_secs() }
        }
        None => BlockingChange::Resume(group),
    };
    shared.change_blocking(change, options, &caller).await
}

impl BlockingFeature {
    pub(crate) fn group_change(&self, request: GroupRequest) -> Result<BlockingChange, ApiError> {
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
        Ok(BlockingChange::SetGroup { name, clients, exempt })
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

impl ChangeOptions {
    fn wait(&self) -> Result<Option<Wait>, ApiError> {
        let level = self.wait.as_ref().map(|level| serde_json::from_value(level.clone().into()));
        let wrong = |_| bad("wait is local, quorum or all");
        let level: WaitFor = level.transpose().map_err(wrong)?.unwrap_or_default();
        parse_wait(level, self.timeout.as_deref()).map_err(bad)
    }
}

pub(super) fn bad(reason: impl std::fmt::Display) -> ApiError {
    ApiError::new(StatusCode::BAD_REQUEST, reason.to_string())
}

impl BlockingFeature {
    /// The clients that a policy zone applies to.
    pub(super) fn place(&self, origin: Name) -> ForWhom {
        if origin.to_string() == POLICY_ZONE {
            return ForWhom::Everybody;
        }
        let zones = self.cluster.zones.load();
        // `group` is a domain of the Internet too.
        let is_ordinary = zones.get(&origin).is_some() && !zones.state().is_private(&origin);
        match group_of(&origin).filter(|_| !is_ordinary) {
            Some(group) => ForWhom::Group(group),
            None => ForWhom::Zone(origin),
        }
    }

    /// The clients of a rule that can be limited to a device.
    pub(crate) fn narrowed(&self, place: ForWhom, device: Option<&str>) -> Result<ForWhom, ApiError> {
        let Some(device) = device else { return Ok(place) };
        if place != ForWhom::Everybody {
            return Err(bad("a rule for a device cannot also have a group or another policy zone"));
        }
        self.devices.rule_client(device).map(ForWhom::Device)
    }

    /// The policy zone for these clients. A group must exist.
    pub(super) fn zone_at(&self, place: &ForWhom) -> Result<Name, ApiError> {
        let change = BlockingChange::Names { place: place.clone(), names: Vec::new(), action: None, hours: None };
        if let ForWhom::Group(group) = place
            && self.cluster.zones.load().state().blocking().group(group).is_none()
        {
            let message = BlockingRefusal::NoGroup(group.clone()).with_remedy();
            return Err(ApiError::new(StatusCode::CONFLICT, message));
        }
        Ok(change.zone())
    }

    /// The change of a list. If others can read a secret in its URL, there is a warning.
    pub(crate) fn list_change(&self, request: ListRequest) -> Result<(BlockingChange, Option<String>), ApiError> {
        let ListRequest { name, source, allow, groups, hours } = request;
        let hours = hours.as_ref().map(Schedule::read).transpose().map_err(bad)?;
        let source = checked_source(&source).map_err(bad)?;
        let readable = self.urls.readable_url(&source);
        let purpose = if allow { ListPurpose::Allow } else { ListPurpose::Block };
        Ok((BlockingChange::SetList { name, source, purpose, groups, hours }, readable))
    }

    async fn change_names(
        &self,
        origin: &str,
        request: NamesRequest,
        action: Option<ListPurpose>,
        options: ChangeOptions,
        caller: &Caller,
    ) -> ChangeAnswer {
        let place = self.narrowed(self.place(parse_origin(origin)?), request.device.as_deref())?;
        let hours = request.hours()?;
        let names = request.subjects().await?;
        let overridden = action.filter(|_| place == ForWhom::Everybody).and_then(|it| self.device_warning(&names, it));
        let change = BlockingChange::Names { place: place.clone(), names, action, hours };
        let (_, Json(mut edited)) = self.change_blocking(change, options, caller).await?;
        edited.warnings.extend(overridden);
        let zone = &edited.origin;
        if !matches!(place, ForWhom::Group(_) | ForWhom::Device(_)) && !self.answers.is_configured_policy(zone) {
            let warning =
                format!("the setting resolver.policies of this node does not have {zone}, so that has no effect");
            edited.warnings.push(warning);
        }
        Ok(answer(edited))
    }

    /// The warning for a rule that a device's own rule overrides.
    fn device_warning(&self, names: &[Subject], action: ListPurpose) -> Option<String> {
        let mut rules = device_rules(self.cluster.zones.load().get(&policy_zone())?);
        rules.retain(|rule| rule.is_allowed != (action == ListPurpose::Allow));
        let names = BTreeSet::from_iter(names.iter().filter(|_| !rules.is_empty()).map(Subject::to_text));
        let rule = rules.iter().find(|rule| names.contains(&rule.subject.to_text()))?;
        let (device, name) = (rule.client.short_text(), rule.subject.to_text());
        Some(format!("the rule of {device} for {name} comes first; `grapevine unblock --device` removes it"))
    }

    /// The address of a client of a group.
    pub(super) fn client_of_group(&self, group: &str) -> Option<IpAddr> {
        self.cluster.zones.load().state().client_of(group, |hardware| self.devices.known.addresses_of(hardware))
    }

    /// The refusal of a change. If a name to remove has no rule, it reports what else blocks the name.
    fn with_advice(&self, error: CommandError, change: &BlockingChange) -> ApiError {
        let refused = ApiError::from(error.clone());
        let BlockingChange::Names { place, action: None, .. } = change else { return refused };
        if refused.status() != StatusCode::CONFLICT {
            return refused;
        }
        let client = match place {
            ForWhom::Group(group) => self.client_of_group(group),
            _ => None,
        };
        let client = client.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST));
        if let CommandError::Decision(ChangeRefused::Blocking(refusal)) = error
            && let BlockingRefusal::NoRule { name: Subject::Domain(name), .. } = *refusal
            && let Some(rule) = self.answers.policy_rule(&name, false, client)
        {
            return refused.and(&reason(&name, &rule));
        }
        refused.and("`grapevine block` lists all")
    }

    /// Applies a change, and creates the policy zone if it is missing.
    pub(crate) async fn change_blocking(
        &self,
        change: BlockingChange,
        options: ChangeOptions,
        caller: &Caller,
    ) -> ChangeAnswer {
        let wait = options.wait()?;
        let (zone, leftover) = (change.zone(), zone_of_removed(&change));
        let caller = &if change.has_rows() { caller.in_one_change() } else { caller.clone() };
        let source = EditSource {
            who: who(options.who.as_deref(), caller.who()),
            note: options.note.unwrap_or_default(),
            ..source_of(caller)
        };
        leftover.iter().try_for_each(|zone| self.guard.check_leftover(caller, zone))?;
        let saves = Saves::apply(&self.zones, [zone.clone()], wait).await?;
        let command = || Command::Config(ConfigChange { change: change.clone().into(), wait, source: source.clone() });
        let patience = wait.map_or(Duration::ZERO, |wait| wait.timeout);
        let applied = match self.guard.submit(caller, command(), patience).await? {
            Err(CommandError::NoSuchZone(_)) => {
                self.make_policy_zones([&zone], &source).await?;
                self.guard.submit(caller, command(), patience).await?
            }
            applied => applied,
        }
        .map_err(|error| self.with_advice(error, &change))?;
        let applied =
            applied.detail.as_ref().and_then(|detail| detail.parts.first()).map_or(&applied, |(_, part)| part);
        if let Some(zone) = leftover.filter(|zone| self.cluster.zones.load().get(zone).is_some()) {
            match self.cluster.command(Command::Delete { zone, source: source.clone() }, Duration::ZERO).await? {
                Ok(_) | Err(CommandError::NoSuchZone(_)) => {}
                Err(error) => return Err(ApiError::from(error).after("it was removed")),
            }
        }
        let message = result_message(applied);
        let mut edited = Edited { message, ..report(&zone, applied, false) };
        saves.report(&self.zones, std::slice::from_mut(&mut edited)).await?;
        if change.has_rows() {
            edited.spread = self.zones.spread_of_zone(zone.clone(), &source, wait).await;
        }
        let missing =
            Vec::from_iter(self.cluster.status_handle.last_members().missing().map(|member| member.name.clone()))
                .join(", ");
        if edited.changed && !missing.is_empty() {
            edited.warnings.push(format!("members that are down get the change when they return: {missing}"));
        }
        if edited.changed {
            tracing::info!(zone = %zone, serial = edited.serial, changes = edited.changes.len(), "what is blocked was changed");
        }
        Ok(answer(edited))
    }

    /// Creates policy zones without rules. Each is the same on every node, so two nodes can create it at once.
    pub(crate) async fn make_policy_zones(
        &self,
        zones: impl IntoIterator<Item = &Name>,
        source: &EditSource,
    ) -> Result<(), ApiError> {
        // An empty policy zone is no part of the client's change, and stays after its undo.
        let source = EditSource { origin: EditOrigin::System, note: String::new(), request: None, ..source.clone() };
        let declare = |zone| {
            Part::Declare(Declare {
                content: Box::new(new_policy_zone(zone)),
                previous: None,
                prune: false,
                may_shrink: false,
                dry_run: false,
                wait: None,
                compared_with: None,
                expect: None,
                source: source.clone(),
            })
        };
        let parts = zones.into_iter().map(declare).collect();
        self.cluster
            .carry_out(Command::Commit(Transaction { parts, dry_run: false, source }), Duration::ZERO)
            .await
            .map(drop)
    }
}
