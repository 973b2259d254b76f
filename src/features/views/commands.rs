//! `grapevine view`.

use std::collections::BTreeSet;

use grapevine_control::cli::{
    CommandFailure, Exit, OutputArgs, TextTable, ask, change_set, print, print_json, print_set, warn,
};
use grapevine_control::client::{ClientError, ControlClient};
use grapevine_control::cluster::ZONES;
use grapevine_dns::text::plural;
use grapevine_dns::zone::ViewName;
use grapevine_node::node::WaitFor;

use super::handlers::{LIST_VIEWS, ViewReport, ViewRequest, ViewVerb};

/// The most networks of a view in the list.
const LISTED_NETWORKS: usize = 4;

/// Manages views (split horizon): client networks with records of their own
///
/// The option --view of `record`, `zone`, `apply`, `check`, `local` and `access` selects a view's records.
#[derive(clap::Subcommand, Debug)]
pub(crate) enum ViewCommand {
    /// Lists the views
    List(OutputArgs),
    /// Shows the networks and the zones of a view
    Show {
        /// The view
        name: ViewName,
        #[command(flatten)]
        output: OutputArgs,
    },
    /// Creates a view, or adds networks to it
    Add(ViewArgs),
    /// Replaces the networks of a view
    #[command(mut_arg("networks", |networks| networks.required(true)))]
    Set(ViewArgs),
    /// Removes networks from a view; without any, removes the view with its records and local names
    Remove(ViewArgs),
}

#[derive(clap::Args, Debug)]
pub(crate) struct ViewArgs {
    /// The view, such as inside
    name: ViewName,
    /// Networks such as 10.0.0.0/8, or single addresses
    #[arg(value_name = "NETWORK", value_delimiter = ',')]
    networks: Vec<String>,
    #[command(flatten)]
    output: OutputArgs,
}

pub(crate) fn run(command: &ViewCommand) -> Result<Exit, CommandFailure> {
    match command {
        ViewCommand::List(output) => list(output).map(|()| Exit::Ok),
        ViewCommand::Show { name, output } => show(name, output).map(|()| Exit::Ok),
        ViewCommand::Add(view) => view.send(ViewVerb::Add),
        ViewCommand::Set(view) => view.send(ViewVerb::Set),
        ViewCommand::Remove(view) if !view.networks.is_empty() => view.send(ViewVerb::Remove),
        ViewCommand::Remove(view) => {
            let confirm = &view.output.control.confirm;
            if confirm.asks() {
                confirm.ask(
                    &format!("Remove the view {} with its records and local names?", view.name),
                    "nothing was removed",
                )?;
            }
            view.send(ViewVerb::Delete)
        }
    }
}

/// The names of the cluster's views. A client that may not list them gets those whose overlays it sees, and `apparent`.
pub(crate) fn known_views(
    client: &ControlClient,
    apparent: impl Fn() -> BTreeSet<ViewName>,
) -> Result<BTreeSet<ViewName>, CommandFailure> {
    ask(async {
        match client.send(LIST_VIEWS).await {
            Ok(report) => Ok(report.views.into_iter().map(|view| view.name).collect()),
            Err(ClientError::Refused { status: 401 | 403, .. }) => {
                Ok(client.send(ZONES).await?.iter().filter_map(|zone| zone.origin.view()).chain(apparent()).collect())
            }
            Err(error) => Err(error),
        }
    })
}

impl ViewArgs {
    fn send(&self, verb: ViewVerb) -> Result<Exit, CommandFailure> {
        let request = ViewRequest { verb, name: self.name.clone(), networks: self.networks.clone() };
        let changed = self.output.control.ask(change_set([("view", request)], WaitFor::Local))?;
        if self.output.json.json { print_json(&changed).map(|()| Exit::Ok) } else { print_set(&changed) }
    }
}

fn list(output: &OutputArgs) -> Result<(), CommandFailure> {
    let report = output.control.ask(LIST_VIEWS)?;
    if output.json.json {
        return print_json(&report);
    }
    report.warnings.iter().for_each(warn);
    if report.views.is_empty() {
        return print("there are no views; `grapevine view add inside 10.0.0.0/8` creates one\n");
    }
    let mut table = TextTable::new(&["VIEW", "RECORDS", "LOCAL NAMES", "NETWORKS"]).right(&["RECORDS", "LOCAL NAMES"]);
    for ViewReport { name, networks, zones, local_names } in &report.views {
        let networks = match networks.split_at(networks.len().min(LISTED_NETWORKS)) {
            ([], _) => "none".to_owned(),
            (all, []) => all.join(" "),
            (first, more) => format!("{} and {} more", first.join(" "), more.len()),
        };
        let records: usize = zones.iter().map(|zone| zone.records).sum();
        table.row([name.to_string(), records.to_string(), local_names.to_string(), networks]);
    }
    print(&table.render())
}

fn show(name: &ViewName, output: &OutputArgs) -> Result<(), CommandFailure> {
    let Some(view) = output.control.ask(LIST_VIEWS)?.views.into_iter().find(|view| view.name == *name) else {
        return Err(CommandFailure::say(
            Exit::No,
            format!("there is no view {name}; `grapevine view list` lists them"),
        ));
    };
    if output.json.json {
        return print_json(&view);
    }
    let mut text = format!("view     {name}\n");
    text.extend(view.networks.iter().map(|network| format!("network  {network}\n")));
    for zone in &view.zones {
        let state =
            zone.serial.map_or_else(|| "not served".to_owned(), |serial| format!("served with serial {serial}"));
        text.push_str(&format!(
            "zone     {} has {}, {state}\n",
            zone.origin.without_view(),
            plural(zone.records, "record")
        ));
    }
    print(&format!("{text}local    {}\n", plural(view.local_names, "name")))
}
