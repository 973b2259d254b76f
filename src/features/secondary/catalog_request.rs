//! The request that starts or stops generating a catalog zone.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_configuration::cluster_state::{ClusterSnapshot, ZoneKind};
use grapevine_configuration::member_zones::all_secondary_zones;
use grapevine_configuration::secondary::{CatalogZone, member_owner};
use grapevine_configuration::tables::{Kind, RowChange};
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, parse_base_origin, read};
use grapevine_dns::zone::{Name, RecordType, Rrset, Zone};
use grapevine_node::node::NodeStatus;
use tokio::time::timeout;

use super::catalogs::has_version;
use super::state::Ctx;

/// How long a request for a new catalog waits for the member that creates its zone.
const CREATION_TIME: Duration = Duration::from_secs(5);

/// Starts or ends the generation of a catalog zone.
pub const KEEP_CATALOG: ApiRequest<bool, ()> =
    post_body("/v1/zones/{origin}/catalog", "Start or stop generating a catalog zone");

/// Starts or stops generating a catalog zone of the cluster's zones.
pub(crate) async fn catalog(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> Result<Json<()>, ApiError> {
    let (origin, is_kept): (Name, bool) = (parse_base_origin(&origin)?, read(&body)?);
    if is_kept && member_owner(&origin, &origin).is_none() {
        let message = format!("{origin} is too long for a catalog: the names in it would have more than 255 bytes");
        return Err(ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, message));
    }
    if let Some(message) = catalog_refusal(&shared.cluster.zones.load(), &origin, is_kept) {
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    let zone = CatalogZone { origin: origin.clone() };
    let change = if is_kept { RowChange::put(&zone) } else { RowChange::discard::<CatalogZone>(&zone.key()) };
    shared.transactions.commit_config(&caller, change.into(), None).await?;
    if is_kept {
        // The client's next request can be an edit or a transfer. If the job fails, the status reports that.
        let exists = |_: &NodeStatus| shared.cluster.zones.load().get(&origin).is_some_and(|zone| has_version(zone));
        let _ = timeout(CREATION_TIME, shared.cluster.status_handle.wait_for(exists)).await;
    }
    Ok(Json(()))
}

/// Why a zone cannot become a catalog, or be removed as one. Both delete records: those below `zones`, or the whole zone.
fn catalog_refusal(zones: &ClusterSnapshot, origin: &Name, is_kept: bool) -> Option<String> {
    let is_catalog = zones.state().configuration().tables().get::<CatalogZone>(&origin.to_string()).is_some();
    let is_secondary = all_secondary_zones(zones).iter().any(|mirror| mirror.origin == *origin);
    let other = zones.get(origin).filter(|zone| !is_catalog && !has_version(zone));
    let member = zones.get(origin).filter(|_| is_kept && !is_catalog).and_then(|zone| foreign_member(zone));
    let reason = match (zones.kind_of(origin), other.map(|zone| ordinary_name(zone))) {
        _ if is_kept && is_secondary => "is a secondary zone".to_owned(),
        (ZoneKind::PreSigned, _) if is_kept => "is signed elsewhere".to_owned(),
        (kind, _) if is_kept && kind != ZoneKind::Primary => "is reserved for another purpose".to_owned(),
        (_, Some(Some(name))) => format!("is an ordinary zone, with names such as {name}"),
        (_, Some(None)) if !is_kept => "is no catalog".to_owned(),
        _ => format!("has members of its own, such as {}", member?),
    };
    let remedy = if is_kept {
        format!("give the catalog a name of its own, such as catalog.{origin}")
    } else {
        format!("`grapevine zone remove {origin}` removes it")
    };
    Some(format!("{origin} {reason}; {remedy}"))
}

/// The name of a member that has another label than this cluster gives it. It would be deleted with its properties.
fn foreign_member(catalog: &Zone) -> Option<Name> {
    let above = catalog.origin().child(b"zones").ok()?;
    let members = catalog.iter().filter(|entry| entry.name().parent().as_ref() == Some(&above));
    let foreign = members.filter(|entry| {
        let mut zones = entry.get(RecordType::PTR).into_iter().flat_map(Rrset::rdatas).map(Name::from_valid_wire);
        zones.all(|zone| member_owner(catalog.origin(), &zone) != Some(entry.name()))
    });
    foreign.map(|entry| entry.name()).min()
}

/// A name that shows that a zone was not just created for a catalog.
fn ordinary_name(zone: &Zone) -> Option<Name> {
    let servers = zone.apex().get(RecordType::NS);
    let is_server =
        |owner: &[u8]| servers.is_some_and(|servers| servers.rdatas().any(|it| it.eq_ignore_ascii_case(owner)));
    let (apex, has) = (zone.origin().as_wire(), |rtype| zone.apex().get(rtype).is_some());
    let has_address = [RecordType::A, RecordType::AAAA, RecordType::ALIAS].into_iter().any(has);
    let is_used = |owner: &[u8]| match owner == apex {
        true => has(RecordType::MX) || has(RecordType::TXT) || has_address && !is_server(apex),
        false => !is_server(owner),
    };
    zone.sorted().into_iter().find(|it| it.rrsets().next().is_some() && is_used(it.owner())).map(|it| it.name())
}
