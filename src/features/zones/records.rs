//! Edits records directly: parses lines, makes one atomic edit, and reports how far it has replicated.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use serde::{Deserialize, Serialize};

use super::saves::Saves;
use super::state::{Ctx, ZonesFeature};
use super::wait::MAX_WAIT;
use crate::admin::api_request::{ApiRequest, post_body};
use crate::admin::{ApiError, Caller, parse_origin};
use crate::cluster::{ContestedEdit, escaped_request_id, source_of};
use crate::dnssec::{SigningPlan, Unserved};
use crate::master::{EditLines, Verb, doubts, rdata_to_text, record_to_text};
use crate::node::{Applied, Command, CommandError, Detail, DirectEdit, Edit, Spread, Wait, WaitFor};
use crate::replica::{ClientRequest, EditOrigin, EditSource, EditTerms, MAX_SOURCE_TEXT};
use crate::working_copy::HeldOn;
use crate::zone::{Change, Name, Record, RecordKey, RecordType, Zone, catalog_name, served_serial};

/// The maximum size of a request, enough for about 100,000 records. Whole zones are edited as files.
pub(crate) const MAX_BODY: usize = 8 << 20;

/// The default timeout of a wait for other members.
pub(crate) const DEFAULT_WAIT: Duration = Duration::from_secs(10);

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
    /// Prerequisite records, one per line. If one of them no longer exists, nothing is changed.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub seen: String,
    /// The author of the edit, for the zone's history.
    pub who: Option<String>,
    /// The reason, for the zone's history.
    pub note: Option<String>,
}

/// The result of an edit of records.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Edited {
    /// The zone.
    pub origin: Name,
    /// The serial after the edit. If nothing changed, that of the zone.
    pub serial: u32,
    /// Whether anything changed, or would in a dry run.
    pub changed: bool,
    /// Whether this node serves it. If the disk became full just then, it does not, though the edit is stored.
    #[serde(default = "yes")]
    pub served: bool,
    /// Whether the same request was applied before, so that nothing was done now.
    pub repeated: bool,
    /// Whether a deployment created the zone. Then no records are listed.
    pub created: bool,
    /// Whether the request was a dry run.
    pub dry_run: bool,
    /// The added and removed records, each after `+` or `-`.
    pub changes: Vec<String>,
    /// Records that an undo left as they are because later edits changed them, such as `www.corp.example. A`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub stays: Vec<String>,
    /// Likely mistakes in the added records, such as a target without its trailing dot. The edit is applied anyway.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
    /// The description of a blocking change, in whole lines.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// How far the edit has replicated within the time limit, if the client waited for other members.
    pub spread: Option<Spread>,
    /// A saved file of the zone that is held. Only checked if the client waited for all members.
    pub held: Option<HeldOn>,
    /// The members that did not confirm in time that they have applied all saves of the zone's file. Only checked if the client
    /// waited for all members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unsettled: Vec<String>,
    /// Concurrent edits that set the same RRsets to other values. Only checked if the client waited for members.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub contested: Vec<ContestedEdit>,
    /// Whether another node stored the whole zone with other content concurrently: it created it too, or has another
    /// signed version. Only checked if the client waited for members.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub overtaken: bool,
}

fn yes() -> bool {
    true
}

impl Edited {
    /// Whether it is a change of the cluster's configuration, and not of a zone.
    pub fn is_about_cluster(&self) -> bool {
        self.origin == catalog_name()
    }

    /// Whether everything that the client waited for has happened.
    pub fn is_complete(&self) -> bool {
        self.held.is_none() && self.unsettled.is_empty() && self.spread.is_none_or(|spread| spread.reached)
    }

    /// Whether a concurrent edit set a different value.
    pub fn is_contested(&self) -> bool {
        self.overtaken || !self.contested.is_empty()
    }
}

pub(crate) const EDIT_RECORDS: ApiRequest<RecordsRequest, Edited> =
    post_body("/v1/zones/{origin}/records", "Edit records in one atomic change");

pub(crate) async fn edit(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<(StatusCode, Json<Edited>), ApiError> {
    let origin = parse_origin(&origin)?;
    let bad = |message: String| ApiError::new(StatusCode::BAD_REQUEST, message);
    let request: RecordsRequest =
        serde_json::from_slice(&body).map_err(|error| bad(format!("invalid request: {error}")))?;
    let wait = parse_wait(request.wait, request.timeout.as_deref())?;
    let (mut edit, whole) =
        request.edit(&origin, caller.who()).map_err(|error| no_zone(&shared, &origin).unwrap_or(error))?;
    edit.source.request = edit.source.request.or(source_of(&caller).request);
    shared.catch_up(&origin, request.expect, wait).await?;
    let terms = EditTerms { whole, expect: request.expect, seen: request.seen_records(&origin)? };
    let direct = DirectEdit { edit, wait, dry_run: request.dry_run, prerequisites: None, terms };
    submit(&shared, &caller, direct).await.map(answer)
}

/// Makes an edit if the caller may, and reports it with its warnings.
pub(super) async fn submit(shared: &ZonesFeature, caller: &Caller, mut direct: DirectEdit) -> Result<Edited, ApiError> {
    let (origin, wait, dry_run, edit) = (direct.edit.zone.clone(), direct.wait, direct.dry_run, &mut direct.edit);
    edit.changes = shared
        .permissions
        .permitted(caller, &origin, std::mem::take(&mut edit.changes))
        .map_err(|error| no_zone(shared, &origin).unwrap_or(error))?;
    let readable = shared.urls.seal_urls(&origin, &mut edit.changes);
    let removals = Vec::from_iter(
        edit.changes
            .iter()
            .filter(|it| origin.has_view() && !matches!(it, Change::Add(_) | Change::AddDefault(_)))
            .cloned(),
    );
    let saves = Saves::apply(shared, [origin.clone()], wait.filter(|_| !dry_run)).await?;
    let patience = wait.map_or(Duration::ZERO, |wait| wait.timeout);
    let applied = shared.guard.submit(caller, Command::Direct(direct), patience).await?;
    let applied = applied.map_err(|error| match error {
        CommandError::NoSuchZone(_) => no_zone(shared, &origin).unwrap_or(error.into()),
        error => error.into(),
    })?;
    let aliases = shared.alias.await_aliases(&origin, &applied, dry_run).await;
    let inherited = shared.views.still_inherited(&origin, &removals).filter(|_| !applied.changed);
    let changes = applied.detail.as_ref().map_or(&[][..], |detail| &detail.changes);
    let unwritten = shared.files.sharing_warning(&origin, changes).await;
    let mut warnings = shared.doubts(&origin, &applied, dry_run);
    warnings.extend(readable.into_iter().chain(inherited).chain(aliases).chain(unwritten));
    let mut edited = Edited { warnings, ..report(&origin, &applied, dry_run) };
    saves.report(shared, std::slice::from_mut(&mut edited)).await?;
    if edited.changed && !edited.dry_run {
        tracing::info!(zone = %origin, serial = edited.serial, changes = edited.changes.len(), "records were edited");
    }
    Ok(edited)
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
    Some(match nearest {
        None => CommandError::NoSuchZone(origin.clone()).into(),
        Some(zone) => {
            let message = format!(
                "this node has no zone {origin}, but the name belongs to {zone}: name the zone first, and then the record",
                zone = zone.origin()
            );
            ApiError::new(StatusCode::NOT_FOUND, message)
        }
    })
}

impl ZonesFeature {
    /// Likely mistakes in the records that an edit has added to the served zone, or would add.
    pub(crate) fn doubts(&self, origin: &Name, applied: &Applied, dry_run: bool) -> Vec<String> {
        let zones = self.cluster.zones.load();
        let (Some(zone), Some(detail)) = (zones.get(origin), &applied.detail) else { return Vec::new() };
        let added = |change: &Change| if let Change::Add(record) = change { Some(record.clone()) } else { None };
        let added: Vec<Record> = detail.changes.iter().filter_map(added).collect();
        let mut found = self.views.doubts(zone, &added);
        if !zone.is_overlay() {
            let preview = dry_run.then(|| zone.preview(&detail.changes));
            found.extend(doubts(preview.as_ref().unwrap_or(zone), &added.iter().collect::<Vec<_>>()));
        }
        let mut types = detail.changes.iter().map(Change::rtype);
        if zone.apex().get(RecordType::ZONEMD).is_some() && types.any(|rtype| rtype != Some(RecordType::ZONEMD)) {
            found.push(format!(
                "the ZONEMD record of {origin} does not match after this edit; compute it again, or remove it"
            ));
        }
        found.extend(self.checks.unprobed(zone, &added));
        found.extend(super::nesting::of_edit(&self.served.0.load(), zone, &detail.changes));
        if let Ok(Some(plan)) = self.dnssec.present_plan(origin) {
            let mut of_signing = added.iter().filter(|record| record.rtype.belongs_to_signing());
            found.extend(of_signing.find_map(|record| unserved(&plan, zone, record)));
        }
        found
    }
}

/// Explains why a DNSSEC record is not served, unless it is another provider's.
fn unserved(plan: &SigningPlan, zone: &Zone, record: &Record) -> Option<String> {
    let (origin, rtype) = (zone.origin(), record.rtype);
    let why = match plan.unserved(zone, &record.owner, rtype, record.rdata.as_wire())? {
        Unserved::OwnWork => format!("the cluster signs {origin}, and makes such records itself"),
        Unserved::Former => format!(
            "{origin} has signatures that another program made, so the record counts as a remainder of that; remove them with \
             `grapevine record remove {origin} @ RRSIG`"
        ),
        Unserved::OtherAlgorithm(number) => format!(
            "it is for algorithm {number}, and the cluster signs {origin} with another one; providers that sign a zone together \
             need the same (RFC 8901)"
        ),
        Unserved::NoOtherKey => format!(
            "the cluster signs {origin}, and makes such records itself; those of another provider need its DNSKEY records, too"
        ),
    };
    Some(format!("the {rtype} record is not served: {why}"))
}

pub(crate) fn answer(edited: Edited) -> (StatusCode, Json<Edited>) {
    (if edited.is_complete() { StatusCode::OK } else { StatusCode::ACCEPTED }, Json(edited))
}

/// The `timeout` of a request is not a duration.
#[derive(Debug, thiserror::Error)]
#[error("timeout {text:?}: {error}; write it as 30s or 2m")]
pub(crate) struct InvalidTimeout {
    text: String,
    error: humantime::DurationError,
}

impl From<InvalidTimeout> for ApiError {
    fn from(error: InvalidTimeout) -> ApiError {
        ApiError::new(StatusCode::BAD_REQUEST, error.to_string())
    }
}

/// The members to wait for, and the time limit.
pub(crate) fn parse_wait(level: WaitFor, timeout: Option<&str>) -> Result<Option<Wait>, InvalidTimeout> {
    if level == WaitFor::Local {
        return Ok(None);
    }
    let timeout = match timeout {
        None => DEFAULT_WAIT,
        Some(text) => {
            humantime::parse_duration(text).map_err(|error| InvalidTimeout { text: text.to_owned(), error })?
        }
    };
    Ok(Some(Wait { level, timeout: timeout.min(MAX_WAIT) }))
}

/// The author of an edit for the zone's history: the name from the client, and the user that the client runs as.
pub(crate) fn who(said: Option<&str>, user: &str) -> String {
    match said {
        Some(said) if said != user => format!("{said} (as {user})"),
        _ => user.to_owned(),
    }
}

impl RecordsRequest {
    /// The records that must still be there.
    fn seen_records(&self, zone: &Name) -> Result<Vec<RecordKey>, ApiError> {
        let lines =
            EditLines::parse("seen", self.seen.as_bytes(), zone, Some(Verb::Delete), None).map_err(|found| {
                let found: Vec<String> = found.iter().map(|diagnostic| diagnostic.with_source()).collect();
                ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("nothing was changed:\n{}", found.join("\n")))
            })?;
        let key = |change| if let Change::Remove(key) = change { Some(key) } else { None };
        Ok(lines.changes.into_iter().filter_map(key).collect())
    }

    /// The edit, and the RRsets that it sets as a whole.
    pub(crate) fn edit(&self, zone: &Name, user: &str) -> Result<(Edit, BTreeSet<(Name, RecordType)>), ApiError> {
        let verb = match self.verb {
            RecordVerb::Add => Some(Verb::Add),
            RecordVerb::Replace => Some(Verb::Replace),
            RecordVerb::Delete => Some(Verb::Delete),
            RecordVerb::Batch => None,
        };
        let refuse = |message: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message);
        let path = self.source.as_deref().unwrap_or("lines");
        let lines = EditLines::parse(path, self.lines.as_bytes(), zone, verb, self.ttl).map_err(|found| {
            let found: Vec<String> = found.iter().map(|diagnostic| diagnostic.with_source()).collect();
            refuse(format!("nothing was changed:\n{}", found.join("\n")))
        })?;
        if lines.changes.is_empty() {
            return Err(refuse(format!("{path} holds no record, so there is nothing to do")));
        }
        if let Some(id) = &self.request
            && (id.is_empty() || id.len() > MAX_SOURCE_TEXT)
        {
            return Err(refuse(format!("a request id has 1 to {MAX_SOURCE_TEXT} bytes")));
        }
        let source = EditSource {
            who: who(self.who.as_deref(), user),
            note: self.note.clone().unwrap_or_default(),
            // The node fills in the hash of the request.
            request: self.request.clone().map(|id| ClientRequest { id: escaped_request_id(id), hash: [0; 8] }),
            ..EditSource::new(EditOrigin::Api)
        };
        let edit = Edit { zone: zone.clone(), changes: lines.changes, serial: lines.serial, source };
        Ok((edit, lines.replaced))
    }
}

pub(crate) fn report(origin: &Name, applied: &Applied, dry_run: bool) -> Edited {
    let none = Detail::default();
    let detail = applied.detail.as_deref().unwrap_or(&none);
    Edited {
        origin: origin.clone(),
        serial: served_serial(applied.serial),
        changed: applied.changed,
        served: applied.is_served,
        repeated: detail.repeated,
        created: detail.created,
        dry_run,
        changes: detail.changes.iter().map(change).collect(),
        stays: Vec::new(),
        warnings: Vec::new(),
        message: String::new(),
        spread: detail.spread,
        held: None,
        unsettled: Vec::new(),
        contested: detail.rivals.iter().map(ContestedEdit::from).collect(),
        overtaken: detail.is_overtaken,
    }
}

fn change(change: &Change) -> String {
    match change {
        Change::Add(record) => format!("+ {}", record_to_text(record)),
        Change::Remove(key) | Change::AddDefault(key) => {
            format!("- {} IN {} {}", key.owner, key.rtype, rdata_to_text(key.rtype, key.rdata.as_wire()))
        }
        Change::Ttl { owner, rtype, ttl } => format!("~ {owner} {ttl} IN {rtype}"),
        Change::Soa(soa) if soa.is_inherited() => "- SOA".to_owned(),
        Change::Soa(soa) => {
            let rdata = soa.to_rdata();
            format!("~ SOA {} {}", soa.ttl, rdata_to_text(crate::zone::RecordType::SOA, rdata.as_wire()))
        }
        Change::RemoveRrset { owner, rtype } => format!("- {owner} IN {rtype}"),
        Change::RemoveOwner { owner } => format!("- {owner}"),
        Change::SignBy(_) => "~ signatures".to_owned(),
        Change::Observe(_) => "~ observations".to_owned(),
        Change::Contest(key) => format!("~ conflict at {} {}", key.owner, key.rtype),
    }
}
