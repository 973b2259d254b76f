//! `grapevine filter`: safe search and blocked services.

use grapevine_configuration::policy::Schedule;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, OutputArgs, TextTable, ask, ask_policy, change_set, exit_of_set, print, warn,
    warn_of_missing,
};
use grapevine_control::client::ControlClient;
use grapevine_node::node::WaitFor;

use super::hours::HoursArgs;
use super::policy_zone::{GroupArg, read};
use crate::blocking::FilterRequest;
use crate::blocking::filters::AVAILABLE_FILTERS;
use crate::blocking::report::ListReport;

/// Manages content filters: safe search, and blocked services such as YouTube or TikTok
#[derive(clap::Subcommand, Debug)]
pub(crate) enum FilterCommand {
    /// Enables filters, always or for one more period
    Add(AddArgs),
    /// Disables filters, with all their periods
    Remove(FilterArgs),
    /// Lists the enabled filters
    List(ListArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct FilterArgs {
    /// safe-search, youtube-restricted, or services such as tiktok; see `grapevine filter list --available`
    #[arg(value_name = "FILTER", required = true)]
    names: Vec<String>,
    #[command(flatten)]
    group: GroupArg,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct AddArgs {
    #[command(flatten)]
    filters: FilterArgs,
    #[command(flatten)]
    hours: HoursArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct ListArgs {
    /// List all filters that can be enabled
    #[arg(long)]
    available: bool,
    #[command(flatten)]
    output: OutputArgs,
}

pub(crate) fn run(command: &FilterCommand) -> Result<Exit, CommandFailure> {
    match command {
        FilterCommand::Add(args) => add(&args.filters, args.hours.request()?),
        FilterCommand::Remove(args) => remove(args),
        FilterCommand::List(args) if args.available => list_available(args),
        FilterCommand::List(args) => list(args),
    }
}

fn add(args: &FilterArgs, period: Option<Schedule>) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let (available, lists) = (ask(client.send(AVAILABLE_FILTERS))?, read(&client)?.lists);
    let is_unknown =
        |name: &String| available.problem.is_none() && !available.filters.iter().any(|it| it.name == *name);
    if let Some(unknown) = args.names().into_iter().find(is_unknown) {
        let message = format!("there is no filter {unknown}; `grapevine filter list --available` lists them");
        return Err(CommandFailure::say(Exit::Refused, message));
    }
    let request = |name: String| {
        let present =
            Vec::from_iter(args.lists_of(&name, &lists).filter(|it| it.enabled).map(|it| it.schedule.clone()));
        if period.is_some() && present.contains(&None) {
            warn(format!("{name} applied at all times, and now applies only in its periods"));
        }
        let schedules = period.clone().map_or_default(|new| present.into_iter().flatten().chain([new]).collect());
        FilterRequest { name, group: args.group.group.clone(), enabled: true, schedules }
    };
    args.apply(&client, args.names().into_iter().map(request).collect())
}

fn remove(args: &FilterArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let lists = read(&client)?.lists;
    if let Some(name) = args.names().into_iter().find(|name| args.lists_of(name, &lists).next().is_none()) {
        let message = format!("{name} is not enabled for {}; `grapevine filter list` shows all", args.whom());
        return Err(CommandFailure::say(Exit::Refused, message));
    }
    let request = |name| FilterRequest { name, group: args.group.group.clone(), enabled: false, schedules: Vec::new() };
    args.apply(&client, args.names().into_iter().map(request).collect())
}

impl FilterArgs {
    fn names(&self) -> std::collections::BTreeSet<String> {
        self.names.iter().map(|name| name.to_ascii_lowercase()).collect()
    }

    fn whom(&self) -> String {
        self.group.group.as_ref().map_or("all clients".to_owned(), |group| format!("the group {group}"))
    }

    fn lists_of<'l>(&'l self, name: &'l str, lists: &'l [ListReport]) -> impl Iterator<Item = &'l ListReport> {
        lists.iter().filter(move |list| {
            let has_group = |group: &String| list.groups.contains(&group.to_ascii_lowercase());
            list.filter.as_deref() == Some(name) && self.group.group.as_ref().map_or(list.groups.is_empty(), has_group)
        })
    }

    fn apply(&self, client: &ControlClient, requests: Vec<FilterRequest>) -> Result<Exit, CommandFailure> {
        let line = |it: &FilterRequest| {
            let periods = Vec::from_iter(it.schedules.iter().flat_map(Schedule::read).map(|hours| format!(" {hours}")));
            let state = if it.enabled { "enabled" } else { "disabled" };
            format!("{} is {state} for {}{}\n", it.name, self.whom(), periods.join(" and"))
        };
        let text: String = requests.iter().map(line).collect();
        let changed = ask_policy(client.send(change_set(requests.iter().map(|it| ("filter", it)), WaitFor::All)))?;
        changed.warnings.iter().for_each(warn);
        print(&text)?;
        changed.zones.iter().find_map(|zone| zone.members.as_ref()).into_iter().for_each(warn_of_missing);
        Ok(exit_of_set(&changed))
    }
}

fn list(args: &ListArgs) -> Result<Exit, CommandFailure> {
    let mut lists = read(&args.output.control.client()?)?.lists;
    lists.retain(|list| list.filter.is_some() && list.enabled);
    args.output.json.print(&lists, || render(&lists))?;
    Ok(Exit::Ok)
}

fn render(lists: &[ListReport]) -> String {
    if lists.is_empty() {
        return "no filters; `grapevine filter add safe-search` enables one\n".to_owned();
    }
    let mut table = TextTable::new(&["FILTER", "FOR", "WHEN", "STATE"]);
    for list in lists {
        let whom = if list.groups.is_empty() { "all".to_owned() } else { list.groups.join(", ") };
        let state =
            list.problem.clone().unwrap_or(if list.rules.is_some() { "ready" } else { "downloading" }.to_owned());
        let when = list.schedule.as_ref().map_or("always".to_owned(), ToString::to_string);
        table.row([list.filter.clone().unwrap_or_default(), whom, when, state]);
    }
    table.render()
}

fn list_available(args: &ListArgs) -> Result<Exit, CommandFailure> {
    let available = args.output.control.ask(AVAILABLE_FILTERS)?;
    args.output.json.print(&available, || {
        let mut table = TextTable::new(&["FILTER", "TITLE"]);
        available.filters.iter().for_each(|it| table.row([it.name.clone(), it.title.replace(char::is_control, " ")]));
        table.render()
    })?;
    let Some(problem) = available.problem else { return Ok(Exit::Ok) };
    let message =
        format!("the registry of services cannot be downloaded: {problem}; see the setting resolver.filter-source");
    Err(CommandFailure::say(Exit::No, message))
}
