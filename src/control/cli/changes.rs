//! Sends changes to the node: their author, their options, and the requests that several features share.

use std::time::Duration;

use anyhow::{anyhow, ensure};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use grapevine_node::node::WaitFor;
use serde::Serialize;
use serde_json::{Value, json};

use super::control::ask;
use super::exit::{CommandFailure, Exit};
use crate::api::ApiCall;
use crate::api::api_request::post_body;
use crate::client::{ClientError, ControlClient};
use crate::transaction::{CHANGES_PATH, ChangedSet, Edited, MAX_WAIT};

/// How long to wait for the other nodes.
pub(super) const SPREAD_TIME: Duration = Duration::from_secs(10);
/// The status of a change that is wrong.
const WRONG: u16 = 400;

/// The user who runs this, for the zone's history.
pub fn os_user() -> Option<String> {
    ["SUDO_USER", "USER", "LOGNAME"].iter().find_map(|name| std::env::var(name).ok()).filter(|name| !name.is_empty())
}

/// The call for a change set. Each change comes with its kind, such as `local`.
pub fn change_set(
    changes: impl IntoIterator<Item = (&'static str, impl Serialize)>,
    wait: WaitFor,
) -> ApiCall<ChangedSet> {
    let changes = Vec::from_iter(changes.into_iter().map(|(kind, change)| json!({ kind: change })));
    post_body::<Value, _>(CHANGES_PATH, "").with(&json!({ "changes": changes, "wait": wait, "who": os_user() }))
}

/// Sends a change of blocking, and waits for all nodes.
pub fn change_policy(client: &ControlClient, call: ApiCall<Edited>) -> Result<Edited, CommandFailure> {
    let call = call.query("wait", "all").query("timeout", format!("{}s", SPREAD_TIME.as_secs()));
    ask_policy(client.send(call.longer_by(SPREAD_TIME)))
}

/// Waits for the answer to a request about blocking. The node checks its arguments, so it can report usage errors.
pub fn ask_policy<T>(request: impl Future<Output = Result<T, ClientError>>) -> Result<T, CommandFailure> {
    ask(async {
        request.await.map_err(|error| match &error {
            ClientError::Refused { status: WRONG, .. } => CommandFailure::new(Exit::Usage, error),
            _ => error.into(),
        })
    })
}

/// The options of an edit of records.
#[derive(clap::Args, Debug)]
pub struct WaitArgs {
    /// Return when the change is on disk on this node, on a majority of the live members, or on all
    #[arg(long, value_name = "WHERE", default_value = "local", value_parser = level())]
    pub wait: WaitFor,
    /// How long to wait for other members per zone, such as 30s or 2m
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_timeout)]
    pub timeout: Duration,
    /// A note for the zone's history
    #[arg(long, value_name = "TEXT")]
    pub note: Option<String>,
}

impl WaitArgs {
    /// The timeout as a field of a request.
    pub fn timeout_text(&self) -> Option<String> {
        Some(format!("{}ms", self.timeout.as_millis()))
    }
}

/// Parses the value of `--wait`.
fn level() -> impl TypedValueParser<Value = WaitFor> {
    PossibleValuesParser::new(["local", "quorum", "all"]).map(|level| match level.as_str() {
        "quorum" => WaitFor::Quorum,
        "all" => WaitFor::All,
        _ => WaitFor::Local,
    })
}

/// Parses the value of `--timeout`.
pub fn parse_timeout(text: &str) -> anyhow::Result<Duration> {
    let timeout = humantime::parse_duration(text).map_err(|error| anyhow!("{error}; write it as 30s or 2m"))?;
    ensure!(timeout <= MAX_WAIT, "at most {}", humantime::format_duration(MAX_WAIT));
    Ok(timeout)
}
