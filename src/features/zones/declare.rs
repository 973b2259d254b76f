//! Deploys a zone: translates the text of a zone file into a declaration or a creation.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, parse_origin, read};
use grapevine_control::cluster::blocking;
use grapevine_control::transaction::{
    Diagnostic, Edited, EditedResponse, WarningCode, authored, parse_wait, refuse_packed, respond,
};
use grapevine_dns::master::{ZoneFile, record_to_text, signature_warnings};
use grapevine_dns::zone::{Name, ViewName, Zone};
use grapevine_node::node::{Declare, Part, Transaction, WaitFor};
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::records::syntax_errors;
use super::state::{Ctx, ZonesFeature};

/// The maximum size of a request: the text of a zone with a few million records.
pub(crate) const MAX_BODY: usize = 256 << 20;
/// The most records that the dry run of a creation lists.
const MAX_PREVIEW: usize = 1000;

/// The declaration of a zone, in the body of a request. Only the content is required.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct DeclareRequest {
    /// The text of the whole zone file, without `$INCLUDE`.
    pub content: String,
    /// The name of the text in diagnostics.
    pub source: Option<String>,
    /// Whether to only create the zone. Then nothing is declared, and users may change all of it.
    pub only_create: bool,
    /// Whether the zone is private from its creation, as with the comment `; grapevine: [private]` in its text.
    // Nodes of release 0.2.0 would ignore that comment, but they refuse this field.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub private: bool,
    /// Whether to remove records that were never declared, too.
    pub prune: bool,
    /// Whether to continue even if much of the zone would be removed.
    pub may_shrink: bool,
    /// Whether to only report the changes.
    pub dry_run: bool,
    /// The expected serial. If another one is served, nothing is changed.
    // Nodes of the last release refuse a field that they do not know.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expect: Option<u32>,
    /// The members to wait for.
    pub wait: WaitFor,
    /// How long to wait, as `10s` or `2m`.
    pub timeout: Option<String>,
    /// The user or program that deploys, for the zone's history.
    pub who: Option<String>,
    /// The reason, for the zone's history.
    pub note: Option<String>,
}

/// The context of a deployment.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub(crate) struct DeclareQuery {
    /// The name of the file's directory. If a view has that name, a deployment to the base zone is refused.
    directory: Option<ViewName>,
}

/// Deploys a zone.
pub const DECLARE_ZONE: ApiRequest<DeclareRequest, Edited> =
    post_body("/v1/zones/{origin}/declare", "Deploy the text of a whole zone");

pub(crate) async fn declare(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(DeclareQuery { directory }): Query<DeclareQuery>,
    body: Bytes,
) -> EditedResponse {
    let origin = parse_origin(&origin)?;
    // The node checks the directory, because a client without the scope `read` cannot list the views.
    if let Some(view) =
        directory.filter(|it| !origin.has_view() && shared.cluster.zones.load().views().position(it).is_some())
    {
        let message = format!(
            "nothing was changed: the file is in the directory of a view; deploy it with `--view {view}`, or move it to serve it to \
             all clients"
        );
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    refuse_packed(&shared.cluster.zones.load(), &origin, "a deployment")?;
    let zone = origin.clone();
    let parse = move || {
        let request: DeclareRequest = read(&body)?;
        parse_zone(&zone, request.source.as_deref().unwrap_or("content"), &request.content).map(|it| (request, it))
    };
    let (request, (mut content, unfit)) = blocking(parse).await??;
    content.is_marked_private |= request.private;
    let DeclareRequest { only_create, prune, may_shrink, dry_run, expect, .. } = request;
    let wait = parse_wait(request.wait, request.timeout.as_deref())?;
    let preview = (only_create && dry_run).then(|| {
        Vec::from_iter(content.to_content().records().take(MAX_PREVIEW).map(|it| format!("+ {}", record_to_text(&it))))
    });
    // The dry run of a creation shows how an existing zone differs.
    let is_creation = only_create && !dry_run;
    let part = if is_creation {
        shared.permissions.refuse_mere_editor(&caller, &origin, "the creation")?;
        // The new file keeps the comments of the text.
        shared.first_text(&origin, Some(request.content.into_bytes().into())).await;
        Part::Create(Box::new(content))
    } else {
        Part::Declare(Declare { prune, may_shrink, expect, ..Declare::of(content) })
    };
    let transaction = Transaction { parts: vec![part], dry_run, source: authored(&caller, request.who, request.note) };
    let outcome = shared.transactions.commit(&caller, transaction, wait).await;
    if is_creation && outcome.is_err() {
        shared.first_text(&origin, None).await;
    }
    let mut edited = outcome?.into_zone(&origin);
    edited.warn(unfit);
    edited.changes = preview.filter(|_| edited.created).unwrap_or(edited.changes);
    respond(edited)
}

/// How long a request may wait for the task of the zone files. Without its text, a new file only lacks comments.
const TEXT_TIME: Duration = Duration::from_secs(1);

impl ZonesFeature {
    /// Passes on the text from which a zone is about to be created, or reports that it was not created.
    async fn first_text(&self, origin: &Name, text: Option<Arc<[u8]>>) {
        let (done, is_kept) = oneshot::channel();
        let keep = async {
            if self.files.texts.send((origin.clone(), text, done)).await.is_ok() {
                // Without its directory, the task only drops the channel.
                let _ = is_kept.await;
            }
        };
        if tokio::time::timeout(TEXT_TIME, keep).await.is_err() {
            tracing::warn!(zone = %origin, "the task of the zone files is busy: a new file has no comments");
        }
    }
}

/// Parses a zone. The warnings name skipped records, and those that do not match its signatures.
pub fn parse_zone(origin: &Name, path: &str, text: &str) -> Result<(Zone, Vec<Diagnostic>), ApiError> {
    let mut include = |_: &str| Err("files cannot be included here; send the whole zone as one text".to_owned());
    let file = ZoneFile::parse(path, text.as_bytes(), origin, &mut include).map_err(|found| syntax_errors(&found))?;
    let content = file.zone().clone();
    let unsigned = if file.warnings().is_empty() { Vec::new() } else { signature_warnings(&content) };
    let skipped = file.warnings().iter().filter(|found| found.is_out_of_zone);
    let skipped = skipped.map(|found| format!("line {}: {}", found.line, found.message));
    let warnings =
        [WarningCode::SuspiciousRecord.about(origin, unsigned), WarningCode::IgnoredInput.about(origin, skipped)];
    Ok((content, warnings.concat()))
}
