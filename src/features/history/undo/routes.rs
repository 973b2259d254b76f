//! `POST /v1/undo`.

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::access::Revocations;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, NEEDS_CONFIRMATION, not_undone, read};
use grapevine_control::cluster::{request_of, source_of};
use grapevine_control::transaction::{ChangedSet, CommitOptions, Confirmation, PartsOrigin, WarningCode};
use grapevine_dns::zone::{metazone_name, served_serial};
use grapevine_node::node::Transaction;
use grapevine_replication::{ChangeKind, EditOrigin, EditSource, HistoryEntry};
use serde::{Deserialize, Serialize};

use super::change::Selector;
use super::plan::{Plan, Planner, check_access};
use crate::history::state::{Ctx, HistoryFeature};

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

pub(crate) const UNDO_CHANGE: ApiRequest<UndoRequest, UndoneChange> =
    post_body("/v1/undo", "Undo a change of any kind, completely or not at all").longer_by(15);

pub(crate) async fn undo(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<UndoneChange>), ApiError> {
    let UndoRequest { number, id, set, dry_run, accept_loss } = read(&body)?;
    let mut selectors =
        [number.map(Selector::Number), id.map(Selector::Id), set.map(Selector::Set)].into_iter().flatten();
    let selector = selectors.next().unwrap_or(Selector::Newest);
    if selectors.next().is_some() {
        return Err(ApiError::new(StatusCode::BAD_REQUEST, "give only one of number, id and set".to_owned()));
    }
    let caller = if accept_loss { caller.confirmed() } else { caller };
    let (confirmation, undone) = shared.undo(&selector, dry_run, &caller).await?;
    Ok((confirmation, Json(undone)))
}

impl HistoryFeature {
    async fn undo(
        &self,
        selector: &Selector,
        dry_run: bool,
        caller: &Caller,
    ) -> Result<(Confirmation, UndoneChange), ApiError> {
        let accept_loss = caller.is_confirmed();
        let mut change = self.find_or_fetch(selector).await?;
        check_access(self, caller, &change)?;
        if matches!(selector, Selector::Newest) {
            self.check_is_newest(&change).await?;
        }
        let unverified = self.complete(&mut change).await?;
        let descriptions = change.descriptions();
        for index in 0..change.entries.len() {
            let removals = self.late_removals_of(&change.entries[index]).await?;
            change.entries.extend(removals);
        }
        // The change can have further parts now.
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
        let description = change.description(&descriptions);
        let note = change.made.source.kind.undo_note(&description);
        let settings_guard = self.settings.lock.lock().await;
        let mut plan = Planner::plan(self, caller, &change, &note, accept_loss || dry_run).await?;
        plan.warnings.extend(unverified);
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
            self.cluster.zones.load().get(&metazone_name()).map(|after| Revocations::until(&before, after));
        let confirmation = self.access.confirm(revocations.unwrap_or_default()).await;
        for setting in settings.into_iter().filter(|_| !dry_run) {
            self.settings.spread_of(setting).await;
        }
        Ok((confirmation, UndoneChange { id, description, note, result }))
    }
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
