//! Creates, configures and deletes zones.

use std::sync::Arc;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use grapevine_configuration::cluster_state::TRANSFER_KEYS;
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_dns::master::{Diagnostic, ZoneFile};
use grapevine_dns::zone::{Name, RecordType, Zone, metazone_name};
use grapevine_node::node::Part;
use grapevine_replication::{NO_SERVER, zone_annotations};
use serde::Deserialize;
use serde_json::{Value, json};

use super::apex::NO_SERVER_TTL;
use super::change::{lines_of, owner_of, parts_of, type_of, whole_name};
use super::comments::Comments;
use super::content::with_short_strings;
use super::deadline::{Deadline, outcome_headers};
use super::describe::{ZoneQuery, id_of, mirrors, name_of};
use super::forms::{PowerRrset, or_default, refusal};
use super::rules::clients;
use super::settings::{KeptSettings, PowerSettings};
use super::state::Ctx;
use crate::zones::handlers;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct NewPowerZone {
    name: String,
    #[serde(deserialize_with = "or_default")]
    nameservers: Vec<String>,
    #[serde(deserialize_with = "or_default")]
    rrsets: Vec<PowerRrset>,
    /// The text of a zone file, instead of RRsets.
    zone: Option<String>,
    #[serde(flatten)]
    settings: PowerSettings,
}

/// New settings of a zone, and all its RRsets if they are replaced.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct ChangedPowerZone {
    rrsets: Option<Vec<PowerRrset>>,
    #[serde(flatten)]
    settings: PowerSettings,
}

/// Creates a zone.
pub(crate) async fn create(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(StatusCode, HeaderMap, Response), ApiError> {
    let deadline = Deadline::start();
    let request: NewPowerZone = read(&body)?;
    let not_canonical = || refusal(format!("DNS Name '{}' is not canonical", request.name));
    let origin = whole_name(&request.name).ok_or_else(not_canonical)?;
    let mut kept = request.settings.applied_to(KeptSettings::default(), None)?;
    let keys = request.settings.master_tsig_key_ids.as_ref().filter(|keys| !keys.is_empty());
    let caller = if keys.is_some() { caller.in_one_change() } else { caller };
    let plan_rules =
        |kept: &mut _| keys.map(|keys| shared.plan_rules(TRANSFER_KEYS, &origin, keys, kept, &caller)).transpose();
    plan_rules(&mut kept)?;
    let zones = shared.cluster.zones.load().zones().clone();
    if zones.get(&origin).is_some() {
        return Err(ApiError::new(StatusCode::CONFLICT, format!("Domain '{origin}' already exists")));
    }
    let content = parse(&origin, &text_of(&origin, &request)?, request.zone.as_ref().is_some_and(|it| !it.is_empty()))?;
    let mut annotations = comments_of(&request.rrsets, Comments::default())?.annotations();
    annotations.extend((kept != KeptSettings::default()).then(|| kept.annotation()));

    let parts = [vec![Part::Create(Box::new(content))], parts_of(&origin, Vec::new(), None, (Vec::new(), annotations))]
        .concat();
    let mut headers = shared.commit(&caller, &origin, parts, deadline, None).await?;
    // The creation can have removed rules of an earlier zone with this name.
    if let Some(rules) = plan_rules(&mut kept)? {
        let of_rules = shared.commit_with_rules(&caller, &origin, Vec::new(), rules, deadline, None).await;
        headers.extend(of_rules.map_err(|error| error.after("the zone is created"))?);
    }
    let described = shared.zone_response(&id_of(&origin.to_string()), &caller, ZoneQuery::default()).await?;
    Ok((StatusCode::CREATED, headers, described))
}

/// Errors have line numbers if the text is the client's after its first line, and otherwise only the record.
fn parse(origin: &Name, text: &str, is_sent: bool) -> Result<Zone, ApiError> {
    let reason = |Diagnostic { line, message, source_line, .. }: &Diagnostic| match is_sent {
        true => format!("line {} of the zone data: {message} in '{source_line}'", line.saturating_sub(1)),
        false => format!("{message} in '{source_line}'"),
    };
    let file = ZoneFile::parse("zone", text.as_bytes(), origin, &mut |_| Err(String::new()))
        .map_err(|found| refusal(Vec::from_iter(found.iter().map(reason)).join("; ")))?;
    match file.warnings().iter().find(|found| found.is_out_of_zone) {
        Some(found) => Err(refusal(format!("Name is out of zone {origin} in '{}'", found.source_line))),
        None => Ok(file.zone().clone()),
    }
}

/// The text of a new zone. Without a SOA or name servers it gets defaults.
fn text_of(origin: &Name, request: &NewPowerZone) -> Result<String, ApiError> {
    let mut servers = Vec::new();
    for server in &request.nameservers {
        let not_canonical = || refusal(format!("Nameserver is not canonical: '{server}'"));
        servers.push(whole_name(server).ok_or_else(not_canonical)?.to_string());
    }
    let added: String = servers.iter().map(|server| format!("{origin} 3600 IN NS {server}\n")).collect();
    let (first, below) = (servers.first().map_or(NO_SERVER, String::as_str), origin.to_string());
    let soa =
        format!("{origin} 3600 SOA {first} hostmaster.{} 1 10800 3600 604800 3600\n", below.trim_start_matches('.'));
    let Some(text) = request.zone.as_ref().filter(|text| !text.is_empty()) else {
        let soa = if has(origin, &request.rrsets, RecordType::SOA) { "" } else { &soa };
        return Ok(format!("$TTL 3600\n{soa}{added}{}", records_text(origin, &request.rrsets, servers.is_empty())?));
    };
    if !request.rrsets.is_empty() {
        return Err(refusal("You cannot give rrsets AND zone data as text".to_owned()));
    }
    let split = |line| with_short_strings(RecordType::TXT, line).ok().filter(|_| has_type(line, "TXT"));
    let lines = String::from_iter(text.lines().map(|line| split(line).unwrap_or_else(|| line.to_owned()) + "\n"));
    if text.lines().any(|line| has_type(line, "SOA")) {
        return Ok(format!("\n{lines}{added}"));
    }
    let lacks_servers = servers.is_empty() && !text.lines().any(|line| has_type(line, "NS"));
    Ok(format!("{soa}{lines}{added}{}", records_text(origin, &[], lacks_servers)?))
}

/// Whether a line of a zone file can be a record of this type.
fn has_type(line: &str, rtype: &str) -> bool {
    let words = line.split([';', '"']).next().unwrap_or_default().split_ascii_whitespace();
    words.skip(usize::from(!line.starts_with([' ', '\t']))).take(3).any(|word| word.eq_ignore_ascii_case(rtype))
}

/// The records of all RRsets. A zone without name servers gets the placeholder.
fn records_text(origin: &Name, rrsets: &[PowerRrset], lacks_servers: bool) -> Result<String, ApiError> {
    let mut text = String::new();
    if lacks_servers && !has(origin, rrsets, RecordType::NS) {
        text.push_str(&format!("{origin} {NO_SERVER_TTL} NS {NO_SERVER}\n"));
    }
    for rrset in rrsets.iter().filter(|rrset| rrset.records.is_some()) {
        text.push_str(&lines_of(rrset)?);
    }
    Ok(text)
}

/// Whether RRsets have records of this type at the apex.
fn has(origin: &Name, rrsets: &[PowerRrset], rtype: RecordType) -> bool {
    let is_meant = |rrset: &PowerRrset| {
        whole_name(&rrset.name).as_ref() == Some(origin)
            && type_of(rrset).is_ok_and(|found| found == rtype)
            && rrset.records.as_ref().is_some_and(|records| !records.is_empty())
    };
    rrsets.iter().any(is_meant)
}

/// The comments of all RRsets of a zone. Unchanged ones keep their timestamps.
fn comments_of(rrsets: &[PowerRrset], mut comments: Comments) -> Result<Comments, ApiError> {
    for rrset in rrsets {
        let has_records = rrset.records.as_ref().is_some_and(|records| !records.is_empty());
        let new = rrset.comments.as_deref().unwrap_or_default();
        comments.set(&owner_of(rrset)?, type_of(rrset)?, new, has_records)?;
        comments.spell(&owner_of(rrset)?, type_of(rrset)?, rrset.records.as_deref().unwrap_or_default(), true);
    }
    comments.limited()
}

/// Changes the settings of a zone, and replaces all its RRsets if the request has any.
pub(crate) async fn configure(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
    body: Bytes,
) -> Result<(StatusCode, HeaderMap), ApiError> {
    let deadline = Deadline::start();
    let lock = shared.metadata_lock.lock().await;
    let zone = shared.power_zone(&id)?;
    let (origin, mut request): (&Name, ChangedPowerZone) = (zone.origin(), read(&body)?);
    // Tools send back what they have read.
    if shared.dnssec.has_signatures(origin) && request.settings.dnssec.take() == Some(false) {
        return Err(refusal(format!(
            "this interface does not remove signatures; see `grapevine dnssec unsign {origin}`"
        )));
    }
    let zones = Arc::clone(&shared.cluster.zones.load());
    let old = KeptSettings::read(&zones, origin);
    let mut kept = request.settings.applied_to(old.clone(), mirrors(&zones).get(origin))?;
    let sent_keys = request.settings.master_tsig_key_ids.as_ref();
    let keys = sent_keys.filter(|keys| **keys != clients(TRANSFER_KEYS, &zones, origin, &caller));
    let rules = keys.map(|keys| shared.plan_rules(TRANSFER_KEYS, origin, keys, &mut kept, &caller)).transpose()?;
    let mut annotations = if kept == old {
        (Vec::new(), Vec::new())
    } else {
        (zone_annotations(&zones, origin), vec![kept.annotation()])
    };
    let (mut changes, mut serial) = (Vec::new(), None);
    if let Some(rrsets) = &request.rrsets {
        if !has(origin, rrsets, RecordType::SOA) {
            return Err(refusal("Must give SOA record for zone when replacing all RR sets".to_owned()));
        }
        let new = parse(origin, &records_text(origin, rrsets, true)?, false)?;
        (changes, serial) = (zone.diff(&new), Some(new.soa().serial));
        let before = Comments::read(&zones, origin);
        let mut after = comments_of(rrsets, before.clone())?;
        after.retain(|owner, rtype| new.rrset(owner, rtype).is_some());
        annotations.0.extend(before.annotations());
        annotations.1.extend(after.annotations());
    }
    let (parts, rules) = (parts_of(origin, changes, serial, annotations), rules.unwrap_or_default());
    let headers = shared.commit_with_rules(&caller, origin, parts, rules, deadline, Some(lock)).await?;
    Ok((StatusCode::NO_CONTENT, headers))
}

pub(crate) async fn delete(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
) -> Result<(StatusCode, HeaderMap), ApiError> {
    let deadline = Deadline::start();
    let origin = match shared.power_zone(&id) {
        Ok(zone) => zone.origin().clone(),
        // A secondary zone can be deleted before its first transfer.
        Err(missing) => {
            let mirrors = mirrors(&shared.cluster.zones.load());
            name_of(&id).parse::<Name>().ok().filter(|origin| mirrors.contains_key(origin)).ok_or(missing)?
        }
    };
    let deletion = handlers::delete(State(shared.zones.clone()), caller, Path(origin.to_string()));
    let Json(deleted) = deadline.meet("the deletion is not stored", deletion).await?;
    let mut headers = shared.await_members(metazone_name(), deadline).await;
    headers.extend(outcome_headers(&origin, &[], deleted.warning.as_slice()));
    Ok((StatusCode::NO_CONTENT, headers))
}

/// Does nothing: only PowerDNS itself needs to rectify zones.
pub(crate) async fn rectify(State(shared): Ctx, Path(id): Path<String>) -> Result<Json<Value>, ApiError> {
    shared.power_zone(&id)?;
    Ok(Json(json!({ "result": "Rectified" })))
}

/// Secondaries are notified of every change without a request.
pub(crate) async fn notify(State(shared): Ctx, Path(id): Path<String>) -> Result<Json<Value>, ApiError> {
    shared.power_zone(&id)?;
    Ok(Json(json!({ "result": "Notification queued" })))
}
