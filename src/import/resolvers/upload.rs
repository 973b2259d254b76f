//! Imports a file from a request, for the web console. The node reads its own state through its control socket, as the
//! command does, and makes the change in the caller's name.

use std::path::Path;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use data_encoding::BASE64;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, NEEDS_CONFIRMATION, read};
use grapevine_control::client::ClientError;
use grapevine_control::cluster::blocking;
use grapevine_control::transaction::ChangedSet;
use grapevine_io::host::block_on;
use serde::{Deserialize, Serialize};

use super::detect;
use super::includes::Includes;
use super::prepare::{Prepared, silent_upstreams};
use super::report::Lists;
use crate::state::Ctx;

/// The maximum size of a request: a file of 48 MiB.
pub(crate) const MAX_BODY: usize = 64 << 20;

/// The configuration or the backup of another resolver.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ImportRequest {
    /// The name of the file.
    name: String,
    /// Its content in Base64.
    content: String,
    /// Whether to only report the changes.
    #[serde(default)]
    dry_run: bool,
    /// Import it even if that loses names, rules or a protection, or deletes logged queries.
    #[serde(default)]
    accept_loss: bool,
}

/// The result of an import, as `grapevine resolver import --json` prints it.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ImportReport {
    /// The changes.
    change: ChangedSet,
    /// The account of all options in the file.
    options: Lists,
}

pub(crate) const IMPORT: ApiRequest<ImportRequest, ImportReport> =
    post_body("/v1/import", "Import the configuration or the backup of another resolver, as one change");

pub(crate) async fn import(State(shared): Ctx, caller: Caller, body: Bytes) -> Result<Json<ImportReport>, ApiError> {
    let (client, text, is_confirmed) = (shared.own_client()?, body.clone(), caller.is_confirmed());
    let prepare = move || {
        let ImportRequest { name, content, dry_run, accept_loss } = read(&text)?;
        let accept_loss = accept_loss || is_confirmed;
        let refuse = |reason: String| ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("{name}: {reason}"));
        let bytes =
            BASE64.decode(content.as_bytes()).map_err(|error| refuse(format!("it is not in Base64: {error}")))?;
        // An upload must not read the node's files.
        let detected = detect::read(Path::new(&name), &bytes, &mut Includes::default());
        let mut imported = detected.map_err(|it| refuse(it.to_string()))?;
        let prepared = block_on(Prepared::new(&client, &mut imported, &name, dry_run));
        let prepared = prepared.map_err(unavailable)?;
        let options = imported.report.into_lists();
        match options.consequence().filter(|_| !accept_loss && !dry_run && !prepared.request.changes.is_empty()) {
            Some(consequence) => Err(ApiError::new(NEEDS_CONFIRMATION, consequence)),
            None => Ok((prepared.accepting(accept_loss), prepared.changes_settings(), options)),
        }
    };
    let (request, tests_upstreams, options) = blocking(prepare).await??;
    let mut change = ChangedSet { dry_run: request.dry_run, ..ChangedSet::default() };
    if !request.changes.is_empty() {
        change = shared.history.commit_set(&caller, request, &body).await?;
    }
    if tests_upstreams {
        let untested = |error| vec![format!("the upstreams were not tested: {error}")];
        change.warnings.extend(silent_upstreams(&shared.own_client()?).await.unwrap_or_else(untested));
    }
    Ok(Json(ImportReport { change, options }))
}

fn unavailable(error: ClientError) -> ApiError {
    ApiError::new(StatusCode::SERVICE_UNAVAILABLE, format!("the node cannot read its own configuration: {error}"))
}
