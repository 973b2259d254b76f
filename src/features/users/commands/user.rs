//! `grapevine person`: the users who log in to the page with a password.

use std::net::SocketAddr;

use super::password::{ask_new, hashed};
use crate::cli::{Alignment, CommandFailure, ControlArgs, Exit, JsonArgs, TextTable, ago, now_ms, print, print_json};
use crate::features::access::revoke;
use crate::features::status::STATUS;
use crate::features::users::certificate::CERTIFICATE;
use crate::features::users::handlers::{ADD_USER, CHANGE_USER, REMOVE_USER, SetUser, USERS, UserReport};
use crate::users::UserScope;

/// Manages the people who log in to the page with a password; every node accepts all of them
#[derive(clap::Subcommand, Debug)]
pub(crate) enum PersonCommand {
    /// Lets somebody log in. The password is asked for, or read from standard input
    #[command(after_help = RIGHTS)]
    Add(PersonAddArgs),
    /// Gives somebody another password, and ends their sessions
    Password(PersonArgs),
    /// Gives somebody other rights
    #[command(after_help = RIGHTS)]
    Rights(PersonRightsArgs),
    /// Lists the people: what each may do, and when they last logged in
    List(PersonListArgs),
    /// Lets somebody not log in any more
    Remove(PersonArgs),
    /// Prints the certificate authority with which browsers trust the console on all nodes
    ///
    /// It is constrained to the consoles' current names and addresses. Export it again after you add one, and after `keys rotate`.
    /// Nodes with a certificate of their own do not need it.
    Certificate(PersonListArgs),
}

const RIGHTS: &str = "\
RIGHTS are `admin`, `edit`, `edit:ZONE,ZONE`, `records:ZONE`, `queries` or `read`, as for tokens.
With `+queries` after them, the person also sees who asked what, such as `edit+queries`.";

#[derive(clap::Args, Debug)]
pub(crate) struct PersonAddArgs {
    /// The name, which appears in the history
    name: String,
    /// What the person may do
    #[arg(long, default_value = "admin")]
    rights: UserScope,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct PersonRightsArgs {
    /// The name
    name: String,
    /// What the person may do from now on
    rights: UserScope,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct PersonArgs {
    /// The name
    name: String,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct PersonListArgs {
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(command: &PersonCommand) -> Result<Exit, CommandFailure> {
    match command {
        PersonCommand::Add(PersonAddArgs { name, rights, control }) => {
            let hash = Some(hashed(&ask_new(name)?)?);
            let (name, rights) = (name.clone(), Some(rights.to_string()));
            control.ask(ADD_USER.with(&SetUser { name: name.clone(), hash, rights, password: None }))?;
            print(&format!("{name} can log in {}\n", where_to(control)?))?;
        }
        PersonCommand::Password(PersonArgs { name, control }) => {
            let hash = Some(hashed(&ask_new(name)?)?);
            let change = SetUser { name: name.clone(), hash, ..SetUser::default() };
            let done = |(), nodes: &str| format!("{name} has another password, and must log in again on {nodes}");
            return revoke(control, CHANGE_USER.with(&change), done);
        }
        PersonCommand::Rights(PersonRightsArgs { name, rights, control }) => {
            let change = SetUser { name: name.clone(), rights: Some(rights.to_string()), ..SetUser::default() };
            return revoke(control, CHANGE_USER.with(&change), |(), _| format!("{name} may now: {rights}"));
        }
        PersonCommand::List(args) => list(args)?,
        PersonCommand::Remove(PersonArgs { name, control }) => {
            return revoke(control, REMOVE_USER.with(name), |(), _| format!("{name} may not log in any more"));
        }
        PersonCommand::Certificate(args) => {
            let certificate = args.control.ask(CERTIFICATE)?;
            if args.json.json {
                print_json(&certificate)?
            } else {
                print(&certificate)?
            }
            let status = args.control.ask(STATUS)?;
            let members =
                status.node_status.members.iter().filter(|member| !member.this_node && !member.is_forgotten());
            for member in members.filter(|member| !status.overview.health.contains_key(&member.name)) {
                eprintln!(
                    "warning: {} does not answer, so only its name and gossip address are covered; export again when it is back",
                    member.name
                );
            }
        }
    }
    Ok(Exit::Ok)
}

fn list(args: &PersonListArgs) -> Result<(), CommandFailure> {
    let people = args.control.ask(USERS)?;
    if args.json.json {
        return print_json(&people);
    }
    if people.is_empty() {
        return print("nobody can log in yet; `grapevine person add NAME` changes that\n");
    }
    let columns = [("PERSON", Alignment::Left), ("MAY", Alignment::Left), ("LOGGED IN", Alignment::Left)];
    let mut table = TextTable::new(&columns);
    for UserReport { name, rights, last_use, has_conflict, .. } in people {
        let last = last_use.map_or_else(
            || "never".to_owned(),
            |last| format!("{} from {} at {}", ago(last.at_ms, now_ms()), last.client, last.node),
        );
        table.row([name, if has_conflict { format!("{rights} (conflict)") } else { rights.to_string() }, last]);
    }
    print(&table.render())
}

/// Where the page of a node is.
fn where_to(control: &ControlArgs) -> Result<String, CommandFailure> {
    let pages = control.ask(STATUS)?.process.http;
    Ok(match pages.first() {
        Some(page) if page.ip().is_loopback() => format!("at {}", page_url(*page)),
        Some(page) => format!(
            "at {}\nBrowsers warn about a certificate that the cluster has made itself; `grapevine person certificate` prints what ends that",
            page_url(*page)
        ),
        None => "as soon as a node has a page: set http.listen in its configuration, such as [\"127.0.0.1:8053\"]"
            .to_owned(),
    })
}

/// The URL of a page where people log in. They do not need TLS on the machine itself.
pub(crate) fn page_url(page: SocketAddr) -> String {
    format!("{}://{page}/", if page.ip().is_loopback() { "http" } else { "https" })
}
