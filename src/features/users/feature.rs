//! Registers users, tokens and sessions.

use grapevine_control::admin::ConsoleFile;
use grapevine_control::admin::routes::{ApiRoute, on};
use grapevine_control::api::Needs::{Admin, Nobody};
use grapevine_control::cli::{CommandSpec, HelpGroup};
use grapevine_control::cluster::Responders;
use grapevine_control::console_file;
use grapevine_control::feature::Feature;
use grapevine_io::host::wall_ms;
use grapevine_node::inquiry::{ConsoleHostNames, LoginFailures};

use super::state::UsersFeature;
use super::{certificate, commands, handlers, session, token};

impl Feature for UsersFeature {
    fn routes() -> Vec<ApiRoute> {
        vec![
            on(token::TOKENS, Admin, token::list),
            on(token::ADD_TOKEN, Admin, token::add),
            on(token::REMOVE_TOKEN, Admin, token::remove),
            on(handlers::USERS, Admin, handlers::list),
            on(handlers::ADD_USER, Admin, handlers::add),
            on(handlers::CHANGE_USER, Admin, handlers::change),
            on(handlers::REMOVE_USER, Admin, handlers::remove),
            on(session::SESSION, Nobody, session::session),
            on(session::LOG_IN, Nobody, session::log_in),
            on(session::LOG_OUT, Nobody, session::log_out),
            on(session::CHANGE_PASSWORD, Nobody, session::change_password),
            on(certificate::CERTIFICATE, Nobody, certificate::authority),
        ]
    }

    fn commands() -> Vec<CommandSpec> {
        vec![
            CommandSpec::subcommands("ca", commands::ca::run).group(HelpGroup::Access),
            CommandSpec::subcommands("token", commands::token::run).group(HelpGroup::Access),
            CommandSpec::subcommands("user", commands::user::run).group(HelpGroup::Access).leading(),
        ]
    }

    fn console() -> Vec<ConsoleFile> {
        vec![console_file!("users.js").page(42, "Users and tokens", "user")]
    }

    fn responders(on: &mut Responders<'_, Self>) {
        on.now(|users, ConsoleHostNames| users.console_hosts());
        on.now(|users, LoginFailures(client, name)| users.logins.wrong.lock().count(wall_ms(), client, &name));
    }
}
