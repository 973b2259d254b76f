//! The effects of settings on DNSSEC validation.

use std::time::Duration;

use axum::http::StatusCode;
use grapevine_configuration::settings::ClusterSetting;
use grapevine_configuration::system_tables::LEVEL;
use grapevine_control::api::ApiError;
use tokio::time::timeout;

use super::state::SettingsFeature;
use crate::resolver::{dns64_remarks, stripping_warnings, unvalidated_remarks};

const VALIDATE: &str = "resolver.validate";
/// The settings that decide which upstreams are validated.
const KEYS: [&str; 4] = ["resolver.upstreams", "resolver.fallback", "resolver.routes", VALIDATE];
/// How long a change waits for the upstreams to show whether they supply signatures.
const PROBE_TIME: Duration = Duration::from_secs(1);

/// Refuses a value in TOML that members of the previous release cannot read.
pub(super) fn check_level(key: &str, value: Option<&str>, level: u8) -> Result<(), ApiError> {
    if key == VALIDATE && value == Some("\"auto\"") && level < LEVEL {
        let message = format!("{VALIDATE} takes only true or false until all members are upgraded");
        return Err(ApiError::new(StatusCode::CONFLICT, message));
    }
    Ok(())
}

impl SettingsFeature {
    /// The warnings about upstreams without signatures, if changes that are in use concern the upstreams.
    pub(crate) async fn unvalidated_after(&self, changes: &[ClusterSetting]) -> Vec<String> {
        let is_concerned = changes.iter().any(|change| KEYS.contains(&change.key.as_str()));
        let Some(resolver) = self.resolver.get().filter(|_| is_concerned) else { return Vec::new() };
        // A timeout says nothing about signatures.
        let _ = timeout(PROBE_TIME, resolver.probe_signatures()).await;
        [stripping_warnings(&resolver), unvalidated_remarks(&resolver), dns64_remarks(&resolver)].concat()
    }
}
