//! Changes of cluster-wide settings: each is validated, stored, and tracked until the nodes apply it.

use std::collections::HashSet;
use std::sync::Weak;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use futures_util::future::join_all;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::encryption::HIDDEN;
use grapevine_configuration::settings::{
    ClusterSetting, ListEdit, RivalSettings, Setting, SettingChange, SettingLog, ValueSource, elements, list,
};
use grapevine_configuration::tables::OrderedSet;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::cluster::source_of;
use grapevine_control::transaction::{Diagnostic, WarningCode};
use grapevine_dns::zone::metazone_name;
use grapevine_io::host::wall_ms;
use grapevine_node::node::{Part, Transaction};
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep};

use super::draft::{SettingDraft, unprocessable};
use super::report::{SettingOnNode, describe, on_node};
use super::state::{Ctx, SettingsFeature};
use super::validation::check_level;

/// The setting whose new values are tested before they are stored.
pub(crate) const SERVICE: &str = "dns.service";
/// The maximum size of a value. Members send their values to each other in one message.
const MAX_VALUE: usize = 4 << 20;
/// The maximum size of a request. It leaves room for the quoting of a value in JSON.
pub(super) const MAX_BODY: usize = 2 * MAX_VALUE;
/// The settings whose elements give clients access.
const ACCESS_LISTS: [&str; 2] = ["dns.allow-transfer", "resolver.allow"];
/// How long to wait until all live nodes use a new value. New upstreams are tested for two seconds.
const SPREAD_TIME: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A request to change a setting on all nodes.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ChangeSetting {
    /// Its key.
    pub key: String,
    /// The new value: one for each element of a list, or a whole value in TOML. `null` unsets the setting, unless
    /// elements are added or removed.
    pub value: Option<Vec<String>>,
    /// Elements to add to a list. The others stay.
    // Nodes of the last release refuse fields that they do not know.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub add: Vec<String>,
    /// Elements to remove from a list.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub remove: Vec<String>,
    /// Change it even if clients lose something, logged queries are deleted, or it has no effect.
    pub accept_loss: bool,
    /// Only report what would change: `warnings` has what clients would lose.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub dry_run: bool,
}

impl ChangeSetting {
    /// Whether several changes of one setting accept its losses.
    pub(crate) fn accept_loss(changes: &[ChangeSetting]) -> bool {
        let only_adds = |change: &ChangeSetting| !change.add.is_empty() && change.remove.is_empty();
        changes.iter().any(|it| it.accept_loss) && changes.iter().all(|it| it.accept_loss || only_adds(it))
    }

    /// A request to unset this setting. Setting further fields changes the action.
    pub fn of(key: &str) -> ChangeSetting {
        ChangeSetting { key: key.to_owned(), ..ChangeSetting::default() }
    }
}

/// A request to undo the last change.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UndoSetting {
    /// The setting. Default: the one that was changed last.
    pub key: Option<String>,
    /// Undo it even if clients lose something, or logged queries are deleted.
    pub accept_loss: bool,
}

/// A change that is stored on this node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ChangedSetting {
    /// The change.
    pub change: ClusterSetting,
    /// The nodes that use the new value.
    pub used_by: Vec<String>,
    /// The nodes that use another one.
    pub others: Vec<SettingOnNode>,
    /// The live members that have not reported their value yet.
    pub late: Vec<String>,
    /// The members that are down or stopped.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub down: Vec<String>,
    /// Warnings for the client.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// A validated change.
pub(crate) struct CheckedSetting {
    /// The change. If nothing is new, the last one.
    pub(crate) change: ClusterSetting,
    /// The entry to write. There is none if nothing is new.
    pub(crate) entry: Option<EntryChange>,
    /// Why a secret in it stays readable for others, or what it waits for.
    pub(crate) warning: Option<Diagnostic>,
    /// The losses that it causes for clients, and its parts without effect.
    pub(crate) losses: Vec<String>,
}

/// Changes a setting on all nodes.
pub const CHANGE_SETTING: ApiRequest<ChangeSetting, ChangedSetting> =
    post_body("/v1/settings", "Change one setting on all nodes");

pub(crate) async fn change(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Json<ChangedSetting>, ApiError> {
    let request: ChangeSetting = read(&body)?;
    let wanted = || shared.edit(shared.draft(&request.key), &request);
    if request.dry_run {
        let CheckedSetting { change, entry, mut losses, warning } =
            shared.check_setting(wanted()?, true, &caller).await?;
        losses.extend(shared.commit_setting(entry, true, &caller).await?);
        let warnings = losses.into_iter().chain(warning.map(|it| it.text)).collect();
        let (used_by, others, late, down) = Default::default();
        return Ok(Json(ChangedSetting { change, used_by, others, late, down, warnings }));
    }
    shared.change_setting(wanted, request.accept_loss, &caller).await.map(Json)
}

pub(crate) const UNDO_SETTING: ApiRequest<UndoSetting, ChangedSetting> =
    post_body("/v1/settings/undo", "Undo the last change of the settings, or of one of them");

pub(crate) async fn undo(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Json<ChangedSetting>, ApiError> {
    let UndoSetting { key, accept_loss } = read(&body)?;
    let configuration = shared.cluster.configuration();
    // Earlier releases also noted commands that changed nothing.
    let changes_something = |entry: &&SettingChange| entry.is_difference() || entry.change.value != entry.change.before;
    let last = configuration.settings().stored(key.as_deref()).find(changes_something).ok_or_else(|| {
        let what = key.as_deref().unwrap_or("a setting");
        ApiError::new(StatusCode::NOT_FOUND, format!("nobody has changed {what} for the cluster"))
    })?;
    let wanted = || {
        let (key, draft) = (&last.change.key, shared.draft(&last.change.key));
        let before = shared.undone(last, draft.before.as_ref()).ok_or_else(|| {
            let message =
                format!("nothing was undone: {key} was also changed concurrently; use `grapevine settings set {key}`");
            ApiError::new(StatusCode::CONFLICT, message)
        })?;
        Ok(draft.with_value(before))
    };
    let mut changed = shared.change_setting(wanted, accept_loss, &caller).await?;
    changed.warnings.extend(shared.restored_access(&changed.change));
    Ok(Json(changed))
}

impl SettingsFeature {
    /// The value of a setting if neither the cluster nor this node sets it.
    pub(super) fn default_of(&self, key: &str) -> Option<String> {
        self.settings.check(key, None, None).ok().map(|checked| checked.value).filter(|value| !value.is_empty())
    }

    /// The value that undoes a change, given the current one. `None` if another change conflicts.
    pub(crate) fn undone(&self, entry: &SettingChange, present: Option<&String>) -> Option<Option<String>> {
        let ClusterSetting { key, changed_ms, node, .. } = &entry.change;
        // The value that this change has overtaken was not undone.
        if let Some(RivalSettings { counts, overtaken }) = self.cluster.configuration().settings().rival(key)
            && (counts.changed_ms, &counts.node) == (*changed_ms, node)
            && (overtaken.is_single() || overtaken.value.is_none())
        {
            return Some(overtaken.value);
        }
        let from_default = || entry.starting_from(self.default_of(key).unwrap_or_else(|| list(&[])));
        let value = entry.undone(present).or_else(|| from_default()?.undone(present))?;
        // Another user has removed these too, and has not undone that.
        let removed = self.cluster.configuration().tables().removed_twice::<Setting>(key);
        let mut restored = elements(value.as_deref()).into_iter().flatten();
        (!restored.any(|element| removed.contains(&serde_json::Value::String(element).to_string()))).then_some(value)
    }

    /// The warning for an undo that permits networks again.
    pub(crate) fn restored_access(&self, change: &ClusterSetting) -> Option<String> {
        let key = ACCESS_LISTS.iter().find(|key| **key == change.key)?;
        let [now, then] = [&change.before, &change.value].map(|value| {
            let value = value.clone().or_else(|| self.default_of(key));
            HashSet::<String>::from_iter(elements(value.as_deref()).unwrap_or_default())
        });
        (!then.is_subset(&now)).then(|| format!("this undo restores the access of networks in {key}"))
    }

    /// The cluster's value of a setting, as the nodes use it.
    pub(crate) fn value_of_cluster(&self, key: &str) -> Option<String> {
        self.usable_value(self.cluster.configuration().settings(), key)
    }

    pub(super) fn usable_value(&self, log: SettingLog<'_>, key: &str) -> Option<String> {
        log.usable_value(key, |value| self.settings.check(key, Some(&[value.to_owned()]), None).is_ok())
    }

    /// Changes a setting, and waits until the nodes use it. `wanted` sees the result of every earlier change on this node.
    async fn change_setting(
        &self,
        wanted: impl FnOnce() -> Result<SettingDraft, ApiError>,
        accept_loss: bool,
        caller: &Caller,
    ) -> Result<ChangedSetting, ApiError> {
        let guard = self.lock.lock().await;
        let caller = &if accept_loss { caller.confirmed() } else { caller.clone() };
        let CheckedSetting { change, entry, warning, mut losses } =
            self.check_setting(wanted()?, false, caller).await?;
        losses.extend(self.commit_setting(entry, false, caller).await?);
        drop(guard);
        let spread = self.spread_of(change).await;
        let unvalidated = self.unvalidated_after(std::slice::from_ref(&spread.change)).await;
        let warnings = losses.into_iter().chain(warning.map(|it| it.text)).chain(unvalidated).collect();
        Ok(ChangedSetting { warnings, ..spread })
    }

    /// Stores the entry of a checked change, and returns the losses that other features find.
    async fn commit_setting(
        &self,
        entry: Option<EntryChange>,
        dry_run: bool,
        caller: &Caller,
    ) -> Result<Vec<String>, ApiError> {
        let Some(entry) = entry else { return Ok(Vec::new()) };
        let transaction = Transaction { dry_run, ..Transaction::new(vec![Part::from(entry)], source_of(caller)) };
        Ok(self.transactions.commit(caller, transaction, None).await?.into_zone(&metazone_name()).questions())
    }

    /// Checks the changes of one setting in a change set, in their order. A loss must be accepted by each that removes something.
    pub(crate) async fn check_changes(
        &self,
        key: &str,
        changes: &[ChangeSetting],
        caller: &Caller,
    ) -> Result<CheckedSetting, ApiError> {
        let mut draft = self.draft(key);
        for change in changes {
            draft = self.edit(draft, change)?;
            tokio::task::yield_now().await;
        }
        self.check_setting(draft, ChangeSetting::accept_loss(changes), caller).await
    }

    /// Checks a change of a setting, which may be one of several.
    pub(crate) async fn check_setting(
        &self,
        draft: SettingDraft,
        accept_loss: bool,
        caller: &Caller,
    ) -> Result<CheckedSetting, ApiError> {
        let (words, SettingDraft { key, before, stored, used, default, .. }) = (draft.words(), draft);
        let (key, words) = (&key[..], words.as_deref());
        if words.into_iter().flatten().any(|word| word.contains(HIDDEN)) {
            let message = format!("{HIDDEN} stands for a secret that is not shown: write the whole value of {key}");
            return Err(unprocessable(message));
        }
        if words.into_iter().flatten().map(|word| word.len() + 4).sum::<usize>() > MAX_VALUE {
            let message = format!("the value of {key} is longer than {MAX_VALUE} bytes; set it in the nodes' files");
            return Err(unprocessable(message));
        }
        let configuration = self.cluster.configuration();
        let log = configuration.settings();
        let last = log.last(key);
        let is_known = self.settings.known().iter().any(|(known, _)| *known == key);
        let (validator, mut value, mut losses) = (self.validator.get().and_then(Weak::upgrade), None, Vec::new());
        let mut of_clients = None;
        // A setting of a later release can only be taken away.
        if is_known || words.is_some() || last.is_none() {
            let mut checked = self.settings.check(key, words, used.as_deref()).map_err(unprocessable)?;
            if let Some(validator) = &validator {
                checked.losses.extend(validator.losses(key, &checked.value).await);
            }
            losses = checked.losses;
            of_clients = WarningCode::AffectsClients.all(checked.warning.map(str::to_owned)).pop();
            let distinct = |elements| list(&OrderedSet::from_iter(elements).into_vec());
            value = words.is_some().then(|| elements(Some(&checked.value)).map_or(checked.value, distinct));
        }
        let node_status = self.cluster.node_status().await;
        check_level(key, value.as_deref(), node_status.level)?;
        let (who, node) = (caller.who().to_owned(), node_status.name.clone());
        let changed_ms = configuration.tables().next_change_ms(wall_ms());
        let change = ClusterSetting { key: key.to_owned(), value, before, changed_ms, who, node, unites: true };
        if change.value == change.before && log.rival(key).is_none() && stored == change.before {
            // A note about nothing would be undone instead of the last change.
            return Ok(CheckedSetting { change: last.unwrap_or(change), entry: None, warning: None, losses });
        }
        let [seen, wanted] = [&stored, &change.value].map(|value| value.as_deref().or(default.as_deref()));
        losses.extend(self.without_effect(key, change.value.as_deref(), seen));
        losses.extend(self.silent_upstreams(&change).await);
        if !accept_loss {
            caller.confirm(losses.iter().cloned())?;
        }
        if let Some(validator) = &validator
            && let Some(reason) = validator.refusal(&change).await
        {
            return Err(unprocessable(reason));
        }

        let readable = WarningCode::UnencryptedSecret.all(self.urls.readable_secret(&change)).pop();
        let entry = Some(EntryChange::Set {
            change: change.clone(),
            edit: ListEdit::between(seen, wanted),
            default: default.clone(),
        });
        let warning = readable.or(of_clients).or(WarningCode::Pending.all(self.awaited(&change)).pop());
        Ok(CheckedSetting { change, entry, warning, losses })
    }

    /// Waits for the settings of a change set. Returns a warning for each node that does not use one, or would not after a dry run.
    pub(crate) async fn await_use(&self, changes: Vec<ClusterSetting>, dry_run: bool) -> Vec<String> {
        let (mut warnings, limit) = (Vec::new(), if dry_run { Duration::ZERO } else { SPREAD_TIME });
        let spreads = join_all(changes.into_iter().map(|it| self.spread_within(it, limit))).await;
        for ChangedSetting { change: ClusterSetting { key, value, .. }, others, late, .. } in spreads {
            let differing = others.iter().filter(|it| it.value != value && !(dry_run && it.problem.is_some()));
            warnings.extend(differing.map(|it| describe(&key, value.as_ref(), it)));
            let late = late.iter().filter(|_| !dry_run);
            warnings.extend(late.map(|node| format!("{node} has not confirmed the new value of {key} yet")));
        }
        warnings
    }

    /// Waits until all live nodes use a change, or report why not.
    pub(crate) async fn spread_of(&self, change: ClusterSetting) -> ChangedSetting {
        self.spread_within(change, SPREAD_TIME).await
    }

    async fn spread_within(&self, change: ClusterSetting, limit: Duration) -> ChangedSetting {
        let deadline = Instant::now() + limit;
        loop {
            let node_status = self.cluster.node_status().await;
            let (nodes, silent) = self.settings_of_nodes(&node_status).await;
            let (used_by, others, warnings) = Default::default();
            let down = node_status.missing().map(|member| member.name.clone()).collect();
            let mut spread = ChangedSetting { change: change.clone(), used_by, others, late: silent, down, warnings };
            // A problem can still be that of the previous value, so it is final only at the deadline.
            let (mut has_problem, newest) = (false, self.value_of_cluster(&change.key));
            for (node, settings) in &nodes {
                let here = settings.iter().find(|setting| setting.key == change.key);
                // A node can already use the merge with a later or a concurrent change.
                let is_used = [&change.value, &newest].into_iter().any(|value| match here {
                    Some(setting) => setting.source == ValueSource::Cluster && setting.value == *value,
                    None => value.is_none(),
                });
                match here.filter(|setting| setting.source == ValueSource::Node || setting.problem.is_some()) {
                    _ if is_used => spread.used_by.push(node.clone()),
                    Some(setting) => {
                        has_problem |= setting.source != ValueSource::Node;
                        spread.others.push(on_node(node, setting));
                    }
                    None => spread.late.push(node.clone()),
                }
            }
            if (spread.late.is_empty() && !has_problem) || Instant::now() >= deadline {
                return spread;
            }
            sleep(LOOK_EVERY).await;
        }
    }
}
