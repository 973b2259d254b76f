//! `zone undo`: reverts one edit of a zone, except for the RRsets that were edited since.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::Deserialize;

use super::revert::Revert;
use super::zone_undo::ZoneUndo;
use crate::admin::api_request::{ApiRequest, post};
use crate::admin::{ApiError, Caller, parse_origin};
use crate::blocking::policy_zone;
use crate::cluster::{by, id_of, versions};
use crate::features::history::state::{Ctx, HistoryFeature};
use crate::inquiry::{By, EditId, FindSerial, KnownEdit};
use crate::replica::{Cause, HistoryEntry};
use crate::transaction::Edited;
use crate::zone::{Name, served_serial};

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct UndoQuery {
    /// The serial after that edit.
    serial: u32,
    /// The node whose log has the serial. Only needed if nodes were partitioned and assigned it to different edits.
    log_of: Option<String>,
    /// Only report the changes.
    #[schemars(with = "Option<bool>")]
    dry_run: Option<String>,
}

pub(crate) const UNDO: ApiRequest<(), Edited> =
    post("/v1/zones/{origin}/undo", "Revert one edit, and keep the later ones");

/// Reverts one edit with a new one. Later edits are kept.
pub(crate) async fn undo(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(query): Query<UndoQuery>,
) -> Result<Json<Edited>, ApiError> {
    let origin = parse_origin(&origin)?;
    let (before, after) = shared.find_edit(&origin, query.serial, query.log_of.as_deref()).await?;
    let mut found = versions(&shared.cluster, &origin, &[Some(before), Some(after)]).await?;
    let edit = if origin == policy_zone() { found[0].diff(&found[1]) } else { Vec::new() };
    let with_serial = |_, entry: HistoryEntry| (entry.after.map(served_serial) == Some(after)).then_some(entry);
    let entry = shared.cluster.search_history(Some(&origin), None, with_serial).await?;
    let later = if let Some(entry) = &entry { shared.later_changes(&origin, entry).await? } else { Vec::new() };
    let Revert { changes, stays, warning } =
        shared.revert([found.remove(0), found.remove(0)], entry.as_ref(), &later, &caller).await?;
    let mut undo = ZoneUndo::new(origin.clone(), changes, format!("undo of serial {after}"));
    undo.undoes = entry.as_ref().and_then(HistoryEntry::change_id).filter(|_| stays.is_empty());
    undo.reverts = entry.as_ref().and_then(|it| if let Cause::Edit(made) = &it.cause { Some(made.hlc) } else { None });
    undo.report.warnings.extend(warning);
    shared.undo_rows(&mut undo, &caller, entry, &edit).await?;
    let mut edited = shared.apply_zone_undo(undo, &caller, query.dry_run.is_some_and(|value| value != "false")).await?;
    edited.stays.splice(..0, stays);
    Ok(Json(edited))
}

/// An entry of this node's history.
struct PastEdit {
    /// The edit, if the entry is about a single one.
    made: Option<(EditId, By)>,
    before: Option<u32>,
    after: Option<u32>,
}

impl HistoryFeature {
    /// The newest entry of a zone's history that meets a condition.
    async fn past_edit(
        &self,
        zone: &Name,
        is_wanted: impl Fn(&PastEdit) -> bool,
    ) -> Result<Option<PastEdit>, ApiError> {
        let visit = |_, entry: HistoryEntry| {
            // A zone can arrive with later edits, so the serial of its creation says nothing about them.
            let made = entry.cause.made().filter(|_| entry.before.is_some()).map(|made| (id_of(made.dot), by(made)));
            let [before, after] = [entry.before, entry.after].map(|serial| serial.map(served_serial));
            Some(PastEdit { made, before, after }).filter(&is_wanted)
        };
        self.cluster.search_history(Some(zone), None, visit).await
    }

    /// The edit that led to this serial on this node.
    pub(crate) async fn edit_with_serial(&self, zone: &Name, serial: u32) -> Option<KnownEdit> {
        // The other member treats an error like an unknown edit.
        let found = self.past_edit(zone, |edit| edit.after == Some(serial)).await.ok()??;
        found.made.map(|(id, by)| KnownEdit { id, by, serial })
    }
}

impl HistoryFeature {
    /// The serials on this node before and after an edit. The request names the edit by the serial that it led to.
    async fn find_edit(&self, zone: &Name, serial: u32, log_of: Option<&str>) -> Result<(u32, u32), ApiError> {
        let here = self.past_edit(zone, |edit| edit.after == Some(serial)).await?;
        let node_status = self.cluster.node_status().await;
        let replies =
            self.cluster.members.ask_all(&node_status, FindSerial(zone.clone(), serial)).await.replies.into_iter();
        let elsewhere: Vec<(String, KnownEdit)> =
            replies.filter_map(|(node, mut known)| Some((node, known.pop()?))).collect();
        let refuse = |status, message: String| Err(ApiError::new(status, message));
        let chosen = match log_of {
            Some(node) if node != node_status.name => match elsewhere.iter().find(|(name, _)| name == node) {
                Some((_, known)) => {
                    let is_it = |edit: &PastEdit| edit.made.as_ref().is_some_and(|(id, _)| *id == known.id);
                    self.past_edit(zone, is_it).await?
                }
                None => None,
            },
            _ => here,
        };
        let Some(chosen) = chosen else {
            let message = format!(
                "no edit of {zone} led to serial {serial} in the history of {}; `grapevine zone log {zone}` lists them, \
                 and nodes that joined earlier know more",
                log_of.unwrap_or("this node")
            );
            return refuse(StatusCode::NOT_FOUND, message);
        };
        if let (None, Some((id, made))) = (log_of, &chosen.made)
            && let Some((node, other)) = elsewhere.iter().find(|(_, other)| other.id != *id)
        {
            let message = format!(
                "partitioned nodes gave serial {serial} to different edits: in the log of {here} it is the one {}, \
                 and in the log of {node} the one {}; add `--log-of {here}` or `--log-of {node}`",
                author(made),
                author(&other.by),
                here = node_status.name
            );
            return refuse(StatusCode::CONFLICT, message);
        }
        match (chosen.before, chosen.after) {
            (Some(before), Some(after)) => Ok((before, after)),
            (None, _) => {
                let message = match elsewhere.first() {
                    Some((node, _)) => {
                        format!("this node received {zone} with that edit already in it; run the command on {node}")
                    }
                    None => {
                        format!("the zone {zone} was created with serial {serial}; `grapevine zone remove` deletes it")
                    }
                };
                refuse(StatusCode::CONFLICT, message)
            }
            (_, None) => refuse(StatusCode::CONFLICT, format!("the zone {zone} was deleted with this edit")),
        }
    }
}

/// `by ann on ns1`.
fn author(By { who, node, .. }: &By) -> String {
    if who.is_empty() { format!("made on {node}") } else { format!("by {who} on {node}") }
}
