//! Requests the vitals and the report of one member.

use std::sync::Arc;
use std::time::Duration;

use grapevine_io::host::wall_ms;
use grapevine_membership::report::NodeReport;
use grapevine_node::inquiry::{AskError, CurrentVitals, FullReport, MemberRequest};
use grapevine_node::node::{MemberStatus, NodeStatus};
use tokio::time::Instant;

use super::observation::{Sample, epoch_of};
use super::state::Reports;
use crate::cluster::members::ANSWER_TIME;

/// After this time the connection to a member may be closed, and a first request would measure its handshake.
const WARM: Duration = Duration::from_secs(20);

impl Reports {
    /// Requests a member's vitals, and its report if wanted. With a status, it also compares the zones that differ there.
    pub(super) async fn observe(&self, member: &MemberStatus, with_report: bool, zones: Option<&NodeStatus>) {
        let known =
            self.observations.lock().get(&member.gossip).map(|known| (known.asked, known.silent_since.is_some()));
        let is_warm = known.is_some_and(|(asked, is_silent)| !is_silent && asked.is_some_and(|at| at.elapsed() < WARM));
        let facts = async {
            let report = match with_report {
                true => Some(self.request_report(member).await?),
                false if is_warm => None,
                false => self.request_sample(member).await.map(|_| None)?,
            };
            Some((report, self.request_sample(member).await?))
        };
        let lags = async {
            let node_status = zones.filter(|_| !member.in_sync)?;
            Some(self.lags_of(node_status, member).await)
        };
        let (facts, lags) = tokio::join!(facts, lags);
        let mut observations = self.observations.lock();
        let known = observations.entry(member.gossip).or_default();
        known.asked = Some(Instant::now());
        known.silent_since = known.silent_since.or(known.asked).filter(|_| facts.is_none());
        if let Some((report, sample)) = facts {
            known.report = report.or(known.report.take());
            known.sample = Some(sample);
        }
        if let Some(lags) = lags {
            known.lags = lags;
        }
    }

    /// The response of a member that answers from memory.
    pub(super) async fn ask_member<Q: MemberRequest>(
        &self,
        member: &MemberStatus,
        request: Q,
    ) -> Result<Q::Response, AskError> {
        self.cluster.members.ask(member.gossip, request, ANSWER_TIME).await
    }

    async fn request_report(&self, member: &MemberStatus) -> Option<Arc<NodeReport>> {
        self.ask_member(member, FullReport).await.ok().filter(|report| report.is_valid()).map(Arc::from)
    }

    async fn request_sample(&self, member: &MemberStatus) -> Option<Sample> {
        let began = Instant::now();
        let vitals = self.ask_member(member, CurrentVitals).await.ok()?;
        let latency = began.elapsed();
        Some(Sample { vitals, latency, at: began + latency / 2, at_ms: wall_ms(), epoch: epoch_of(member) })
    }
}
