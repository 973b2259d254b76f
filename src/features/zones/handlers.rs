//! The requests about zones as a whole: their list, one of them, and its deletion.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, State};
use grapevine_configuration::member_zones::all_secondary_zones;
use grapevine_configuration::policy::imported_zone;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller, parse_origin};
use grapevine_control::cluster::{Deleted, SoaReport, ZoneReport, shown_held, source_of};
use grapevine_control::transaction::Edited;
use grapevine_dns::zone::{NameEntry, RecordType};
use grapevine_membership::report::HeldOn;
use grapevine_node::node::{Part, Transaction, ZoneStatus};

use super::state::Ctx;
use crate::secondary::follow_command;

pub(crate) async fn zones(State(shared): Ctx, caller: Caller) -> Json<Vec<ZoneStatus>> {
    let (status, zones) = (shared.cluster.node_status().await, shared.cluster.zones.load());
    Json(status.zones.iter().filter(|zone| caller.may_list(&zones, &zone.origin)).cloned().collect())
}

/// One zone.
pub const ZONE: ApiRequest<(), ZoneReport> = get("/v1/zones/{origin}", "One zone");

pub(crate) async fn zone(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
) -> Result<Json<ZoneReport>, ApiError> {
    let origin = parse_origin(&origin)?;
    let node_status = shared.cluster.node_status().await;
    let summary = node_status.zones.iter().find(|zone| zone.origin == origin).cloned();
    let served = shared.cluster.zones.load().get(&origin).cloned();
    let (Some(summary), Some(served)) = (summary, served) else {
        return Err(ApiError::no_zone(&shared.cluster.zones.load(), &origin));
    };
    let mut types = BTreeMap::new();
    let plain = served.without_name_set();
    for rrset in
        plain.iter().flat_map(NameEntry::rrsets).filter(|it| it.rtype != RecordType::SOA || !plain.inherits_soa())
    {
        *types.entry(rrset.rtype.to_string()).or_default() += rrset.count();
    }
    let packed = served.written_count() - plain.written_count();
    if packed > 0 {
        *types.entry(RecordType::CNAME.to_string()).or_default() += packed;
    }
    let soa = served.soa();
    let soa = SoaReport {
        serial: soa.serial,
        ttl: soa.ttl,
        refresh: soa.refresh,
        retry: soa.retry,
        expire: soa.expire,
        minimum: soa.minimum,
    };
    let held = shared.files.held(&origin).map(|held| HeldOn { node: node_status.name.clone(), held });
    let held = held.and_then(|held| shown_held(&caller, &shared.cluster.zones.load(), held));
    Ok(Json(ZoneReport { zone: summary, names: plain.name_count() + packed, types, soa, held }))
}

pub(crate) async fn delete(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
) -> Result<Json<Deleted>, ApiError> {
    let origin = parse_origin(&origin)?;
    let mut followed = all_secondary_zones(&shared.cluster.zones.load()).into_iter().find(|it| it.origin == origin);
    // Otherwise an undo would restore the secondary zone that has lost a merge.
    if followed.is_some() && shared.cluster.is_primary(&origin).await {
        shared.secondary.take_over(origin.clone(), &[], &caller).await?;
        followed = None;
    }
    let expected =
        if shared.dnssec.has_signatures(&origin) { shared.dnssec.reason_to_stay_signed(&origin).await } else { None };
    let zones = Arc::clone(&shared.cluster.zones.load());
    let is_packed = zones.get(&origin).is_some_and(|zone| zone.has_name_set());
    let recreated = zones.state().blocking().lists.iter().find(|it| it.zone == origin).map(|list| {
        format!("the next download recreates this zone; to remove the list: `grapevine blocklist remove {}`", list.name)
    });
    let transaction = Transaction::new(vec![Part::Delete(origin.clone())], source_of(&caller));
    // The request names all that is lost.
    let Edited { serial, served, warnings, .. } =
        shared.transactions.commit(&caller.confirmed(), transaction, None).await?.into_zone(&origin);
    let restore = match followed {
        Some(mirror) => follow_command(&mirror),
        // A deployment would unpack a large list, and could not add the local names that `imported` can have.
        None if is_packed || origin == imported_zone() => "grapevine undo".to_owned(),
        None => format!("grapevine zone show {origin} --at {serial} | grapevine apply {origin} -"),
    };
    let warning = expected.into_iter().chain(recreated).chain(warnings).reduce(|one, other| format!("{one}; {other}"));
    Ok(Json(Deleted { origin, serial, still_served: !served, restore: Some(restore), warning }))
}
