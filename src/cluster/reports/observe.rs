//! Requests the vitals and the report of one member.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::observation::{Sample, epoch_of};
use super::state::Reports;
use crate::cluster::members::ANSWER_TIME;
use crate::inquiry::{
    AddressConflicts, AskError, Capabilities, CurrentVitals, FailingSecondaries, FullReport, LegacyHealth,
    ListHeldFiles, ListStates, MemberRequest, RouterSessions, ServiceStates, UsedSettings, WallClock,
};
use crate::node::{MemberStatus, NodeStatus, PROTOCOL};
use crate::report::{DEFAULT_SITE, NodeDetails, NodeReport, NodeVitals};
use crate::service_address::RouterState;
use crate::wall_clock::wall_ms;

/// After this time the connection to a member may be closed, and a first request would measure its handshake.
const WARM: Duration = Duration::from_secs(20);

impl Reports {
    /// Requests a member's vitals, and its report if wanted. With a status, it also compares the zones that differ there.
    pub(super) async fn observe(&self, member: &MemberStatus, with_report: bool, zones: Option<&NodeStatus>) {
        let known =
            self.observations.lock().get(&member.gossip).map(|known| (known.asked, known.silent_since.is_some()));
        let is_warm = known.is_some_and(|(asked, is_silent)| !is_silent && asked.is_some_and(|at| at.elapsed() < WARM));
        let facts = async {
            if member.protocol <= PROTOCOL {
                return self.observe_old(member).await;
            }
            let report = match with_report {
                true => Some(self.request_report(member).await?),
                false if is_warm => None,
                false => self.request_sample(member).await.map(|_| None)?,
            };
            Some((report, Some(self.request_sample(member).await?)))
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
            known.sample = sample;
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
        self.cluster.members.ask_member(member, request, ANSWER_TIME).await
    }

    /// Queries a member, with the default if its release does not know the request. `None` if it does not answer.
    async fn ask_old<Q: MemberRequest<Response: Default>>(
        &self,
        member: &MemberStatus,
        request: Q,
    ) -> Option<Q::Response> {
        match self.ask_member(member, request).await {
            Err(AskError::Unsupported) => Some(Default::default()),
            response => response.ok(),
        }
    }

    async fn request_report(&self, member: &MemberStatus) -> Option<Arc<NodeReport>> {
        self.ask_member(member, FullReport).await.ok().filter(|report| report.is_valid()).map(Arc::from)
    }

    async fn request_sample(&self, member: &MemberStatus) -> Option<Sample> {
        let began = Instant::now();
        let vitals = match member.protocol <= PROTOCOL {
            true => NodeVitals { wall_ms: self.ask_member(member, WallClock).await.ok()?, queries: 0 },
            false => self.ask_member(member, CurrentVitals).await.ok()?,
        };
        let latency = began.elapsed();
        Some(Sample { vitals, latency, at: began + latency / 2, at_ms: wall_ms(), epoch: epoch_of(member) })
    }

    /// Assembles the report of a member of protocol 5 from its answers to single inquiries.
    async fn observe_old(&self, member: &MemberStatus) -> Option<(Option<Arc<NodeReport>>, Option<Sample>)> {
        let health = self.ask_old(member, LegacyHealth).await?;
        let mut sample = self.request_sample(member).await;
        sample.iter_mut().for_each(|sample| sample.vitals.queries = health.queries);
        let (files, mirrors, settings, lists, service, other_machines, routers, capabilities) = tokio::join!(
            self.ask_old(member, ListHeldFiles),
            self.ask_old(member, FailingSecondaries),
            self.ask_old(member, UsedSettings),
            self.ask_old(member, ListStates),
            self.ask_old(member, ServiceStates),
            self.ask_old(member, AddressConflicts),
            self.ask_old(member, RouterSessions),
            self.ask_old(member, Capabilities),
        );
        let state = |session| RouterState { session, interface: None, prefixes: Vec::new() };
        let details = NodeDetails {
            dns: health.dns,
            problems: health.problems,
            warnings: health.warnings,
            files: files?,
            mirrors: mirrors?,
            settings: settings?,
            lists: lists?,
            service: service?,
            other_machines: other_machines?,
            routers: routers?.into_iter().map(state).collect(),
        };
        let report = NodeReport {
            site: DEFAULT_SITE.to_owned(),
            release: health.version,
            capabilities: capabilities?,
            started_ms: health.started_ms,
            is_healthy: details.is_healthy(),
            details: Some(details),
            ..NodeReport::default()
        };
        Some((Some(Arc::new(report)), sample))
    }
}
