//! The list of local names, and their part of a change set.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use axum::Json;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::local::{
    DeviceName, LocalDomain, LocalEdit, LocalMatch, LocalRecord, LocalSettings, LocalSource, MAX_ADDED_RECORDS,
};
use grapevine_configuration::migration::has_imported_names;
use grapevine_configuration::policy::imported_zone;
use grapevine_configuration::tables::{Kind, Tables};
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, ErrorCode, Needs};
use grapevine_control::cluster::{Notice, Problem, blocking};
use grapevine_control::transaction::Effect;
use grapevine_dns::master::rdata_to_text;
use grapevine_dns::observation::OwnName;
use grapevine_dns::zone::{Change, Name, Record, RecordType, ViewName, ZoneSet};
use grapevine_node::node::Part;
use serde::{Deserialize, Serialize};

use super::state::{Ctx, LocalFeature};
use crate::zones::{RecordVerb, RecordsRequest, shared_ttl};

/// The most warnings of one kind.
const MAX_WARNINGS: usize = 10;

/// A change of local names.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct LocalRequest {
    /// The action for the lines.
    pub verb: RecordVerb,
    /// Records as in a zone file. All names are absolute. Those of a view end in its name: `nas.lan.@inside`.
    pub lines: String,
    /// The TTL in seconds for records without one. The default is that of their RRset, or 60.
    pub ttl: Option<u32>,
    /// The domain rules to add or change.
    pub domains: Vec<LocalDomain>,
    /// The domains whose rules to remove.
    pub remove_domains: Vec<Name>,
}

/// The local names.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct LocalReport {
    /// The records, sorted by name.
    pub records: Vec<LocalRecord>,
    /// The domain rules.
    pub(super) domains: Vec<LocalDomain>,
    /// The setting `devices.domain`.
    pub(super) device_domain: Option<Name>,
    /// The names of devices. `null` for a client that may not list devices.
    pub(super) devices: Option<Vec<DeviceName>>,
    /// Whether the limit has shortened a list.
    pub(super) more: bool,
    /// The local names that are not answered as written, each with the remedy.
    pub(super) warnings: Vec<String>,
}

/// Selects local names.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct LocalQuery {
    /// Only names that contain this text.
    text: Option<String>,
    /// The maximum length of each list. The default is no limit.
    limit: Option<usize>,
}

/// Lists the local names.
pub const LOCAL: ApiRequest<(), LocalReport> =
    get("/v1/local", "The local names, the local-only domains and the names of devices");

pub(super) async fn list(
    State(shared): Ctx,
    caller: Caller,
    Query(query): Query<LocalQuery>,
) -> Result<Json<LocalReport>, ApiError> {
    blocking(move || {
        let (configuration, text) =
            (shared.cluster.configuration(), query.text.unwrap_or_default().to_ascii_lowercase());
        let (tables, is_wanted) = (configuration.tables(), |name: &Name| name.to_string().contains(&text));
        let records = tables.all::<LocalRecord>().map(|row| row.value).filter(|it| is_wanted(&it.name));
        let domains = tables.all::<LocalDomain>().map(|row| row.value).filter(|it| is_wanted(&it.name));
        let assigned = shared.assigned.borrow().clone();
        let devices = assigned
            .iter()
            .flat_map(|(domain, names)| names.iter().filter(|it| format!("{}.{}", it.host, *domain).contains(&text)));
        let (limit, mut more) = (query.limit.unwrap_or(usize::MAX), false);
        let is_incomplete =
            shared.cluster.zones.load().get(&imported_zone()).is_some_and(|zone| has_imported_names(zone, tables));
        let omitted = is_incomplete
            .then(|| "more local names are still records; `grapevine record list imported` lists them".to_owned());
        Json(LocalReport {
            records: first(records, limit, &mut more),
            domains: first(domains, limit, &mut more),
            devices: caller.may(Needs::QueryReader, None).then(|| first(devices, limit, &mut more)),
            device_domain: assigned.map(|(domain, _)| domain),
            more,
            warnings: shared.problems().into_iter().map(|it| it.text).chain(omitted).collect(),
        })
    })
    .await
}

fn first<'a, T: Clone + 'a>(mut all: impl Iterator<Item = &'a T>, limit: usize, more: &mut bool) -> Vec<T> {
    let first = all.by_ref().take(limit).cloned().collect();
    *more |= all.next().is_some();
    first
}

impl LocalRequest {
    pub(crate) async fn edit(self) -> Result<LocalEdit, ApiError> {
        let LocalRequest { verb, lines, ttl, domains, remove_domains: removed_domains } = self;
        let lines = RecordsRequest { verb, lines, ttl, source: Some("local".to_owned()), ..RecordsRequest::default() };
        let records = match lines.lines.is_empty() {
            true => Vec::new(),
            false => blocking(move || lines.parse(&Name::root())).await??.changes,
        };
        let edit = LocalEdit { records, domains, removed_domains };
        if edit.added_names().count() > MAX_ADDED_RECORDS {
            let message = format!("one change adds at most {MAX_ADDED_RECORDS} local names; split it, or use a zone");
            return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
        }
        Ok(edit)
    }
}

impl LocalFeature {
    /// The local names that are not answered as written.
    pub(super) fn problems(&self) -> Vec<Notice> {
        let (zones, configuration) = (self.cluster.zones.load(), self.cluster.configuration());
        let names = local_names(configuration.tables());
        let conflicts = configuration.local().conflicts().take(MAX_WARNINGS).map(|name| {
            Problem::LocalConflict { name: name.clone() }.says(format!(
                "the local name {name} has a CNAME beside another record, so that CNAME is not answered; see \
                 `grapevine local show {name}`, and remove one"
            ))
        });
        let signed =
            self.domain.borrow().as_ref().and_then(|domain| signed_device_domain(&self.served.0.load(), domain));
        let hidden = Problem::LocalNames.says_all(hidden(&zones, names));
        Problem::LocalNames.says_all(signed).chain(conflicts).chain(hidden).collect()
    }
}

/// Why devices get no names in a domain, if it is in a signed zone for some clients.
pub(crate) fn signed_device_domain(served: &ClusterSnapshot, domain: &Name) -> Option<String> {
    let mut zones = served.of_views().iter().chain([served]).filter_map(|it| OwnName::find(it, None, domain).zone());
    zones
        .any(|zone| zone.is_served_signed())
        .then(|| format!("devices get no names, because {domain} is in a signed zone; change devices.domain"))
}

/// The owners of all local records and domain rules.
pub(crate) fn local_names(tables: &Tables) -> impl Iterator<Item = &Name> {
    let of_records = tables.all::<LocalRecord>().map(|row| &row.value.name);
    of_records.chain(tables.all::<LocalDomain>().map(|row| &row.value.name))
}

/// The local names at and below a name in each view, unless a zone of the cluster hides them there.
pub(crate) fn local_matches<'a>(
    zones: &'a ClusterSnapshot,
    settings: &'a LocalSettings,
    name: &'a Name,
) -> impl Iterator<Item = (Option<&'a ViewName>, LocalMatch<'a>)> {
    let views = [None].into_iter().chain(zones.views().names().iter().map(Some));
    let local = zones.state().configuration().local();
    let found = views.map(|view| (view, local.find(settings, view, name.as_wire(), RecordType::A)));
    found.filter(|(view, it)| it.exists && zone_of(zones, *view, name).is_none())
}

/// The owner of a written record that is answered for a name, in any view. It can be a wildcard.
pub(crate) fn answered_owner(zones: &ClusterSnapshot, settings: &LocalSettings, name: &Name) -> Option<Name> {
    local_matches(zones, settings, name).find_map(|(view, found)| {
        let (_, entry) = found.records.filter(|(source, _)| *source == LocalSource::Written)?;
        entry.name().in_view(view).ok()
    })
}

/// Refuses new local records in a zone of the cluster. No client would get them.
pub(super) fn refusal(zones: &ZoneSet, parts: &[Part]) -> Option<ApiError> {
    let edits = parts.iter().filter_map(Part::entry_change);
    let edits = edits.filter_map(|change| if let EntryChange::Local(edit) = change { Some(edit) } else { None });
    let deleted = BTreeSet::from_iter(parts.iter().filter(|part| matches!(part, Part::Delete(_))).map(Part::zone));
    edits.flat_map(LocalEdit::added_owners).find_map(|name| {
        let zone = zone_of(zones, name.view().as_ref(), name)?;
        let message = format!(
            "nothing was changed: {name} is in the zone {zone}, so it cannot be a local name; add it with \
             `grapevine record add {zone}` instead"
        );
        let is_deleted = deleted.contains(&zone) || deleted.contains(&zone.without_view());
        (!is_deleted).then(|| ApiError::new(StatusCode::CONFLICT, message).about(ErrorCode::InZone, zone))
    })
}

/// The zone that answers for a name in a view, qualified by that view.
fn zone_of(zones: &ZoneSet, view: Option<&ViewName>, name: &Name) -> Option<Name> {
    OwnName::find(zones, view, &name.without_view()).zone()?.origin().without_view().in_view(view).ok()
}

/// The warnings about local records whose TTL has followed that of a new record.
pub(super) fn shared_ttls(Effect { parts, before, zones, .. }: &Effect<'_>) -> Vec<String> {
    let edits = parts.iter().filter_map(Part::entry_change);
    let changes = edits.flat_map(|it| if let EntryChange::Local(edit) = it { &edit.records[..] } else { &[] });
    let added = changes.filter_map(|change| if let Change::Add(record) = change { Some(record) } else { None });
    let data = |it: &Record| format!("{} {}", it.rtype, rdata_to_text(it.rtype, it.rdata.as_wire()));
    let named = BTreeSet::from_iter(added.map(|record| (&record.owner, data(record))));
    if named.is_empty() {
        return Vec::new();
    }
    let mut counts = BTreeMap::<_, usize>::new();
    for old in before.state().tables().all::<LocalRecord>().map(|row| row.value) {
        let new = zones.state().tables().get::<LocalRecord>(&old.key()).map(|row| row.value);
        if let Some(new) = new.filter(|new| new.ttl != old.ttl && !named.contains(&(&old.name, old.data.clone()))) {
            let rtype = old.data.split(' ').next().unwrap_or_default();
            *counts.entry((&old.name, rtype, [old.ttl, new.ttl])).or_default() += 1;
        }
    }
    let texts = counts.into_iter().map(|((name, rtype, ttls), others)| shared_ttl(name, rtype, others, ttls));
    texts.take(MAX_WARNINGS).collect()
}

/// The warnings about the local names that a change adds within a zone, or that its new zones hide.
pub(super) fn newly_hidden(Effect { parts, zones, edits, .. }: &Effect<'_>) -> Vec<String> {
    let (tables, mut names) = (zones.state().tables(), Vec::new());
    for change in parts.iter().filter_map(Part::entry_change) {
        match change {
            EntryChange::Local(edit) => names.extend(edit.added_names().cloned()),
            EntryChange::Undo { rows, .. } => {
                let restored = rows.removed(tables);
                names.extend(local_names(&restored).cloned());
            }
            _ => {}
        }
    }
    let created = edits.iter().filter(|edit| edit.is_created).map(|edit| edit.zone.origin());
    let created = BTreeSet::from_iter(created.flat_map(|origin| [origin.clone(), origin.without_view()]));
    if !created.is_empty() {
        let is_below =
            |name: &&Name| successors(Some(name.without_view()), Name::parent).any(|it| created.contains(&it));
        names.extend(local_names(tables).filter(is_below).cloned());
    }
    if names.is_empty() { Vec::new() } else { hidden(zones, names.iter()) }
}

/// One warning for each zone of the cluster that hides some of these local names.
fn hidden<'n>(zones: &ClusterSnapshot, names: impl Iterator<Item = &'n Name>) -> Vec<String> {
    let mut reported = BTreeSet::new();
    let view_zones = zones.overlays().filter(|zone| !zone.inherits_soa()).map(|zone| zone.origin());
    let view_zones = BTreeMap::from_iter(
        view_zones.filter(|it| zones.get(&it.without_view()).is_none()).map(|it| (it.without_view(), it)),
    );
    let warnings = names.filter_map(|name| {
        let of_zone =
            || successors(Some(name.clone()), Name::parent).find_map(|origin| view_zones.get(&origin))?.view();
        let zone = zone_of(zones, name.view().or_else(of_zone).as_ref(), name)?;
        reported.insert(zone.clone()).then(|| {
            format!(
                "local names in the zone {zone}, such as {name}, are not answered; add them with `grapevine record add \
                 {zone}` instead"
            )
        })
    });
    warnings.take(MAX_WARNINGS).collect()
}
