//! Lists the tables of the cluster's configuration. A new kind needs no code here.

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_configuration::registry::TABLES;
use grapevine_configuration::tables::ListedRow;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_control::api::{ApiError, Caller};
use grapevine_control::cluster::blocking;

use super::state::Ctx;

pub(crate) const TABLE_ROWS: ApiRequest<(), Vec<ListedRow>> =
    get("/v1/tables/{name}", "The rows of a table of the cluster's configuration, without secrets");

pub(crate) async fn rows(
    State(shared): Ctx,
    caller: Caller,
    Path(name): Path<String>,
) -> Result<Json<Vec<ListedRow>>, ApiError> {
    let Some(schema) = TABLES.listed().find(|schema| schema.table == name) else {
        let known = Vec::from_iter(TABLES.listed().map(|schema| schema.table)).join(", ");
        return Err(ApiError::new(StatusCode::NOT_FOUND, format!("there is no table {name:?}; use one of {known}")));
    };
    if !caller.has(schema.read_by) {
        return Err(shared.permissions.lacks(&caller, &format!("listing the table {name}"), "admin"));
    }
    let state = shared.cluster.zones.load().state().clone();
    blocking(move || Json(state.listing(schema))).await
}
