//! `zone undo`: reverts one edit of a zone, except for the RRsets that were edited since.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use serde::Deserialize;

use super::zone_undo::ZoneUndo;
use crate::admin::api_request::{ApiRequest, post};
use crate::admin::{ApiError, Caller, parse_origin};
use crate::blocking::policy_zone;
use crate::cluster::{by, id_of, versions};
use crate::features::history::state::{Ctx, HistoryFeature};
use crate::inquiry::{By, EditId, FindSerial, KnownEdit};
use crate::replica::{Cause, HistoryEntry};
use crate::transaction::Edited;
use crate::zone::{Name, RevertedEdit, served_serial};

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
    let ([before, after], entry) = shared.find_edit(&origin, query.serial, query.log_of.as_deref()).await?;
    let found = versions(&shared.cluster, &origin, [Some(before), Some(after)]).await?;
    let edit = if origin == policy_zone() { found[0].diff(&found[1]) } else { Vec::new() };
    let later = shared.later_changes(&origin, &entry).await?;
    let (RevertedEdit { changes, stays }, warning) = shared.revert(found, &entry, &later, &caller).await?;
    let mut undo = ZoneUndo::new(origin.clone(), changes, format!("undo of serial {after}"));
    undo.undoes = entry.change_id().filter(|_| stays.is_empty());
    undo.reverts = if let Cause::Edit(made) = &entry.cause { Some(made.hlc) } else { None };
    undo.report.warnings.extend(warning);
    shared.undo_rows(&mut undo, &caller, &entry, &edit).await?;
    let mut edited = shared.apply_zone_undo(undo, &caller, query.dry_run.is_some_and(|value| value != "false")).await?;
    edited.stays.splice(..0, stays.iter().map(|(owner, rtype)| format!("{owner} {rtype}")));
    Ok(Json(edited))
}

/// The edit of an entry, if it is about a single one. A zone can arrive with later edits, so its creation says nothing about them.
fn edit_of(entry: &HistoryEntry) -> Option<(EditId, By)> {
    entry.cause.made().filter(|_| entry.before.is_some()).map(|made| (id_of(made.dot), by(made)))
}

impl HistoryFeature {
    async fn entry_with_serial(&self, zone: &Name, serial: u32) -> Result<Option<HistoryEntry>, ApiError> {
        let visit = |_, entry: HistoryEntry| (entry.after.map(served_serial) == Some(serial)).then_some(entry);
        self.cluster.search_history(Some(zone), None, visit).await
    }

    /// The edit that led to this serial on this node.
    pub(crate) async fn edit_with_serial(&self, zone: &Name, serial: u32) -> Option<KnownEdit> {
        // The other member treats an error like an unknown edit.
        edit_of(&self.entry_with_serial(zone, serial).await.ok()??).map(|(id, by)| KnownEdit { id, by, serial })
    }

    /// The serials on this node before and after an edit, and its entry. The request names the edit by the serial that it led to.
    async fn find_edit(
        &self,
        zone: &Name,
        serial: u32,
        log_of: Option<&str>,
    ) -> Result<([u32; 2], HistoryEntry), ApiError> {
        let here = self.entry_with_serial(zone, serial).await?;
        let node_status = self.cluster.node_status().await;
        let replies =
            self.cluster.members.ask_all(&node_status, FindSerial(zone.clone(), serial)).await.replies.into_iter();
        let elsewhere: Vec<(String, KnownEdit)> =
            replies.filter_map(|(node, mut known)| Some((node, known.pop()?))).collect();
        let refuse = |status, message: String| Err(ApiError::new(status, message));
        let chosen = match log_of {
            Some(node) if node != node_status.name => match elsewhere.iter().find(|(name, _)| name == node) {
                Some((_, known)) => {
                    let is_it = |it: &HistoryEntry| edit_of(it).is_some_and(|(id, _)| id == known.id);
                    self.cluster.search_history(Some(zone), None, |_, entry| Some(entry).filter(is_it)).await?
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
        if let (None, Some((id, made))) = (log_of, &edit_of(&chosen))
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
        let message = match (chosen.before, chosen.after, elsewhere.first()) {
            (Some(before), Some(after), _) => return Ok(([before, after].map(served_serial), chosen)),
            (None, _, Some((node, _))) => {
                format!("this node received {zone} with that edit already in it; run the command on {node}")
            }
            (None, ..) => {
                format!("the zone {zone} was created with serial {serial}; `grapevine zone remove` deletes it")
            }
            (_, None, _) => format!("the zone {zone} was deleted with this edit"),
        };
        refuse(StatusCode::CONFLICT, message)
    }
}

/// `by ann on ns1`.
fn author(By { who, node, .. }: &By) -> String {
    if who.is_empty() { format!("made on {node}") } else { format!("by {who} on {node}") }
}
