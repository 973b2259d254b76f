//! `POST /v1/undo`, and the older routes that call it.

use std::collections::BTreeSet;
use std::slice;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};

use super::change::{RecordedChange, Selector};
use super::plan::{Plan, Planner, check_access, rows_of};
use crate::access::{Revocations, Rule};
use crate::admin::api_request::{ApiRequest, post, post_body};
use crate::admin::{ApiError, Caller, NEEDS_CONFIRMATION, Needs, not_undone, parse_origin, read};
use crate::blocking::policy_zone;
use crate::cluster::{request_of, source_of};
use crate::cluster_state::{EntryChange, granted_rules};
use crate::features::history::state::{Ctx, HistoryFeature};
use crate::node::Transaction;
use crate::replica::{ChangeKind, EditOrigin, EditSource, HistoryEntry, ZoneNote};
use crate::secondary::MirroredZone;
use crate::tables::{RowChange, RowId, Tables, is_policy_cell};
use crate::transaction::{ChangedSet, CommitOptions, Confirmation, PartsOrigin, WarningCode};
use crate::zone::{Name, Record, catalog_name, served_serial};

/// A request to undo a change. Without `number`, `id` and `set`, it means the newest change that a user made.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UndoRequest {
    /// The number of one of its entries in this node's `/v1/changes`.
    pub number: Option<u64>,
    /// Its cluster-wide id.
    pub id: Option<String>,
    /// The id of a set of changes.
    pub set: Option<String>,
    /// Only report what would change.
    pub dry_run: bool,
    /// Undo it even if that deletes a zone, or cuts off clients.
    pub accept_loss: bool,
}

/// The result of an undo.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct UndoneChange {
    /// The id of the change that was undone.
    pub id: String,
    /// A description of that change.
    pub description: String,
    /// The note that the undo has in the history.
    pub note: String,
    /// The undo, which is a change itself.
    #[serde(flatten)]
    pub result: ChangedSet,
}

/// A request to undo a change of the cluster's configuration, by the author and the count of its entry in `/v1/changes`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UndoDecision {
    /// The author's id, in hexadecimal digits.
    pub actor: String,
    /// The number of the change among those of its author.
    pub count: u64,
    /// Undo it even if that cuts off clients.
    pub accept_loss: bool,
}

/// A restored zone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RestoredZone {
    /// The zone.
    pub origin: Name,
    /// Its serial now.
    pub serial: u32,
    /// The number of its records, including the SOA.
    pub records: usize,
    /// The consequences that may be unexpected.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub(crate) struct UndoOptions {
    /// Only report what would change.
    dry_run: bool,
    /// Undo it even if that deletes a zone, or cuts off clients.
    accept_loss: bool,
}

type Answer<T> = Result<(Confirmation, Json<T>), ApiError>;

pub(crate) const UNDO_CHANGE: ApiRequest<UndoRequest, UndoneChange> =
    post_body("/v1/undo", "Undo a change of any kind, completely or not at all").longer_by(15);

pub(crate) async fn undo(State(shared): Ctx, caller: Caller, body: Bytes) -> Answer<UndoneChange> {
    let UndoRequest { number, id, set, dry_run, accept_loss } = read(&body)?;
    let mut selectors =
        [number.map(Selector::Number), id.map(Selector::Id), set.map(Selector::Set)].into_iter().flatten();
    let selector = selectors.next().unwrap_or(Selector::Newest);
    if selectors.next().is_some() {
        return Err(ApiError::new(StatusCode::BAD_REQUEST, "give only one of number, id and set".to_owned()));
    }
    let (confirmation, undone) = shared.undo(&selector, UndoOptions { dry_run, accept_loss }, &caller).await?;
    Ok((confirmation, Json(undone)))
}

pub(crate) const UNDO_SET: ApiRequest<(), ChangedSet> =
    post("/v1/sets/{id}/undo", "Undo a set of changes that was applied atomically");

pub(crate) async fn undo_set(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
    Query(options): Query<UndoOptions>,
) -> Answer<ChangedSet> {
    let (confirmation, UndoneChange { mut result, .. }) = shared.undo(&Selector::Set(id), options, &caller).await?;
    let unconfirmed =
        confirmation.unconfirmed().map(|names| format!("the removal of rules is not confirmed by {names}"));
    result.warn(WarningCode::Unconfirmed.all(unconfirmed));
    Ok((confirmation, Json(result)))
}

pub(crate) const UNDO_DECISION: ApiRequest<UndoDecision, String> =
    post_body("/v1/changes/undo", "Undo a change of the cluster's configuration, such as a rule");

pub(crate) async fn undo_decision(State(shared): Ctx, caller: Caller, body: Bytes) -> Answer<String> {
    let UndoDecision { actor, count, accept_loss } = read(&body)?;
    let options = UndoOptions { dry_run: false, accept_loss };
    let (confirmation, undone) = shared.undo(&Selector::CatalogEdit(actor, count), options, &caller).await?;
    // The answer is a string, which released clients print.
    let of_zones = undone.result.zones.into_iter().flat_map(|zone| zone.warnings).collect();
    Ok((confirmation, Json([vec![undone.description], of_zones, undone.result.warnings].concat().join("; "))))
}

pub(crate) const RESTORE_ZONE: ApiRequest<(), RestoredZone> =
    post("/v1/zones/{origin}/restore", "Restore a deleted zone with its last content");

pub(crate) async fn restore(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
) -> Result<Json<RestoredZone>, ApiError> {
    let origin = parse_origin(&origin)?;
    let served = || shared.cluster.zones.load().get(&origin).map(|zone| (zone.soa().serial, zone.unpacked_count()));
    if served().is_some() {
        let message = format!("zone {origin} exists; `grapevine zone rollback` leads back to an earlier version");
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    let (_, undone) = shared.undo(&Selector::Deletion(origin.clone()), UndoOptions::default(), &caller).await?;
    let (serial, records) = served().unwrap_or_default();
    Ok(Json(RestoredZone { origin, serial, records, warnings: undone.result.warnings }))
}

impl HistoryFeature {
    async fn undo(
        &self,
        selector: &Selector,
        UndoOptions { dry_run, accept_loss }: UndoOptions,
        caller: &Caller,
    ) -> Result<(Confirmation, UndoneChange), ApiError> {
        let caller = &if accept_loss { caller.confirmed() } else { caller.clone() };
        let accept_loss = caller.is_confirmed();
        let mut change = self.find_or_fetch(selector).await?;
        let mut rules = Vec::new();
        if let Selector::Deletion(zone) = selector {
            self.permissions.check_right(caller, Needs::Editor, Some(zone))?;
            rules = keep_deletion(&mut change, zone, self.cluster.zones.load().state().tables())?;
        }
        check_access(self, caller, &change)?;
        if matches!(selector, Selector::Newest) {
            self.check_is_newest(&change).await?;
        }
        let unverified =
            if matches!(selector, Selector::Deletion(_)) { None } else { self.complete(&mut change).await? };
        // A fetched change can have further parts.
        check_access(self, caller, &change)?;
        if let [HistoryEntry { zone, after: Some(serial), at_ms, .. }] = &change.entries[..]
            && change.made.source.kind.is_dnssec()
        {
            if change.made.source.kind == ChangeKind::DnssecTakeover {
                return Err(not_undone(format_args!(
                    "{zone} was a secondary zone or signed elsewhere, and cannot return to that; delete it, and add it again"
                )));
            }
            self.dnssec.undo_dnssec_command(zone, served_serial(*serial), *at_ms, dry_run, caller).await?;
            let (description, result) =
                (format!("DNSSEC step for {zone}"), ChangedSet { changed: true, dry_run, ..ChangedSet::default() });
            return Ok((
                Confirmation::default(),
                UndoneChange { id: change.id, note: ChangeKind::Dnssec.undo_note(&description), description, result },
            ));
        }
        let descriptions = change.descriptions();
        let description = change.description(&descriptions);
        let note = change.made.source.kind.undo_note(&description);
        let settings_guard = self.settings.lock.lock().await;
        let mut plan = Planner::plan(self, caller, &change, &note, accept_loss || dry_run).await?;
        plan.warnings.extend(unverified);
        let may_restore = change.is_file_deletion() || caller.may(Needs::Admin, None);
        let restored = Vec::from_iter(rules.iter().flatten().filter(|_| may_restore).cloned());
        if restored.len() < rules.len() {
            let reason = if may_restore { "have changed since" } else { "need the scope admin" };
            plan.warnings.push(format!("the zone returns without its access rules that {reason}"));
        }
        plan.parts.extend((!restored.is_empty()).then(|| EntryChange::Rows(restored).into()));
        match question(&plan, &change.made.source, &description, selector) {
            Some(warning) if dry_run || accept_loss => plan.warnings.push(warning),
            Some(question) => return Err(ApiError::new(NEEDS_CONFIRMATION, question)),
            None => {}
        }
        let Plan { parts, settings, warnings, .. } = plan;
        let warnings = WarningCode::UndoConsequence.all(warnings);
        let id = change.id.clone();
        if parts.is_empty() {
            let mut result = ChangedSet { dry_run, ..ChangedSet::default() };
            result.warn(warnings);
            return Ok((Confirmation::default(), UndoneChange { id, description, note, result }));
        }
        let request = Some(request_of(None, id.as_bytes())?);
        let stored_note = change.stored_undo_note(&note, &descriptions, &parts);
        let source = EditSource { kind: ChangeKind::Undo, note: stored_note, request, ..source_of(caller) };
        let transaction = Transaction { parts, dry_run, source };
        let before = self.cluster.zones.load().state().tables().clone();
        let options =
            CommitOptions { origin: PartsOrigin::Undo, lock: Some(settings_guard), ..CommitOptions::default() };
        let mut result = self.transactions.commit_with(caller, transaction, options).await?;
        result.warn(warnings);
        let revocations =
            self.cluster.zones.load().get(&catalog_name()).map(|after| Revocations::until(&before, after));
        let confirmation = self.access.confirm(revocations.unwrap_or_default()).await;
        for setting in settings.into_iter().filter(|_| !dry_run) {
            self.settings.spread_of(setting).await;
        }
        Ok((confirmation, UndoneChange { id, description, note, result }))
    }
}

/// Reduces a change to the deletion of one zone, which must have been a primary zone. Returns the restoration of each access rule
/// of its metadata, or `None` if the rule has changed since.
fn keep_deletion(
    change: &mut RecordedChange,
    zone: &Name,
    tables: &Tables,
) -> Result<Vec<Option<RowChange>>, ApiError> {
    let rows = rows_of(&change.entries);
    if rows.removed(tables).get::<MirroredZone>(&zone.to_string()).is_some() {
        return Err(not_undone(format_args!(
            "{zone} was a secondary zone; `grapevine undo --id {}` restores it as one",
            change.id
        )));
    }
    let deltas = change.entries.iter().filter(|it| it.is_configuration()).flat_map(|it| &it.delta);
    let granted = deltas.flat_map(|delta| granted_rules(zone, &ZoneNote::among(&delta.removed, zone)));
    let mut reversals = rows.remaining_inverse(tables, &BTreeSet::new());
    let rules = granted.filter_map(|rule| reversals.remove(&RowId::of::<Rule>(&rule))?.transpose());
    let rules = rules.map(|reversal| Some(reversal.ok()?.change)).collect();
    // Its notes go and return with a zone, and so do the groups, devices, lists and pauses with the zone `rpz`.
    let is_its = |it: &Record| {
        *zone == policy_zone() && is_policy_cell(it.owner.as_wire())
            || !ZoneNote::among(slice::from_ref(it), zone).is_empty()
    };
    change.entries.retain_mut(|entry| match (entry.is_configuration(), &mut entry.delta) {
        (true, Some(delta)) => {
            [&mut delta.removed, &mut delta.added].into_iter().for_each(|records| records.retain(is_its));
            !delta.removed.is_empty()
        }
        _ => entry.zone == *zone,
    });
    Ok(rules)
}

/// The confirmation prompt before an undo that the user may not intend.
///
/// The unedited zones of an atomic change, such as an import, are deleted without one, unless the change is an undo itself.
fn question(plan: &Plan, source: &EditSource, description: &str, selector: &Selector) -> Option<String> {
    let among = match plan.deleted.len() {
        0 | 1 => String::new(),
        count => format!("{count} zones, among them "),
    };
    if let Some(reason) = plan.still_signed.first() {
        return Some(format!("this undo deletes {among}a signed zone: {reason}"));
    }
    if plan.removes_caller {
        return Some("this undo removes your own user".to_owned());
    }
    if matches!(selector, Selector::Newest) && source.origin == EditOrigin::Update {
        return Some(format!("the newest change is a dynamic update by {}: {description}", source.who));
    }
    if let Some((zone, _)) = plan.deleted.iter().find(|(_, is_edited)| *is_edited) {
        return Some(format!("this undo deletes {among}zone {zone}, which was edited since"));
    }
    let is_redo = !matches!(selector, Selector::Set(_)) && source.kind == ChangeKind::Undo;
    let (zone, _) = plan.deleted.first().filter(|_| is_redo || !source.is_atomic())?;
    Some(format!("this undo reverts \"{description}\", and deletes {among}zone {zone}"))
}
