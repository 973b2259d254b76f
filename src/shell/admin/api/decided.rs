//! Takes back what the history has besides the edits of zones: decisions about the whole cluster, and deletions.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};

use super::access::read;
use super::authorship::by;
use super::edit_index::STRIDE;
use super::revocation::Confirmation;
use super::versions::versions;
use crate::admin::caller::Caller;
use crate::admin::error::ApiError;
use crate::admin::state::{Ctx, HandlerState, parse_origin};
use crate::cluster_state::{EntryChange, SettingLog};
use crate::node::Command;
use crate::replica::{Cause, EditOrigin, EditSource, HistoryEntry, SettingKind, catalog_name};
use crate::vocabulary::ClusterSetting;
use crate::zone::{Name, Record, Zone, rdata, served_serial};

/// A request to take back a decision. Its author and number are those of the entry in `/v1/changes`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UndoDecision {
    /// The author's id, in hexadecimal digits.
    pub actor: String,
    /// The number of the decision among those of its author.
    pub count: u64,
    /// Take it back even if clients lose something.
    pub accept_loss: bool,
}

/// A zone that exists again.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct RestoredZone {
    /// The zone.
    pub origin: Name,
    /// Its serial now.
    pub serial: u32,
    /// The number of its records, including the SOA.
    pub records: usize,
}

fn refused(message: impl Into<String>) -> ApiError {
    ApiError::new(StatusCode::CONFLICT, message.into())
}

/// The way back from a decision.
pub(super) struct DecisionBack {
    /// What the decision was.
    pub(super) what: String,
    /// The changes of settings in it.
    pub(super) settings: Vec<ClusterSetting>,
    /// The change that takes back the rest.
    pub(super) entries: Option<EntryChange>,
}

/// Takes back one decision, and says what that was.
pub(in crate::admin) async fn undo(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<String>), ApiError> {
    let request: UndoDecision = read(&body)?;
    let entry = shared.find_decision(&request).await?;
    let DecisionBack { what, settings, entries } = shared.way_back(entry)?;
    for change in settings {
        let before = change.before.map(|value| vec![value]);
        shared.change_setting(shared.setting_with(&change.key, before), request.accept_loss, &caller).await?;
    }
    let confirmation = match entries {
        Some(change) => shared.revoke(change, &caller).await?,
        None => Confirmation::default(),
    };
    Ok((confirmation, Json(what)))
}

/// Creates a deleted zone again, as it was before.
pub(in crate::admin) async fn restore(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
) -> Result<Json<RestoredZone>, ApiError> {
    let origin = parse_origin(&origin)?;
    if shared.admin.zones.load().get(&origin).is_some() {
        return Err(refused(format!(
            "zone {origin} exists; `grapevine zone rollback` leads back to an earlier version"
        )));
    }
    let content = shared.deleted_zone(&origin).await?;
    let records = content.record_count();
    let note = "deletion taken back".to_owned();
    let source = EditSource { note, who: caller.who().to_owned(), ..EditSource::new(EditOrigin::Api) };
    let command = Command::Create { content: Box::new(content), source };
    let applied = shared.submit(&caller, command, Duration::ZERO).await??;
    let serial = served_serial(applied.serial);
    tracing::info!(zone = %origin, serial, "a deleted zone exists again");
    Ok(Json(RestoredZone { origin, serial, records }))
}

impl HandlerState {
    /// A deleted zone as it was before.
    pub(super) async fn deleted_zone(&self, origin: &Name) -> Result<Zone, ApiError> {
        let newest = self.history(origin, None, 1).await?.entries.pop();
        let before = newest.and_then(|(_, entry)| entry.before.filter(|_| matches!(entry.cause, Cause::Deleted(_))));
        let before = before.ok_or_else(|| {
            let message = format!("this node has not seen that a zone {origin} was deleted; another one may have");
            ApiError::new(StatusCode::NOT_FOUND, message)
        })?;
        let content = versions(self, origin, &[Some(served_serial(before))]).await?.remove(0);
        if content.is_signed() {
            let message =
                format!("zone {origin} was signed elsewhere: let it follow its server again, or import it from there");
            return Err(refused(message));
        }
        Ok(content)
    }

    /// What takes back a decision. It is refused if something of it was changed since.
    pub(super) fn way_back(&self, entry: HistoryEntry) -> Result<DecisionBack, ApiError> {
        let what = entry.cause.made().map(|made| made.source.note.clone()).filter(|note| !note.is_empty());
        let what = what.unwrap_or_else(|| "a decision".to_owned());
        let (removed, added) = entry.delta.map_or_else(Default::default, |delta| (delta.removed, delta.added));
        let of = |records: &[Record], kind: SettingKind| -> Vec<String> {
            let texts = records.iter().filter(|record| kind.has(&record.owner));
            texts.filter_map(|record| rdata::joined_strings(record.rdata.as_wire())).collect()
        };
        if !of(&added, SettingKind::Mirror).is_empty() || !of(&removed, SettingKind::Mirror).is_empty() {
            return Err(refused(format!(
                "{what}: a zone follows its primary until it is deleted (`grapevine zone delete`) or taken over (`grapevine zone adopt`)"
            )));
        }
        let log = SettingLog::read(of(&added, SettingKind::Setting), &self.admin.sealer);
        let settings: Vec<ClusterSetting> = log.changes().cloned().collect();
        for change in &settings {
            let present = self.admin.decisions().settings().last(&change.key).and_then(|last| last.value.clone());
            if present != change.value {
                let key = &change.key;
                return Err(refused(format!(
                    "{key} was changed again since; `grapevine settings undo {key}` takes back the last change of it"
                )));
            }
        }
        let kinds =
            [SettingKind::Tsig, SettingKind::Access, SettingKind::Catalog, SettingKind::Token, SettingKind::Person];
        let entries = |records: &[Record]| -> Vec<(SettingKind, String)> {
            kinds.into_iter().flat_map(|kind| of(records, kind).into_iter().map(move |text| (kind, text))).collect()
        };
        let (removed, added) = (entries(&removed), entries(&added));
        let has_entries = !(removed.is_empty() && added.is_empty());
        let entries = has_entries.then(|| EntryChange::TakeBack { removed, added, what: what.clone() });
        Ok(DecisionBack { what, settings, entries })
    }

    async fn find_decision(&self, wanted: &UndoDecision) -> Result<HistoryEntry, ApiError> {
        let mut older_than = None;
        loop {
            let page = self.admin.read_history(Some(&catalog_name()), older_than, STRIDE).await?;
            older_than = page.entries.last().map(|(number, _)| *number);
            let is_wanted = |entry: &HistoryEntry| {
                entry.cause.made().map(by).is_some_and(|by| by.actor == wanted.actor && by.count == wanted.count)
            };
            if let Some((_, entry)) = page.entries.into_iter().find(|(_, entry)| is_wanted(entry)) {
                return Ok(entry);
            }
            if !page.more || older_than.is_none() {
                let message =
                    "this node's history has no such decision; `grapevine changes` lists what it has".to_owned();
                return Err(ApiError::new(StatusCode::NOT_FOUND, message));
            }
        }
    }
}
