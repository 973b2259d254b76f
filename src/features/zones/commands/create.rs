//! `grapevine zone add`: creates a zone on every node.

use std::time::Duration;

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, ZoneArg, ask, os_user, print, print_edit, warn,
};
use grapevine_control::cluster::{STATUS, ZONES};
use grapevine_dns::master::PRIVATE_LINE;
use grapevine_node::node::WaitFor;

use crate::zones::declare::{DECLARE_ZONE, DeclareRequest};
use crate::zones::template::{TemplateError, address_of, check_origin, content, is_usual, named};

/// How long to wait until all members have the zone.
const WAIT: Duration = Duration::from_secs(5);

/// Creates a zone with its name servers on every node
///
/// Records are added with `grapevine record add`, or in the zone's file. To create a zone from a whole file, save the file
/// into the zone directory of any node, or use `grapevine apply`.
#[derive(clap::Args, Debug)]
pub(crate) struct ZoneCreateArgs {
    #[command(flatten)]
    origin: ZoneArg,
    /// A name server of the zone; a single label is relative to the zone [default: ns1]
    #[arg(long = "ns", value_name = "NAME")]
    servers: Vec<String>,
    /// The contact mailbox in the SOA record [default: hostmaster in the zone]
    #[arg(long, value_name = "ADDRESS")]
    contact: Option<String>,
    /// Answer only the clients that a rule allows; see `grapevine zone set`
    #[arg(long)]
    private: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &ZoneCreateArgs) -> Result<Exit, CommandFailure> {
    let (client, zone, origin) = (args.control.client()?, &*args.origin, &args.origin.without_view());
    let usage = |error: TemplateError| CommandFailure::say(Exit::Usage, error.to_string());
    check_origin(origin).map_err(usage)?;
    if let Some(known) = ask(client.send(ZONES))?.iter().map(|it| &it.origin).find(|it| [origin, zone].contains(it)) {
        let message = match zone.view().filter(|_| known == origin) {
            Some(view) => format!(
                "zone {origin} exists for all clients; `grapevine record add {origin} --view {view}` overrides records"
            ),
            None => format!("zone {zone} exists already; `grapevine zone show {zone}` prints it"),
        };
        return Err(CommandFailure::say(Exit::Refused, message));
    }
    // A name server in the zone needs an address. Without any given, it is the node that creates the zone.
    let status = args.servers.is_empty().then(|| ask(client.send(STATUS))).transpose()?;
    let address = status.and_then(|it| address_of(&it.process, &it.node_status));
    let content =
        content(origin, &args.servers, address, args.contact.as_deref().unwrap_or("hostmaster")).map_err(usage)?;
    let request = DeclareRequest {
        content: if args.private { format!("{PRIVATE_LINE}\n{content}") } else { content },
        only_create: true,
        private: args.private,
        who: os_user(),
        // The next command may go to another node.
        wait: WaitFor::All,
        timeout: Some(format!("{}s", WAIT.as_secs())),
        ..DeclareRequest::default()
    };
    let created = ask(client.send(DECLARE_ZONE.with(&request).of(zone).longer_by(WAIT)))?;
    let exit = print_edit(&created, &args.json, WAIT, "")?;
    if args.json.json {
        return Ok(exit);
    }
    let servers = named(origin, &args.servers).map_err(usage)?;
    for server in servers.iter().filter(|server| server.is_at_or_below(origin)) {
        match address {
            Some(address) => print(&format!(
                "its name server is {server} at {address}; for another address: `grapevine record set {zone} \
                 {server} {} ADDRESS`\n",
                if address.is_ipv4() { "A" } else { "AAAA" }
            ))?,
            None => print(&format!(
                "its name server has no address yet: `grapevine record add {zone} {server} A ADDRESS`\n"
            ))?,
        }
    }
    if let Some(label) = origin.labels().find(|label| label.is_ascii() && !is_usual(label)) {
        let label = String::from_utf8_lossy(label);
        warn(format!("{label:?} is not a usual part of a domain name; to undo this: `grapevine zone remove '{zone}'`"));
    }
    Ok(Exit::Ok)
}
