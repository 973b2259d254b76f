//! `grapevine ask` and `grapevine explain`: how a name is answered, on every node, and why.

use grapevine_answering::resolution::CachedAnswer;
use grapevine_control::api::ApiRequest;
use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, WIDTH, ask, wrap};
use grapevine_dns::text::asked_name;
use grapevine_dns::zone::{Name, RecordType, ViewName};
use serde::de::DeserializeOwned;

use super::ask::{ASK, AskReport, MemberAnswer};
use super::steps::{EXPLAIN, ExplainReport};
use crate::blocking::client_of_group;
use crate::checks::render_check;
use crate::history::origin_of;

/// The most members whose names are shown for one answer.
const AT_A_GLANCE: usize = 12;

/// Queries every member, and compares the responses
#[derive(clap::Args, Debug)]
pub(crate) struct AskArgs {
    /// The domain name, or a URL or other string that contains it
    #[arg(value_parser = asked_name)]
    name: Name,
    /// The record type
    #[arg(default_value = "A", value_name = "TYPE")]
    rtype: RecordType,
    /// Query as this client: its address, or its name if the cluster knows it
    #[arg(long, value_name = "CLIENT", conflicts_with = "group")]
    client: Option<String>,
    /// Query as a client of this group
    #[arg(long, value_name = "GROUP")]
    group: Option<String>,
    #[command(flatten)]
    output: OutputArgs,
}

impl AskArgs {
    /// Sends a request about the query. Without a client or a group, the client is this machine.
    fn send<A: DeserializeOwned>(&self, request: ApiRequest<(), A>) -> Result<A, CommandFailure> {
        let control = self.output.control.client()?;
        let client = match &self.group {
            Some(group) => Some(client_of_group(&control, group)?.to_string()),
            None => self.client.clone(),
        };
        ask(control.send(request.of(&self.name).query("type", self.rtype).maybe("client", client)))
    }

    /// The command that explains the answer.
    fn explaining(&self) -> String {
        let client = self.client.as_ref().map(|client| format!(" --client {client}"));
        let client = client.or_else(|| Some(format!(" --group {}", self.group.as_ref()?))).unwrap_or_default();
        format!("grapevine explain {}{client}", self.name.to_string().trim_end_matches('.'))
    }
}

pub(crate) fn run(args: &AskArgs) -> Result<Exit, CommandFailure> {
    let report = args.send(ASK)?;
    args.output.json.print(&report, || render(&report, &args.explaining()))?;
    Ok(if report.is_same { Exit::Ok } else { Exit::No })
}

pub(crate) fn explain(args: &AskArgs) -> Result<Exit, CommandFailure> {
    let report = args.send(EXPLAIN)?;
    args.output.json.print(&report, || render_steps(&report, args.rtype))?;
    Ok(Exit::Ok)
}

/// The answers, with equal ones together. `explaining` is the command that says why they are so.
fn render(report: &AskReport, explaining: &str) -> String {
    let mut groups: Vec<(&MemberAnswer, Vec<&MemberAnswer>)> = Vec::new();
    for answer in &report.answers {
        match groups.iter_mut().find(|(first, _)| first.rcode == answer.rcode && first.records == answer.records) {
            Some((_, members)) => members.push(answer),
            None => groups.push((answer, vec![answer])),
        }
    }
    groups.sort_by_key(|(_, members)| std::cmp::Reverse(members.len()));
    let mut text = view_line(report.view.as_ref());
    for (answer, members) in &groups {
        text.push_str(&format!("{}\n", who(members)));
        text.push_str(&answered(answer));
    }
    if !report.down.is_empty() {
        text.push_str(&format!("\n{}", wrap(&format!("not queried, because down: {}", report.down.join(", ")), "")));
    }
    if report.answers.iter().any(|answer| answer.blocked_by.is_some()) {
        text.push_str(&format!("\n`{explaining}` shows the rule and how to override it\n"));
    }
    let count = report.answers.len();
    match (report.is_same, count) {
        (_, 1) => {}
        (true, _) => text.push_str(&format!("\nall {count} nodes give the same answer\n")),
        (false, _) => {
            let different: Vec<&str> =
                groups[1..].iter().flat_map(|(_, members)| members).map(|member| member.node.as_str()).collect();
            text.push_str(&format!("\n{}", wrap(&format!("the answers differ: see {}", different.join(", ")), "")));
        }
    }
    text
}

fn view_line(view: Option<&ViewName>) -> String {
    view.map_or_default(|view| format!("the client is in the view {view}\n"))
}

/// The members with their times. Of many, only how many.
fn who(members: &[&MemberAnswer]) -> String {
    if members.len() <= AT_A_GLANCE {
        let mut lines = vec![timed(members[0])];
        for name in members[1..].iter().map(|member| timed(member)) {
            match lines.last_mut() {
                Some(line) if line.len() + 2 + name.len() <= WIDTH => line.push_str(&format!("  {name}")),
                _ => lines.push(name),
            }
        }
        return lines.join("\n");
    }
    let times = || members.iter().map(|member| member.took_us as f64 / 1000.0);
    let (least, most) = (times().fold(f64::INFINITY, f64::min), times().fold(0.0, f64::max));
    format!("{} nodes ({least:.1} to {most:.1} ms)", members.len())
}

/// `ns1 (0.2 ms)`.
fn timed(answer: &MemberAnswer) -> String {
    format!("{} ({:.1} ms)", answer.node, answer.took_us as f64 / 1000.0)
}

fn answered(answer: &MemberAnswer) -> String {
    let mut text = match (&answer.rcode, &answer.error) {
        (Some(rcode), _) if answer.records.is_empty() => format!("  {rcode}, no records\n"),
        (Some(rcode), _) => format!("  {rcode}\n"),
        (None, error) => format!("  no answer: {}\n", error.as_deref().unwrap_or("unknown reason")),
    };
    answer.records.iter().for_each(|record| text.push_str(&format!("  {record}\n")));
    if let Some(zone) = &answer.blocked_by {
        text.push_str(&format!("  blocked by {zone}\n"));
    }
    if let Some(reason) = &answer.reason {
        text.push_str(&wrap(reason, "  "));
    }
    text
}

fn render_steps(report: &ExplainReport, rtype: RecordType) -> String {
    let mut text = view_line(report.view.as_ref())
        + &format!("{} answers about {rtype}:\n{}", timed(&report.answer), answered(&report.answer));
    for step in &report.steps {
        let zone = match (&step.zone, step.serial) {
            (Some(zone), Some(serial)) => format!(" (zone {zone} serial {serial})"),
            _ => String::new(),
        };
        text.push_str(&format!("\n{}", wrap(&format!("{}{zone}: {}", step.name, step.why), "")));
        for record in &step.records {
            text.push_str(&format!("  {}\n{}", record.record, wrap(&origin_of(record), "    ")));
        }
        text.extend(step.checks.iter().map(|check| format!("\nhealth check of {}", render_check(check))));
    }
    for cached in &report.cached {
        let CachedAnswer { name, rtype, rcode, remaining_s, .. } = cached;
        text.push_str(&format!("\nin the cache: {name} {rtype} {rcode}, for {remaining_s} more seconds\n"));
    }
    text
}
