//! Statistics of queries for users, and what is missing in them.

use grapevine_control::cli::{TextTable, wrap};

use super::queries::count;
use super::time_span::ClockTimes;
use crate::querylog::handlers::{FiguresReport, KeptOnNode};

/// The most lines of each list.
const MAX_ROWS: usize = 8;
/// The longest name in a column.
const MAX_NAME: usize = 36;

/// Says since when the nodes have all queries, and which ones are missing.
pub(crate) fn notes(nodes: &[KeptOnNode]) -> String {
    // Only from then on, all nodes have all of them.
    let since = nodes.iter().filter_map(|node| node.since_ms).max();
    let mut notes = Vec::new();
    match since {
        None if nodes.iter().all(|node| node.problem.is_none()) => {
            notes.push("the query log is off; `grapevine settings set queries.keep 7d` enables it".to_owned());
        }
        None => {}
        Some(since) => notes.push(format!("kept since {}", ClockTimes::since(since).show(since))),
    }
    notes.extend(nodes.iter().flat_map(problems));
    notes.iter().map(|note| wrap(note, "")).collect()
}

/// Why queries of this node are missing or have a wrong time.
pub(super) fn problems(KeptOnNode { node, problem, missing, .. }: &KeptOnNode) -> impl Iterator<Item = String> {
    let gaps = missing.iter().map(|gap| {
        let times = ClockTimes::since(gap.from_ms);
        let (from, until) = (times.show(gap.from_ms), times.show(gap.until_ms));
        format!("{} from {from} to {until} are missing: {}", count(gap.queries), gap.reason)
    });
    problem.clone().into_iter().chain(gaps).map(move |text| format!("{node}: {text}"))
}

/// A duration in microseconds, as short as possible.
pub(super) fn took(us: Option<u64>) -> String {
    match us {
        None => "-".to_owned(),
        Some(us @ ..1000) => format!("{us} µs"),
        Some(us @ ..10_000) => format!("{:.1} ms", us as f64 / 1000.0),
        Some(us @ ..1_000_000) => format!("{} ms", us / 1000),
        Some(us) => format!("{:.1} s", us as f64 / 1e6),
    }
}

/// The statistics as text. `time` says when the queries came.
pub(crate) fn render(report: &FiguresReport, time: &str) -> String {
    if report.queries == 0 {
        return format!("no queries {time}\n");
    }
    let share = report.blocked * 100 / report.queries;
    let mut text = format!(
        "{} {time}, {} blocked ({share} %), {} with an error; half of the answers within {}, 99 % within {}\n",
        count(report.queries),
        report.blocked,
        report.errors,
        took(report.half_us),
        took(report.most_us)
    );
    let short = |name: &str| {
        let is_long = name.chars().count() > MAX_NAME;
        if is_long { name.chars().take(MAX_NAME - 1).chain(['…']).collect() } else { name.to_owned() }
    };
    let names = |counts: &[crate::querylog::handlers::NameCount]| -> Vec<(String, u64)> {
        counts.iter().map(|count| (short(count.unicode_name.as_ref().unwrap_or(&count.name)), count.queries)).collect()
    };
    let clients = report.clients.iter().map(|client| {
        let address = || client.client.map_or("-".to_owned(), |client| client.to_string());
        (short(&client.device.clone().unwrap_or_else(address)), client.queries)
    });
    let lists = [names(&report.names), names(&report.blocked_names), clients.collect()];
    // The counts have no title.
    let mut table = TextTable::new(&["MOST QUERIED", "", "MOST BLOCKED", "", "BUSIEST CLIENTS", ""]).right(&[""]);
    let rows = lists.iter().map(Vec::len).max().unwrap_or(0).min(MAX_ROWS);
    for row in 0..rows {
        let cells = lists.iter().flat_map(|list| {
            let (name, queries) =
                list.get(row).map_or_else(Default::default, |(name, n)| (name.clone(), n.to_string()));
            [name, queries]
        });
        table.cells(cells.collect());
    }
    text.push('\n');
    text.push_str(&table.render());
    if !report.upstreams.is_empty() {
        let titles = ["UPSTREAM", "ASKED", "FAILED", "HALF WITHIN", "99 % WITHIN"];
        let mut table = TextTable::new(&titles).right(&["ASKED", "FAILED", "HALF WITHIN", "99 % WITHIN"]);
        for upstream in report.upstreams.iter().take(MAX_ROWS) {
            table.row([
                upstream.address.clone(),
                upstream.asked.to_string(),
                upstream.failed.to_string(),
                took(upstream.half_us),
                took(upstream.most_us),
            ]);
        }
        text.push('\n');
        text.push_str(&table.render());
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::querylog::handlers::{ClientCount, MissingQueries, NameCount, UpstreamCount};

    #[test]
    fn figures_are_three_lists_side_by_side() {
        let name = |name: &str, queries| NameCount::new(name.to_owned(), queries);
        let client = |device: Option<&str>, queries| ClientCount {
            client: "192.0.2.17".parse().ok(),
            device: device.map(str::to_owned),
            queries,
        };
        let upstream = UpstreamCount {
            address: "192.0.2.53".to_owned(),
            asked: 40,
            failed: 2,
            half_us: Some(9_400),
            most_us: Some(1_250_000),
        };
        let report = FiguresReport {
            queries: 200,
            blocked: 30,
            errors: 1,
            half_us: Some(90),
            most_us: Some(34_000),
            names: vec![name("www.example.com", 90), name(&"long.".repeat(20), 7)],
            blocked_names: vec![name("ads.example", 30)],
            clients: vec![client(Some("tv"), 150), client(None, 50)],
            upstreams: vec![upstream],
            ..FiguresReport::default()
        };
        let expected = "\
200 queries in the last hour, 30 blocked (15 %), 1 with an error; half of the answers within 90 µs, 99 % within 34 ms

MOST QUERIED                              MOST BLOCKED      BUSIEST CLIENTS
www.example.com                       90  ads.example   30  tv               150
long.long.long.long.long.long.long.…   7                    192.0.2.17        50

UPSTREAM    ASKED  FAILED  HALF WITHIN  99 % WITHIN
192.0.2.53     40       2       9.4 ms        1.2 s
";
        assert_eq!(render(&report, "in the last hour"), expected);
    }

    #[test]
    fn whatever_is_missing_is_named() {
        let node = |name: &str| KeptOnNode { node: name.to_owned(), ..KeptOnNode::default() };
        assert!(notes(&[node("ns1")]).contains("settings set queries.keep"));
        let missing = MissingQueries { from_ms: 0, until_ms: 1000, queries: 7, reason: "the disk is full".to_owned() };
        let full = KeptOnNode { since_ms: Some(0), missing: vec![missing], ..node("ns1") };
        let away = KeptOnNode { problem: Some("it is down".to_owned()), ..node("ns2") };
        let text = notes(&[full, away]);
        assert!(
            text.contains("kept since") && text.contains("7 queries") && text.contains("ns2: it is down"),
            "{text}"
        );
    }
}
