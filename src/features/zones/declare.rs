//! Deploys a zone: parses a zone file, applies the declaration, and reports the changes.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use futures_util::future::OptionFuture;
use serde::{Deserialize, Serialize};
use tokio::sync::oneshot;

use super::nesting;
use super::records::{Edited, answer, parse_wait, report, who};
use super::saves::Saves;
use super::state::{Ctx, ZonesFeature};
use crate::admin::api_request::{ApiRequest, post_body};
use crate::admin::{ApiError, Caller, parse_origin};
use crate::blocking::policy_zone;
use crate::cluster::{blocking, source_of};
use crate::cluster_state::EntryChange;
use crate::features::local::hidden_by;
use crate::master::{ZoneFile, all_doubts, record_to_text, signature_doubts};
use crate::node::{
    Applied, Command, CommandError, ConfigChange, Declare, DirectEdit, Edit, NodeStatus, Spread, Wait, WaitFor,
};
use crate::replica::{EditSource, EditTerms, WholeSource};
use crate::zone::{Name, RecordType, ViewName, Zone};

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

pub(crate) const DECLARE_ZONE: ApiRequest<DeclareRequest, Edited> =
    post_body("/v1/zones/{origin}/declare", "Deploy the text of a whole zone");

pub(crate) async fn declare(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    Query(DeclareQuery { directory }): Query<DeclareQuery>,
    body: Bytes,
) -> Result<(StatusCode, Json<Edited>), ApiError> {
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
    let zone = origin.clone();
    let (request, mut content, unfit) = blocking(move || read(&zone, &body)).await??;
    let wait = parse_wait(request.wait, request.timeout.as_deref())?;
    let source = EditSource {
        who: who(request.who.as_deref(), caller.who()),
        note: request.note.unwrap_or_default(),
        ..source_of(&caller)
    };
    let readable = shared.urls.seal_zone(&mut content);
    if request.only_create && !request.dry_run {
        shared.permissions.refuse_mere_editor(&caller, &origin, "the creation")?;
        // The new file keeps the comments of the text.
        shared.first_text(&origin, Some(request.content.into_bytes().into())).await;
        let warnings = all_doubts(&content).into_iter().chain(readable);
        let created = shared.create_zone(&caller, content, source, wait).await.map(|created| Edited {
            warnings: warnings.chain(shared.side_effects(&caller, &origin)).collect(),
            ..created
        });
        if created.is_err() {
            shared.first_text(&origin, None).await;
        }
        return created.map(answer);
    }
    shared.catch_up(&origin, request.expect, wait).await?;
    let unused = shared.permissions.unused_serial(&caller, &content);
    let of_new = if shared.cluster.zones.load().get(&origin).is_none() { all_doubts(&content) } else { Vec::new() };
    let preview = request.only_create.then(|| {
        Vec::from_iter(content.to_content().records().take(MAX_PREVIEW).map(|it| format!("+ {}", record_to_text(&it))))
    });
    let content = Box::new(content);
    let (prune, may_shrink, dry_run, expect) = (request.prune, request.may_shrink, request.dry_run, request.expect);
    // Another program makes a signed zone as a whole. Merging it with other records would break its signatures.
    let command = if content.apex().get(RecordType::RRSIG).is_some() {
        shared.check_serial(&origin, expect)?;
        Command::Replace { content, from: WholeSource::Signer, dry_run, wait, source }
    } else {
        Command::Declare(Declare {
            content,
            previous: None,
            prune,
            may_shrink,
            dry_run,
            wait,
            compared_with: None,
            expect,
            source,
        })
    };
    let saves = Saves::apply(&shared, [origin.clone()], wait.filter(|_| !dry_run)).await?;
    let patience = wait.map_or(Duration::ZERO, |wait| wait.timeout);
    let applied = shared.deploy(&caller, command, patience).await?.map_err(refusal)?;
    // A client that does not wait may have many zones to deploy.
    let aliases =
        if wait.is_some() { shared.alias.await_aliases(&origin, &applied, dry_run).await } else { Vec::new() };
    let doubts = if of_new.is_empty() { shared.doubts(&origin, &applied, dry_run) } else { of_new };
    let warnings = [unfit, doubts, aliases, nesting::of_new_zone(&shared.served.0.load(), &origin)]
        .into_iter()
        .flatten()
        .chain(readable)
        .chain(unused)
        .collect();
    let mut edited = Edited { warnings, ..report(&origin, &applied, dry_run) };
    saves.report(&shared, std::slice::from_mut(&mut edited)).await?;
    edited.changes = preview.filter(|_| edited.created).unwrap_or(edited.changes);
    if edited.changed && !edited.dry_run {
        tracing::info!(zone = %origin, serial = edited.serial, changes = edited.changes.len(), "zone deployed");
    }
    Ok(answer(edited))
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

    /// Warnings about the effects of a new zone on local names, views and its parent zone.
    fn side_effects(&self, caller: &Caller, origin: &Name) -> Vec<String> {
        if caller.is_public_reader() {
            return Vec::new();
        }
        [
            hidden_by(&self.cluster.zones.load(), origin),
            self.views.flaws(origin),
            nesting::of_new_zone(&self.served.0.load(), origin),
        ]
        .concat()
    }

    /// Creates a zone, and waits for other members.
    pub(crate) async fn create_zone(
        &self,
        caller: &Caller,
        content: Zone,
        source: EditSource,
        wait: Option<Wait>,
    ) -> Result<Edited, ApiError> {
        let zone = content.origin().clone();
        let create = Command::Create { content: Box::new(content), source: source.clone() };
        let created = self.guard.submit(caller, create, Duration::ZERO).await??;
        let waited = self.await_members(zone.clone(), source, wait).await?;
        tracing::info!(%zone, serial = created.serial, "zone created");
        // Another incarnation can only come from a node that created the zone at the same time.
        let is_twice = |node_status: &NodeStatus| {
            node_status.zones.iter().any(|known| known.origin == zone && known.conflicts > 0)
        };
        let overtaken = wait.is_some() && is_twice(&*self.cluster.node_status().await);
        Ok(Edited { changed: true, created: true, overtaken, ..report(&zone, &waited, false) })
    }

    /// Waits until other members have a zone as it is on this node. An edit without changes does that.
    pub(crate) async fn await_members(
        &self,
        zone: Name,
        source: EditSource,
        wait: Option<Wait>,
    ) -> Result<Applied, ApiError> {
        let edit = Edit { zone, changes: Vec::new(), serial: None, source };
        let terms = EditTerms::default();
        let nothing = DirectEdit { edit, wait, dry_run: false, prerequisites: None, terms };
        self.cluster.carry_out(Command::Direct(nothing), wait.map_or(Duration::ZERO, |wait| wait.timeout)).await
    }
}

/// The request, the zone in it, and warnings about skipped records and wrong signatures.
fn read(origin: &Name, body: &[u8]) -> Result<(DeclareRequest, Zone, Vec<String>), ApiError> {
    let request: DeclareRequest = serde_json::from_slice(body)
        .map_err(|error| ApiError::new(StatusCode::BAD_REQUEST, format!("malformed request: {error}")))?;
    let (content, unfit) = parse_zone(origin, request.source.as_deref().unwrap_or("content"), &request.content)?;
    Ok((request, content, unfit))
}

/// Parses a zone, and returns the records that do not match its signatures.
pub(crate) fn parse_zone(origin: &Name, path: &str, text: &str) -> Result<(Zone, Vec<String>), ApiError> {
    let mut include = |_: &str| Err("files cannot be included here; send the whole zone as one text".to_owned());
    let file = ZoneFile::parse(path, text.as_bytes(), origin, &mut include).map_err(|found| {
        let found: Vec<String> = found.iter().map(|diagnostic| diagnostic.with_source()).collect();
        ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, format!("nothing was changed:\n{}", found.join("\n")))
    })?;
    let content = file.zone().clone();
    let mut warnings = if file.warnings().is_empty() { Vec::new() } else { signature_doubts(&content) };
    let skipped = file.warnings().iter().filter(|found| found.is_out_of_zone);
    warnings.extend(skipped.map(|found| format!("line {}: {}", found.line, found.message)));
    Ok((content, warnings))
}

pub(crate) fn refusal(error: CommandError) -> ApiError {
    let reason = if let CommandError::Part { reason, .. } = &error { reason } else { &error };
    let message = match reason {
        CommandError::Shrinks { .. } => {
            format!("{error}; if that is meant, repeat it with `--force` (in a request: \"may_shrink\": true)")
        }
        _ => return error.into(),
    };
    ApiError::new(StatusCode::CONFLICT, message)
}

impl ZonesFeature {
    /// Waits until enough members have the current version of a zone. For `rpz`, that includes the tables.
    pub(crate) async fn spread_of_zone(&self, zone: Name, source: &EditSource, wait: Option<Wait>) -> Option<Spread> {
        let (timeout, source) = (wait?.timeout, EditSource { request: None, ..source.clone() });
        let spread = |waited: Result<Applied, ApiError>| waited.ok()?.detail.as_ref()?.spread;
        let nothing = ConfigChange { change: EntryChange::Rows(Vec::new()).into(), wait, source: source.clone() };
        let of_tables = OptionFuture::from(
            (zone == policy_zone()).then(|| self.cluster.carry_out(Command::Config(nothing), timeout)),
        );
        let (of_zone, of_tables) = tokio::join!(self.await_members(zone, source, wait), of_tables);
        spread(of_zone).into_iter().chain(of_tables.and_then(spread)).min_by_key(|spread| spread.seen)
    }
}
