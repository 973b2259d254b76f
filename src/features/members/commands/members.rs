//! `grapevine member`: lists the members of the cluster, as this node sees them.

use std::collections::BTreeMap;

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, OutputArgs, ShowArgs, TextTable, ago, ask, print, print_json,
};
use grapevine_control::cluster::{HealthReport, STATUS};
use grapevine_io::host::wall_ms;
use grapevine_membership::report::DEFAULT_SITE;
use grapevine_membership::swim::{MemberEvent, MemberState};
use grapevine_node::node::MemberStatus;

use crate::members::handlers::{FORGET_MEMBER, MEMBER_EVENTS, MEMBERS, NEW_CLUSTER};

/// Lists the cluster members and their events, or removes one; the default verb is `list`
#[derive(clap::Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct MemberArgs {
    #[command(subcommand)]
    command: Option<MemberCommand>,
    #[command(flatten)]
    list: OutputArgs,
}

#[derive(clap::Subcommand, Debug)]
enum MemberCommand {
    /// Lists the members with their state, latency, version and site
    List(OutputArgs),
    /// Shows one entry of the list of members
    Show(ShowArgs),
    /// Lists joins, suspicions, failures, recoveries and address moves since this node started, with reasons and
    /// witnesses
    Events(EventsArgs),
    /// Removes a member that is down or was stopped, and will not return
    Remove(RemoveArgs),
    /// Starts a new cluster from the zone files of a node that waits for its cluster
    ///
    /// Use it only if no node with the cluster's data is left. If such a node returns later, zones that were deleted after these
    /// files were written come back.
    NewCluster(ControlArgs),
}

#[derive(clap::Args, Debug)]
struct EventsArgs {
    /// Only events about this member
    name: Option<String>,
    /// The number of events to show
    #[arg(short, long, value_name = "N", default_value_t = 50)]
    number: usize,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

#[derive(clap::Args, Debug)]
struct RemoveArgs {
    /// The member's name
    name: String,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(args: &MemberArgs) -> Result<Exit, CommandFailure> {
    match &args.command {
        None => list(&args.list),
        Some(MemberCommand::List(args)) => list(args),
        Some(MemberCommand::Show(args)) => show(args),
        Some(MemberCommand::Events(args)) => events(args),
        Some(MemberCommand::Remove(args)) => remove(args),
        Some(MemberCommand::NewCluster(args)) => new_cluster(args),
    }
}

fn events(args: &EventsArgs) -> Result<Exit, CommandFailure> {
    let request = MEMBER_EVENTS.call().query("limit", args.number).maybe("member", args.name.as_ref());
    let events = args.control.ask(request)?;
    args.json.print(&events, || render_events(&events, wall_ms()))?;
    Ok(Exit::Ok)
}

fn remove(args: &RemoveArgs) -> Result<Exit, CommandFailure> {
    args.control.ask(FORGET_MEMBER.of(&args.name))?;
    print(&format!(
        "{} is removed on all nodes that this one reaches; it rejoins if it is started again, unless its release is below the cluster level\n",
        args.name
    ))?;
    Ok(Exit::Ok)
}

fn new_cluster(control: &ControlArgs) -> Result<Exit, CommandFailure> {
    control.ask(NEW_CLUSTER)?;
    print("this node has started a new cluster and imports its zone files; `grapevine status` shows the result\n")?;
    print(
        "zone files have no users, tokens, TSIG keys, rules, settings, DNSSEC keys, secondary or catalog zones, or approvals of local \
             blocklist files: create them again. Zones that were signed \
             are now unsigned, so remove their DS records from the parent zones\n",
    )?;
    Ok(Exit::Ok)
}

fn show(args: &ShowArgs) -> Result<Exit, CommandFailure> {
    let status = args.control.ask(STATUS)?;
    let member = args.select(status.node_status.members, |member| (!member.is_forgotten()).then_some(&member.name));
    args.print("member", member, |member| {
        render(&[member], &status.overview.health, status.process.is_standalone, wall_ms())
    })
}

fn list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    if args.json.json {
        print_json(&ask(client.send(MEMBERS))?)?
    } else {
        let status = ask(client.send(STATUS))?;
        print(&render(&status.node_status.members, &status.overview.health, status.process.is_standalone, wall_ms()))?
    }
    Ok(Exit::Ok)
}

/// The table of members. Forgotten ones are not shown. `is_standalone` if this node has no gossip port.
pub(crate) fn render(
    members: &[MemberStatus],
    health: &BTreeMap<String, HealthReport>,
    is_standalone: bool,
    now_ms: u64,
) -> String {
    let has_sites = members.iter().any(|member| member.site != DEFAULT_SITE);
    let titles =
        ["MEMBER", "STATE", "SINCE", "GOSSIP", "DISTANCE", "VERSION", "ZONES", if has_sites { "SITE" } else { "" }];
    let mut table = TextTable::new(&titles).right(&["DISTANCE"]);
    for member in members.iter().filter(|member| !member.is_forgotten()) {
        let report = health.get(&member.name);
        let distance = report.and_then(|report| report.latency_us);
        let version = report.map_or("-", |report| &report.health.version);
        table.row([
            member.name.clone(),
            word(member.state).to_owned(),
            ago(member.since_ms, now_ms),
            if member.this_node && is_standalone { "-".to_owned() } else { member.gossip.to_string() },
            distance.map_or("-".to_owned(), |us| format!("{:.1} ms", us as f64 / 1000.0)),
            version.to_owned(),
            zones_of(member).to_owned(),
            if has_sites { member.site.clone() } else { String::new() },
        ]);
    }
    table.render()
}

/// The table of events, the oldest first.
fn render_events(events: &[MemberEvent], now_ms: u64) -> String {
    if events.is_empty() {
        return "no events\n".to_owned();
    }
    let mut table = TextTable::new(&["WHEN", "MEMBER", "EVENT", "REASON"]);
    for event in events {
        table.row([ago(event.at_ms, now_ms), event.member.clone(), event.kind.to_string(), event.to_string()]);
    }
    table.render()
}

/// Whether a member serves the same zones as this node.
pub(crate) fn zones_of(member: &MemberStatus) -> &'static str {
    match (member.this_node, member.in_sync, member.state) {
        (true, ..) => "this node",
        (_, _, MemberState::Down | MemberState::Left) => "-",
        (_, true, _) => "same",
        (_, false, _) => "differ",
    }
}

pub(crate) fn word(state: MemberState) -> &'static str {
    match state {
        MemberState::Alive => "alive",
        MemberState::Suspect => "suspect",
        MemberState::Down => "down",
        MemberState::Left => "left",
    }
}

#[cfg(test)]
mod tests {
    use grapevine_membership::report::MemberHealth;

    use super::*;

    #[test]
    fn each_member_has_its_state_and_since_when() {
        let member = |name: &str, state, this_node, in_sync| MemberStatus {
            this_node,
            in_sync,
            ..MemberStatus::new(name.to_owned(), ([127, 0, 0, 1], 7301).into(), state, 1_000)
        };
        let members = [
            member("n1", MemberState::Alive, true, true),
            member("n2", MemberState::Suspect, false, false),
            member("n3", MemberState::Down, false, true),
        ];
        let health = HealthReport {
            health: MemberHealth { version: "0.1.0".to_owned(), ..MemberHealth::default() },
            latency_us: Some(240),
            ..HealthReport::default()
        };
        let health = BTreeMap::from([("n2".to_owned(), health)]);
        let expected = "\
MEMBER  STATE    SINCE       GOSSIP          DISTANCE  VERSION  ZONES
n1      alive    3m 12s ago  127.0.0.1:7301         -  -        this node
n2      suspect  3m 12s ago  127.0.0.1:7301    0.2 ms  0.1.0    differ
n3      down     3m 12s ago  127.0.0.1:7301         -  -        -
";
        assert_eq!(render(&members, &health, false, 193_000), expected);
        assert!(!render(&members[..1], &health, true, 193_000).contains("7301"));
    }
}
