//! Atomic RRset changes.

use std::collections::BTreeSet;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_dns::master::{EditLines, Verb, rdata_to_text};
use grapevine_dns::zone::{Change, Name, RecordType, Zone};
use grapevine_node::node::Part;
use grapevine_replication::{Annotation, EditTerms};
use serde::Deserialize;

use super::apex::keep_server;
use super::comments::Comments;
use super::content::read_content;
use super::deadline::Deadline;
use super::forms::{PowerRecord, PowerRrset, refusal};
use super::state::Ctx;

#[derive(Debug, Deserialize)]
pub(super) struct PowerChanges {
    rrsets: Vec<PowerRrset>,
}

/// The action of a request on an RRset.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum ChangeType {
    Delete,
    Replace,
    Extend,
    Prune,
}

pub(crate) async fn patch(
    State(shared): Ctx,
    caller: Caller,
    Path(id): Path<String>,
    body: Bytes,
) -> Result<(StatusCode, HeaderMap), ApiError> {
    let deadline = Deadline::start();
    let zone = shared.power_zone(&id)?;
    let request: PowerChanges = read(&body)?;
    let before = Comments::read(&shared.cluster.zones.load(), zone.origin());
    let (EditLines { mut changes, serial, .. }, after) = read_changes(&zone, &request.rrsets, &before)?;
    // A request may change comments alone.
    let named =
        request.rrsets.iter().map(|rrset| Ok(Change::RemoveRrset { owner: owner_of(rrset)?, rtype: type_of(rrset)? }));
    shared.permissions.permitted(&caller, zone.origin(), named.collect::<Result<_, ApiError>>()?)?;
    keep_server(&zone, &mut changes);
    let parts = parts_of(zone.origin(), changes, serial, (before.annotations(), after.annotations()));
    Ok((StatusCode::NO_CONTENT, shared.commit(&caller, zone.origin(), parts, deadline, None).await?))
}

/// The parts for changes of records, and for the annotations about the zone before and after the request.
pub(super) fn parts_of(
    zone: &Name,
    changes: Vec<Change>,
    serial: Option<u32>,
    annotations: (Vec<Annotation>, Vec<Annotation>),
) -> Vec<Part> {
    let terms = EditTerms::default();
    let records = (!changes.is_empty()).then(|| Part::Records { zone: zone.clone(), changes, serial, terms });
    let [old, new]: [BTreeSet<Annotation>; 2] = [annotations.0, annotations.1].map(BTreeSet::from_iter);
    let (remove, add) = (Vec::from_iter(&old - &new), Vec::from_iter(&new - &old));
    records.into_iter().chain((old != new).then(|| Part::Annotations { zone: zone.clone(), remove, add })).collect()
}

/// The changes in a request, and the comments after it.
fn read_changes(zone: &Zone, rrsets: &[PowerRrset], before: &Comments) -> Result<(EditLines, Comments), ApiError> {
    let (mut edit, mut comments) = (EditLines::default(), before.clone());
    let mut seen = BTreeSet::new();
    let exists = |owner: &Name, rtype| zone.rrset(owner, rtype).is_some();
    for rrset in rrsets {
        let (change, owner, rtype) = (ChangeType::of(rrset)?, owner_of(rrset)?, type_of(rrset)?);
        let is_whole = matches!(change, ChangeType::Delete | ChangeType::Replace);
        if is_whole && !seen.insert((owner.clone(), rtype, change)) {
            return Err(refusal(format!("Duplicate RRset {owner} IN {rtype} in one request")));
        }
        let EditLines { changes, serial, .. } = changes_of(zone.origin(), &owner, change, rrset)?;
        edit.changes.extend(changes);
        edit.serial = serial.or(edit.serial);
        let has_records = match (change, &rrset.records) {
            (ChangeType::Delete, _) => false,
            (ChangeType::Replace, Some(records)) => !records.is_empty(),
            (ChangeType::Extend, _) => true,
            (ChangeType::Replace | ChangeType::Prune, _) => exists(&owner, rtype),
        };
        if !has_records {
            comments.remove(&owner, rtype);
        }
        if let (ChangeType::Replace | ChangeType::Extend, Some(records)) = (change, &rrset.records) {
            comments.spell(&owner, rtype, records, is_whole);
        }
        let Some(new) = rrset.comments.as_ref().filter(|_| change == ChangeType::Replace) else { continue };
        comments.set(&owner, rtype, new, has_records)?;
    }
    let after = zone.preview(&edit.changes);
    let remains = |owner: &Name, rtype| after.rrset(owner, rtype).is_some();
    let is_emptied = |change: &Change| matches!(change, Change::Remove(key) if !remains(&key.owner, key.rtype));
    if comments != *before || edit.changes.iter().any(is_emptied) {
        comments.retain(remains);
    }
    Ok((edit, comments.limited()?))
}

impl ChangeType {
    fn of(rrset: &PowerRrset) -> Result<ChangeType, ApiError> {
        match rrset.changetype.as_deref().map(str::to_ascii_uppercase).as_deref() {
            Some("DELETE") => Ok(ChangeType::Delete),
            Some("REPLACE") => Ok(ChangeType::Replace),
            Some("EXTEND") => Ok(ChangeType::Extend),
            Some("PRUNE") => Ok(ChangeType::Prune),
            _ => Err(refusal("Changetype not understood".to_owned())),
        }
    }
}

/// The record changes for one RRset of a request.
fn changes_of(zone: &Name, owner: &Name, change: ChangeType, rrset: &PowerRrset) -> Result<EditLines, ApiError> {
    let (name, rtype) = (&rrset.name, &rrset.rtype);
    let (verb, lines) = match (change, &rrset.records) {
        (ChangeType::Replace, None) if rrset.comments.is_none() => {
            return Err(refusal(format!("No change for RRset {name} IN {rtype}")));
        }
        // Only the comments change.
        (ChangeType::Replace, None) => return Ok(EditLines::default()),
        (ChangeType::Replace, Some(records)) if !records.is_empty() => (Verb::Replace, lines_of(rrset)?),
        (ChangeType::Replace | ChangeType::Delete, _) => (Verb::Delete, format!("{owner} {rtype}\n")),
        (ChangeType::Extend, _) => (Verb::Add, lines_of(rrset)?),
        (ChangeType::Prune, _) => (Verb::Delete, lines_of(rrset)?),
    };
    EditLines::parse("rrset", lines.as_bytes(), zone, Some(verb), None).map_err(|found| {
        let reasons: Vec<String> = found.iter().map(|diagnostic| diagnostic.message.clone()).collect();
        refusal(format!("Record {name}/{rtype}: {}", reasons.join("; ")))
    })
}

/// Parses a name that must be fully qualified.
pub(super) fn whole_name(text: &str) -> Option<Name> {
    text.parse().ok().filter(|_| text.ends_with('.'))
}

pub(super) fn owner_of(rrset: &PowerRrset) -> Result<Name, ApiError> {
    let PowerRrset { name, rtype, .. } = rrset;
    whole_name(name).ok_or_else(|| refusal(format!("RRset {name} IN {rtype}: Name is not canonical")))
}

pub(super) fn type_of(rrset: &PowerRrset) -> Result<RecordType, ApiError> {
    let PowerRrset { name, rtype, .. } = rrset;
    let remedy = if rtype == "LUA" { "; `grapevine check` adds health checks without scripts" } else { "" };
    rtype.parse().map_err(|_| refusal(format!("RRset {name} IN {rtype}: unknown type given{remedy}")))
}

/// The records of an RRset as lines of a zone file with fully qualified names.
pub(super) fn lines_of(rrset: &PowerRrset) -> Result<String, ApiError> {
    let (owner, rtype) = (owner_of(rrset)?, type_of(rrset)?);
    let refuse = |why: &str| refusal(format!("RRset {owner} IN {rtype}: {why}"));
    let ttl = rrset.ttl.ok_or_else(|| refuse("Key 'ttl' not present or not an Integer"))?;
    let mut lines = String::new();
    for PowerRecord { content, disabled } in rrset.records.iter().flatten() {
        if *disabled {
            return Err(refuse("this server has no disabled records; delete it, and add it again later"));
        }
        let rdata = read_content(rtype, content)
            .map_err(|why| refusal(format!("Record {owner}/{rtype} '{content}': {why}")))?;
        lines.push_str(&format!("{owner} {ttl} IN {rtype} {}\n", rdata_to_text(rtype, rdata.as_wire())));
    }
    Ok(lines)
}
