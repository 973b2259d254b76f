//! Builds this node's report, and hands it to membership when it changes.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{oneshot, watch};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::own_report::LastReport;
use crate::admin::Admin;
use crate::cluster::files::{MAX_FILES_TOLD, cut, not_refreshed};
use crate::inquiry::{ALIASES, SEALED_URLS, SEVERAL_RECORDS, SIGNING, WHOLE_CHANGES};
use crate::node::{Inspection, InspectionResult};
use crate::report::{NodeDetails, NodeReport};
use crate::settings::ValueSource;
use crate::wall_clock::wall_ms;

/// The features of this release that not every release has.
const CAPABILITIES: [&str; 5] = [SEALED_URLS, SEVERAL_RECORDS, ALIASES, SIGNING, WHOLE_CHANGES];
/// How often the facts without a notification are read, such as the state of upstreams.
const POLL: Duration = Duration::from_millis(500);
/// The pause after a change, for each member. It bounds the traffic of a flapping node.
const PAUSE_PER_MEMBER: Duration = Duration::from_millis(2);
/// A change of the wall clock by more than this is a jump.
const JUMP_MS: u64 = 1000;

/// Publishes this node's report whenever it changes, until `stop` is cancelled.
pub async fn publish_reports(admin: Admin, stop: CancellationToken) {
    let (mut files, mut mirrors, mut lists) = (admin.files.held.clone(), admin.mirrors.clone(), admin.lists.clone());
    let (mut service, mut others) = (admin.service.report.subscribe(), admin.service.others.subscribe());
    let (mut routers, mut settings) = (admin.routes.sessions.subscribe(), admin.settings.changes());
    let publish = async {
        loop {
            if let Some(InspectionResult::Condition { problems, warnings, members }) = admin.condition().await {
                admin.publish_report(problems, warnings).await;
                sleep(PAUSE_PER_MEMBER * members as u32).await;
            }
            tokio::select! {
                () = sleep(POLL) => {}
                () = changed(&mut files) => {}
                () = changed(&mut mirrors) => {}
                () = changed(&mut lists) => {}
                () = changed(&mut service) => {}
                () = changed(&mut others) => {}
                () = changed(&mut routers) => {}
                () = changed(&mut settings) => {}
            }
        }
    };
    stop.run_until_cancelled(publish).await;
}

/// Waits for a new value, or for ever if none can come.
async fn changed<T>(value: &mut watch::Receiver<T>) {
    if value.changed().await.is_err() {
        std::future::pending::<()>().await;
    }
}

impl Admin {
    /// The problems and warnings of the core. `None` if the node is stopping.
    async fn condition(&self) -> Option<InspectionResult> {
        self.ask_node(Inspection::Condition).await
    }

    pub(super) async fn ask_node(&self, question: Inspection) -> Option<InspectionResult> {
        let (reply, answer) = oneshot::channel();
        self.cluster.questions.send((question, reply)).await.ok()?;
        answer.await.ok()?.ok()
    }

    /// The present report, which is also published. `None` if the node is stopping.
    pub(crate) async fn present_report(&self) -> Option<Arc<NodeReport>> {
        let InspectionResult::Condition { problems, warnings, .. } = self.condition().await? else { return None };
        Some(self.publish_report(problems, warnings).await)
    }

    /// Builds the report from the core's problems and warnings, and publishes it if it has changed.
    async fn publish_report(&self, problems: Vec<String>, warnings: Vec<String>) -> Arc<NodeReport> {
        let mut last = self.own_report.last.lock().await;
        let mut report = self.build_report(problems, warnings);
        let expected_ms = last.clocks.1.saturating_add(last.clocks.0.elapsed().as_millis() as u64);
        let has_jumped = wall_ms().abs_diff(expected_ms) > JUMP_MS;
        report.clock_jumps = last.report.clock_jumps.wrapping_add(has_jumped.into());
        report.details_version = last.report.details_version + u64::from(report.details != last.report.details);
        if report != *last.report && self.own_report.membership.send(report.clone()).await.is_ok() {
            let clocks = if has_jumped { (Instant::now(), wall_ms()) } else { last.clocks };
            *last = LastReport { report: Arc::new(report), clocks };
        }
        Arc::clone(&last.report)
    }

    /// The report without its counters.
    pub(super) fn build_report(&self, problems: Vec<String>, warnings: Vec<String>) -> NodeReport {
        let mut settings = self.chosen_settings();
        // A change of the cluster's value is an edit, and changes no report.
        settings.retain(|setting| setting.source == ValueSource::Node || setting.problem.is_some());
        // The core warns of nothing else.
        let uses_tcp = !warnings.is_empty();
        let details = NodeDetails {
            dns: self.process.dns.clone(),
            problems,
            warnings: [warnings, self.warnings()].concat(),
            files: self.files.held.borrow().iter().take(MAX_FILES_TOLD).cloned().map(cut).collect(),
            mirrors: not_refreshed(&self.mirrors),
            settings,
            lists: self.lists.borrow().clone(),
            service: self.service.report(),
            other_machines: self.service.others.borrow().clone(),
            routers: self.routes.sessions.borrow().clone(),
        };
        let in_lan = self.service.in_lan.borrow().clone();
        let held = details.service.addresses.iter().filter(|state| state.held_since_ms.is_some());
        let held = held.map(|state| state.address).filter(|address| in_lan.contains(address)).collect();
        let announced: BTreeSet<IpAddr> = details.routers.iter().flat_map(|it| it.session.announced.clone()).collect();
        let upstreams = self.resolver.get().map(|resolver| resolver.upstream_facts());
        NodeReport {
            site: self.own_report.site.clone(),
            release: self.process.version.clone(),
            capabilities: self.capabilities(),
            started_ms: self.process.started_ms,
            clock_jumps: 0,
            is_healthy: details.is_healthy(),
            uses_tcp,
            held,
            announced: announced.into_iter().collect(),
            in_lan,
            is_drained: self.service.condition.borrow().is_drained(),
            upstreams,
            details_version: 0,
            details: Some(details),
        }
    }

    pub(crate) fn capabilities(&self) -> Vec<String> {
        CAPABILITIES.map(str::to_owned).to_vec()
    }
}
