//! Edits records directly: translates lines into one atomic edit.

use std::collections::BTreeSet;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, ErrorCode, parse_origin};
use grapevine_control::transaction::{Edited, EditedResponse, authored, parse_wait, respond};
use grapevine_dns::master::{Diagnostic, EditLines, Verb};
use grapevine_dns::zone::{Change, CheckRecord, Name, RecordKey, RecordType};
use grapevine_node::node::{Part, Transaction, WaitFor};
use grapevine_replication::{ClientRequest, EditSource, EditTerms, MAX_SOURCE_TEXT};
use serde::{Deserialize, Serialize};

use super::state::{Ctx, ZonesFeature};

/// The maximum size of a request, enough for about 100,000 records. Whole zones are edited as files.
pub(crate) const MAX_BODY: usize = 8 << 20;

/// The action for the records in a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum RecordVerb {
    /// Add them to the existing records.
    Add,
    /// Replace all records with the same owners and types with them.
    Replace,
    /// Remove them, or whole RRsets or owners.
    Delete,
    /// Each line begins with its own verb.
    #[default]
    Batch,
}

/// One atomic edit of one zone, in the body of a request. Only the lines are required.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RecordsRequest {
    /// The action.
    pub verb: RecordVerb,
    /// The records, as in a master file.
    pub lines: String,
    /// The name of the lines in error messages.
    pub source: Option<String>,
    /// The TTL in seconds for records without one. The default is that of their RRset, or of the SOA record.
    pub ttl: Option<u32>,
    /// An idempotency key chosen by the client. The edit is applied once, however often it is sent with it.
    pub request: Option<String>,
    /// The members to wait for.
    pub wait: WaitFor,
    /// How long to wait, as `10s` or `2m`.
    pub timeout: Option<String>,
    /// Whether to only report the changes.
    pub dry_run: bool,
    /// The expected serial. If another one is served, nothing is changed.
    // Nodes of the last release refuse a field that they do not know.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<u32>,
    /// Prerequisite records, one per line. If one of them no longer exists, nothing is changed. If the edit replaces one, a
    /// concurrent replacement in its RRset is a conflict.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub seen: String,
    /// The author of the edit, for the zone's history.
    pub who: Option<String>,
    /// The reason, for the zone's history.
    pub note: Option<String>,
}

pub(crate) const EDIT_RECORDS: ApiRequest<RecordsRequest, Edited> =
    post_body("/v1/zones/{origin}/records", "Edit records in one atomic change");

pub(crate) async fn edit(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> EditedResponse {
    let origin = parse_origin(&origin)?;
    let invalid = |error| ApiError::new(StatusCode::BAD_REQUEST, format!("invalid request: {error}"));
    let request: RecordsRequest = serde_json::from_slice(&body).map_err(invalid)?;
    let wait = parse_wait(request.wait, request.timeout.as_deref())?;
    let part = request.part(&origin).map_err(|error| no_zone(&shared, &origin).unwrap_or(error))?;
    let transaction = Transaction { parts: vec![part], dry_run: request.dry_run, source: request.source_for(&caller)? };
    let outcome = shared.transactions.commit(&caller, transaction, wait).await.map_err(|error| match error.code() {
        ErrorCode::NoSuchZone => no_zone(&shared, &origin).unwrap_or(error),
        _ => error,
    });
    respond(outcome?.into_zone(&origin))
}

/// The refusal if there is no such zone. A user may have written the name of a record instead.
fn no_zone(shared: &ZonesFeature, origin: &Name) -> Option<ApiError> {
    let zones = shared.cluster.zones.load();
    let nearest = match zones.find(origin.as_wire()) {
        Some(zone) if zone.origin() == origin => return None,
        // The first edit creates an overlay.
        _ if origin.has_view() => return None,
        nearest => nearest,
    };
    let (missing, is_in_view) = (ApiError::no_zone(&zones, origin), zones.overlays_of(origin).next().is_some());
    let Some(zone) = nearest.filter(|_| !is_in_view).map(|zone| zone.origin()) else { return Some(missing) };
    Some(missing.saying(format!(
        "this node has no zone {origin}, but the name belongs to {zone}: name the zone first, and then the record"
    )))
}

impl RecordsRequest {
    /// The edit as a part of a transaction.
    pub(crate) fn part(&self, zone: &Name) -> Result<Part, ApiError> {
        let EditLines { changes, serial, mut replaced, .. } = self.parse(zone)?;
        // A name has one probe, so concurrent ones are a conflict.
        let added = changes.iter().filter_map(|change| match change {
            Change::Add(record) => Some(record.key()),
            Change::AddDefault(key) => Some(key.clone()),
            _ => None,
        });
        let is_probe = |key: &RecordKey| {
            key.rtype == RecordType::CHECK
                && matches!(CheckRecord::from_rdata(key.rdata.as_wire()), Some(CheckRecord::Probe { .. }))
        };
        let seen = parse_lines("seen", &self.seen, zone, Some(Verb::Delete), None)?.changes;
        let seen = Vec::from_iter(removed_keys(&seen).cloned());
        let removed = BTreeSet::from_iter(removed_keys(&changes));
        let edited = BTreeSet::from_iter(seen.iter().filter(|it| removed.contains(it)).map(|it| (&it.owner, it.rtype)));
        let stated = added.filter(|key| is_probe(key) || edited.contains(&(&key.owner, key.rtype)));
        replaced.extend(stated.map(|key| (key.owner, key.rtype)));
        let terms = EditTerms { whole: replaced, expect: self.expect, seen, ..EditTerms::default() };
        Ok(Part::Records { zone: zone.clone(), changes, serial, terms })
    }

    /// The changes in the lines. There is at least one.
    pub(crate) fn parse(&self, zone: &Name) -> Result<EditLines, ApiError> {
        let verb = match self.verb {
            RecordVerb::Add => Some(Verb::Add),
            RecordVerb::Replace => Some(Verb::Replace),
            RecordVerb::Delete => Some(Verb::Delete),
            RecordVerb::Batch => None,
        };
        let path = self.source.as_deref().unwrap_or("lines");
        let lines = parse_lines(path, &self.lines, zone, verb, self.ttl)?;
        if lines.changes.is_empty() {
            let message = format!("{path} holds no record, so there is nothing to do");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        Ok(lines)
    }

    fn source_for(&self, caller: &Caller) -> Result<EditSource, ApiError> {
        if self.request.as_ref().is_some_and(|id| id.is_empty() || id.len() > MAX_SOURCE_TEXT) {
            let message = format!("a request id has 1 to {MAX_SOURCE_TEXT} bytes");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        // The node fills in the hash of the request.
        let request = self.request.clone().map(ClientRequest::single);
        let source = authored(caller, self.who.clone(), self.note.clone());
        Ok(EditSource { request: request.or(source.request), ..source })
    }
}

fn removed_keys(changes: &[Change]) -> impl Iterator<Item = &RecordKey> {
    changes.iter().filter_map(|change| if let Change::Remove(key) = change { Some(key) } else { None })
}

fn parse_lines(
    path: &str,
    text: &str,
    zone: &Name,
    verb: Option<Verb>,
    ttl: Option<u32>,
) -> Result<EditLines, ApiError> {
    EditLines::parse(path, text.as_bytes(), zone, verb, ttl).map_err(|found| syntax_errors(&found))
}

/// The refusal of a text with errors.
pub(super) fn syntax_errors(found: &[Diagnostic]) -> ApiError {
    let found = Vec::from_iter(found.iter().map(Diagnostic::with_source));
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("nothing was changed:\n{}", found.join("\n")))
}
