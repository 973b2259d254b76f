//! `grapevine blocklist`: public lists of names to block, which the cluster keeps up to date.

use std::path::Path;

use grapevine_configuration::blocking::{checked_source, file_of};
use grapevine_configuration::encryption::without_secrets;
use grapevine_configuration::migration::IgnoredRecord;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, OutputArgs, ShowArgs, TextTable, ago, ask, change_policy, print, print_json,
    print_policy_change,
};
use grapevine_control::client::ControlClient;
use grapevine_control::cluster::STATUS;
use grapevine_io::host::wall_ms;

use super::hours::HoursArgs;
use super::policy_zone::{read, send_change};
use crate::blocking::change::{ListRequest, REFRESH_LISTS, REMOVE_LIST, SET_LIST, SWITCH_LIST, SwitchList};
use crate::blocking::list_states::LIST_URL;
use crate::blocking::lists::trial::try_list;
use crate::blocking::report::{BlockingReport, ListReport, PauseReport};

/// Manages blocklist subscriptions; one node refreshes each list daily for the cluster
#[derive(clap::Subcommand, Debug)]
pub(crate) enum BlocklistCommand {
    /// Subscribes to a list: a hosts file, a domain list, Adblock rules, or a response policy zone (RPZ)
    Add(AddArgs),
    /// Refreshes lists now, and accepts those that were refused for having become much shorter
    Refresh {
        /// The lists to refresh; all by default
        #[arg(value_name = "NAME")]
        names: Vec<String>,
        #[command(flatten)]
        control: ControlArgs,
    },
    /// Disables a list, which keeps its rules, groups and schedule
    Disable(NameArgs),
    /// Enables a list again
    Enable(NameArgs),
    /// Unsubscribes from a list
    Remove(NameArgs),
    /// Lists the blocklists with their number of entries
    List(OutputArgs),
    /// Shows a blocklist with its source and state
    Show(ShowArgs),
    /// Parses a list and shows the skipped lines, without changing anything
    Check(CheckArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct AddArgs {
    /// A short name for the list
    name: String,
    /// A URL, or a file on this node, which is reloaded when it changes
    #[arg(value_name = "URL|FILE")]
    source: String,
    /// Apply the list only to these client groups; see `grapevine group list`
    #[arg(long, value_name = "GROUP", value_delimiter = ',')]
    group: Vec<String>,
    /// Use it as an allowlist, which overrides other lists
    #[arg(long)]
    allow: bool,
    #[command(flatten)]
    hours: HoursArgs,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct NameArgs {
    /// The name of the list
    name: String,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct CheckArgs {
    /// The name of a list, a URL or a file
    #[arg(value_name = "NAME|URL|FILE")]
    list: String,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(command: &BlocklistCommand) -> Result<Exit, CommandFailure> {
    match command {
        BlocklistCommand::Add(args) => add(args),
        BlocklistCommand::Refresh { names, control } => send_change(control, REFRESH_LISTS.with(names)),
        BlocklistCommand::Disable(args) => switch(args, false),
        BlocklistCommand::Enable(args) => switch(args, true),
        BlocklistCommand::Remove(args) => send_change(&args.control, REMOVE_LIST.with(&args.name)),
        BlocklistCommand::List(args) => list(args),
        BlocklistCommand::Show(args) => {
            let list = args.select(read(&args.control.client()?)?.lists, |list| Some(&list.name));
            args.print("blocklist", list, |list| render(&[list], wall_ms()))
        }
        BlocklistCommand::Check(args) => check(args),
    }
}

/// The URL of a list, or the place of its file on this node.
fn source_of(text: &str, client: &ControlClient) -> Result<String, CommandFailure> {
    let usage = |message: String| CommandFailure::say(Exit::Usage, message);
    if text.contains("://") {
        return checked_source(text).map_err(|error| usage(error.to_string()));
    }
    let path = Path::new(text);
    let path = path.canonicalize().map_err(|error| {
        usage(format!("{}: {error}; give a file, or a URL that begins with https://", path.display()))
    })?;
    if !path.is_file() {
        return Err(usage(format!("{} is not a file; a list is read again whenever it changes", path.display())));
    }
    Ok(format!("file://{}{}", ask(client.send(STATUS))?.node_status.name, path.display()))
}

fn add(args: &AddArgs) -> Result<Exit, CommandFailure> {
    let (client, hours) = (args.control.client()?, args.hours.request()?);
    let (name, groups) = (args.name.clone(), args.group.clone());
    let request = ListRequest { name, source: source_of(&args.source, &client)?, allow: args.allow, groups, hours };
    print_policy_change(&change_policy(&client, SET_LIST.with(&request))?)
}

fn switch(args: &NameArgs, enabled: bool) -> Result<Exit, CommandFailure> {
    send_change(&args.control, SWITCH_LIST.with(&SwitchList { name: args.name.clone(), enabled }))
}

fn check(args: &CheckArgs) -> Result<Exit, CommandFailure> {
    let is_source = args.list.contains("://") || Path::new(&args.list).exists();
    let source = if is_source { args.list.clone() } else { subscribed_source(args)? };
    let text = try_list(&source).map_err(|problem| {
        CommandFailure::say(Exit::No, format!("{} cannot be read as a list: {problem}", without_secrets(&source)))
    })?;
    print(&text)?;
    Ok(Exit::Ok)
}

/// Where a list comes from that the cluster has.
fn subscribed_source(args: &CheckArgs) -> Result<String, CommandFailure> {
    let client = args.control.client()?;
    let name = args.list.to_ascii_lowercase();
    if !read(&client)?.lists.iter().any(|list| list.name == name) {
        let message = format!("there is no list {name}; `grapevine blocklist list` shows all");
        return Err(CommandFailure::say(Exit::No, message));
    }
    // The node says why it cannot read a URL.
    let source = ask(client.send(LIST_URL.of(&name)))?;
    match file_of(&source) {
        Some((node, path)) if ask(client.send(STATUS))?.node_status.name == node => Ok(path.to_owned()),
        Some((node, path)) => {
            Err(CommandFailure::say(Exit::No, format!("the list is the file {path} on {node}; run it there")))
        }
        None => Ok(source),
    }
}

fn list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let BlockingReport { lists, active_pauses, ignored, .. } = read(&args.control.client()?)?;
    if args.json.json {
        print_json(&lists)?;
        return Ok(Exit::Ok);
    }
    if lists.is_empty() {
        print("no lists; add one with `grapevine blocklist add NAME URL`\n")?;
    } else {
        print(&render(&lists, wall_ms()))?;
        if !active_pauses.is_empty() {
            print(&PauseReport::message(&active_pauses))?;
        }
    }
    let told = |record: &IgnoredRecord| format!("{}: {}\n", record.record, record.why);
    if !ignored.is_empty() {
        print("\nThese parts of the blocking configuration have no effect:\n")?;
        print(&ignored.iter().map(told).collect::<String>())?;
    }
    Ok(Exit::Ok)
}

fn render(lists: &[ListReport], now_ms: u64) -> String {
    let mut table = TextTable::new(&["LIST", "RULES", "SOURCE", "READ", "FOR"]).right(&["RULES"]);
    for list in lists {
        let rules = list.rules.map_or("not yet".to_owned(), |rules| rules.to_string());
        let age = list.read_ms.map_or("-".to_owned(), |time| ago(time, now_ms));
        let whom = if list.groups.is_empty() { "all".to_owned() } else { list.groups.join(", ") };
        let whom = list.schedule.as_ref().map_or_else(|| whom.clone(), |hours| format!("{whom}, {hours}"));
        let whom = if list.enabled { whom } else { format!("{whom} (disabled)") };
        table.row([list.name.clone(), rules, list.source.clone(), age, whom]);
    }
    let mut text = table.render();
    for list in lists {
        if let Some(read) = &list.read {
            text.push_str(&format!("{}: {read}\n", list.name));
        }
        if let Some(problem) = &list.problem {
            text.push_str(&format!("{}: not refreshed: {problem}\n", list.name));
        }
    }
    if lists.iter().filter_map(|list| list.read.as_deref()).any(|read| read.contains(" left out")) {
        text.push_str("`grapevine blocklist check LIST` shows all that was left out\n");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_its_age_and_its_last_error() {
        let list = |name: &str, rules, groups: &[&str], read_ms, problem: Option<&str>| ListReport {
            name: name.to_owned(),
            source: format!("https://{name}.example/"),
            allow: false,
            rules,
            read: rules.map(|_| "names".to_owned()),
            groups: groups.iter().map(|group| (*group).to_owned()).collect(),
            schedule: None,
            enabled: true,
            filter: None,
            read_ms,
            problem: problem.map(str::to_owned),
        };
        let lists =
            [list("ads", Some(7), &[], Some(0), None), list("adult", None, &["kids"], None, Some("status 404"))];
        let expected = "\
LIST     RULES  SOURCE                  READ    FOR
ads          7  https://ads.example/    2m ago  all
adult  not yet  https://adult.example/  -       kids
ads: names
adult: not refreshed: status 404
";
        assert_eq!(render(&lists, 120_000), expected);
    }
}
