//! Edits a zone as text. The difference between two texts becomes an ordinary edit, so nothing is declared, and what others
//! have changed in the meantime stays.

use std::collections::BTreeSet;

use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use grapevine_control::api::api_request::{ApiRequest, post_body};
use grapevine_control::api::{ApiError, Caller, parse_origin, read};
use grapevine_control::cluster::{blocking, source_of};
use grapevine_control::transaction::{Edited, EditedResponse, WarningCode, parse_wait, refuse_packed, respond};
use grapevine_dns::zone::{Change, Name, RecordType, serial_gt};
use grapevine_node::node::{CommandError, Part, Transaction, WaitFor};
use grapevine_replication::EditTerms;
use serde::{Deserialize, Serialize};

use super::declare::parse_zone;
use super::state::Ctx;

/// The most RRsets that a refusal names.
const MAX_NAMED: usize = 5;

/// The text of a zone before and after a user's changes.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct TextEdit {
    /// The text that the user began with.
    base: String,
    /// The changed text.
    content: String,
    /// Whether to only report the changes.
    #[serde(default)]
    dry_run: bool,
    /// The members to wait for.
    #[serde(default)]
    wait: WaitFor,
}

pub(super) const EDIT_TEXT: ApiRequest<TextEdit, Edited> =
    post_body("/v1/zones/{origin}/text", "Apply the difference between two texts of a zone as one edit");

pub(super) async fn edit_text(
    State(shared): Ctx,
    caller: Caller,
    Path(origin): Path<String>,
    body: Bytes,
) -> EditedResponse {
    let (origin, zones) = (parse_origin(&origin)?, std::sync::Arc::clone(&shared.cluster.zones.load()));
    let served = zones.get(&origin).filter(|_| caller.may_read(&zones, &origin)).cloned();
    let served = served.ok_or_else(|| CommandError::NoSuchZone(origin.clone()))?;
    refuse_packed(&zones, &origin, "an edit of its text")?;
    let compare = move || {
        let TextEdit { base, content, dry_run, wait } = read(&body)?;
        let (base, _) = parse_zone(served.origin(), "the earlier text", &base)?;
        let (content, skipped) = parse_zone(served.origin(), "line", &content)?;
        let theirs = if base.soa().serial == served.soa().serial { Vec::new() } else { base.diff(&served) };
        let changes = base.diff(&content);
        let raised = serial_gt(content.soa().serial, base.soa().serial).then_some(content);
        let terms = EditTerms::replacing(&changes);
        Ok::<_, ApiError>((changes, terms, raised, theirs, skipped, dry_run, wait))
    };
    let (changes, terms, raised, theirs, skipped, dry_run, wait) = blocking(compare).await??;
    let (own, theirs) = (rrsets(&origin, &changes), rrsets(&origin, &theirs));
    let both = Vec::from_iter(own.intersection(&theirs).take(MAX_NAMED).map(|(name, rtype)| format!("{name} {rtype}")));
    if !both.is_empty() {
        let message = format!(
            "nothing was changed: another user has changed {} since you opened the text; copy your changes, and open it again",
            both.join(", ")
        );
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    let unused = raised.as_ref().and_then(|content| shared.permissions.unused_serial(&caller, content));
    let serial = raised.filter(|_| unused.is_none()).map(|content| content.soa().serial);
    let parts = vec![Part::Records { zone: origin.clone(), changes, serial, terms }];
    let transaction = Transaction { parts, dry_run, source: source_of(&caller) };
    let mut edited =
        shared.transactions.commit(&caller, transaction, parse_wait(wait, None)?).await?.into_zone(&origin);
    let kept = "other records were changed since you opened the text; those changes stay";
    edited.warn(skipped);
    edited.warn(WarningCode::IgnoredInput.about(&origin, unused));
    edited.warn(WarningCode::ConcurrentChange.about(&origin, (!theirs.is_empty()).then(|| kept.to_owned())));
    respond(edited)
}

fn rrsets(origin: &Name, changes: &[Change]) -> BTreeSet<(Name, RecordType)> {
    changes.iter().filter_map(|change| Some((change.owner().unwrap_or(origin).clone(), change.rtype()?))).collect()
}
