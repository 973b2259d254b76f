//! The requests about conflicts that a user must resolve: shadowed records, incarnations that are not served, and lost writes.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Query, State};
use grapevine_configuration::cluster_state::ZoneOperation;
use grapevine_configuration::policy::policy_zone;
use grapevine_control::api::api_request::{ApiRequest, get, post};
use grapevine_control::api::{ApiError, Caller, Needs, parse_origin};
use grapevine_control::cluster::{EditIndex, contested_report, edits_of, standing, zone_argument};
use grapevine_dns::master::rdata_to_text;
use grapevine_dns::text::shell_word;
use grapevine_dns::zone::Name;
use grapevine_node::node::{Command, Incarnation, Node, ZoneConflicts};
use grapevine_replication::{
    Annotation, EditOrigin, EditSource, ShadowRule, Shadowed, Standing, has_annotations, zone_annotations,
};
use serde::Deserialize;

use super::reports::{ConflictsReport, Dropped, IncarnationReport, ShadowedReport, ZoneConflictsReport};
use super::state::{Ctx, HistoryFeature};
use crate::blocking::broken_warning;
use crate::settings::ConfigurationConflict;

/// The conflicts from concurrent edits.
pub const CONFLICTS: ApiRequest<(), ConflictsReport> = get("/v1/conflicts", "The conflicts from concurrent edits");

pub(crate) async fn conflicts(State(shared): Ctx, caller: Caller) -> Result<Json<ConflictsReport>, ApiError> {
    let found = shared.cluster.inspect(Node::conflicts).await?;
    let mut zones = Vec::new();
    for conflicts in found.into_iter().filter(|it| caller.may_list(&shared.cluster.zones.load(), &it.origin)) {
        let mut report = report(&shared, conflicts).await?;
        if !caller.may_read(&shared.cluster.zones.load(), &report.origin) {
            report.shadowed.clear();
            report.contested.clear();
        }
        zones.push(report);
    }
    let configuration = [
        shared.settings.configuration_conflicts(&caller),
        shared.kept_edit_conflicts(&caller),
        shared.metadata_conflicts(&caller),
        shared.broken_references(&caller),
    ]
    .concat();
    Ok(Json(ConflictsReport { zones, configuration }))
}

impl HistoryFeature {
    /// The incarnation of a zone whose id begins like this.
    pub(super) async fn incarnation(&self, zone: &Name, id: String) -> Result<Incarnation, ApiError> {
        let zone = zone.clone();
        Ok(self.cluster.inspect(move |node| node.incarnation(&zone, &id)).await??)
    }

    /// The zones whose PowerDNS settings or metadata were changed concurrently, each with its annotations. The last one applies.
    pub(super) fn contested_annotations(&self) -> Vec<(Name, Vec<Annotation>)> {
        let zones = self.cluster.zones.load();
        let with_annotations = zones.allowing(ZoneOperation::PowerDns).filter(|_| has_annotations(&zones));
        let annotations = with_annotations.map(|zone| (zone.origin(), zone_annotations(&zones, zone.origin())));
        annotations
            .filter(|(_, annotations)| annotations.len() > 1)
            .map(|(origin, annotations)| (origin.clone(), annotations))
            .collect()
    }

    /// The clients, lists and networks that belong to two rows or to none, and the local records that exclude each other.
    /// Only a merge leaves those in the tables.
    fn broken_references(&self, caller: &Caller) -> Vec<ConfigurationConflict> {
        let zones = self.cluster.zones.load();
        let ignored = zones.state().blocking().ignored.iter();
        let of_blocking = ignored.map(|it| ConfigurationConflict::new("blocking", policy_zone(), broken_warning(it)));
        let of_views = zones.views().conflicts().map(|(network, [first, other])| {
            let why = format!("{network} is also in the view {first}, which applies; remove it from one");
            ConfigurationConflict::new("view", other, why)
        });
        let of_local_names = zones.state().configuration().local().conflicts().map(|name| {
            let why = "a CNAME beside another record is not answered; remove one".to_owned();
            ConfigurationConflict::new("local name", name, why)
        });
        of_blocking.chain(of_views).chain(of_local_names).filter(|_| caller.may(Needs::PolicyReader, None)).collect()
    }

    fn metadata_conflicts(&self, caller: &Caller) -> Vec<ConfigurationConflict> {
        let conflict = |(origin, annotations): (Name, Vec<Annotation>)| {
            let may_read = !caller.is_public_reader() && caller.may_read(&self.cluster.zones.load(), &origin);
            let lost = annotations
                .into_iter()
                .rev()
                .skip(1)
                .filter(|_| may_read)
                .map(|annotation| format!(": {}", annotation.text));
            let why = format!(
                "its PowerDNS settings or metadata were changed concurrently, and one version does not apply{}; set them again",
                String::from_iter(lost)
            );
            ConfigurationConflict::new("zone", origin, why)
        };
        let may_list = |it: &Name| caller.may_list(&self.cluster.zones.load(), it);
        self.contested_annotations().into_iter().filter(|(origin, _)| may_list(origin)).map(conflict).collect()
    }
}

async fn report(shared: &Arc<HistoryFeature>, found: ZoneConflicts) -> Result<ZoneConflictsReport, ApiError> {
    let ZoneConflicts { origin, shadowed, shadowed_count, contested, contested_count, served, others } = found;
    let stated: Vec<Standing> = contested.iter().flat_map(|(statements, _)| statements).map(standing).collect();
    let all = shadowed.iter().flat_map(|shadowed| std::iter::once(&shadowed.standing).chain(&shadowed.instead));
    let edits = EditIndex::find(&shared.cluster, &origin, edits_of(all.chain(&stated))).await?;
    let contested = contested.iter().filter_map(|(made, served)| contested_report(&origin, made, served, &edits));
    Ok(ZoneConflictsReport {
        shadowed_count,
        contested_count,
        contested: contested.collect(),
        shadowed: shadowed.iter().map(|shadowed| shadow_report(&origin, shadowed, &edits)).collect(),
        served: served.map(|incarnation| incarnation_report(&origin, &incarnation, true)),
        others: others.iter().map(|incarnation| incarnation_report(&origin, incarnation, false)).collect(),
        origin,
    })
}

fn shadow_report(origin: &Name, shadowed: &Shadowed, edits: &EditIndex) -> ShadowedReport {
    let Shadowed { standing, rule, instead } = shadowed;
    let why = match rule {
        ShadowRule::CnameAlone => "a CNAME must be the only record at its name, and the newest write is served",
        ShadowRule::OnlyOne => "a name has one such record, and the newest write is served",
        ShadowRule::SameButForCase => "it differs from a served record only in upper and lower case",
    };
    ShadowedReport {
        record: edits.blame(standing),
        why: why.to_owned(),
        instead: instead.iter().map(|standing| edits.blame(standing)).collect(),
        keep: vec![delete(origin, standing)],
        restore: instead.iter().map(|standing| delete(origin, standing)).collect(),
    }
}

/// The command that deletes a record, quoted for a shell.
fn delete(origin: &Name, standing: &Standing) -> String {
    let record = &standing.record;
    let text = format!("{} {} {}", record.owner, record.rtype, rdata_to_text(record.rtype, record.rdata.as_wire()));
    format!("grapevine record remove {} {}", zone_argument(origin, &record.owner), shell_word(&text))
}

fn incarnation_report(origin: &Name, incarnation: &Incarnation, served: bool) -> IncarnationReport {
    let id = incarnation.id;
    IncarnationReport {
        incarnation: id.to_string(),
        generation: incarnation.generation,
        serial: incarnation.zone.as_ref().map(|zone| zone.soa().serial),
        records: incarnation.zone.as_ref().map(|zone| zone.written_count()),
        show: format!("grapevine zone show {origin} --incarnation {id}"),
        drop: (!served).then(|| format!("grapevine zone incarnation remove {origin} {id}")),
    }
}

#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct DropQuery {
    /// Its id.
    incarnation: String,
}

pub(crate) const DROP_INCARNATION: ApiRequest<(), Dropped> =
    post("/v1/zones/{origin}/drop", "Drop an incarnation of the zone that lost a conflict");

pub(crate) async fn drop_incarnation(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(query): Query<DropQuery>,
) -> Result<Json<Dropped>, ApiError> {
    let origin = parse_origin(&origin)?;
    if let Some(incarnation) = shared.discard_kept_edits(&origin, &query.incarnation).await? {
        let what = format!("edits of the deleted zone {origin} discarded");
        shared.transactions.record_irreversible(&caller, what).await?;
        return Ok(Json(Dropped { origin, incarnation }));
    }
    let id = shared.incarnation(&origin, query.incarnation).await?.id;
    let source = EditSource { who: caller.who().to_owned(), ..EditSource::new(EditOrigin::Api) };
    let command = Command::Drop { zone: origin.clone(), incarnation: id, source };
    shared.cluster.submit(command).await?;
    tracing::info!(zone = %origin, incarnation = %id, "incarnation dropped by command");
    shared.transactions.record_irreversible(&caller, format!("an incarnation of {origin} dropped")).await?;
    Ok(Json(Dropped { origin, incarnation: id.to_string() }))
}
