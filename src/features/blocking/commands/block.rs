//! `grapevine block`, `allow` and `unblock`: say what clients get about names of other zones.

use std::collections::BTreeSet;

use grapevine_configuration::blocking::Subject;
use grapevine_configuration::policy::{GroupMember, POLICY_ZONE, Schedule};
use grapevine_control::api::ApiRequest;
use grapevine_control::cli::{
    CommandFailure, Exit, OutputArgs, TextTable, ask_policy, change_policy, print, print_json, show_policy_change, warn,
};
use grapevine_control::client::ControlClient;
use grapevine_control::transaction::Edited;
use grapevine_dns::zone::Name;

use super::hours::HoursArgs;
use super::policy_zone::{GroupArg, read, zone_of_group};
use crate::blocking::change::{ALLOW, BLOCK, NamesRequest, UNBLOCK};
use crate::blocking::report::{DeviceRuleReport, NameReport, POLICY_NAMES};
use crate::blocking::warnings::precedence_of;

#[derive(clap::Args, Debug)]
pub(crate) struct BlockArgs {
    /// The domains, including their subdomains. ads-*.example.net is a wildcard, /EXPRESSION/ a regular expression,
    /// and * stands for all names that no other rule allows.
    /// Without any, lists the blocked and allowed names
    #[arg(value_name = "NAME", value_parser = Subject::read)]
    names: Vec<Subject>,
    #[command(flatten)]
    hours: HoursArgs,
    #[command(flatten)]
    place: PolicyPlace,
}

#[derive(clap::Args, Debug)]
pub(crate) struct UnblockArgs {
    /// The names, as they were blocked or allowed
    #[arg(required = true, value_name = "NAME", value_parser = Subject::read)]
    names: Vec<Subject>,
    #[command(flatten)]
    place: PolicyPlace,
}

/// The policy zone that a command edits.
#[derive(clap::Args, Debug)]
struct PolicyPlace {
    #[command(flatten)]
    group: GroupArg,
    /// Only for this device, address or network, before the rules of its group
    #[arg(long, value_name = "DEVICE", conflicts_with_all = ["group", "zone"])]
    device: Option<String>,
    /// The response policy zone (RPZ)
    #[arg(long, value_name = "ORIGIN", default_value = POLICY_ZONE, conflicts_with = "group")]
    zone: Name,
    /// A note for the zone's history
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    #[command(flatten)]
    output: OutputArgs,
}

impl PolicyPlace {
    fn origin(&self) -> Result<Name, CommandFailure> {
        self.group.group.as_deref().map_or_else(|| Ok(self.zone.clone()), zone_of_group)
    }
}

pub(crate) fn block(args: &BlockArgs) -> Result<Exit, CommandFailure> {
    set(args, BLOCK)
}

pub(crate) fn allow(args: &BlockArgs) -> Result<Exit, CommandFailure> {
    set(args, ALLOW)
}

fn set(args: &BlockArgs, verb: ApiRequest<NamesRequest, Edited>) -> Result<Exit, CommandFailure> {
    let hours = args.hours.request()?;
    if args.names.is_empty() { list(&args.place) } else { send(&args.names, hours, &args.place, verb) }
}

/// Removes the names, so that the lists decide about them again.
pub(crate) fn unblock(args: &UnblockArgs) -> Result<Exit, CommandFailure> {
    send(&args.names, None, &args.place, UNBLOCK)
}

/// Changes all names in one edit.
fn send(
    names: &[Subject],
    hours: Option<Schedule>,
    place: &PolicyPlace,
    verb: ApiRequest<NamesRequest, Edited>,
) -> Result<Exit, CommandFailure> {
    let (client, origin) = (place.output.control.client()?, place.origin()?);
    let request =
        NamesRequest { names: names.iter().map(Subject::to_text).collect(), hours, device: place.device.clone() };
    let edited = change_policy(&client, verb.with(&request).of(&origin).maybe("note", place.note.as_deref()))?;
    show_policy_change(&edited, &place.output.json)
}

fn list(place: &PolicyPlace) -> Result<Exit, CommandFailure> {
    let client: ControlClient = place.output.control.client()?;
    if let Some(device) = &place.device {
        let mut rules = read(&client)?.device_rules;
        rules.retain(|rule| GroupMember::read(&rule.device) == GroupMember::read(device));
        match &rules[..] {
            _ if place.output.json.json => print_json(&rules)?,
            [] => print(&format!("no rule names {device}; `grapevine block` lists the rules of all devices\n"))?,
            rules => print_device_rules(rules)?,
        }
        return Ok(Exit::Ok);
    }
    let names = ask_policy(client.send(POLICY_NAMES.of(&place.origin()?)))?;
    if place.output.json.json {
        print_json(&names)?;
        return Ok(Exit::Ok);
    }
    let group = place.group.group.as_ref();
    if names.is_empty() {
        let whom = group.map_or(String::new(), |group| format!(" for the group {group}"));
        print(&format!("no name is blocked or allowed{whom}; `grapevine blocklist list` shows the lists\n"))?;
    } else {
        warn_of_local_names(names.iter().flat_map(|it| &it.local_name));
        let mut table = TextTable::new(&["NAME", "CLIENTS GET"]);
        for NameReport { rule: listed, .. } in names {
            let when = listed.schedule.map_or_default(|schedule| format!(", {schedule}"));
            table.row([listed.name, format!("{}{when}", listed.action)]);
        }
        print(&table.render())?;
    }
    let report = if group.is_none() { read(&client)? } else { return Ok(Exit::Ok) };
    if !report.device_rules.is_empty() {
        print("\n")?;
        print_device_rules(&report.device_rules)?;
    }
    if !report.groups.is_empty() {
        print("\n`grapevine group list` shows groups with names of their own.\n")?;
    }
    Ok(Exit::Ok)
}

/// Warns about the local names that take precedence over listed rules.
fn warn_of_local_names<'n>(names: impl Iterator<Item = &'n Name>) {
    BTreeSet::from_iter(names).into_iter().map(precedence_of).for_each(warn);
}

fn print_device_rules(rules: &[DeviceRuleReport]) -> Result<(), CommandFailure> {
    warn_of_local_names(rules.iter().flat_map(|it| &it.local_name));
    let mut table = TextTable::new(&["DEVICE", "NAME", "RULE"]);
    for DeviceRuleReport { device, name, allow, schedule, .. } in rules {
        let when = schedule.as_ref().map_or_default(|schedule| format!(" {schedule}"));
        table.row([device.clone(), name.clone(), format!("{}{when}", if *allow { "allowed" } else { "blocked" })]);
    }
    print(&table.render())
}
