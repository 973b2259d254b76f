//! The outcome of a transaction. Responses, the texts of commands and their exit codes derive from it.

use std::collections::BTreeMap;

use axum::Json;
use axum::http::StatusCode;
use grapevine_configuration::migration::without_secret_in;
use grapevine_configuration::tables::ChangedRow;
use grapevine_dns::master::{rdata_to_text, record_to_text};
use grapevine_dns::zone::{Change, Name, metazone_name, served_serial};
use grapevine_membership::report::HeldOn;
use grapevine_node::node::{Applied, Detail, MemberStatus, NodeStatus, Spread};
use serde::{Deserialize, Serialize};

use super::confirmation::Confirmation;
use super::diagnostic::Diagnostic;
use super::messages::result_message;
use crate::api::ApiError;
use crate::cluster::ContestedEdit;

/// The outcome of a transaction.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct ChangedSet {
    /// The id with which all of them can be undone. `null` if nothing has changed.
    pub set: Option<String>,
    /// Whether anything changed, or would in a dry run.
    pub changed: bool,
    /// Whether the same request was applied before, so that nothing was done now.
    pub repeated: bool,
    /// Whether the request was a dry run.
    pub dry_run: bool,
    /// The zones with their changes. The metazone stands for settings and rules.
    pub zones: Vec<Edited>,
    /// The rows of the configuration that a dry run would change. Only administrators get them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rows: Vec<ChangedRow>,
    /// The warnings that concern none of these zones.
    pub warnings: Vec<String>,
    /// The same warnings as data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diagnostics: Vec<Diagnostic>,
}

impl ChangedSet {
    pub(super) fn new(zones: Vec<Edited>, set: Option<String>, dry_run: bool) -> ChangedSet {
        let (changed, repeated) = (zones.iter().any(|zone| zone.changed), zones.iter().any(|zone| zone.repeated));
        let set = set.filter(|_| !dry_run && (changed || repeated));
        ChangedSet { set, changed, repeated, dry_run, zones, ..ChangedSet::default() }
    }

    /// Adds warnings, each to the zone that it concerns.
    pub fn warn(&mut self, warnings: impl IntoIterator<Item = Diagnostic>) {
        let positions = BTreeMap::from_iter(self.zones.iter().map(|zone| zone.origin.clone()).zip(0..));
        for warning in warnings {
            match warning.subject.as_ref().and_then(|zone| positions.get(zone)) {
                Some(&position) => Edited::warn(&mut self.zones[position], [warning]),
                None => {
                    self.warnings.push(warning.text.clone());
                    self.diagnostics.push(warning);
                }
            }
        }
    }

    /// The outcome for the zone that a request has named, with all warnings.
    pub fn into_zone(mut self, origin: &Name) -> Edited {
        let position = self.zones.iter().position(|zone| zone.origin == *origin);
        let position = position.or((!self.zones.is_empty()).then_some(0));
        let unchanged = || Edited::new(origin, &Applied::default(), self.dry_run, None);
        let mut edited = position.map_or_else(unchanged, |position| self.zones.remove(position));
        if !edited.changed && edited.message.is_empty() {
            edited.message = self.zones.iter().map(|other| other.message.as_str()).collect();
        }
        edited.warn(self.zones.into_iter().flat_map(|zone| zone.diagnostics).chain(self.diagnostics));
        Edited { origin: origin.clone(), changed: self.changed, ..edited }
    }

    /// Whether everything that the client waited for has happened.
    pub fn is_complete(&self) -> bool {
        self.zones.iter().all(Edited::is_complete)
    }
}

/// The outcome of a change for one zone.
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
    /// The same warnings as data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub diagnostics: Vec<Diagnostic>,
    /// The description of a blocking change, in whole lines.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub message: String,
    /// How far the edit has replicated within the time limit, if the client waited for other members.
    pub spread: Option<Spread>,
    /// The same with the names of the members that lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub members: Option<Confirmation>,
    /// Whether the cluster has no other member.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub alone: bool,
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
    pub(super) fn new(origin: &Name, applied: &Applied, dry_run: bool, members: Option<&NodeStatus>) -> Edited {
        let none = Detail::default();
        let detail = applied.detail.as_deref().unwrap_or(&none);
        let is_other = |member: &MemberStatus| !member.this_node && member.state.is_active();
        let alone = members.is_some_and(|it| !it.members.iter().any(is_other) && it.missing().next().is_none());
        let members = members.and_then(|members| Confirmation::of(detail, members));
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
            diagnostics: Vec::new(),
            message: result_message(&detail.said, members.as_ref()),
            spread: detail.spread,
            members,
            alone,
            held: None,
            unsettled: Vec::new(),
            contested: detail.rivals.iter().map(ContestedEdit::from).collect(),
            overtaken: detail.is_overtaken,
        }
    }

    /// Adds warnings.
    pub fn warn(&mut self, warnings: impl IntoIterator<Item = Diagnostic>) {
        for warning in warnings {
            self.warnings.push(warning.text.clone());
            self.diagnostics.push(warning);
        }
    }

    /// The warnings that need a confirmation.
    pub fn questions(&self) -> Vec<String> {
        self.diagnostics.iter().filter(|it| it.code.needs_confirmation()).map(|it| it.text.clone()).collect()
    }

    /// Whether the edit changed the cluster's configuration, and not a zone.
    pub fn is_about_cluster(&self) -> bool {
        self.origin == metazone_name()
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

/// The response of a route that changes one zone.
pub type EditedResponse = Result<(StatusCode, Json<Edited>), ApiError>;

/// The status is 202 if something that the client waited for has not happened.
pub fn respond(edited: Edited) -> EditedResponse {
    Ok((if edited.is_complete() { StatusCode::OK } else { StatusCode::ACCEPTED }, Json(edited)))
}

fn change(change: &Change) -> String {
    match &without_secret_in(change) {
        Change::Add(record) => format!("+ {}", record_to_text(record)),
        Change::Remove(key) | Change::AddDefault(key) | Change::Disinherit(key) => {
            let sign = if matches!(change, Change::AddDefault(_)) { '+' } else { '-' };
            format!("{sign} {} IN {} {}", key.owner, key.rtype, rdata_to_text(key.rtype, key.rdata.as_wire()))
        }
        Change::Ttl { owner, rtype, ttl } => format!("~ {owner} {ttl} IN {rtype}"),
        Change::Soa(soa) if soa.is_inherited() => "- SOA".to_owned(),
        Change::Soa(soa) => {
            let rdata = soa.to_rdata();
            format!("~ SOA {} {}", soa.ttl, rdata_to_text(grapevine_dns::zone::RecordType::SOA, rdata.as_wire()))
        }
        Change::RemoveRrset { owner, rtype } => format!("- {owner} IN {rtype}"),
        Change::RemoveOwner { owner } => format!("- {owner}"),
        Change::SignBy(_) => "~ signatures".to_owned(),
        Change::Observe(_) => "~ observations".to_owned(),
        Change::Contest(key) => format!("~ conflict at {} {}", key.owner, key.rtype),
    }
}
