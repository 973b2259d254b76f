//! The requests and the groups that the commands for blocking share.

use std::net::IpAddr;

use grapevine_configuration::blocking::BlockingRefusal;
use grapevine_configuration::policy::{check_short_name, group_origin};
use grapevine_control::api::{ApiCall, Remedy};
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, ask, change_policy, print_policy_change};
use grapevine_control::client::ControlClient;
use grapevine_control::transaction::Edited;
use grapevine_dns::zone::Name;

use crate::blocking::report::{BLOCKING, BlockingReport, GroupReport};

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

/// The report about a group, which must exist.
pub(super) fn known_group<'r>(report: &'r BlockingReport, group: &str) -> Result<&'r GroupReport, CommandFailure> {
    let known = report.groups.iter().find(|known| known.name.eq_ignore_ascii_case(group));
    known.ok_or_else(|| CommandFailure::say(Exit::Refused, BlockingRefusal::NoGroup(group.to_owned()).with_remedy()))
}

/// A client of a group, which must exist.
pub(crate) fn client_of_group(client: &ControlClient, group: &str) -> Result<IpAddr, CommandFailure> {
    zone_of_group(group)?;
    let example = known_group(&read(client)?, group)?.example;
    let problem = || format!("all clients of the group {group} are in smaller networks of other groups");
    example.ok_or_else(|| CommandFailure::say(Exit::No, problem()))
}

/// Asks a node for the lists, the groups and the pauses.
pub(super) fn read(client: &ControlClient) -> Result<BlockingReport, CommandFailure> {
    ask(client.send(BLOCKING))
}

/// Sends a change of blocking, and prints its outcome.
pub(super) fn send_change(control: &ControlArgs, call: ApiCall<Edited>) -> Result<Exit, CommandFailure> {
    print_policy_change(&change_policy(&control.client()?, call)?)
}
