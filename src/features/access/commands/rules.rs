//! `grapevine access`: what clients may do with the zones.

use grapevine_configuration::access::{CredentialKind, RefusalReason, RefusedAttempts};
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, OutputArgs, ago, ask, print, print_json, warn, warn_of_missing,
};
use grapevine_dns::zone::ViewName;
use grapevine_io::host::wall_ms;

use super::credentials::{self, revoke, unknown};
use crate::access::credentials::{REFUSED, RefusedOn};
use crate::access::handlers::{ADD_RULE, AddedRule, REMOVE_RULE, RULES};

/// Manages access rules (ACLs) for private zones, dynamic updates, zone transfers and NOTIFY; the default is to deny
#[derive(clap::Subcommand, Debug)]
pub(crate) enum AccessCommand {
    /// Adds a rule: CLIENT ACTION ZONE [NAMES [TYPES]]
    #[command(after_help = EXAMPLES)]
    Add(RuleArgs),
    /// Removes a rule
    Remove(RuleArgs),
    /// Lists the rules, with their creator and last use
    List(OutputArgs),
    /// Lists refused clients, each with the command that would allow it
    Refused(OutputArgs),
}

const EXAMPLES: &str = "\
CLIENT is a TSIG key name, a network, or NETWORK#KEY to require both.
ACTION is query, update, transfer or notify, and ZONE is a zone or `all`.
Query rules apply to private zones; their CLIENT can also be `resolver`, for all clients that may use the resolver.
For updates, NAMES is a name, `*.NAME` for all names below it, `LABEL.*` for all names that begin with a label,
`self` for the name of the key, or `all`.

Examples:
  grapevine access add resolver query corp.example
  grapevine access add acme update corp.example '_acme-challenge.*' TXT
  grapevine access add dhcp update dyn.corp.example all A,AAAA,PTR,DHCID
  grapevine access add 192.0.2.0/24 transfer all";

#[derive(clap::Args, Debug)]
pub(crate) struct RuleArgs {
    /// The rule, as separate arguments
    #[arg(required = true, value_name = "WORD")]
    rule: Vec<String>,
    /// Let the client transfer or update this view, and not the base; the same as the last word view=VIEW
    #[arg(long)]
    view: Option<ViewName>,
    #[command(flatten)]
    control: ControlArgs,
}

impl RuleArgs {
    fn text(&self) -> String {
        self.rule.join(" ") + &self.view.as_ref().map_or_default(|view| format!(" view={view}"))
    }
}

pub(crate) fn run(command: &AccessCommand) -> Result<Exit, CommandFailure> {
    match command {
        AccessCommand::Add(args) => {
            let (added, members) = ask(args.control.client()?.send_confirmed(ADD_RULE.with(&args.text())))?;
            let AddedRule { rule, missing, warning } = added;
            print(&format!("added on {}: {rule}\n", members.nodes()))?;
            warn_of_missing(&members);
            warning.iter().for_each(warn);
            if !missing.is_empty() {
                print(&format!("it has no effect yet: there is no {}\n", missing.join(", and no ")))?;
            }
        }
        AccessCommand::Remove(args) => {
            let done = |rule, nodes: &str| format!("removed on {nodes}: {rule}");
            return revoke(&args.control, REMOVE_RULE.with(&args.text()), done);
        }
        AccessCommand::List(args) => list(args)?,
        AccessCommand::Refused(args) => refused(args)?,
    }
    Ok(Exit::Ok)
}

fn list(args: &OutputArgs) -> Result<(), CommandFailure> {
    let rules = args.control.ask(RULES)?;
    if args.json.json {
        return print_json(&rules);
    }
    if rules.is_empty() {
        return print("no rules; `grapevine access add --help` shows examples\n");
    }
    let known = credentials::find(&args.control, CredentialKind::Rule)?;
    print(&credentials::table(["RULE"], rules.into_iter().map(|rule| [rule]).collect(), &known))
}

fn refused(args: &OutputArgs) -> Result<(), CommandFailure> {
    let report = args.control.ask(REFUSED)?;
    if args.json.json {
        return print_json(&report);
    }
    if report.refused.is_empty() {
        print("no client was refused in the last 30 days\n")?;
    }
    let now_ms = wall_ms();
    for RefusedOn { node, attempts } in &report.refused {
        print(&described(node, attempts, now_ms))?;
    }
    print(&unknown("refused clients", &report.unknown_on))
}

/// Two or three lines about the attempts of one client.
fn described(node: &str, attempts: &RefusedAttempts, now_ms: u64) -> String {
    let RefusedAttempts { reason, client, credential, count, first_ms, last_ms, wanted, advice } = attempts;
    let client = client.map_or_else(|| "other clients".to_owned(), |client| client.to_string());
    let with = credential.as_ref().map(|name| match reason {
        RefusalReason::TokenScope => format!(" with token {name}"),
        _ => format!(" with key {name}"),
    });
    let times = match count {
        1 => String::new(),
        count => format!(", {count} times since {}", ago(*first_ms, now_ms)),
    };
    let why = match reason {
        RefusalReason::NoToken => "it needs a token",
        RefusalReason::UnknownToken => "the token does not exist",
        RefusalReason::TokenScope => "the token does not permit it",
        RefusalReason::OtherSite => "it came from another origin, or for another host",
        RefusalReason::WrongPassword => "the user name or the password is wrong",
        RefusalReason::UnknownKey => "the key does not exist",
        RefusalReason::WrongSignature => "the signature is wrong: the secrets or the clocks differ",
        RefusalReason::Update | RefusalReason::Transfer | RefusalReason::Notify => "no rule allows it",
    };
    let mut text = format!("{} on {node}: {client}{}{times}\n", ago(*last_ms, now_ms), with.unwrap_or_default());
    let last = if *count > 1 { "the last: " } else { "" };
    text.push_str(&match wanted.is_empty() {
        true => format!("  {why}\n"),
        false => format!("  {last}{wanted}: {why}\n"),
    });
    if let Some(advice) = advice {
        let what = if *reason == RefusalReason::WrongSignature { "to compare the secret" } else { "to permit it" };
        text.push_str(&format!("  {what}: {advice}\n"));
    }
    text
}
