//! `grapevine status`: shows the state of the cluster at a glance.

use std::fmt::Write;

use grapevine_configuration::service_address::ServiceAddress;
use grapevine_control::cli::{
    Colour, CommandFailure, ControlArgs, Exit, JsonArgs, ask, held, paint, print, print_json, wrap,
};
use grapevine_control::client::ControlClient;
use grapevine_control::cluster::{Problem, STATUS, Status};
use grapevine_dns::text::span;
use grapevine_io::host::wall_ms;
use grapevine_membership::report::HeldOn;

use crate::members::commands::members;
use crate::status::handlers::SUMMARY;
use crate::users::session::SESSION;
use crate::zones::commands::list;

/// The most nodes that are named as announcing an address.
const MAX_NAMES: usize = 8;
/// The most notices and held files without `--all`, so that the output fits a terminal of 24 lines.
const MAX_NOTICES: usize = 6;
const MAX_HELD: usize = 4;
const MAX_REMARKS: usize = 3;
const MAX_SETTINGS: usize = 3;
/// The gossip address of a standalone node.
const NO_GOSSIP: &str = "off; to add nodes, restart this one with --key-file and --gossip";

/// Shows whether all nodes serve the same zones, and what needs attention on any node
#[derive(clap::Args, Debug)]
pub(crate) struct StatusArgs {
    /// Also show this node, its members and its zones
    #[arg(long, short)]
    all: bool,
    /// Exit with 1 if anything needs attention, or 3 if the node is unreachable; for cron and monitoring
    #[arg(long)]
    check: bool,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn run(args: &StatusArgs) -> Result<Exit, CommandFailure> {
    match args.control.client().and_then(|client| show(args, &client)) {
        // Monitoring systems show what is on standard output.
        Err(failure) if args.check && failure.exit() == Exit::Unreachable => {
            print(&format!("{failure}\n"))?;
            Ok(failure.exit())
        }
        exit => exit,
    }
}

fn show(args: &StatusArgs, client: &ControlClient) -> Result<Exit, CommandFailure> {
    let exit = |is_well: bool| if args.check && !is_well { Exit::No } else { Exit::Ok };
    if args.check && client.is_anonymous() && !ask(client.send(SESSION))?.reads {
        let counts = ask(client.send(SUMMARY))?;
        let advice = if counts.is_well { "" } else { "a token with the scope `read` shows the details\n" };
        args.json.print(&counts, || with_count(&counts.summary, counts.problems) + advice)?;
        return Ok(exit(counts.is_well));
    }
    let status = ask(client.send(STATUS))?;
    if args.json.json {
        print_json(&status)?
    } else if args.check {
        print(&format!("{}{}", headline(&status), attention(&status, wall_ms(), args.all)))?;
    } else {
        print(&glance(&status, wall_ms(), args.all))?;
    }
    if args.all && !args.json.json {
        print(&details(&status, wall_ms()))?;
    }
    Ok(exit(status.overview.is_well))
}

/// One line for monitoring systems, which may show no other.
fn headline(status: &Status) -> String {
    let worst = worst_problem(status).map_or_default(|it| it + "; ");
    with_count(&(worst + &status.overview.summary), status.problem_count())
}

fn with_count(summary: &str, problems: usize) -> String {
    match problems {
        0 => format!("{summary}\n"),
        1 => format!("{summary}; 1 thing needs attention\n"),
        count => format!("{summary}; {count} things need attention\n"),
    }
}

/// The worst problem without its cause and remedy, unless the summary reports it.
fn worst_problem(status: &Status) -> Option<String> {
    let first_clause = |text: &str| text.split("; ").flat_map(|it| it.split(": ")).take(1).collect::<String>();
    let held = status.held.iter().chain(&status.held_elsewhere).next();
    match status.overview.ranked.first().map(|notice| (&notice.problem, &notice.text)) {
        _ if !status.node_status.initialised => None,
        Some((
            Problem::MemberDown { .. }
            | Problem::MemberStopped { .. }
            | Problem::MemberUnreachable { .. }
            | Problem::Lag { .. },
            _,
        )) => None,
        None | Some((Problem::Drained { .. }, _)) => {
            // Entries without a zone have the root as their origin.
            held.map(|it| match it.held.origin.is_root() {
                true => format!("a file or directory on {} is not used", it.node),
                false => format!("the file of {} is held on {}", it.held.origin, it.node),
            })
        }
        Some((Problem::OfMember { node, .. }, _))
            if status.overview.lags.first().is_some_and(|it| it.node == *node) =>
        {
            None
        }
        Some((Problem::OfMember { node, reason }, _)) => Some(format!("{node}: {}", first_clause(reason))),
        Some((_, text)) => Some(first_clause(text)),
    }
}

/// The state in one sentence, and what needs attention.
pub(super) fn glance(status: &Status, now_ms: u64, all: bool) -> String {
    let overview = &status.overview;
    let colour = if overview.is_well { Colour::Green } else { Colour::Yellow };
    let worst = worst_problem(status).map_or_default(|problem| wrap(&problem, ""));
    let summary = paint(colour, (worst + &wrap(&overview.summary, "")).trim_end());
    let service: String =
        overview.service.iter().map(|address| format!("{}\n", service_holder(address, now_ms))).collect();
    format!("{summary}\n{service}{}", attention(status, now_ms, all))
}

/// `192.0.2.53 is held by ns1, for 3h 2m`, or `192.0.2.53 is announced by ns1, ns2`.
fn service_holder(address: &ServiceAddress, now_ms: u64) -> String {
    match &address.holders[..] {
        [] => format!("{} has no holder", address.address),
        holders if address.routers.iter().any(|router| router.is_announced) => {
            let mut names: Vec<String> = holders.iter().take(MAX_NAMES).map(|holder| holder.node.clone()).collect();
            if holders.len() > MAX_NAMES {
                names.push(format!("{} more", holders.len() - MAX_NAMES));
            }
            format!("{} is announced by {}", address.address, names.join(", "))
        }
        [holder, ..] => {
            let time = span(now_ms.saturating_sub(holder.since_ms) / 1000);
            format!("{} is held by {}, for {time}", address.address, holder.node)
        }
    }
}

/// The problems that need attention.
fn attention(status: &Status, now_ms: u64, all: bool) -> String {
    let (overview, mut text) = (&status.overview, String::new());
    let mut hidden = 0;
    let mut shown = |count: usize, most: usize| {
        let shown = if all { count } else { count.min(most) };
        hidden += count - shown;
        ..shown
    };
    if !overview.problems.is_empty() {
        text.push('\n');
    }
    for notice in &overview.problems[shown(overview.problems.len(), MAX_NOTICES)] {
        text.push_str(&wrap(&notice.text, "  ").replacen("  ", "- ", 1));
    }
    let files: Vec<HeldOn> = status.held.iter().chain(&status.held_elsewhere).cloned().collect();
    text.push_str(&held::render(&files[shown(files.len(), MAX_HELD)], now_ms));
    let sections = [
        ("\nserved, but probably unintended:\n", &overview.remarks, MAX_REMARKS),
        ("\nsettings that differ between nodes:\n", &overview.settings, MAX_SETTINGS),
        ("\nwithout DNSSEC validation:\n", &overview.unvalidated, MAX_REMARKS),
    ];
    for (title, lines, most) in sections.into_iter().filter(|(_, lines, _)| !lines.is_empty()) {
        text.push_str(title);
        text.extend(lines[shown(lines.len(), most)].iter().map(|line| wrap(line, "  ")));
    }
    if !overview.upgrade_waits_for.is_empty() {
        let members = overview.upgrade_waits_for.join(", ");
        let level = status.node_status.level;
        text.push('\n');
        text.push_str(&wrap(
            &format!("the cluster stays at level {level} until these members are upgraded or removed: {members}"),
            "",
        ));
    }
    if hidden > 0 {
        writeln!(text, "\n{hidden} more: `grapevine status --all` shows everything").expect("a string takes all");
    }
    text
}

/// This node, its members and its zones.
fn details(status: &Status, now_ms: u64) -> String {
    let (node_status, process) = (&status.node_status, &status.process);
    let addresses = |list: &[std::net::SocketAddr]| list.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let mut lines = vec![
        ("node", format!("{} in cluster {}", node_status.name, node_status.cluster)),
        ("process", format!("{}, version {}, up {}", process.pid, process.version, span(status.uptime_ms / 1000))),
        ("dns", addresses(&process.dns)),
        ("gossip", if process.is_standalone { NO_GOSSIP.to_owned() } else { node_status.gossip.to_string() }),
        ("zone files", process.zones_dir.display().to_string()),
        ("data", process.data_dir.display().to_string()),
    ];
    if !process.service.is_empty() {
        lines.insert(3, ("service", format!("{} (shared)", addresses(&process.service))));
    }
    let mut text = String::from("\n");
    for (label, value) in lines {
        writeln!(text, "{label:<11} {value}").expect("a string takes all");
    }
    text.push_str(&format!(
        "\n{}",
        members::render(&node_status.members, &status.overview.health, process.is_standalone, now_ms)
    ));
    if node_status.zones.is_empty() {
        let place = process.zones_dir.display();
        text.push_str(&format!("\nno zones yet: save one as {place}/<origin>.zone, or use `grapevine zone add`\n"));
    } else {
        text.push_str(&format!("\n{}", list::render(&node_status.zones)));
    }
    text
}
