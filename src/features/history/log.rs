//! Handlers for a zone's history: log, older versions, rollback and blame.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::migration::{with_old_forms_of, without_list_secrets};
use grapevine_control::api::api_request::{ApiRequest, get, post};
use grapevine_control::api::{ApiError, Caller, JSON, parse_origin, streamed};
use grapevine_control::cluster::{
    BlameReport, EditIndex, LogEntry, blocking, by, delta_lines, difference, edits_of, versions,
};
use grapevine_dns::master::{PRIVATE_LINE, record_to_text, render, view_comment};
use grapevine_dns::zone::{Name, NameEntry, Rdata, Record, RecordType, Rrset, Zone, served_serial};
use grapevine_node::node::Incarnation;
use grapevine_replication::{HistoryEntry, HistoryPage};
use serde::Deserialize;

use super::reports::{DiffReport, LogReport, RollbackReport, VersionReport};
use super::state::{Ctx, HistoryFeature};
use super::undo::zone_edit::ZoneUndo;
use crate::alias::alias_comments;

/// The maximum number of entries per response. A client continues from the number of the last one.
const MAX_LOG: usize = 1000;
/// The number of entries in a log if the request does not state one.
const DEFAULT_LOG: usize = 20;

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct LogQuery {
    /// The number of changes.
    limit: Option<usize>,
    /// Only changes with lower numbers.
    older_than: Option<u64>,
    /// The maximum number of records per change.
    changes: Option<usize>,
}

/// The history of the zone, the newest change first.
pub const ZONE_LOG: ApiRequest<(), LogReport> =
    get("/v1/zones/{origin}/log", "The history of the zone, the newest change first");

pub(crate) async fn log(
    State(shared): Ctx,
    Path(origin): Path<String>,
    Query(query): Query<LogQuery>,
) -> Result<Json<LogReport>, ApiError> {
    let origin = parse_origin(&origin)?;
    let limit = query.limit.unwrap_or(DEFAULT_LOG).min(MAX_LOG);
    let page = shared.read_changes(Some(&origin), query.older_than, limit).await?;
    if page.entries.is_empty() && query.older_than.is_none() && shared.cluster.zones.load().get(&origin).is_none() {
        return Err(ApiError::no_zone(&shared.cluster.zones.load(), &origin));
    }
    let most = query.changes.unwrap_or(usize::MAX);
    let entries = shared.log_entries(&page.entries, most).await?;
    Ok(Json(LogReport { origin, entries, more: page.more }))
}

/// An entry with at most this many records.
pub(crate) fn log_entry(number: u64, entry: &HistoryEntry, most: usize) -> LogEntry {
    let all = entry.removed + entry.added;
    // Those of the metazone have hashes and sealed texts, and the note says what they mean.
    let most = if entry.is_configuration() { 0 } else { most };
    let (changes, count) = match &entry.delta {
        Some(delta) => delta_lines(&entry.zone, delta, most),
        None => (Vec::new(), all),
    };
    LogEntry {
        number,
        id: entry.change_id(),
        what: entry.cause.to_string(),
        serial_before: entry.before.map(served_serial),
        serial: entry.after.map(served_serial),
        version: data_encoding::HEXLOWER.encode(&entry.version),
        incarnation: entry.incarnation.map(|id| id.to_string()),
        at_ms: entry.at_ms,
        by: entry.cause.made().map(by),
        removed: entry.removed,
        added: entry.added,
        more_changes: count - changes.len() as u64,
        changes,
        kept: entry.delta.is_some() || all == 0,
        set: entry.cause.made().and_then(|made| made.source.set()).map(str::to_owned),
        rows: Vec::new(),
        rules: Vec::new(),
    }
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct DiffQuery {
    /// The serial of the first version.
    from: u32,
    /// The serial of the second version. Default: the current one.
    to: Option<u32>,
}

pub(crate) const DIFF: ApiRequest<(), DiffReport> =
    get("/v1/zones/{origin}/diff", "The difference between two versions");

pub(crate) async fn diff(
    State(shared): Ctx,
    Path(origin): Path<String>,
    Query(query): Query<DiffQuery>,
) -> Result<Json<DiffReport>, ApiError> {
    let origin = parse_origin(&origin)?;
    let [old, new] = versions(&shared.cluster, &origin, [Some(query.from), query.to]).await?;
    let (from, to) = (old.soa().serial, new.soa().serial);
    let changes = blocking(move || difference(&old, &new)).await??;
    Ok(Json(DiffReport { origin, from, to, changes }))
}

/// The records of a signed zone, one per line. Each signature has the TTL of the RRset it covers.
fn signed_lines(signed: &Zone) -> Vec<String> {
    let line = |entry: NameEntry<'_>, rtype, ttl, rdata: &[u8]| {
        format!("{}\n", record_to_text(&Record { owner: entry.name(), rtype, ttl, rdata: Rdata::new(rdata) }))
    };
    let mut lines = Vec::new();
    for entry in signed.sorted() {
        let mut rrsets: Vec<Rrset<'_>> = entry.rrsets().collect();
        rrsets.sort_by_key(|rrset| rrset.rtype != RecordType::SOA);
        for rrset in rrsets {
            lines.extend(rrset.rdatas().map(|rdata| line(entry, rrset.rtype, rrset.ttl, rdata)));
            let signatures = signed.made_signatures(entry, rrset);
            lines.extend(signatures.iter().map(|rdata| line(entry, RecordType::RRSIG, rrset.ttl, rdata)));
        }
    }
    lines
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct ShowQuery {
    /// Its serial. Default: the current one.
    at: Option<u32>,
    /// An incarnation that lost a conflict.
    incarnation: Option<String>,
    /// Whether to show the served version as clients get it, with the signatures that the cluster generates.
    #[serde(default)]
    signed: bool,
}

/// Prints one version of a zone.
pub const SHOW: ApiRequest<(), VersionReport> =
    get("/v1/zones/{origin}/show", "One version as a master file").longer_by(15);

pub(crate) async fn show(
    State(shared): Ctx,
    Path(origin): Path<String>,
    Query(query): Query<ShowQuery>,
) -> Result<Response, ApiError> {
    let origin = parse_origin(&origin)?;
    let is_private = shared.cluster.zones.load().state().private().contains(&origin);
    let signed =
        if origin.has_view() { shared.views.served_zone(&origin) } else { shared.dnssec.signing.signed(&origin) };
    if let Some(signed) = signed.filter(|_| query.signed) {
        return streamed(JSON, move |out| {
            let lines = signed_lines(&signed);
            let head = if is_private { format!("{PRIVATE_LINE}\n") } else { String::new() };
            let text = head + &origin.view().as_ref().map_or_default(view_comment) + &lines.concat();
            let (serial, records) = (signed.soa().serial, lines.len());
            Ok(serde_json::to_writer(out, &VersionReport { origin, serial, records, text })?)
        })
        .await;
    }
    let [mut zone] = match query.incarnation {
        Some(id) => {
            let Incarnation { id, zone, .. } = shared.incarnation(&origin, id).await?;
            let message = format!("incarnation {id} of {origin} has not arrived on this node yet");
            [Arc::unwrap_or_clone(zone.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, message))?)]
        }
        None => versions(&shared.cluster, &origin, [query.at]).await?,
    };
    zone = without_list_secrets(zone);
    zone.is_marked_private = is_private;
    let zones = shared.cluster.zones.load().zones().clone();
    streamed(JSON, move |out| {
        let current = zones.get(&origin).filter(|current| current.serial() == zone.serial());
        let comments = current.map_or_default(|current| alias_comments(current));
        let text = String::from_utf8(render(&zone, None)).map_err(std::io::Error::other)? + &comments;
        let (serial, records) = (zone.soa().serial, zone.written_count());
        Ok(serde_json::to_writer(out, &VersionReport { origin, serial, records, text })?)
    })
    .await
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct RollbackQuery {
    /// The serial of that version.
    serial: u32,
    /// Only report the changes.
    #[schemars(with = "Option<bool>")]
    dry_run: Option<String>,
}

pub(crate) const ROLL_BACK: ApiRequest<(), RollbackReport> =
    post("/v1/zones/{origin}/rollback", "Revert the zone to that version, as a new edit");

pub(crate) async fn rollback(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(query): Query<RollbackQuery>,
) -> Result<Json<RollbackReport>, ApiError> {
    let origin = parse_origin(&origin)?;
    if shared.cluster.zones.load().get(&origin).is_none() {
        let message = format!(
            "there is no zone {origin} to roll back; to create it from an older version: `grapevine zone show {origin} \
             --at {} > {origin}zone`, and put that file into the zone directory",
            query.serial
        );
        return Err(ApiError::new(StatusCode::NOT_FOUND, message));
    }
    let [now, then] = versions(&shared.cluster, &origin, [None, Some(query.serial)]).await?;
    let from = now.soa().serial;
    let zones = ClusterSnapshot::clone(&shared.cluster.zones.load());
    let compare = move || {
        let with_rows = with_old_forms_of(&now, &then, zones.state().tables());
        let (has_rows, then) = (with_rows.is_some(), with_rows.unwrap_or(then));
        difference(&now, &then).map(|lines| (now.diff(&then), lines, has_rows))
    };
    let (changes, lines, has_rows) = blocking(compare).await??;
    let kept =
        "groups, devices, lists, pauses and local names are not rolled back; change them with their own commands";
    let records = shared.permissions.permitted(&caller, &origin, changes)?;
    let report = RollbackReport {
        origin: origin.clone(),
        to: query.serial,
        from,
        changes: lines,
        serial: None,
        warnings: Vec::from_iter(has_rows.then(|| kept.to_owned())),
    };
    if records.is_empty() {
        return Ok(Json(report));
    }
    let dry_run = query.dry_run.is_some_and(|value| value != "false");
    let undo = ZoneUndo {
        zone: origin,
        records,
        note: format!("rollback to serial {}", query.serial),
        undoes: None,
        reverts: None,
    };
    let edited = shared.apply_zone_undo(undo, &caller, dry_run).await?;
    let warnings = [&report.warnings[..], &edited.warnings].concat();
    Ok(Json(RollbackReport { serial: (!dry_run).then_some(edited.serial), warnings, ..report }))
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct BlameQuery {
    /// Only the records of this name.
    name: Option<String>,
}

pub(crate) async fn blame(
    State(shared): Ctx,
    Path(origin): Path<String>,
    Query(query): Query<BlameQuery>,
) -> Result<Json<BlameReport>, ApiError> {
    let zone = parse_origin(&origin)?;
    let owner = query.name.as_deref().map(parse_origin).transpose()?;
    let standings = shared.cluster.standings(&zone, owner).await?;
    let edits = EditIndex::find(&shared.cluster, &zone, edits_of(&standings)).await?;
    let records = standings.iter().map(|standing| edits.blame(standing)).collect();
    Ok(Json(BlameReport { origin: zone, records }))
}

impl HistoryFeature {
    /// Reads the entries that users count as changes.
    pub(crate) async fn read_changes(
        &self,
        zone: Option<&Name>,
        mut older_than: Option<u64>,
        limit: usize,
    ) -> Result<HistoryPage, ApiError> {
        let mut found = HistoryPage::default();
        loop {
            let page = self.cluster.read_history(zone, older_than, limit.max(1)).await?;
            older_than = page.entries.last().map(|(number, _)| *number);
            let (count, before) = (page.entries.len(), found.entries.len());
            for (number, entry) in page.entries {
                if !self.is_listed_elsewhere(&entry).await? {
                    found.entries.push((number, entry));
                }
            }
            found.more = page.more || found.entries.len() > limit;
            let is_whole = found.entries.len() == before + count;
            if is_whole || found.entries.len() >= limit || !page.more {
                found.entries.truncate(limit);
                return Ok(found);
            }
        }
    }
}
