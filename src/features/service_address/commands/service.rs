//! `grapevine service`: the virtual IPs and anycast addresses of the cluster.

use std::net::IpAddr;
use std::path::Path;
use std::process::Command;

use grapevine_configuration::service_address::{NodeSession, ServiceAddress, ServicePlan, SiteLimit, absences};
use grapevine_configuration::settings::strings;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, OrExit, OutputArgs, ShowArgs, TextTable, ago, ask, print,
};
use grapevine_control::client::ControlClient;
use grapevine_io::host::wall_ms;
use ipnet::IpNet;

use crate::service_address::conflicts::about_conflicts;
use crate::service_address::handlers::SERVICE_ADDRESSES;
use crate::service_address::losses::{PREFIXES, SITES};
use crate::settings::{CHANGE_SETTING, ChangeSetting, SERVICE, SETTINGS, addresses, change_as};

/// The part of the package's service that lets the node set addresses, and where systemd reads it.
const DROP_IN: &str = "/usr/share/grapevine/service-addresses.conf";
const DROP_IN_DIRECTORY: &str = "/etc/systemd/system/grapevine.service.d";

/// Manages service addresses: virtual IPs in a LAN, and anycast addresses announced by BGP
#[derive(clap::Subcommand, Debug)]
pub(crate) enum ServiceCommand {
    /// Adds service addresses to the cluster
    Add(AddArgs),
    /// Removes service addresses from the cluster
    Remove(AddressArgs),
    /// Lists each address with its holder, the next node in line, and the nodes that cannot hold it
    List(OutputArgs),
    /// Shows one address with its holder, the next node in line, and the nodes that cannot hold it
    Show(ShowArgs),
    /// Grants the packaged systemd service the capabilities for service addresses, and restarts it
    Permit,
}

#[derive(clap::Args, Debug)]
pub(crate) struct AddressArgs {
    /// IP addresses, such as 192.0.2.53 or 2001:db8::53
    #[arg(required = true, value_name = "ADDRESS")]
    addresses: Vec<IpAddr>,
    #[command(flatten)]
    control: ControlArgs,
}

#[derive(clap::Args, Debug)]
pub(crate) struct AddArgs {
    #[command(flatten)]
    addresses: AddressArgs,
    /// Limit the addresses to the nodes of this site, replacing any earlier limit; may be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    site: Vec<String>,
    /// Remove the site limit of the addresses
    #[arg(long, conflicts_with = "site")]
    all_sites: bool,
}

pub(crate) fn run(command: &ServiceCommand) -> Result<Exit, CommandFailure> {
    match command {
        ServiceCommand::Add(args) => add(args),
        ServiceCommand::Remove(args) => {
            let client = args.control.client()?;
            let known = plan_of(&client)?.addresses;
            if let Some(unknown) = args.addresses.iter().find(|address| !known.contains(address)) {
                let message = format!("{unknown} is not a service address; `grapevine service list` shows all");
                return Err(CommandFailure::say(Exit::Refused, message));
            }
            edit(&client, &ChangeSetting { remove: texts(&args.addresses), ..ChangeSetting::of(SERVICE) })
        }
        ServiceCommand::List(args) => list(args),
        ServiceCommand::Show(args) => {
            let wanted = args.name.parse::<IpAddr>().or_exit(Exit::Usage)?;
            let found = args.control.ask(SERVICE_ADDRESSES)?.into_iter().find(|it| it.address == wanted);
            args.print("service", found, |address| render(&[address], wall_ms()))
        }
        ServiceCommand::Permit => permit(),
    }
}

/// Sets the site limits first, so that no other site serves a new address for a moment.
fn add(AddArgs { addresses: args, site, all_sites }: &AddArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?.in_one_change();
    let request = ChangeSetting { add: texts(&args.addresses), ..ChangeSetting::of(SERVICE) };
    let mut plan = plan_of(&client)?;
    // The limit of a removed address stays in the setting, so that an undo restores it. A new address does not inherit it.
    let is_replaced = |address| {
        args.addresses.contains(address) && (*all_sites || !site.is_empty() || !plan.addresses.contains(address))
    };
    let old: Vec<SiteLimit> = plan.limits.iter().filter(|limit| is_replaced(&limit.address)).cloned().collect();
    let limited = args.addresses.iter().filter(|_| !site.is_empty());
    let new: Vec<SiteLimit> =
        limited.map(|&address| SiteLimit { address, sites: site.iter().cloned().collect() }).collect();
    if old == new {
        return edit(&client, &request);
    }
    // A refused command must not leave its first step behind.
    plan.addresses.extend(&args.addresses);
    let single = texts(&Vec::from_iter(args.addresses.iter().filter(|address| plan.prefix(**address).is_none())));
    if !single.is_empty() {
        ask(client.send(CHANGE_SETTING.with(&ChangeSetting { add: single, dry_run: true, ..request.clone() })))?;
    }
    plan.limits.retain(|limit| !old.contains(limit));
    plan.limits.extend(new.iter().cloned());
    if let Some(problem) = plan.limit_problem() {
        return Err(CommandFailure::say(Exit::Refused, problem));
    }
    let set_limits = |add: &[SiteLimit], remove: &[SiteLimit]| {
        let request = ChangeSetting { add: texts(add), remove: texts(remove), ..ChangeSetting::of(SITES) };
        change_as(&client, &request)
    };
    for node in set_limits(&new, &old)?.others {
        let reason = node.problem.as_deref().unwrap_or("its file has another value");
        print(&format!("{} ignores the site limits: {reason}\n", node.node))?;
    }
    edit(&client, &request).or_else(|refusal| set_limits(&old, &new).and(Err(refusal)))
}

/// The cluster's settings for service addresses.
fn plan_of(client: &ControlClient) -> Result<ServicePlan, CommandFailure> {
    let settings = ask(client.send(SETTINGS))?.settings;
    let value = |key| settings.iter().find(|setting| setting.key == key).and_then(|setting| setting.value.as_deref());
    let list = |key| strings(value(key));
    Ok(ServicePlan {
        addresses: addresses(value(SERVICE)),
        limits: list(SITES).filter_map(|text| SiteLimit::parse(&text)).collect(),
        prefixes: list(PREFIXES).filter_map(|text| text.parse().ok()).collect(),
    })
}

fn texts(values: &[impl ToString]) -> Vec<String> {
    values.iter().map(ToString::to_string).collect()
}

fn edit(client: &ControlClient, request: &ChangeSetting) -> Result<Exit, CommandFailure> {
    let made = change_as(client, request)?;
    let (nodes, known) =
        (made.used_by.len() + made.others.len() + made.late.len(), addresses(made.change.value.as_deref()));
    let shown = if known.is_empty() { "none".to_owned() } else { texts(&known).join(", ") };
    print(&format!(
        "{} of {nodes} nodes know the service addresses: {shown}; `grapevine service list` shows who holds them\n",
        made.used_by.len()
    ))?;
    Ok(Exit::Ok)
}

fn list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let addresses = args.control.ask(SERVICE_ADDRESSES)?;
    args.json.print(&addresses, || match addresses.is_empty() {
        true => "no service addresses; add one with `grapevine service add ADDRESS`\n".to_owned(),
        false => render(&addresses, wall_ms()),
    })?;
    Ok(Exit::Ok)
}

fn render(addresses: &[ServiceAddress], now_ms: u64) -> String {
    let mut table = TextTable::new(&["ADDRESS", "HELD BY", "SINCE", "NEXT"]);
    for address in addresses {
        let next = address.next.clone().unwrap_or("-".to_owned());
        let nobody = ["nobody".to_owned(), "-".to_owned()];
        let holders = address.holders.iter().map(|holder| [holder.node.clone(), ago(holder.since_ms, now_ms)]);
        let holders: Vec<[String; 2]> = holders.collect();
        for [node, since] in if holders.is_empty() { vec![nobody] } else { holders } {
            table.row([address.address.to_string(), node, since, next.clone()]);
        }
    }
    let mut text = table.render();
    // The sessions are the same for each address.
    let sessions = addresses.first().map_or(&[][..], |address| &address.routers);
    if !sessions.is_empty() {
        text.push('\n');
        text += &render_sessions(sessions, now_ms);
    }
    let limited = addresses.iter().filter(|address| !address.sites.is_empty());
    let limits = limited.map(|address| format!("{} is limited to: {}\n", address.address, address.sites.join(", ")));
    let absent = absences(addresses).into_iter().map(|absence| {
        let what = match (absence.holds, absence.addresses) {
            (true, which) => format!("keeps {} for now", which.as_deref().unwrap_or("its addresses")),
            (false, Some(which)) => format!("does not take {which}"),
            (false, None) => "takes no address".to_owned(),
        };
        format!("{} {what}: {}\n", absence.node, absence.problem)
    });
    let others = addresses.iter().flat_map(about_conflicts).map(|notice| notice.text);
    let others = others.chain(sessions.iter().filter_map(NodeSession::trouble)).map(|line| line + "\n");
    let remarks: String = limits.chain(others).chain(absent).collect();
    if !remarks.is_empty() {
        text.push('\n');
    }
    text + &remarks
}

/// The routers to which nodes announce the addresses.
fn render_sessions(sessions: &[NodeSession], now_ms: u64) -> String {
    let mut table = TextTable::new(&["NODE", "ROUTER", "AS", "SESSION", "BFD", "ANNOUNCED"]);
    for state @ NodeSession { node, session, prefixes, .. } in sessions {
        let is_covered =
            |address: &IpAddr| prefixes.iter().any(|it| it.parse().is_ok_and(|it: IpNet| it.contains(address)));
        let single = session.announced.iter().filter(|address| !is_covered(address)).map(ToString::to_string);
        let routes: Vec<String> = prefixes.iter().cloned().chain(single).collect();
        let announced = if routes.is_empty() { "-".to_owned() } else { routes.join(", ") };
        let since = session.since_ms.map_or("none".to_owned(), |since_ms| ago(since_ms, now_ms));
        let bfd = if session.has_bfd { "yes" } else { "no" };
        let (router, asn) = (state.router(), session.asn.to_string());
        table.row([node.clone(), router, asn, since, bfd.to_owned(), announced]);
    }
    table.render()
}

/// Whether this machine runs the package's service.
pub(crate) fn has_service() -> bool {
    Path::new("/run/systemd/system").exists() && Path::new(DROP_IN).exists()
}

/// Lets the package's service set addresses from its next start on.
pub(crate) fn allow_service() -> std::io::Result<()> {
    std::fs::create_dir_all(DROP_IN_DIRECTORY)?;
    std::fs::copy(DROP_IN, Path::new(DROP_IN_DIRECTORY).join("service-addresses.conf")).map(drop)
}

fn permit() -> Result<Exit, CommandFailure> {
    if !has_service() {
        let message = "this machine does not run the service of Grapevine's package; a node that root starts may set \
            addresses, and others need CAP_NET_ADMIN and CAP_NET_RAW";
        return Err(CommandFailure::say(Exit::No, message));
    }
    allow_service().or_exit(Exit::No)?;
    for command in [&["daemon-reload"][..], &["try-restart", "grapevine"]] {
        let status = Command::new("systemctl").args(command).status().or_exit(Exit::No)?;
        if !status.success() {
            return Err(CommandFailure::say(Exit::No, format!("`systemctl {}` has failed", command.join(" "))));
        }
    }
    print("this node can hold service addresses\n")?;
    Ok(Exit::Ok)
}

#[cfg(test)]
mod tests {
    use grapevine_configuration::service_address::{AbsentNode, AddressHolder, OtherMachine};

    use super::*;

    #[test]
    fn each_address_has_its_holder_and_the_next_one() {
        let holders = vec![AddressHolder { node: "ns1".to_owned(), since_ms: 0 }];
        let other = OtherMachine {
            address: [192, 0, 2, 53].into(),
            hardware: "00:00:5e:00:53:01".to_owned(),
            since_ms: 0,
            node: None,
            cluster: None,
            is_copy: false,
        };
        let absent = vec![AbsentNode { node: "ns4".to_owned(), is_near: false, problem: "it is elsewhere".to_owned() }];
        let addresses = [
            ServiceAddress {
                holders,
                next: Some("ns3".to_owned()),
                absent: absent.clone(),
                others: vec![other],
                ..ServiceAddress::new([192, 0, 2, 53].into())
            },
            ServiceAddress { absent, ..ServiceAddress::new([192, 0, 2, 54].into()) },
        ];
        let expected = "\
ADDRESS     HELD BY  SINCE   NEXT
192.0.2.53  ns1      2m ago  ns3
192.0.2.54  nobody   -       -

another machine has the service address 192.0.2.53 too, and gets the queries of some clients: 00:00:5e:00:53:01; give it another address
ns4 takes no address: it is elsewhere
";
        assert_eq!(render(&addresses, 120_000), expected);
    }
}
