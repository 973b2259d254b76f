//! Takes back several changes that were made as one. That is another such set, so it can be taken back too.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::Deserialize;

use super::authorship::{request_of, set_of};
use super::change_set::ChangedSet;
use super::decided::DecisionBack;
use super::edit_index::STRIDE;
use crate::admin::caller::Caller;
use crate::admin::error::ApiError;
use crate::admin::needs::Needs;
use crate::admin::state::{Ctx, HandlerState};
use crate::node::{Part, Together};
use crate::replica::{Cause, EditOrigin, EditSource, EditTerms, HistoryEntry, catalog_name};
use crate::vocabulary::Revocations;
use crate::zone::{Name, served_serial};

/// How long before its making a set can appear in the history of a node. Clocks differ.
const CLOCKS_DIFFER: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, Default, Deserialize, schemars::JsonSchema)]
#[serde(default)]
pub(in crate::admin) struct UndoSetQuery {
    /// Only report the changes.
    dry_run: bool,
    /// Take it back even if clients lose something, and delete zones of the set that were changed since.
    accept_loss: bool,
}

pub(in crate::admin) async fn undo(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
    Query(UndoSetQuery { dry_run, accept_loss }): Query<UndoSetQuery>,
) -> Result<Json<ChangedSet>, ApiError> {
    let entries = shared.entries_of_set(&id).await?;
    let note = entries.iter().find_map(|entry| Some(entry.cause.made()?.source.note.clone()));
    let note = note.filter(|note| !note.is_empty()).unwrap_or_else(|| format!("set {id}"));
    let (mut parts, mut stays, mut warnings) = (Vec::new(), Vec::new(), Vec::new());
    for entry in entries {
        shared.take_back_entry(entry, accept_loss, &caller, &mut parts, &mut stays, &mut warnings).await?;
    }
    let source = EditSource {
        who: caller.who().to_owned(),
        note: undone(&note),
        request: Some(request_of(None, id.as_bytes())?),
        ..EditSource::new(EditOrigin::Api)
    };
    if parts.is_empty() {
        return Ok(Json(ChangedSet { dry_run, warnings, ..ChangedSet::default() }));
    }
    let before = Arc::clone(shared.admin.zones.load().zones());
    let mut changed = shared.make_together(&caller, Together { parts, dry_run, source }, None).await?;
    let revocations = Revocations::between(&before, &shared.admin.zones.load(), &shared.admin.sealer);
    if let Some(members) = shared.confirm(revocations).await.unconfirmed() {
        warnings.push(format!("the removal of rules is not confirmed by {members}"));
    }
    let mut stays: BTreeMap<Name, Vec<String>> = stays.into_iter().collect();
    for edited in &mut changed.zones {
        edited.stays = stays.remove(&edited.origin).unwrap_or_default();
    }
    changed.warnings.extend(warnings);
    Ok(Json(changed))
}

/// What an undo does, for the history. An undo can be taken back too.
fn undone(note: &str) -> String {
    match note.split_once(": ") {
        Some(("taken back", what)) => format!("made again: {what}"),
        Some(("made again", what)) => format!("taken back: {what}"),
        _ => format!("taken back: {note}"),
    }
}

impl HandlerState {
    /// The entries of a set in this node's history, one for each zone.
    async fn entries_of_set(&self, id: &str) -> Result<Vec<HistoryEntry>, ApiError> {
        let (mut found, mut zones, mut older_than) = (Vec::<HistoryEntry>::new(), BTreeSet::new(), None);
        loop {
            let page = self.admin.read_history(None, older_than, STRIDE).await?;
            let oldest_ms = page.entries.last().map_or(0, |(_, entry)| entry.at_ms);
            older_than = page.entries.last().map(|(number, _)| *number).or(older_than);
            let is_wanted = |entry: &HistoryEntry| entry.cause.made().and_then(|made| set_of(&made.source)) == Some(id);
            for (_, entry) in page.entries.into_iter().filter(|(_, entry)| is_wanted(entry)) {
                if zones.insert(entry.zone.clone()) {
                    found.push(entry);
                }
            }
            let made_ms = found.first().and_then(|entry| Some(entry.cause.made()?.hlc.wall_ms()));
            let is_past = made_ms.is_some_and(|made_ms| oldest_ms + CLOCKS_DIFFER.as_millis() as u64 <= made_ms);
            if !page.more || is_past {
                break;
            }
        }
        if found.is_empty() {
            let message =
                format!("this node's history has no set of changes {id:?}; `grapevine changes` lists what it has");
            return Err(ApiError::new(StatusCode::NOT_FOUND, message));
        }
        Ok(found)
    }

    /// Adds what takes back one entry.
    async fn take_back_entry(
        &self,
        entry: HistoryEntry,
        accept_loss: bool,
        caller: &Caller,
        parts: &mut Vec<Part>,
        stays: &mut Vec<(Name, Vec<String>)>,
        warnings: &mut Vec<String>,
    ) -> Result<(), ApiError> {
        let zone = entry.zone.clone();
        match (&entry.cause, entry.before, entry.after) {
            (Cause::Edit(_), ..) if zone == catalog_name() => {
                self.check_right(caller, Needs::Admin, None)?;
                let DecisionBack { settings, entries, .. } = self.way_back(entry)?;
                for change in settings {
                    let before = change.before.map(|value| vec![value]);
                    let checked =
                        self.check_setting(self.setting_with(&change.key, before), accept_loss, caller).await?;
                    warnings.extend(checked.warning);
                    parts.extend(checked.entry.map(|change| Part::Decide(change.into())));
                }
                parts.extend(entries.map(|change| Part::Decide(change.into())));
            }
            (Cause::Edit(_), Some(before), Some(after)) => {
                self.check_right(caller, Needs::RecordEditor, Some(&zone))?;
                if self.admin.zones.load().get(&zone).is_none() {
                    warnings.push(format!("zone {zone} is not there any more"));
                    return Ok(());
                }
                let (before, after) = (served_serial(before), served_serial(after));
                let (changes, left) = self.way_back_from(&zone, before, after, caller).await?;
                stays.push((zone.clone(), left));
                parts.push(Part::Records { zone, changes, serial: None, terms: EditTerms::default() });
            }
            (Cause::Created(_), _, Some(after)) => {
                self.check_right(caller, Needs::Editor, Some(&zone))?;
                let now = self.admin.zones.load().get(&zone).map(|zone| zone.serial());
                match now {
                    None => warnings.push(format!("zone {zone} is not there any more")),
                    Some(now) if now != after && !accept_loss => {
                        let message = format!(
                            "zone {zone} was created with these changes, and was edited since: `--yes` deletes it all the same"
                        );
                        return Err(ApiError::new(StatusCode::PRECONDITION_REQUIRED, message));
                    }
                    Some(_) => parts.push(Part::Delete(zone)),
                }
            }
            (Cause::Deleted(_), ..) => {
                self.check_right(caller, Needs::Editor, Some(&zone))?;
                if self.admin.zones.load().get(&zone).is_some() {
                    warnings.push(format!("zone {zone} exists again, and stays as it is"));
                    return Ok(());
                }
                parts.push(Part::Create(Box::new(self.deleted_zone(&zone).await?)));
            }
            _ => {}
        }
        Ok(())
    }
}
