//! Atomic change sets: several changes, across zones, that one request applies and one request undoes.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::access::AccessRule;
use grapevine_configuration::blocking::{BlockingChange, ListDraft, ListPurpose, RuleScope};
use grapevine_configuration::cluster_state::{ClusterChange, EntryChange};
use grapevine_configuration::policy::{POLICY_ZONE, Schedule};
use grapevine_configuration::settings::ClusterSetting;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, Needs, read};
use grapevine_control::cluster::{blocking, request_of};
use grapevine_control::transaction::{
    CHANGES_PATH, ChangedSet, CommitOptions, Diagnostic, WarningCode, authored, parse_wait, refuse_packed,
};
use grapevine_dns::zone::{Name, ViewName};
use grapevine_node::node::{Declare, Part, Transaction, WaitFor};
use grapevine_replication::EditSource;
use serde::{Deserialize, Serialize};

use super::state::{Ctx, HistoryFeature};
use crate::blocking::{FilterRequest, GroupRequest, ListRequest, NamesRequest};
use crate::devices::NameDevice;
use crate::local::LocalRequest;
use crate::settings::ChangeSetting;
use crate::views::ViewRequest;
use crate::zones::{RecordVerb, RecordsRequest, parse_zone};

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
    /// Unsubscribes from a blocklist.
    #[serde(rename = "remove_list")]
    RemoveList(String),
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
    /// Whether the added records count as declared, so that a later deployment without them removes them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub declare: bool,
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
    /// Whether the zone is private from its creation, as with the comment `; grapevine: [private]` in its text.
    // Nodes of release 0.2.0 would ignore that comment, but they refuse this field.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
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

impl DeclareOne {
    /// The deployment of a text that an importer has generated.
    pub fn generated(zone: Name, content: String) -> DeclareOne {
        DeclareOne { zone, content, source: None, private: false, prune: false, may_shrink: true, expect: None }
    }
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

/// The state that the changes of a set share while they are converted, so that none repeats the work of another.
#[derive(Default)]
struct SetDraft {
    lists: ListDraft,
    /// The changes of each setting. They become one.
    settings: BTreeMap<String, Vec<ChangeSetting>>,
    /// The views that have been added to.
    views: BTreeSet<ViewName>,
    /// The warnings about the input.
    warnings: Vec<Diagnostic>,
}

/// Applies a change set atomically.
pub const COMMIT_SET: ApiRequest<ChangeSet, ChangedSet> =
    post_body(CHANGES_PATH, "Apply a set of changes atomically, also across zones");

pub(crate) async fn change(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(StatusCode, Json<ChangedSet>), ApiError> {
    let text = body.clone();
    let request: ChangeSet = blocking(move || read(&text)).await??;
    let changed = shared.commit_set(&caller, request, &body).await?;
    Ok((if changed.is_complete() { StatusCode::OK } else { StatusCode::ACCEPTED }, Json(changed)))
}

impl HistoryFeature {
    /// Applies a change set. `body` identifies the request.
    pub async fn commit_set(&self, caller: &Caller, request: ChangeSet, body: &[u8]) -> Result<ChangedSet, ApiError> {
        let bad = |message: String| ApiError::new(StatusCode::BAD_REQUEST, message);
        let wait = parse_wait(request.wait, request.timeout.as_deref())?;
        if request.changes.is_empty() || request.changes.len() > MAX_CHANGES {
            return Err(bad(format!("a request has 1 to {MAX_CHANGES} changes")));
        }
        if !request.dry_run && request.changes.iter().any(|it| matches!(it, OneChange::Setting(it) if it.dry_run)) {
            return Err(bad(
                "nothing was changed: `dry_run` applies to a whole set; put it beside `changes`".to_owned()
            ));
        }
        let mut source = authored(caller, request.who, request.note);
        let has_id = request.request.is_some();
        if source.request.is_none() || has_id {
            source.request = Some(request_of(request.request, body)?);
        }
        self.prepare_policy_changes(&request.changes, caller).await?;
        let filters =
            request.changes.iter().filter_map(|it| if let OneChange::Filter(it) = it { Some(it) } else { None });
        let warnings = WarningCode::Pending.all(self.blocking.check_filters(filters.collect()).await?);
        let has_settings = request.changes.iter().any(|change| matches!(change, OneChange::Setting(_)));
        let lock =
            if has_settings && caller.may(Needs::Admin, None) { Some(self.settings.lock.lock().await) } else { None };
        let mut parts = Vec::new();
        let lists = ListDraft::with_names(request.changes.iter().filter_map(|change| match change {
            OneChange::List(list) => Some(list.name.to_ascii_lowercase()),
            _ => None,
        }));
        let mut draft = SetDraft { lists, warnings, ..SetDraft::default() };
        for change in request.changes {
            parts.extend(self.part(change, caller, &mut draft).await?);
        }
        // A dry run reports the losses that would need a confirmation.
        let previewer = request.dry_run.then(|| caller.confirmed());
        for (key, changes) in draft.settings {
            let checked = self.settings.check_changes(&key, &changes, previewer.as_ref().unwrap_or(caller)).await;
            // The first attempt can have removed the element that the retry does not find.
            if checked.is_err() && has_id && self.is_stored(caller, source.clone()).await? {
                continue;
            }
            let checked = checked?;
            draft.warnings.extend(checked.warning);
            let code =
                if ChangeSetting::accept_loss(&changes) { WarningCode::AffectsClients } else { WarningCode::Loss };
            draft.warnings.extend(code.all(checked.losses.into_iter().filter(|_| request.dry_run)));
            parts.extend(checked.entry.map(|change| Part::Config(change.into())));
        }
        let settings = Vec::from_iter(parts.iter().filter_map(setting_of).filter(|_| request.wait == WaitFor::All));
        let transaction = Transaction { parts, dry_run: request.dry_run, source };
        let options = CommitOptions { wait, lock, warnings: draft.warnings, ..CommitOptions::default() };
        let mut changed = self.transactions.commit_with(caller, transaction, options).await?;
        changed.warn(WarningCode::Unconfirmed.all(self.settings.await_use(settings.clone(), request.dry_run).await));
        if !request.dry_run {
            let unvalidated = WarningCode::AffectsClients.all(self.settings.unvalidated_after(&settings).await);
            changed.warn(unvalidated);
        }
        Ok(changed)
    }

    /// Whether a set with the request ID of this source has changed the configuration.
    async fn is_stored(&self, caller: &Caller, source: EditSource) -> Result<bool, ApiError> {
        let lookup = Transaction { parts: Vec::new(), dry_run: true, source };
        Ok(self.transactions.commit(caller, lookup, None).await?.repeated)
    }

    /// Checks the permission to change lists, groups and devices before anything is looked up for the client. Then finds the MAC
    /// addresses of all devices at once, since each lookup can wait for a timeout.
    async fn prepare_policy_changes(&self, changes: &[OneChange], caller: &Caller) -> Result<(), ApiError> {
        let is_of_policy = |change: &OneChange| {
            matches!(
                change,
                OneChange::List(_)
                    | OneChange::RemoveList(_)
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

    /// Translates one change. Those of settings are only collected.
    async fn part(&self, change: OneChange, caller: &Caller, draft: &mut SetDraft) -> Result<Vec<Part>, ApiError> {
        let names = |of: NamesFor, action| async move {
            let place = self
                .blocking
                .narrowed(of.group.map_or(RuleScope::Everybody, RuleScope::Group), of.device.as_deref())?;
            let request = NamesRequest { names: of.names, hours: of.hours, device: None };
            let hours = request.hours()?;
            let names = request.subjects().await?;
            Ok::<_, ApiError>(BlockingChange::Names { place, names, action, hours })
        };
        if matches!(change, OneChange::Setting(_) | OneChange::View(_) | OneChange::Local(_) | OneChange::Rule(_)) {
            self.permissions.check_right(caller, Needs::Admin, None)?;
        }
        let config = |change: BlockingChange| Part::Config(change.into());
        Ok(vec![match change {
            OneChange::Records(EditOne { zone, verb, lines, ttl, expect, declare }) => {
                let mut part = RecordsRequest { verb, lines, ttl, expect, ..RecordsRequest::default() }.part(&zone)?;
                if declare && let Part::Records { terms, .. } = &mut part {
                    self.permissions.check_right(caller, Needs::Editor, Some(&zone))?;
                    terms.is_declaring = true;
                }
                part
            }
            OneChange::Declare(DeclareOne { zone, content, source, private, prune, may_shrink, expect }) => {
                // A large zone is parsed only for a client that may deploy it.
                self.permissions.check_right(caller, Needs::Editor, Some(&zone))?;
                refuse_packed(&self.cluster.zones.load(), &zone, "a deployment")?;
                let path = source.unwrap_or_else(|| zone.to_string());
                let (mut content, unfit) = blocking(move || parse_zone(&zone, &path, &content)).await??;
                content.is_marked_private |= private;
                draft.warnings.extend(unfit);
                Part::Declare(Declare { prune, may_shrink, expect, ..Declare::of(content) })
            }
            OneChange::Delete(zone) => Part::Delete(zone),
            OneChange::Setting(change) => {
                draft.settings.entry(change.key.clone()).or_default().push(change);
                return Ok(Vec::new());
            }
            OneChange::View(request) => return self.views.parts(request, &mut draft.views, &mut draft.warnings),
            OneChange::Local(request) => Part::from(EntryChange::Local(request.edit().await?)),
            OneChange::Rule(rule) => {
                let wrong = |error| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("{error}"));
                let rule: AccessRule = rule.parse().map_err(wrong)?;
                draft.warnings.extend(WarningCode::NoEffect.all(rule.warning(&[])));
                Part::from(EntryChange::add_rule(&rule))
            }
            OneChange::Filter(request) => {
                return Ok(self.blocking.filter_changes(&request, &mut draft.lists)?.into_iter().map(config).collect());
            }
            OneChange::Block(of) => config(names(of, Some(ListPurpose::Block)).await?),
            OneChange::Allow(of) => config(names(of, Some(ListPurpose::Allow)).await?),
            OneChange::Unblock(of) => config(names(of, None).await?),
            OneChange::List(request) => config(request.change()?),
            // An import must not take a client out of its group.
            OneChange::Group(request) => config(self.blocking.group_change(request, false)?),
            OneChange::RemoveList(name) => config(BlockingChange::RemoveList(name)),
            OneChange::RemoveGroup(name) => config(BlockingChange::RemoveGroup(name)),
            OneChange::Device(request) => config(self.devices.device_name(&request, caller)?),
        }])
    }
}

fn setting_of(part: &Part) -> Option<ClusterSetting> {
    let Part::Config(ClusterChange::Entry(entry)) = part else { return None };
    if let EntryChange::Set { change, .. } = &**entry { Some(change.clone()) } else { None }
}
