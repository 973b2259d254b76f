//! Builds this node's report, and hands it to membership when it changes.

use std::sync::Arc;
use std::time::Duration;

use grapevine_io::host::wall_ms;
use grapevine_io::pace::next_poll;
use grapevine_io::ports::inspect;
use grapevine_membership::report::{DiskFault, NodeDetails, NodeReport};
use grapevine_node::node::{Event, Node, NodeCondition};
use tokio::time::{Instant, sleep, timeout_at};

use super::state::{LastReport, Reports};

/// How often the facts without a notification are read, such as the state of upstreams.
const POLL: Duration = Duration::from_millis(500);
/// The pause after a change, for each member. It bounds the traffic of a flapping node.
const PAUSE_PER_MEMBER: Duration = Duration::from_millis(2);
/// A change of the wall clock by more than this is a jump.
const JUMP_MS: u64 = 1000;

/// Publishes this node's report whenever it changes. It never ends.
pub async fn publish_reports(reports: Arc<Reports>) {
    loop {
        if let Some((_, members)) = reports.publish_report().await {
            sleep(PAUSE_PER_MEMBER * members as u32).await;
        }
        let _ = timeout_at(next_poll(POLL), reports.changed.notified()).await;
    }
}

impl Reports {
    /// Why this node's disk refuses writes. The outer `None` means that the node is stopping.
    pub async fn disk_fault(&self) -> Option<Option<DiskFault>> {
        inspect(&self.cluster.questions, |node| node.condition().disk_fault).await
    }

    /// The current report, which is also published. `None` if the node is stopping.
    pub async fn present_report(&self) -> Option<Arc<NodeReport>> {
        Some(self.publish_report().await?.0)
    }

    /// Builds the report from the core's problems and warnings, and publishes it if it has changed. Also returns the number of members.
    async fn publish_report(&self) -> Option<(Arc<NodeReport>, usize)> {
        let NodeCondition { problems, warnings, uses_tcp, members, .. } =
            inspect(&self.cluster.questions, Node::condition).await?;
        let mut last = self.own_report.last.lock().await;
        let mut report = NodeReport { uses_tcp, ..self.build_report(problems, warnings) };
        let expected_ms = last.clocks.1.saturating_add(last.clocks.0.elapsed().as_millis() as u64);
        let has_jumped = wall_ms().abs_diff(expected_ms) > JUMP_MS;
        report.clock_jumps = last.report.clock_jumps.wrapping_add(has_jumped.into());
        report.details_version = last.report.details_version + u64::from(report.details != last.report.details);
        if report != *last.report
            && self.own_report.membership.send(Event::Report(Box::new(report.clone()))).await.is_ok()
        {
            let clocks = if has_jumped { (Instant::now(), wall_ms()) } else { last.clocks };
            *last = LastReport { report: Arc::new(report), clocks };
        }
        Some((Arc::clone(&last.report), members))
    }

    /// The report without its counters and its transport.
    pub(crate) fn build_report(&self, problems: Vec<String>, warnings: Vec<String>) -> NodeReport {
        let mut report = NodeReport {
            site: self.own_report.site.clone(),
            release: self.process.version.clone(),
            capabilities: Vec::new(),
            started_ms: self.process.started_ms,
            ..NodeReport::default()
        };
        let mut details = NodeDetails { dns: self.process.dns.clone(), problems, warnings, ..NodeDetails::default() };
        self.sources().for_each(|source| source.report(&mut report, &mut details));
        NodeReport { is_healthy: details.is_healthy(), details: Some(details), ..report }
    }
}
