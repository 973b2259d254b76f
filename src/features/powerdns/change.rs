//! Atomic RRset changes.

use std::collections::BTreeSet;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use serde::Deserialize;

use super::apex::keep_server;
use super::comments::Comments;
use super::content::read_content;
use super::deadline::{Deadline, pending, pending_header, source};
use super::forms::{PowerRecord, PowerRrset, refusal};
use super::state::{Ctx, PowerDnsFeature};
use crate::admin::{ApiError, Caller};
use crate::features::access::read;
use crate::master::{EditLines, Verb, rdata_to_text};
use crate::node::{Annotate, Command, DirectEdit, Edit};
use crate::replica::{EditTerms, ZoneNote};
use crate::zone::{Change, Name, RecordType, Zone};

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
    changes = shared.permissions.permitted(&caller, zone.origin(), changes)?;
    keep_server(&zone, &mut changes);
    let edit = Edit { zone: zone.origin().clone(), changes, serial, source: source(&caller) };
    let headers = shared.change_records(edit, (before.notes(), after.notes()), &caller, deadline).await?;
    Ok((StatusCode::NO_CONTENT, headers))
}

impl PowerDnsFeature {
    /// Makes an edit, then changes the zone notes, and waits for the other members.
    pub(super) async fn change_records(
        &self,
        edit: Edit,
        notes: (Vec<ZoneNote>, Vec<ZoneNote>),
        caller: &Caller,
        deadline: Deadline,
    ) -> Result<HeaderMap, ApiError> {
        let zone = edit.zone.clone();
        let has_changes = !edit.changes.is_empty();
        if has_changes {
            let direct =
                DirectEdit { edit, wait: None, dry_run: false, prerequisites: None, terms: EditTerms::default() };
            let stored = async { Ok(self.guard.submit(caller, Command::Direct(direct), Duration::ZERO).await??) };
            deadline.meet("the records are not stored", stored).await?;
        }
        let notes = self.change_notes(&zone, notes, caller, deadline);
        let (mut members, noted) = tokio::join!(deadline.spread(self, &zone, caller), notes);
        members.extend(noted.map_err(|error| if has_changes { error.after("the records are stored") } else { error })?);
        Ok(pending_header(&zone, members))
    }

    /// Changes the notes about a zone. Returns the members that have not stored them in time.
    pub(super) async fn change_notes(
        &self,
        zone: &Name,
        (before, after): (Vec<ZoneNote>, Vec<ZoneNote>),
        caller: &Caller,
        deadline: Deadline,
    ) -> Result<Vec<String>, ApiError> {
        let [old, new]: [BTreeSet<ZoneNote>; 2] = [before, after].map(BTreeSet::from_iter);
        if old == new {
            return Ok(Vec::new());
        }
        let annotate = Annotate {
            zone: zone.clone(),
            remove: old.difference(&new).cloned().collect(),
            add: new.difference(&old).cloned().collect(),
            wait: Some(deadline.wait()),
            source: source(caller),
        };
        let stored = self.cluster.carry_out(Command::Annotate(annotate), deadline.wait().timeout);
        Ok(pending(&deadline.meet("comments and settings are not stored", stored).await?))
    }
}

/// The changes in a request, and the comments after it.
fn read_changes(zone: &Zone, rrsets: &[PowerRrset], before: &Comments) -> Result<(EditLines, Comments), ApiError> {
    let (mut edit, mut comments) = (EditLines::default(), before.clone());
    let (mut seen, mut filled) = (BTreeSet::new(), BTreeSet::new());
    let exists = |owner: &Name, rtype| zone.get(owner.as_wire()).is_some_and(|entry| entry.get(rtype).is_some());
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
        if has_records {
            filled.insert((owner.clone(), rtype));
        } else {
            comments.remove(&owner, rtype);
        }
        if let (ChangeType::Replace | ChangeType::Extend, Some(records)) = (change, &rrset.records) {
            comments.spell(&owner, rtype, records, is_whole);
        }
        let Some(new) = rrset.comments.as_ref().filter(|_| change == ChangeType::Replace) else { continue };
        comments.set(&owner, rtype, new, has_records)?;
    }
    if comments != *before {
        comments.retain(|owner, rtype| exists(owner, rtype) || filled.contains(&(owner.clone(), rtype)));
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
