//! Atomic change sets: several changes, across zones, that one request applies and one request undoes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::sync::MutexGuard;

use crate::cluster::{blocking, request_of, set_of, source_of};
use crate::features::access::read;
use crate::features::blocking::{FilterRequest, GroupRequest, ListRequest, NamesRequest};
use crate::features::devices::NameDevice;
use crate::features::settings::ChangeSetting;
use crate::features::views::ViewRequest;
use crate::features::zones::{Edited, RecordVerb, RecordsRequest, Saves, parse_wait, parse_zone, refusal, report, who};
use crate::settings::ClusterSetting;

use super::state::{Ctx, HistoryFeature};
use crate::access::AccessRule;
use crate::admin::api_request::{ApiRequest, post_body};
use crate::admin::{ApiError, Caller, Needs};
use crate::blocking::{
    BlockingChange, ForWhom, ListDraft, ListPurpose, POLICY_ZONE, Schedule, is_generated, zone_of_removed,
};
use crate::cluster_state::{ClusterChange, EntryChange};
use crate::features::blocking::result_message;
use crate::features::local::LocalRequest;
use crate::node::{Applied, Command, Declare, Part, Transaction, Wait, WaitFor};
use crate::replica::{EditOrigin, EditSource, EditTerms};
use crate::zone::{Name, RecordType, ViewName, catalog_name};

/// The maximum number of changes in a set.
const MAX_CHANGES: usize = 10_000;

/// An atomic set of changes. Other nodes get them zone by zone.
#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChangeSet {
    /// The changes. Each zone can have one.
    pub changes: Vec<OneChange>,
    /// An idempotency key chosen by the client. The changes are applied once, however often they are sent with it.
    pub request: Option<String>,
    /// The members to wait for.
    pub wait: WaitFor,
    /// How long to wait, as `10s` or `2m`.
    pub timeout: Option<String>,
    /// Whether to only report the changes.
    pub dry_run: bool,
    /// The author, for the history.
    pub who: Option<String>,
    /// The reason, for the history.
    pub note: Option<String>,
}

/// One change of a set.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum OneChange {
    /// Edits records of a zone.
    Records(EditOne),
    /// Deploys the text of a whole zone.
    Declare(DeclareOne),
    /// Deletes a zone on every node.
    Delete(Name),
    /// Blocks names.
    Block(NamesFor),
    /// Allows names, overriding the blocklists.
    Allow(NamesFor),
    /// Removes the rules for names, so that only the blocklists apply.
    Unblock(NamesFor),
    /// Subscribes to a blocklist, or changes it.
    List(ListRequest),
    /// Enables or disables safe search or a blocked service.
    Filter(FilterRequest),
    /// Creates or changes a client group.
    Group(GroupRequest),
    /// Removes a client group with its rules.
    #[serde(rename = "remove_group")]
    RemoveGroup(String),
    /// Names a device.
    Device(NameDevice),
    /// Changes local names.
    Local(LocalRequest),
    /// Creates, changes or removes a view.
    View(ViewRequest),
    /// Changes a setting on all nodes.
    Setting(ChangeSetting),
    /// Adds an access rule.
    Rule(String),
}

/// An edit of records.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EditOne {
    /// The zone.
    pub zone: Name,
    /// The action.
    #[serde(default)]
    pub verb: RecordVerb,
    /// The records, as in a master file.
    pub lines: String,
    /// The TTL in seconds for records without one.
    #[serde(default)]
    pub ttl: Option<u32>,
    /// The expected serial. If another one is served, nothing is changed.
    #[serde(default)]
    pub expect: Option<u32>,
}

/// The deployment of a zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeclareOne {
    /// The zone.
    pub zone: Name,
    /// The text of the whole zone file, without `$INCLUDE`.
    pub content: String,
    /// The name of the text in diagnostics.
    #[serde(default)]
    pub source: Option<String>,
    /// Whether to remove records that were never declared, too.
    #[serde(default)]
    pub prune: bool,
    /// Whether to continue even if much of the zone would be removed.
    #[serde(default)]
    pub may_shrink: bool,
    /// The expected serial. If another one is served, nothing is changed.
    #[serde(default)]
    pub expect: Option<u32>,
}

/// Names for all clients, or for those of a group.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NamesFor {
    /// The group.
    #[serde(default)]
    pub group: Option<String>,
    /// Only for this device, address or network. Such rules take precedence over those of its group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub device: Option<String>,
    /// Names, including their subdomains. `ads-*.example.net` and `/EXPRESSION/` cover all matching names.
    pub names: Vec<String>,
    /// The schedule during which they are blocked or allowed. Default: always.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hours: Option<Schedule>,
}

/// The result of a change set.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ChangedSet {
    /// The id with which all of them can be undone. `null` if nothing has changed.
    pub set: Option<String>,
    /// Whether anything changed, or would in a dry run.
    pub changed: bool,
    /// Whether the same request was applied before, so that nothing was done now.
    pub repeated: bool,
    /// Whether the request was a dry run.
    pub dry_run: bool,
    /// The zones with their changes. The cluster's catalog stands for settings and rules.
    pub zones: Vec<Edited>,
    /// Warnings for the client.
    pub warnings: Vec<String>,
}

impl ChangedSet {
    /// Whether everything that the client waited for has happened.
    pub fn is_complete(&self) -> bool {
        self.zones.iter().all(Edited::is_complete)
    }
}

/// The state that the changes of a set share while they are converted, so that none repeats the work of another.
#[derive(Default)]
struct SetDraft {
    lists: ListDraft,
    /// The changes of each setting. They become one.
    settings: BTreeMap<String, Vec<ChangeSetting>>,
    /// The views that have been added to.
    views: BTreeSet<ViewName>,
}

pub(crate) const CHANGE_TOGETHER: ApiRequest<ChangeSet, ChangedSet> =
    post_body("/v1/changes", "Apply a set of changes atomically, also across zones");

pub(crate) async fn change(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(StatusCode, Json<ChangedSet>), ApiError> {
    let text = body.clone();
    let request: ChangeSet = blocking(move || read(&text)).await??;
    let changed = shared.change_together(&caller, request, &body).await?;
    Ok((if changed.is_complete() { StatusCode::OK } else { StatusCode::ACCEPTED }, Json(changed)))
}

impl HistoryFeature {
    /// Applies a change set. `body` identifies the request.
    pub(crate) async fn change_together(
        &self,
        caller: &Caller,
        request: ChangeSet,
        body: &[u8],
    ) -> Result<ChangedSet, ApiError> {
        let bad = |message: String| ApiError::new(StatusCode::BAD_REQUEST, message);
        let wait = parse_wait(request.wait, request.timeout.as_deref())?;
        if request.changes.is_empty() || request.changes.len() > MAX_CHANGES {
            return Err(bad(format!("a request has 1 to {MAX_CHANGES} changes")));
        }
        let of_larger_change = source_of(caller).request.filter(|_| request.request.is_none());
        let source = EditSource {
            who: who(request.who.as_deref(), caller.who()),
            note: request.note.unwrap_or_default(),
            request: of_larger_change.or(Some(request_of(request.request, body)?)),
            ..EditSource::new(EditOrigin::Api)
        };
        self.prepare_policy_changes(&request.changes, caller).await?;
        let has_settings = request.changes.iter().any(|change| matches!(change, OneChange::Setting(_)));
        let guard =
            if has_settings && caller.may(Needs::Admin, None) { Some(self.settings.lock.lock().await) } else { None };
        let (mut parts, mut warnings) = (Vec::new(), Vec::new());
        let lists = ListDraft::with_names(request.changes.iter().filter_map(|change| match change {
            OneChange::List(list) => Some(list.name.to_ascii_lowercase()),
            _ => None,
        }));
        let mut draft = SetDraft { lists, ..SetDraft::default() };
        for change in request.changes {
            parts.extend(self.part(change, caller, &mut draft, &mut warnings).await?);
        }
        for (key, changes) in draft.settings {
            let checked = self.settings.check_changes(&key, &changes, caller).await?;
            warnings.extend(checked.warning);
            parts.extend(checked.entry.map(|change| Part::Config(change.into())));
        }
        let settings = Vec::from_iter(
            parts.iter().filter_map(setting_of).filter(|_| !request.dry_run && request.wait == WaitFor::All),
        );
        let together = Transaction { parts, dry_run: request.dry_run, source };
        let mut changed = self.make_together(caller, together, wait, guard).await?;
        changed.warnings.extend(warnings);
        changed.warnings.extend(self.settings.await_use(settings).await);
        Ok(changed)
    }

    /// Checks the permission to change lists, groups and devices before anything is looked up for the client. Then finds the MAC
    /// addresses of all devices at once, since each lookup can wait for a timeout.
    async fn prepare_policy_changes(&self, changes: &[OneChange], caller: &Caller) -> Result<(), ApiError> {
        let is_of_policy = |change: &OneChange| {
            matches!(
                change,
                OneChange::List(_)
                    | OneChange::Filter(_)
                    | OneChange::Group(_)
                    | OneChange::RemoveGroup(_)
                    | OneChange::Device(_)
            )
        };
        if changes.iter().any(is_of_policy) {
            self.permissions.check_right(caller, Needs::Editor, Some(&POLICY_ZONE.parse().expect("a name")))?;
        }
        let devices = changes.iter().filter_map(|change| match change {
            OneChange::Device(request) => Some(request),
            _ => None,
        });
        self.devices.find_devices(devices.collect()).await;
        Ok(())
    }

    /// Converts one change to the node's form. Those of settings are only collected.
    async fn part(
        &self,
        change: OneChange,
        caller: &Caller,
        draft: &mut SetDraft,
        warnings: &mut Vec<String>,
    ) -> Result<Vec<Part>, ApiError> {
        let names = |of: NamesFor, action| async move {
            let place =
                self.blocking.narrowed(of.group.map_or(ForWhom::Everybody, ForWhom::Group), of.device.as_deref())?;
            let request = NamesRequest { names: of.names, hours: of.hours, device: None };
            let hours = request.hours()?;
            let names = request.subjects().await?;
            Ok::<_, ApiError>(BlockingChange::Names { place, names, action, hours })
        };
        let change = match change {
            OneChange::Records(edit) => return self.records_part(edit, caller, warnings).await.map(|part| vec![part]),
            OneChange::Declare(declare) => {
                return self.declare_part(declare, caller, warnings).await.map(|part| vec![part]);
            }
            OneChange::Delete(zone) => {
                self.permissions.check_right(caller, Needs::Editor, Some(&zone))?;
                return Ok(vec![Part::Delete(zone)]);
            }
            OneChange::Setting(change) => {
                self.permissions.check_right(caller, Needs::Admin, None)?;
                draft.settings.entry(change.key.clone()).or_default().push(change);
                return Ok(Vec::new());
            }
            OneChange::View(request) => {
                self.permissions.check_right(caller, Needs::Admin, None)?;
                return self.views.parts(request, &mut draft.views, warnings);
            }
            OneChange::Local(request) => {
                self.permissions.check_right(caller, Needs::Admin, None)?;
                let edit = self.local.edit(request, warnings).await?;
                return Ok(vec![Part::Config(EntryChange::Local(edit).into())]);
            }
            OneChange::Rule(rule) => {
                self.permissions.check_right(caller, Needs::Admin, None)?;
                let wrong = |error| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("{error}"));
                let rule: AccessRule = rule.parse().map_err(wrong)?;
                warnings.extend(rule.warning(&[]));
                return Ok(vec![Part::Config(EntryChange::add_rule(&rule).into())]);
            }
            OneChange::Filter(request) => {
                return Ok(self.with_deletions(self.blocking.filter_changes(&request, &mut draft.lists)?));
            }
            OneChange::Block(of) => names(of, Some(ListPurpose::Block)).await?,
            OneChange::Allow(of) => names(of, Some(ListPurpose::Allow)).await?,
            OneChange::Unblock(of) => names(of, None).await?,
            OneChange::List(request) => {
                let (change, readable) = self.blocking.list_change(request)?;
                warnings.extend(readable);
                change
            }
            OneChange::Group(request) => self.blocking.group_change(request)?,
            OneChange::RemoveGroup(name) => return Ok(self.with_deletions(vec![BlockingChange::RemoveGroup(name)])),
            OneChange::Device(request) => self.devices.device_name(&request, caller)?,
        };
        self.permissions.check_right(caller, Needs::Editor, Some(&change.zone()))?;
        Ok(vec![Part::Config(change.into())])
    }

    /// The zone of a removed list or group is deleted with it.
    fn with_deletions(&self, changes: Vec<BlockingChange>) -> Vec<Part> {
        let zones = self.cluster.zones.load();
        let is_left_over = |zone: &Name| zones.get(zone).is_some_and(|zone| is_generated(zone));
        let deletions =
            Vec::from_iter(changes.iter().filter_map(zone_of_removed).filter(is_left_over).map(Part::Delete));
        changes.into_iter().map(|change| Part::Config(change.into())).chain(deletions).collect()
    }

    async fn records_part(&self, edit: EditOne, caller: &Caller, warnings: &mut Vec<String>) -> Result<Part, ApiError> {
        let EditOne { zone, verb, lines, ttl, expect } = edit;
        self.permissions.check_right(caller, Needs::RecordEditor, Some(&zone))?;
        let request = RecordsRequest { verb, lines, ttl, ..RecordsRequest::default() };
        let (edit, whole) = request.edit(&zone, caller.who())?;
        let mut changes = self.permissions.permitted(caller, &zone, edit.changes)?;
        warnings.extend(self.urls.seal_urls(&zone, &mut changes));
        Ok(Part::Records { zone, changes, serial: edit.serial, terms: EditTerms { whole, expect, seen: Vec::new() } })
    }

    async fn declare_part(
        &self,
        declare: DeclareOne,
        caller: &Caller,
        warnings: &mut Vec<String>,
    ) -> Result<Part, ApiError> {
        let DeclareOne { zone, content, source, prune, may_shrink, expect } = declare;
        self.permissions.check_right(caller, Needs::Editor, Some(&zone))?;
        let (origin, path) = (zone.clone(), source.unwrap_or_else(|| zone.to_string()));
        let (mut content, unfit) = blocking(move || parse_zone(&origin, &path, &content)).await??;
        if content.apex().get(RecordType::RRSIG).is_some() {
            let message =
                format!("zone {zone} is signed elsewhere, and cannot be deployed with others: deploy it alone");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        warnings.extend(unfit);
        warnings.extend(self.urls.seal_zone(&mut content));
        let source = EditSource::new(EditOrigin::Api);
        let (content, dry_run, wait, compared_with) = (Box::new(content), false, None, None);
        Ok(Part::Declare(Declare {
            content,
            previous: None,
            prune,
            may_shrink,
            dry_run,
            wait,
            compared_with,
            expect,
            source,
        }))
    }

    /// Applies a change set atomically, releases the settings lock, and waits for other members.
    pub(super) async fn make_together(
        &self,
        caller: &Caller,
        together: Transaction,
        wait: Option<Wait>,
        settings_guard: Option<MutexGuard<'_, ()>>,
    ) -> Result<ChangedSet, ApiError> {
        let (dry_run, source) = (together.dry_run, together.source.clone());
        let missing = self.missing_policies(&together.parts);
        if !dry_run && !missing.is_empty() {
            // Changes that are refused leave no new zone behind.
            let trial = Transaction { dry_run: true, ..together.clone() };
            self.guard.submit(caller, Command::Commit(trial), Duration::ZERO).await?.map_err(refusal)?;
            self.blocking.make_policy_zones(&missing, &source).await?;
        }
        let deleted: BTreeSet<Name> = together.parts.iter().filter_map(deleted).collect();
        let edited = together.parts.iter().filter(|part| matches!(part, Part::Records { .. } | Part::Declare(_)));
        let edited = Vec::from_iter(edited.map(Part::zone));
        let saves = match settings_guard {
            Some(_) => Saves::postponed(edited, wait.filter(|_| !dry_run)),
            None => Saves::apply(&self.zones, edited, wait.filter(|_| !dry_run)).await?,
        };
        let made = self.guard.submit(caller, Command::Commit(together), Duration::ZERO).await?.map_err(refusal)?;
        drop(settings_guard);
        let detail = made.detail.as_deref().cloned().unwrap_or_default();
        let wait = wait.filter(|_| made.changed && !dry_run);
        let zones = detail.parts.into_iter().map(|(zone, applied)| {
            let wait = wait.filter(|_| !deleted.contains(&zone) && zone != catalog_name());
            self.confirmed(zone, applied, dry_run, wait, &source)
        });
        let mut zones = join_all(zones).await;
        saves.report(&self.zones, &mut zones).await?;
        let id = set_of(&source);
        let set = id.filter(|_| !dry_run && (made.changed || detail.repeated)).map(str::to_owned);
        if made.changed && !dry_run {
            tracing::info!(zones = zones.len(), set, "several changes were made as one");
        }
        Ok(ChangedSet { set, changed: made.changed, repeated: detail.repeated, dry_run, zones, warnings: Vec::new() })
    }

    /// Reports the change of one zone, once enough members have it.
    async fn confirmed(
        &self,
        zone: Name,
        applied: Applied,
        dry_run: bool,
        wait: Option<Wait>,
        source: &EditSource,
    ) -> Edited {
        let message = result_message(&applied);
        let warnings = if dry_run { Vec::new() } else { self.zones.doubts(&zone, &applied, false) };
        let edited = Edited { warnings, message, ..report(&zone, &applied, dry_run) };
        Edited { spread: self.zones.spread_of_zone(zone, source, wait).await, ..edited }
    }

    /// The policy zones that changes of blocking need, and that do not exist yet.
    fn missing_policies(&self, parts: &[Part]) -> BTreeSet<Name> {
        let policy = |part: &Part| match part {
            Part::Config(ClusterChange::Blocking(change)) => Some(change.zone()),
            _ => None,
        };
        let zones = self.cluster.zones.load();
        parts.iter().filter_map(policy).filter(|zone| zones.get(zone).is_none()).collect()
    }
}

fn deleted(part: &Part) -> Option<Name> {
    if let Part::Delete(zone) = part { Some(zone.clone()) } else { None }
}

fn setting_of(part: &Part) -> Option<ClusterSetting> {
    let Part::Config(ClusterChange::Entry(entry)) = part else { return None };
    if let EntryChange::Set { change, .. } = &**entry { Some(change.clone()) } else { None }
}
