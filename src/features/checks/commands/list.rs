//! `grapevine check list` and `grapevine check show`.

use grapevine_control::cli::{CommandFailure, ControlArgs, Exit, JsonArgs, NameArg, TextTable, print, print_json};
use grapevine_dns::text::span;
use grapevine_dns::zone::Name;
use grapevine_io::host::wall_ms;

use crate::checks::handlers::{CHECK, CHECKS};
use crate::checks::report::{AddressHealth, CheckReport, CheckedAddress};

/// Lists the checked names with the state of each address, problems first
#[derive(clap::Args, Debug)]
pub(crate) struct CheckListArgs {
    /// Only this name and the names below it
    domain: Option<Name>,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

/// Shows the health check of a name, with the state of each address
#[derive(clap::Args, Debug)]
pub(crate) struct CheckShowArgs {
    #[command(flatten)]
    name: NameArg,
    #[command(flatten)]
    control: ControlArgs,
    #[command(flatten)]
    json: JsonArgs,
}

pub(crate) fn list(args: &CheckListArgs) -> Result<Exit, CommandFailure> {
    let report = args.control.ask(CHECKS.call().maybe("domain", args.domain.as_ref()))?;
    if args.json.json {
        print_json(&report)?;
    } else if report.checks.is_empty() {
        let place = args.domain.as_ref().map_or_default(|domain| format!(" in {domain}"));
        print(&format!("no name{place} has a health check; `grapevine check add NAME PROBE` adds one\n"))?;
    } else {
        print(&report.checks.iter().map(render_check).collect::<Vec<_>>().join("\n"))?;
    }
    Ok(Exit::Ok)
}

pub(crate) fn show(args: &CheckShowArgs) -> Result<Exit, CommandFailure> {
    let check = args.control.ask(CHECK.of(&args.name))?;
    if !check.has_check() {
        let message = format!(
            "{name} has no health check of its own; `grapevine explain {name}` shows that of its wildcard or target",
            name = check.name
        );
        return Err(CommandFailure::say(Exit::No, message));
    }
    args.json.print(&check, || render_check(&check))?;
    Ok(Exit::Ok)
}

/// A line with the name and its probe, a table of its addresses, and its warnings.
pub(crate) fn render_check(check: &CheckReport) -> String {
    let mut table = TextTable::new(&["ADDRESS", "STATE", "FOR", "ANSWERED", "SEEN BY", "DETAILS"]);
    for it in &check.addresses {
        let time = it.since_ms.map_or("-".to_owned(), |since_ms| span(wall_ms().saturating_sub(since_ms) / 1000));
        let answered = if it.is_answered { "yes" } else { "no" };
        let nodes = if it.nodes.is_empty() { "-".to_owned() } else { it.nodes.join(",") };
        table.row([it.address.to_string(), it.state.to_string(), time, answered.to_owned(), nodes, details(it)]);
    }
    let mut text = format!("{}  {}\n", check.name, check.probes.first().map_or("no probe", String::as_str));
    if !check.addresses.is_empty() {
        text.extend(table.render().lines().map(|line| format!("  {line}\n")));
    }
    text.extend(check.warnings.iter().map(|warning| format!("  warning: {warning}\n")));
    text
}

/// The role of an address, the reason for its state, and the latest results that differ from that.
fn details(address: &CheckedAddress) -> String {
    let is_waiting = address.state == AddressHealth::Unknown && address.results.is_empty();
    let flags =
        [(address.is_backup, "backup"), (address.is_in_maintenance, "maintenance"), (is_waiting, "no probe result")];
    let flags = flags.into_iter().filter(|(is_set, _)| *is_set).map(|(_, word)| word.to_owned());
    let differing = address.results.iter().filter(|result| result.failure != address.reason);
    let differing = differing.map(|it| format!("{} now: {}", it.node, it.failure.as_deref().unwrap_or("passes")));
    flags.chain(address.reason.clone()).chain(differing).collect::<Vec<_>>().join("; ")
}
