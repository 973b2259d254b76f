//! `grapevine zone set`: makes a zone private or public.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, ask, warn};
use grapevine_dns::zone::Name;

use crate::zones::privacy::{PrivacyReport, PrivacyRequest, SET_PRIVACY, without_clients};

/// Makes a zone private or public
///
/// A private zone answers only the clients that a rule allows, such as `grapevine access add resolver query ORIGIN`, in all
/// its views. It stays private until this command makes it public, also if it is deleted and created again.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneSetArgs {
    /// The zone; one that does not exist yet needs confirmation
    origin: Name,
    /// Who can query it
    #[arg(value_parser = ["private", "public"])]
    visibility: String,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneSetArgs) -> Result<Exit, CommandFailure> {
    let (client, origin, private) = (args.control.client()?, &args.origin, args.visibility == "private");
    if !private && args.control.confirm.asks() {
        args.control.confirm.ask(&format!("Let every client query {origin}?"), "nothing was changed")?;
    }
    let request = PrivacyRequest { private };
    let (report, members) = ask(client.send_confirmed(SET_PRIVACY.with(&request).of(origin)))?;
    args.json.print(&report, || render(&report, &members.nodes()))?;
    if let Some(names) = members.missing() {
        let before = if private { "answers every client" } else { "refuses clients without a rule" };
        warn(format!("not confirmed by {names}: a node {before} until it reaches another node"));
    }
    Ok(Exit::Ok)
}

fn render(PrivacyReport { origin, private, rules }: &PrivacyReport, nodes: &str) -> String {
    match (private, &rules[..]) {
        (false, _) => format!("{origin} is public on {nodes}\n"),
        (true, []) => format!("{origin} is private on {nodes}\n{}\n", without_clients(origin)),
        (true, rules) => format!("{origin} is private on {nodes}; its rules are:\n  {}\n", rules.join("\n  ")),
    }
}
