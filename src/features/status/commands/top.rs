//! `grapevine top`: the state of the cluster, renewed every few seconds.

use std::collections::BTreeMap;
use std::io::IsTerminal;
use std::thread::sleep;
use std::time::Duration;

use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, TextTable, ago, ask, parse_timeout, print, print_update, wrap,
};
use grapevine_control::cluster::{HealthReport, STATUS, Status};
use grapevine_io::host::wall_ms;

use super::status::glance;
use crate::querylog::commands::traffic;
use crate::querylog::{FIGURES, SpanArgs};

/// The control sequences that begin at the upper left corner, and that remove the rest of the screen.
const TO_START: &str = "\x1b[H";
const CLEAR_LINE: &str = "\x1b[K\n";
const CLEAR_REST: &str = "\x1b[J";
/// The most members that are shown. The busiest come first.
const MAX_ROWS: usize = 12;

/// Shows live statistics: the cluster's state, queries per node, top names and top clients
///
/// The statistics cover the last hour by default. A time range with an end, such as `--since 21:00 --until 22:00`, is
/// printed once.
#[derive(clap::Args, Debug)]
pub(crate) struct TopArgs {
    /// The refresh interval
    #[arg(long, short, value_name = "TIME", default_value = "2s", value_parser = parse_timeout)]
    interval: Duration,
    /// Exit after this many updates
    #[arg(long, short = 'n', value_name = "N")]
    updates: Option<usize>,
    #[command(flatten)]
    span: SpanArgs,
    /// Only the queries of this device, address or network
    #[arg(long, value_name = "DEVICE")]
    client: Option<String>,
    /// Only the queries for this domain and its subdomains, or for names that contain this word
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    #[command(flatten)]
    control: ControlArgs,
}

pub(crate) fn run(args: &TopArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let figures = || -> Result<String, CommandFailure> {
        let span = args.span.read()?;
        let request = FIGURES.call().maybe("from", span.from_ms).maybe("until", span.until_ms);
        let request = request.maybe("client", args.client.as_deref()).maybe("name", args.name.as_deref());
        match ask(client.send(request)) {
            Ok(report) => {
                Ok(format!("{}\n{}", traffic::render(&report, &args.span.words()), traffic::notes(&report.nodes)))
            }
            // Not every caller may see the query log.
            Err(problem) => Ok(wrap(&problem.to_string(), "")),
        }
    };
    if args.span.is_over() {
        print(&figures()?)?;
        return Ok(Exit::Ok);
    }
    let live_status = || ask(client.send(STATUS.call().flag("live", true)));
    let mut before = live_status()?;
    let on_terminal = std::io::stdout().is_terminal();
    for _ in 0..args.updates.unwrap_or(usize::MAX) {
        sleep(args.interval);
        let status = live_status()?;
        let text = format!("{}\n{}", render(&status, &before, wall_ms()), figures()?);
        let text = if on_terminal { TO_START.to_owned() + &text.replace('\n', CLEAR_LINE) + CLEAR_REST } else { text };
        if !print_update(&text)? {
            break;
        }
        before = status;
    }
    Ok(Exit::Ok)
}

fn render(status: &Status, before: &Status, now_ms: u64) -> String {
    let mut table = TextTable::new(&["MEMBER", "STATE", "QUERIES/S", "STARTED", "ZONES"]).right(&["QUERIES/S"]);
    let rates = rates(status, before);
    let mut members: Vec<_> = status.node_status.members.iter().filter(|member| !member.is_forgotten()).collect();
    members.sort_by_key(|member| std::cmp::Reverse(rates.get(member.name.as_str()).copied()));
    for member in members.iter().take(MAX_ROWS) {
        let health = status.overview.health.get(&member.name);
        table.row([
            member.name.clone(),
            crate::members::word(member.state).to_owned(),
            rates.get(member.name.as_str()).map_or("-".to_owned(), ToString::to_string),
            health.map_or("-".to_owned(), |report| ago(report.health.started_ms, now_ms)),
            crate::members::zones_of(member).to_owned(),
        ]);
    }
    format!("{}\n{}", glance(status, now_ms, false), table.render())
}

/// The queries per second of each member between two reports.
fn rates<'s>(status: &'s Status, before: &Status) -> BTreeMap<&'s str, u64> {
    let rate = |(name, report): (&'s String, &HealthReport)| {
        let earlier = before.overview.health.get(name)?;
        // A node that has restarted counts from 0.
        let time = |report: &HealthReport, status: &Status| report.measured_ms.unwrap_or(status.node_status.at_ms);
        let elapsed_ms = time(report, status).checked_sub(time(earlier, before)).filter(|ms| *ms > 0)?;
        let queries = report.health.queries.checked_sub(earlier.health.queries)?;
        Some((name.as_str(), queries * 1000 / elapsed_ms))
    };
    status.overview.health.iter().filter_map(rate).collect()
}
