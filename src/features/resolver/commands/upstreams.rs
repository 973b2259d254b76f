//! `grapevine upstream`: the resolvers that the node queries for names outside its zones.

use std::fmt::Write;

use grapevine_answering::resolution::{ResolverReport, UpstreamProblem};
use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, TextTable};
use grapevine_dns::text::span;
use grapevine_io::host::wall_ms;

use crate::resolver::handlers::RESOLVER;
use crate::resolver::unsigned::ACCEPT_UNSIGNED;

pub(crate) fn run(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let report = args.control.ask(RESOLVER)?;
    args.json.print(&report, || render(&report, wall_ms()))?;
    Ok(Exit::Ok)
}

pub(crate) fn accept_unsigned(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let accepted = args.control.ask(ACCEPT_UNSIGNED)?;
    args.json.print(&accepted, || match &accepted[..] {
        [] => "nothing was changed: no upstream of this node has stopped supplying DNSSEC signatures\n".to_owned(),
        all => all
            .iter()
            .map(|it| format!("{it} is used without validation until it supplies signatures again\n"))
            .collect(),
    })?;
    Ok(Exit::Ok)
}

fn render(report: &ResolverReport, now_ms: u64) -> String {
    let titles = ["UPSTREAM", "DOMAIN", "LATENCY", "QUERIES", "FAILED", "VALIDATED"];
    let mut table = TextTable::new(&titles).right(&["LATENCY", "QUERIES", "FAILED"]);
    for upstream in &report.upstreams {
        table.row([
            upstream.address.clone(),
            upstream.domain.clone(),
            upstream.latency_ms.map_or("-".to_owned(), |latency| format!("{latency} ms")),
            upstream.asked.to_string(),
            upstream.failed.to_string(),
            upstream.is_validated.map_or("-", |is_validated| if is_validated { "yes" } else { "no" }).to_owned(),
        ]);
    }
    let mut text = format!("{}\n", table.render());
    for upstream in &report.upstreams {
        if let Some(UpstreamProblem { reason, since_ms }) = &upstream.problem {
            let time = span(now_ms.saturating_sub(*since_ms) / 1000);
            writeln!(text, "{}: {reason}, for {time}", upstream.address).expect("a string takes all");
        }
    }
    text + &format!("cache: {} answers, {} KiB\n", report.answers, report.bytes.div_ceil(1024))
}

#[cfg(test)]
mod tests {
    use grapevine_answering::resolution::UpstreamReport;

    use super::*;

    #[test]
    fn each_upstream_has_its_latency_and_failures_and_what_is_wrong_with_it() {
        let upstream = |address: &str, domain: &str, latency_ms, asked| UpstreamReport {
            address: address.to_owned(),
            domain: domain.to_owned(),
            latency_ms,
            asked,
            failed: 1,
            is_validated: latency_ms.map(|_| true),
            problem: latency_ms
                .is_none()
                .then(|| UpstreamProblem { reason: "refuses the connection".to_owned(), since_ms: 1_700_000_000_000 }),
        };
        let upstreams =
            vec![upstream("192.0.2.1:53", "corp.internal.", None, 0), upstream("192.0.2.53:53", ".", Some(12), 3456)];
        let expected = "\
UPSTREAM       DOMAIN          LATENCY  QUERIES  FAILED  VALIDATED
192.0.2.1:53   corp.internal.        -        0       1  -
192.0.2.53:53  .                 12 ms     3456       1  yes

192.0.2.1:53: refuses the connection, for 3m 12s
cache: 2 answers, 2 KiB
";
        assert_eq!(render(&ResolverReport { upstreams, answers: 2, bytes: 1025 }, 1_700_000_192_000), expected);
    }
}
