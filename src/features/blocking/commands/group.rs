//! `grapevine group`: groups of clients, each with blocklists and names of its own.

use anyhow::anyhow;
use grapevine_configuration::policy::GroupMember;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, OutputArgs, ShowArgs, TextTable, ask_policy, change_policy, change_set, print,
    print_policy_change, print_set,
};
use grapevine_node::node::WaitFor;
use ipnet::IpNet;

use super::policy_zone::{read, send_change};
use crate::blocking::change::{GroupRequest, REMOVE_GROUP, SET_GROUP};
use crate::blocking::report::{GroupReport, ListReport};

/// Manages client groups, each with its own blocklists and blocked names
#[derive(clap::Subcommand, Debug)]
pub(crate) enum GroupCommand {
    /// Creates a group, or replaces its clients
    Set {
        /// A short name for the group
        name: String,
        /// Device names, MAC addresses, IP addresses, or networks such as 198.51.100.0/24. A device match takes precedence,
        /// then the longest prefix. `new` matches all devices without a name or a group
        #[arg(required = true, value_name = "CLIENT", value_parser = read_client)]
        clients: Vec<String>,
        /// Exempt these clients from all blocking except the group's own rules
        #[arg(long)]
        exempt: bool,
        #[command(flatten)]
        control: ControlArgs,
    },
    /// Creates a group, or adds clients to it; they leave their former groups
    Add {
        /// The name of the group
        name: String,
        /// Devices, addresses and networks
        #[arg(value_name = "CLIENT", value_parser = read_client)]
        clients: Vec<String>,
        #[command(flatten)]
        control: ControlArgs,
    },
    /// Removes clients from a group, or the whole group with its block and allow rules
    Remove(GroupRemoveArgs),
    /// Lists the groups
    List(OutputArgs),
    /// Shows a group with its blocklists and clients
    Show(ShowArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct GroupRemoveArgs {
    /// The name of the group
    name: String,
    /// Remove only these clients, written as in `grapevine group list`
    #[arg(value_name = "CLIENT", value_parser = read_client)]
    clients: Vec<String>,
    /// Also remove the blocklists that apply to this group only
    #[arg(long, conflicts_with = "clients")]
    with_lists: bool,
    #[command(flatten)]
    control: ControlArgs,
}

fn read_client(text: &str) -> anyhow::Result<String> {
    let advice = if text.contains([',', ';']) { "; separate several with spaces" } else { "" };
    let problem = || {
        anyhow!("a client is a device, an address or a network, such as tablet, 192.0.2.17 or 198.51.100.0/24{advice}")
    };
    GroupMember::read(text).map(|_| text.to_owned()).ok_or_else(problem)
}

pub(crate) fn run(command: &GroupCommand) -> Result<Exit, CommandFailure> {
    let unchanged = |name: &str| GroupRequest { name: name.to_owned(), ..GroupRequest::default() };
    match command {
        GroupCommand::Set { name, clients, exempt, control } => {
            let request = GroupRequest { clients: Some(clients.clone()), exempt: Some(*exempt), ..unchanged(name) };
            send_change(control, SET_GROUP.with(&request))
        }
        GroupCommand::Add { name, clients, control } => {
            send_change(control, SET_GROUP.with(&GroupRequest { add: clients.clone(), ..unchanged(name) }))
        }
        GroupCommand::Remove(args) if args.clients.is_empty() => remove(args),
        GroupCommand::Remove(GroupRemoveArgs { name, clients, control, .. }) => {
            send_change(control, SET_GROUP.with(&GroupRequest { remove: clients.clone(), ..unchanged(name) }))
        }
        GroupCommand::List(args) => list(args),
        GroupCommand::Show(args) => {
            let group = args.select(read(&args.control.client()?)?.groups, |group| Some(&group.name));
            args.print("group", group, |group| render(&[group]))
        }
    }
}

fn remove(args: &GroupRemoveArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    if args.with_lists {
        let is_own = |list: &&ListReport| matches!(&list.groups[..], [only] if only.eq_ignore_ascii_case(&args.name));
        let lists = read(&client)?.lists;
        let changes = lists.iter().filter(is_own).map(|list| ("remove_list", &list.name));
        return print_set(&ask_policy(
            client.send(change_set(changes.chain([("remove_group", &args.name)]), WaitFor::All)),
        )?);
    }
    let exit = print_policy_change(&change_policy(&client, REMOVE_GROUP.with(&args.name))?)?;
    print("no client was given, so the whole group was removed; `grapevine undo` restores it\n")?;
    Ok(exit)
}

fn list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let groups = read(&args.control.client()?)?.groups;
    args.json.print(&groups, || match &groups[..] {
        [] => "no groups; create one with `grapevine group add NAME DEVICE`\n".to_owned(),
        groups => render(groups),
    })?;
    Ok(Exit::Ok)
}

fn render(groups: &[GroupReport]) -> String {
    let mut table = TextTable::new(&["GROUP", "NAMES", "LISTS", "CLIENTS"]).right(&["NAMES"]);
    for group in groups {
        let mut lists = group.lists.clone();
        lists.insert(0, if group.exempt { "exempt" } else { "all common ones" }.to_owned());
        let clients: Vec<String> =
            group.devices.iter().cloned().chain(group.clients.iter().map(IpNet::to_string)).collect();
        table.row([group.name.clone(), group.names.to_string(), lists.join(", "), clients.join(" ")]);
    }
    table.render()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_group_is_listed_with_what_is_blocked_for_it() {
        let group = |name: &str, exempt, lists: &[&str], client: &str| GroupReport {
            name: name.to_owned(),
            clients: vec![client.parse().expect("a network")],
            devices: if exempt { Vec::new() } else { vec!["tablet".to_owned()] },
            exempt,
            lists: lists.iter().map(|list| (*list).to_owned()).collect(),
            names: 2,
            example: None,
        };
        let shown =
            render(&[group("kids", false, &["adult"], "192.0.2.17/32"), group("office", true, &[], "198.51.100.0/24")]);
        let expected = "\
GROUP   NAMES  LISTS                   CLIENTS
kids        2  all common ones, adult  tablet 192.0.2.17/32
office      2  exempt                  198.51.100.0/24
";
        assert_eq!(shown, expected);
        assert!(read_client("tablet").is_ok() && read_client("a.b").is_err());
    }
}
