//! `grapevine query list`: who asked what, on all nodes.

use std::thread::sleep;
use std::time::{Duration, UNIX_EPOCH};

use grapevine_control::api::ApiCall;
use grapevine_control::cli::{
    CommandFailure, ControlArgs, Exit, JsonArgs, TextTable, ask, eprint, print, print_json, print_update, warn, wrap,
};
use grapevine_control::client::ControlClient;

use super::time_span::{ClockTimes, SpanArgs};
use super::traffic;
use crate::querylog::handlers::{KeptOnNode, QUERIES, QueriesReport, QueryLine};

/// The most queries that one request asks for.
const MAX_PAGE: usize = 1000;
/// The most pages for a few queries. More queries may take more.
const MIN_PAGES: usize = 12;
/// How often new queries are asked for.
const FOLLOW_EVERY: Duration = Duration::from_secs(1);
/// The most new queries that are printed at a time.
const MAX_FOLLOWED: usize = 50_000;
/// The characters at the beginning of a cell that make spreadsheets calculate.
const FORMULAS: [char; 6] = ['=', '+', '-', '@', '\t', '\r'];

/// Searches the query log of all nodes, newest last
///
/// The setting `queries.keep` enables the query log and sets its retention time.
#[derive(clap::Args, Debug)]
pub(crate) struct QueriesArgs {
    /// Only this domain and its subdomains, or all names that contain this word
    name: Option<String>,
    /// Only this device, address or network
    #[arg(long, value_name = "DEVICE")]
    client: Option<String>,
    #[command(flatten)]
    span: SpanArgs,
    #[command(flatten)]
    answers: AnswerArgs,
    /// Keep running, and print new queries as they arrive
    #[arg(long, short, conflicts_with_all = ["until", "json", "csv"])]
    follow: bool,
    /// Show the reason for the response below each query
    #[arg(long, conflicts_with_all = ["json", "csv"])]
    why: bool,
    /// The number of queries to show
    #[arg(long, short = 'n', value_name = "N", default_value_t = 50)]
    limit: usize,
    /// Print CSV
    #[arg(long, conflicts_with = "json")]
    csv: bool,
    #[command(flatten)]
    json: JsonArgs,
    #[command(flatten)]
    control: ControlArgs,
}

/// Filters by response.
#[derive(clap::Args, Debug)]
#[group(multiple = false)]
struct AnswerArgs {
    /// Only queries that were neither blocked nor failed
    #[arg(long)]
    answered: bool,
    /// Only blocked names
    #[arg(long)]
    blocked: bool,
    /// Only errors, such as SERVFAIL
    #[arg(long)]
    errors: bool,
    /// Only responses that took 100 ms or longer
    #[arg(long)]
    slow: bool,
}

impl AnswerArgs {
    fn word(&self) -> Option<&'static str> {
        let words =
            [(self.answered, "answered"), (self.blocked, "blocked"), (self.errors, "errors"), (self.slow, "slow")];
        words.into_iter().find_map(|(is_wanted, word)| is_wanted.then_some(word))
    }
}

impl QueriesArgs {
    /// The request without its time.
    fn request(&self, limit: usize) -> ApiCall<QueriesReport> {
        let request = QUERIES.call().maybe("name", self.name.as_deref());
        let request = request.maybe("client", self.client.as_deref()).maybe("answers", self.answers.word());
        request.query("limit", limit.min(MAX_PAGE))
    }

    /// The newest queries, from several pages if it takes them. One client that repeats itself could fill any number of pages with a
    /// single line, so they have an end. `after` is the `newest` of an earlier report.
    fn newest(&self, client: &ControlClient, after: Option<&str>) -> Result<QueriesReport, CommandFailure> {
        let (span, wanted) = (self.span.read()?, if after.is_some() { MAX_FOLLOWED } else { self.limit.max(1) });
        let from = span.from_ms.filter(|_| after.is_none());
        let mut whole = QueriesReport { older: span.until_ms, ..QueriesReport::default() };
        let mut size = wanted;
        for page in 0..MIN_PAGES + wanted / MAX_PAGE * 2 {
            let request = self.request(size).maybe("from", from).maybe("after", after).maybe("until", whole.older);
            let mut next = ask(client.send(request))?;
            if page > 0 {
                next.newest = whole.newest;
            }
            whole.queries.append(&mut next.queries);
            next.queries = whole.queries;
            whole = next;
            if whole.older.is_none() || whole.queries.len() >= wanted {
                break;
            }
            size = (size * 4).min(MAX_PAGE);
        }
        Ok(whole)
    }
}

pub(crate) fn run(args: &QueriesArgs) -> Result<Exit, CommandFailure> {
    let client = args.control.client()?;
    let mut report = args.newest(&client, None)?;
    if args.json.json {
        print_json(&report)?;
        return Ok(Exit::Ok);
    }
    report.queries.truncate(args.limit);
    report.queries.reverse();
    if args.csv {
        print(&csv(&report.queries))?;
    } else if report.queries.is_empty() && report.nodes.iter().any(|node| node.since_ms.is_some()) {
        print("no query was found\n")?;
    } else {
        print(&render(&report.queries, args.why))?;
    }
    let mut notes = traffic::notes(&report.nodes);
    if let Some(older) = report.older.filter(|_| report.queries.len() < args.limit) {
        notes += &wrap(&format!("older ones: --until \"{}\"", ClockTimes::with_date().show(older)), "");
    }
    // They must not get into a file with the queries.
    if args.csv {
        eprint(&notes)
    } else {
        print(&notes)?
    }
    let mut is_following = args.follow;
    while is_following {
        sleep(FOLLOW_EVERY);
        let earlier = report;
        report = args.newest(&client, Some(&earlier.newest))?;
        report.nodes.iter().flat_map(|node| new_problems(node, &earlier.nodes)).for_each(|problem| warn(&problem));
        if report.older.is_some() {
            warn("queries arrive too fast, and some are not shown; filter by name or client");
        }
        let lines: String = report.queries.iter().rev().map(|line| follow_line(line, args.why)).collect();
        is_following = print_update(&lines)?;
    }
    Ok(Exit::Ok)
}

/// The problems of a node that the last poll did not report. Numbers, such as the end of a gap, can change with each poll.
fn new_problems(node: &KeptOnNode, earlier: &[KeptOnNode]) -> Vec<String> {
    let mut node = node.clone();
    if let Some(known) = earlier.iter().find(|known| known.node == node.node) {
        let words = |problem: &str| problem.replace(char::is_numeric, "");
        node.problem.take_if(|problem| known.problem.as_deref().map(words) == Some(words(problem)));
        node.missing.retain(|gap| known.missing.iter().all(|old| old.from_ms != gap.from_ms));
    }
    traffic::problems(&node).collect()
}

/// The client as users know it.
fn client(line: &QueryLine) -> String {
    line.device.clone().or_else(|| Some(line.client?.to_string())).unwrap_or_else(|| "-".to_owned())
}

/// The name as users write it.
fn name(line: &QueryLine) -> String {
    line.unicode_name.as_ref().unwrap_or(&line.name).clone()
}

/// The answer in one word.
fn answer(line: &QueryLine) -> &str {
    if line.from == "blocked" { "blocked" } else { &line.rcode }
}

fn addresses(line: &QueryLine) -> String {
    Vec::from_iter(line.addresses.iter().map(ToString::to_string)).join(" ")
}

/// The reason, after the addresses that were answered.
fn reason(line: &QueryLine) -> String {
    let text = if line.addresses.is_empty() { line.why.clone() } else { format!("{}: {}", addresses(line), line.why) };
    wrap(&text, "    ")
}

fn source(line: &QueryLine) -> String {
    let count = if line.count > 1 { format!(", {} times", line.count) } else { String::new() };
    format!("{}{count}", line.source)
}

fn render(lines: &[QueryLine], with_reasons: bool) -> String {
    let Some(first) = lines.first() else { return String::new() };
    let times = ClockTimes::since(first.at_ms);
    let mut table = TextTable::new(&["TIME", "CLIENT", "NAME", "TYPE", "ANSWER", "FROM", "NODE"]);
    for line in lines {
        table.row([
            times.show(line.at_ms),
            client(line),
            name(line),
            line.rtype.clone(),
            answer(line).to_owned(),
            source(line),
            line.node.clone(),
        ]);
    }
    let text = table.render();
    if !with_reasons {
        return text;
    }
    let (head, rows) = text.split_once('\n').unwrap_or((&text, ""));
    let rows = rows.lines().zip(lines).map(|(row, line)| format!("{row}\n{}", reason(line)));
    format!("{head}\n{}", rows.collect::<String>())
}

/// A new query. Columns cannot fit those that come later.
fn follow_line(line: &QueryLine, with_reason: bool) -> String {
    let time = ClockTimes::since(line.at_ms).show(line.at_ms);
    let (client, answer, source) = (client(line), answer(line), source(line));
    let (name, QueryLine { rtype, node, .. }) = (name(line), line);
    let why = if with_reason { reason(line) } else { String::new() };
    format!("{time}  {client:<20}  {name:<32}  {rtype:<5}  {answer:<8}  {source}  {node}\n{why}")
}

/// A title, and the value for a query.
type CsvColumn = (&'static str, fn(&QueryLine) -> String);

const CSV_COLUMNS: [CsvColumn; 12] = [
    ("time", |line| humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(line.at_ms)).to_string()),
    ("count", |line| line.count.to_string()),
    ("client", |line| line.client.map_or_default(|client| client.to_string())),
    ("device", |line| line.device.clone().unwrap_or_default()),
    ("name", name),
    ("type", |line| line.rtype.clone()),
    ("answer", |line| line.rcode.clone()),
    ("from", |line| line.from.clone()),
    ("source", |line| line.source.clone()),
    ("microseconds", |line| line.took_us.to_string()),
    ("node", |line| line.node.clone()),
    ("addresses", addresses),
];

/// A table for spreadsheets (RFC 4180), which must not take untrusted names for formulas.
fn csv(lines: &[QueryLine]) -> String {
    let cell = |text: &str| {
        let guard = if text.starts_with(FORMULAS) { "'" } else { "" };
        format!("\"{guard}{}\"", text.replace('"', "\"\""))
    };
    let head = CSV_COLUMNS.map(|(title, _)| cell(title));
    let rows = lines.iter().map(|line| CSV_COLUMNS.map(|(_, value)| cell(&value(line))));
    [head].into_iter().chain(rows).map(|cells| cells.join(",") + "\r\n").collect()
}

/// `12 queries`.
pub(super) fn count(queries: u64) -> String {
    if queries == 1 { "1 query".to_owned() } else { format!("{queries} queries") }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::querylog::handlers::MissingQueries;

    #[test]
    fn following_reports_each_problem_and_gap_once() {
        let node = |problem: &str, gaps: &[(u64, &str)]| {
            let gap = |&(from_ms, reason): &(u64, &str)| MissingQueries {
                from_ms,
                reason: reason.into(),
                ..Default::default()
            };
            let missing = gaps.iter().map(gap).collect();
            KeptOnNode { node: "ns1".into(), since_ms: None, problem: Some(problem.into()), missing }
        };
        let earlier = [node("its clock is 9 s ahead", &[(1000, "old")])];
        assert_eq!(new_problems(&node("its clock is 10 s ahead", &[(1000, "old")]), &earlier), [""; 0]);
        let news = new_problems(&node("it is down", &[(1000, "old"), (2000, "new")]), &earlier);
        assert_matches!(&news[..], [problem, gap] if problem == "ns1: it is down" && gap.ends_with(": new"),
            "{news:?}"
        );
    }

    fn line(name: &str, from: &str, source: &str) -> QueryLine {
        QueryLine {
            at_ms: 1_700_000_000_000,
            count: 1,
            client: "192.0.2.17".parse().ok(),
            device: Some("kitchen-tablet".to_owned()),
            name: name.to_owned(),
            rtype: "A".to_owned(),
            rcode: "NXDOMAIN".to_owned(),
            from: from.to_owned(),
            source: source.to_owned(),
            why: "the blocklist ads blocks it".to_owned(),
            took_us: 12,
            node: "ns1".to_owned(),
            ..QueryLine::default()
        }
    }

    #[test]
    fn each_query_is_a_line_and_its_reason_another_one() {
        let blocked = QueryLine { count: 6, ..line("ads.example", "blocked", "the list ads") };
        let lines = [blocked, QueryLine { device: None, ..line("x.example", "own", "own zone") }];
        let text = render(&lines, true);
        let rows: Vec<Vec<&str>> =
            text.lines().map(|line| line.split("  ").map(str::trim).filter(|it| !it.is_empty()).collect()).collect();
        assert_eq!(rows[1][1..], ["kitchen-tablet", "ads.example", "A", "blocked", "the list ads, 6 times", "ns1"]);
        assert_eq!(rows[2], ["the blocklist ads blocks it"]);
        assert_eq!(rows[3][1..], ["192.0.2.17", "x.example", "A", "NXDOMAIN", "own zone", "ns1"]);
    }

    #[test]
    fn no_name_becomes_a_formula_or_another_cell() {
        let text = csv(&[line("=cmd|'x'!a1.example", "own", "a \"b\", c")]);
        let row = text.lines().nth(1).expect("a row");
        assert!(row.contains(",\"'=cmd|'x'!a1.example\",\"A\",") && row.contains(",\"a \"\"b\"\", c\","), "{row}");
    }
}
