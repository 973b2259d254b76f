//! The groups that commands for blocking refer to.

use std::net::IpAddr;

use crate::cli::{CommandFailure, Exit, ask};
use crate::client::ControlClient;
use crate::features::blocking::report::{BLOCKING, BlockingReport};

use crate::blocking::{check_short_name, group_origin};
use crate::zone::Name;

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
