//! `grapevine job list`.

use grapevine_control::cli::{CommandFailure, Exit, OutputArgs, TextTable, warn};
use grapevine_dns::text::span;
use grapevine_io::host::wall_ms;

use super::handlers::{JOBS, JobsReport};

pub(super) fn list(args: &OutputArgs) -> Result<Exit, CommandFailure> {
    let report = args.control.ask(JOBS)?;
    args.json.print(&report, || render(&report, wall_ms()))?;
    for node in &report.silent {
        warn(format!("{node} did not answer, or runs a release that cannot list its jobs"));
    }
    for node in &report.down {
        warn(format!("{node} is down or stopped"));
    }
    Ok(Exit::Ok)
}

fn render(report: &JobsReport, now_ms: u64) -> String {
    let titles = ["NODE", "JOB", "ITEMS", "FAILING", "LAST RUN"];
    let mut table = TextTable::new(&titles).right(&["ITEMS", "FAILING", "LAST RUN"]);
    let mut errors = String::new();
    for (node, jobs) in &report.nodes {
        for job in jobs {
            let Some(last_run_ms) = job.last_run_ms else { continue };
            let last_run = format!("{} ago", span(now_ms.saturating_sub(last_run_ms) / 1000));
            table.row([node.clone(), job.name.clone(), job.items.to_string(), job.failing.to_string(), last_run]);
            errors.extend(job.error.as_ref().map(|error| format!("{node}: {}: {error}\n", job.name)));
        }
    }
    format!("{}\n{errors}", table.render())
}
