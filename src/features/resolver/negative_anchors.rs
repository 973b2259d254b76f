//! Negative trust anchors (RFC 7646): domains whose validation is suspended for a while.

use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::system_tables::LEVEL;
use grapevine_configuration::tables::{Kind, RowChange};
use grapevine_configuration::validation_policy::NegativeAnchor;
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, Caller, read};
use grapevine_control::transaction::{ALL_MEMBERS, Confirmation};
use grapevine_dns::zone::Name;
use grapevine_io::host::wall_ms;
use serde::{Deserialize, Serialize};

use super::state::{Ctx, ResolverFeature};

const DEFAULT_LIFETIME: Duration = Duration::from_hours(24);
/// RFC 7646 §4 recommends this limit.
const MAX_LIFETIME: Duration = Duration::from_hours(7 * 24);
/// The most anchors. Each query that is not cached is compared with all.
const MAX_ANCHORS: usize = 1000;

/// A new negative trust anchor, or a new lifetime for an existing one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AddNegativeAnchor {
    /// The domain. The anchor also covers its subdomains.
    pub(super) domain: Name,
    /// The time until it expires, such as `2h`. Default: a day. At most a week.
    #[serde(default)]
    pub(super) lifetime: Option<String>,
}

pub(crate) const LIST_ANCHORS: ApiRequest<(), Vec<NegativeAnchor>> =
    get("/v1/resolver/negative-anchors", "The negative trust anchors that have not expired");

pub(super) async fn list(State(shared): Ctx) -> Json<Vec<NegativeAnchor>> {
    Json(NegativeAnchor::active(shared.cluster.configuration().tables(), wall_ms()).cloned().collect())
}

pub(crate) const ADD_ANCHOR: ApiRequest<AddNegativeAnchor, NegativeAnchor> =
    post_body("/v1/resolver/negative-anchors", "Suspend the DNSSEC validation of a domain on all nodes");

pub(super) async fn add(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<NegativeAnchor>), ApiError> {
    let AddNegativeAnchor { domain, lifetime } = read(&body)?;
    let lifetime = lifetime.as_deref().map_or(Ok(DEFAULT_LIFETIME), parse_lifetime)?;
    if domain.is_root() || domain.has_view() || domain.to_string().contains(['*', ':']) {
        let message =
            format!("{domain} cannot have a negative trust anchor; name the broken domain, not a wildcard or a URL");
        return Err(ApiError::new(StatusCode::BAD_REQUEST, message));
    }
    if shared.cluster.node_status().await.level < LEVEL {
        let message = "negative trust anchors are available when all members are upgraded; until then, `grapevine settings \
                       set resolver.validate false` ends the validation of all forwarders";
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    let (configuration, now_ms) = (shared.cluster.configuration(), wall_ms());
    let others = configuration.tables().all::<NegativeAnchor>().map(|row| row.value).filter(|it| it.domain != domain);
    let (active, expired): (Vec<_>, Vec<_>) = others.partition(|anchor| now_ms < anchor.expires_ms);
    if active.len() >= MAX_ANCHORS {
        let message = format!("there are {MAX_ANCHORS} negative trust anchors already; remove one");
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    let mut rows = Vec::from_iter(expired.iter().map(|anchor| RowChange::discard::<NegativeAnchor>(&anchor.key())));
    let anchor = NegativeAnchor { domain, expires_ms: now_ms + lifetime.as_millis() as u64 };
    rows.insert(0, RowChange::put(&anchor));
    Ok((shared.change_anchors(&caller, rows).await?, Json(anchor)))
}

pub(crate) const REMOVE_ANCHOR: ApiRequest<Name, ()> =
    post_body("/v1/resolver/negative-anchors/remove", "Remove a negative trust anchor");

pub(super) async fn remove(
    State(shared): Ctx,
    caller: Caller,
    body: Bytes,
) -> Result<(Confirmation, Json<()>), ApiError> {
    let removal = RowChange::remove::<NegativeAnchor>(&read::<Name>(&body)?.to_string());
    Ok((shared.change_anchors(&caller, vec![removal]).await?, Json(())))
}

fn parse_lifetime(text: &str) -> Result<Duration, ApiError> {
    let lifetime = humantime::parse_duration(text).ok();
    lifetime.filter(|it| (Duration::from_secs(1)..=MAX_LIFETIME).contains(it)).ok_or_else(|| {
        ApiError::new(StatusCode::BAD_REQUEST, format!("{text:?} is not a lifetime from 1s to 7d, such as 2h"))
    })
}

impl ResolverFeature {
    async fn change_anchors(&self, caller: &Caller, rows: Vec<RowChange>) -> Result<Confirmation, ApiError> {
        let confirmation = self.transactions.commit_config(caller, EntryChange::Rows(rows), Some(ALL_MEMBERS)).await?;
        self.apply_rules();
        Ok(confirmation)
    }
}
