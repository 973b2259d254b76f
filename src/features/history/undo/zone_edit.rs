//! `zone undo`: reverts one edit of a zone, except for the RRsets that were edited since.

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use grapevine_configuration::migration::has_old_forms;
use grapevine_configuration::policy::policy_zone;
use grapevine_configuration::registry::TABLES;
use grapevine_control::api::api_request::{ApiRequest, post};
use grapevine_control::api::{ApiError, Caller, not_undone, parse_origin};
use grapevine_control::cluster::{by, id_of, request_of, source_of, versions};
use grapevine_control::transaction::{CommitOptions, Edited, PartsOrigin, WarningCode};
use grapevine_dns::zone::{Change, Name, RevertedEdit, metazone_name, served_serial};
use grapevine_node::inquiry::{By, EditId, FindSerial, KnownEdit};
use grapevine_node::node::{Part, Transaction};
use grapevine_replication::{Cause, ChangeKind, EditSource, EditTerms, HistoryEntry, Hlc, MetazoneRows};
use serde::Deserialize;

use crate::history::state::{Ctx, HistoryFeature};

/// The changes that revert edits of a zone.
pub(crate) struct ZoneUndo {
    pub(crate) zone: Name,
    pub(crate) records: Vec<Change>,
    pub(crate) note: String,
    /// The id of the change, if all of it in this zone is reverted.
    pub(crate) undoes: Option<String>,
    /// The time of the edit, if it is a single one.
    pub(crate) reverts: Option<Hlc>,
}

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
    if has_old_forms(&found[0], &found[1], shared.cluster.zones.load().state().tables())
        || shared.has_policy_rows(&entry).await?
    {
        return Err(not_undone(format_args!(
            "that edit has changed groups, devices, lists, pauses or local names; `grapevine undo --id {}` reverts it",
            entry.change_id().unwrap_or_default()
        )));
    }
    let later = shared.later_changes(&origin, &entry).await?;
    let (RevertedEdit { changes, stays }, warning) = shared.revert(found, &entry, &later, &caller).await?;
    let undo = ZoneUndo {
        zone: origin.clone(),
        records: changes,
        note: format!("undo of serial {after}"),
        undoes: entry.change_id().filter(|_| stays.is_empty()),
        reverts: if let Cause::Edit(made) = &entry.cause { Some(made.hlc) } else { None },
    };
    let mut edited = shared.apply_zone_undo(undo, &caller, query.dry_run.is_some_and(|value| value != "false")).await?;
    edited.warn(WarningCode::UndoConsequence.about(&origin, warning));
    edited.stays.extend(stays.iter().map(|(owner, rtype)| format!("{owner} {rtype}")));
    Ok(Json(edited))
}

/// The edit of an entry, if it is about a single one. A zone can arrive with later edits, so its creation says nothing about them.
fn edit_of(entry: &HistoryEntry) -> Option<(EditId, By)> {
    entry.cause.made().filter(|_| entry.before.is_some()).map(|made| (id_of(made.dot), by(made)))
}

impl HistoryFeature {
    /// Returns the result for the zone.
    pub(crate) async fn apply_zone_undo(
        &self,
        undo: ZoneUndo,
        caller: &Caller,
        dry_run: bool,
    ) -> Result<Edited, ApiError> {
        let ZoneUndo { zone, records, note, undoes, reverts } = undo;
        let terms = EditTerms { reverts, ..self.terms_of_undo(&zone, &records) };
        let parts = vec![Part::Records { zone: zone.clone(), changes: records, serial: None, terms }];
        let mut source = EditSource { kind: ChangeKind::Rollback, note, ..source_of(caller) };
        if let Some(id) = undoes {
            source.request = Some(request_of(None, id.as_bytes())?);
        }
        let options = CommitOptions { origin: PartsOrigin::ZoneUndo, ..CommitOptions::default() };
        Ok(self
            .transactions
            .commit_with(caller, Transaction { parts, dry_run, source }, options)
            .await?
            .into_zone(&zone))
    }

    /// Whether an edit of the zone `rpz` stands for a change of groups, devices, lists or pauses.
    async fn has_policy_rows(&self, edit: &HistoryEntry) -> Result<bool, ApiError> {
        let Some(key) = edit.set_key().filter(|_| edit.zone == policy_zone()) else { return Ok(false) };
        let entries = self.cluster.entries_of_set(key, Some(&metazone_name())).await?;
        let mut records =
            entries.iter().flat_map(|(_, entry)| &entry.delta).flat_map(|it| it.removed.iter().chain(&it.added));
        Ok(edit.removed + edit.added == 0 || records.any(|record| TABLES.is_policy_cell(record.owner.as_wire())))
    }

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
