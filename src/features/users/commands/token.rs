//! `grapevine token`: tokens for the HTTP interface.

use grapevine_configuration::access::CredentialKind;
use grapevine_configuration::users::TokenScope;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, OutputArgs, ShowArgs, print, print_json, warn,
};

use crate::access::commands::credentials;
use crate::access::revoke;
use crate::users::token::{ADD_TOKEN, AddToken, REMOVE_TOKEN, TOKENS};

/// Manages API tokens, which are valid on every node
#[derive(clap::Subcommand, Debug)]
pub(crate) enum TokenCommand {
    /// Creates a token and prints it once
    #[command(after_help = EXAMPLES)]
    Add(TokenAddArgs),
    /// Lists the tokens with their creator and last use, without secrets
    List(OutputArgs),
    /// Shows a token's scope
    Show(ShowArgs),
    /// Revokes a token on all nodes
    Remove(TokenNameArgs),
}

const EXAMPLES: &str = "\
SCOPE is `read`, `queries`, `records:ZONE,ZONE:NAMES:TYPES`, `edit`, `edit:ZONE,ZONE` or `admin`.
`edit` can also delete zones; `records` only changes records of existing zones. ZONE can be `all`.
NAMES is a name, `*.NAME` for all names below it, `LABEL.*` for all names that begin with a label,
`self` for the name of the token, or `all`.

Without TYPES, the token cannot change the apex records that affect the whole zone:
SOA, NS, CSYNC and the DNSSEC records. To allow that, list those types, or `all`.

Examples:
  grapevine token add certbot --scope 'records:corp.example:_acme-challenge.*:TXT'
  grapevine token add web --scope records:corp.example
  grapevine token add host7.corp.example --scope records:corp.example:self:A,AAAA";

#[derive(clap::Args, Debug)]
pub(crate) struct TokenAddArgs {
    /// The token's name, which appears in the history of zones
    name: String,
    /// The token's scope: read, records:ZONE, edit:ZONE, admin, …
    #[arg(long, default_value = "read")]
    scope: TokenScope,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct TokenNameArgs {
    /// The token's name
    name: String,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(command: &TokenCommand) -> Result<Exit, CommandFailure> {
    match command {
        TokenCommand::Add(args) => {
            let request = AddToken { name: args.name.clone(), scope: args.scope.to_string() };
            let token = args.control.ask(ADD_TOKEN.with(&request))?;
            token.warning.iter().for_each(warn);
            args.json.print(&token, || format!("{}\n", token.token.as_deref().unwrap_or_default()))?;
        }
        TokenCommand::List(args) => {
            let tokens = args.control.ask(TOKENS)?;
            if args.json.json {
                print_json(&tokens)?;
            } else if tokens.is_empty() {
                print("no tokens; create one with `grapevine token add NAME`\n")?;
            } else {
                let known = credentials::find(&args.control, CredentialKind::Token)?;
                let rows = tokens.into_iter().map(|token| [token.name, token.scope.to_string()]).collect();
                print(&credentials::table(["TOKEN", "SCOPE"], rows, &known))?;
            }
        }
        TokenCommand::Show(args) => {
            let token = args.select(args.control.ask(TOKENS)?, |token| Some(&token.name));
            let known = credentials::find(&args.control, CredentialKind::Token)?;
            return args.print("token", token, |token| {
                credentials::table(["TOKEN", "SCOPE"], vec![[token.name, token.scope.to_string()]], &known)
            });
        }
        TokenCommand::Remove(args) => {
            let done = |(), nodes: &str| format!("token {} removed on {nodes}", args.name);
            return revoke(&args.control, REMOVE_TOKEN.with(&args.name), done);
        }
    }
    Ok(Exit::Ok)
}
