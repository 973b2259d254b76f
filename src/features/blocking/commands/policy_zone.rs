//! Sends changes of what is blocked for whom, and prints what they have done.

use std::net::IpAddr;
use std::time::Duration;

use crate::admin::ApiCall;
use crate::cli::{CommandFailure, Exit, JsonArgs, ask, print, print_json, warn};
use crate::client::{ClientError, ControlClient};
use crate::features::blocking::report::BlockingReport;
use crate::features::zones::Edited;

use crate::blocking::{check_short_name, group_origin};
use crate::features::blocking::report::BLOCKING;
use crate::zone::Name;

/// How long to wait for the other nodes.
const SPREAD_TIME: Duration = Duration::from_secs(10);
/// The statuses of a change that is wrong, and of one that does not fit what is decided now.
const WRONG: u16 = 400;
const UNFITTING: u16 = 409;

/// The group of clients that a command is about.
#[derive(clap::Args, Debug, Default)]
pub(super) struct GroupArg {
    /// Only for the clients of this group; see `grapevine group list`
    #[arg(long, value_name = "GROUP")]
    pub(super) group: Option<String>,
}

/// The policy zone with the names of a group.
pub(super) fn zone_of_group(group: &str) -> Result<Name, CommandFailure> {
    check_short_name(group).map_err(|problem| CommandFailure::say(Exit::Usage, problem))?;
    Ok(group_origin(&group.to_ascii_lowercase()).expect("a short name is a label"))
}

/// A client of a group, which must exist.
pub(crate) fn client_of_group(client: &ControlClient, group: &str) -> Result<IpAddr, CommandFailure> {
    zone_of_group(group)?;
    let known = read(client)?.groups.into_iter().find(|known| known.name.eq_ignore_ascii_case(group));
    let missing = || format!("there is no group {group}; make it with `grapevine group set {group} ADDRESS...`");
    let known = known.ok_or_else(|| CommandFailure::say(Exit::No, missing()))?;
    let problem = || format!("all clients of the group {group} are in smaller networks of other groups");
    known.example.ok_or_else(|| CommandFailure::say(Exit::No, problem()))
}

/// Asks a node for the lists, the groups and the pauses.
pub(super) fn read(client: &ControlClient) -> Result<BlockingReport, CommandFailure> {
    ask(client.send(BLOCKING))
}

/// Changes what is blocked for whom, and waits for all nodes.
pub(crate) fn change(client: &ControlClient, call: ApiCall<Edited>) -> Result<Edited, CommandFailure> {
    let call = call.query("wait", "all").query("timeout", format!("{}s", SPREAD_TIME.as_secs()));
    answer(client.send(call.longer_by(SPREAD_TIME)))
}

/// Waits for the answer to a request about what is blocked.
pub(super) fn answer<T>(request: impl Future<Output = Result<T, ClientError>>) -> Result<T, CommandFailure> {
    ask(async {
        request.await.map_err(|error| match &error {
            ClientError::Refused { status: WRONG, .. } => CommandFailure::new(Exit::Usage, error),
            ClientError::Refused { status: UNFITTING, .. } => CommandFailure::new(Exit::No, error),
            _ => error.into(),
        })
    })
}

/// Prints what a change has done, and says whether all nodes have it.
pub(crate) fn told(edited: &Edited) -> Result<Exit, CommandFailure> {
    edited.warnings.iter().for_each(warn);
    print(&edited.message)?;
    Ok(exit_of(edited))
}

/// The same, or the change as JSON if the user asked for it.
pub(super) fn show_change(edited: &Edited, json: &JsonArgs) -> Result<Exit, CommandFailure> {
    if json.json { print_json(edited).map(|()| exit_of(edited)) } else { told(edited) }
}

fn exit_of(edited: &Edited) -> Exit {
    if edited.is_complete() { Exit::Ok } else { Exit::Pending }
}
