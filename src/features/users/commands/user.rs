//! `grapevine user`: the users who log in to the web console with a password.

use std::net::SocketAddr;

use grapevine_configuration::users::UserScope;
use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, OutputArgs, ShowArgs, TextTable, ago, print, warn};
use grapevine_control::cluster::STATUS;
use grapevine_io::host::wall_ms;

use super::password::ask_new_hash;
use crate::access::revoke;
use crate::users::handlers::{ADD_USER, CHANGE_USER, REMOVE_USER, SetUser, USERS, UserReport};

/// Manages the users of the web console; every node accepts all of them
#[derive(clap::Subcommand, Debug)]
pub(crate) enum UserCommand {
    /// Lists the users with their scopes and last logins
    List(OutputArgs),
    /// Shows a user's scope and last login
    Show(ShowArgs),
    /// Adds a user. Prompts for the password, or reads it from standard input
    #[command(after_help = SCOPES)]
    Add(UserAddArgs),
    /// Changes a user's password or scope
    #[command(subcommand)]
    Set(UserSetCommand),
    /// Removes a user
    Remove(UserArgs),
}

#[derive(clap::Subcommand, Debug)]
pub(crate) enum UserSetCommand {
    /// Changes a user's password, and ends their sessions
    Password(UserArgs),
    /// Changes a user's scope
    #[command(after_help = SCOPES)]
    Scope(UserScopeArgs),
}

const SCOPES: &str = "\
SCOPE is `admin`, `edit`, `edit:ZONE,ZONE`, `records:ZONE`, `queries` or `read`, as for tokens.
Append `+queries` to let the user read the query log too, such as `edit+queries`.";

#[derive(clap::Args, Debug)]
pub(crate) struct UserAddArgs {
    /// The user name, which appears in the history
    name: String,
    /// The user's scope
    #[arg(long, visible_alias = "scope", value_name = "SCOPE", default_value = "admin")]
    rights: UserScope,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct UserScopeArgs {
    /// The user name
    name: String,
    /// The new scope
    #[arg(value_name = "SCOPE")]
    rights: UserScope,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct UserArgs {
    /// The user name
    name: String,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(command: &UserCommand) -> Result<Exit, CommandFailure> {
    match command {
        UserCommand::Add(UserAddArgs { name, rights, control }) => {
            let hash = Some(ask_new_hash(name)?);
            let (name, rights) = (name.clone(), Some(rights.to_string()));
            control.ask(ADD_USER.with(&SetUser { name: name.clone(), hash, rights, password: None }))?;
            warn_of_scope(control, &name)?;
            print(&format!("{name} can log in {}\n", where_to(control)?))?;
        }
        UserCommand::Set(UserSetCommand::Password(UserArgs { name, control })) => {
            let hash = Some(ask_new_hash(name)?);
            let change = SetUser { name: name.clone(), hash, ..SetUser::default() };
            let done = |(), nodes: &str| format!("{name} has a new password, and must log in again on {nodes}");
            return revoke(control, CHANGE_USER.with(&change), done);
        }
        UserCommand::Set(UserSetCommand::Scope(UserScopeArgs { name, rights, control })) => {
            let change = SetUser { name: name.clone(), rights: Some(rights.to_string()), ..SetUser::default() };
            let exit = revoke(control, CHANGE_USER.with(&change), |(), _| format!("{name} has scope {rights}"))?;
            return warn_of_scope(control, name).map(|()| exit);
        }
        UserCommand::List(args) => {
            let users = args.control.ask(USERS)?;
            args.json.print(&users, || render(&users))?;
        }
        UserCommand::Show(args) => {
            let user = args.select(args.control.ask(USERS)?, |user| Some(&user.name));
            return args.print("user", user, |user| render(&[user]));
        }
        UserCommand::Remove(UserArgs { name, control }) => {
            return revoke(control, REMOVE_USER.with(name), |(), _| format!("{name} was removed"));
        }
    }
    Ok(Exit::Ok)
}

fn warn_of_scope(control: &ControlArgs, name: &str) -> Result<(), CommandFailure> {
    let users = control.ask(USERS)?.into_iter().filter(|user| user.name == name);
    users.filter_map(|user| user.warning).for_each(warn);
    Ok(())
}

fn render(users: &[UserReport]) -> String {
    if users.is_empty() {
        return "no users yet; `grapevine user add NAME` creates one\n".to_owned();
    }
    let mut table = TextTable::new(&["USER", "SCOPE", "LAST LOGIN"]);
    for UserReport { name, rights, last_use, has_conflict, .. } in users {
        let last = last_use.as_ref().map_or_else(
            || "never".to_owned(),
            |last| format!("{} from {} at {}", ago(last.at_ms, wall_ms()), last.client, last.node),
        );
        table.row([
            name.clone(),
            if *has_conflict { format!("{rights} (conflict)") } else { rights.to_string() },
            last,
        ]);
    }
    table.render()
}

/// Where the web console of a node is.
fn where_to(control: &ControlArgs) -> Result<String, CommandFailure> {
    let pages = control.ask(STATUS)?.process.http;
    Ok(match pages.first() {
        Some(page) if page.ip().is_loopback() => format!("at {}", page_url(*page)),
        Some(page) => format!(
            "at {}\nBrowsers warn about certificates from the cluster's own CA; `grapevine ca show` prints the CA certificate to trust",
            page_url(*page)
        ),
        None => "as soon as a node has a console: set http.listen in its configuration, such as [\"127.0.0.1:8053\"]"
            .to_owned(),
    })
}

/// The URL of a page where users log in. They do not need TLS on the machine itself.
pub(crate) fn page_url(page: SocketAddr) -> String {
    format!("{}://{page}/", if page.ip().is_loopback() { "http" } else { "https" })
}
