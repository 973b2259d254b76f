//! Requests the vitals and the report of one member.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::observation::{Sample, epoch_of};
use crate::admin::Admin;
use crate::cluster::members::{ANSWER_TIME, inquire};
use crate::inquiry::{Inquiry, OTHER_VERSION, Reply};
use crate::node::{MemberStatus, NodeStatus, PROTOCOL};
use crate::report::{DEFAULT_SITE, NodeDetails, NodeReport, NodeVitals};
use crate::service_address::RouterState;
use crate::wall_clock::wall_ms;

/// After this time the connection to a member may be closed, and a first request would measure its handshake.
const WARM: Duration = Duration::from_secs(20);

impl Admin {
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

    /// The reply of a member that answers from memory.
    pub(super) async fn ask_member(&self, member: &MemberStatus, inquiry: Inquiry) -> Result<Reply, String> {
        let answer = timeout(ANSWER_TIME, inquire(&self.members, member.gossip, inquiry)).await;
        answer.unwrap_or_else(|_| Err("no answer in time".to_owned()))
    }

    async fn request_report(&self, member: &MemberStatus) -> Option<Arc<NodeReport>> {
        match self.ask_member(member, Inquiry::Report).await {
            Ok(Reply::Report(report)) if report.is_valid() => Some(report.into()),
            _ => None,
        }
    }

    async fn request_sample(&self, member: &MemberStatus) -> Option<Sample> {
        let began = Instant::now();
        let vitals = match member.protocol <= PROTOCOL {
            true => self.ask_member(member, Inquiry::Clock).await,
            false => self.ask_member(member, Inquiry::Vitals).await,
        };
        let vitals = match vitals.ok()? {
            Reply::Vitals(vitals) => vitals,
            Reply::Clock(wall_ms) => NodeVitals { wall_ms, queries: 0 },
            _ => return None,
        };
        let latency = began.elapsed();
        Some(Sample { vitals, latency, at: began + latency / 2, at_ms: wall_ms(), epoch: epoch_of(member) })
    }

    /// Assembles the report of a member of protocol 5 from its answers to single inquiries.
    async fn observe_old(&self, member: &MemberStatus) -> Option<(Option<Arc<NodeReport>>, Option<Sample>)> {
        let health = match self.ask_member(member, Inquiry::Health).await {
            Ok(Reply::Health(health)) => health,
            // Its zones are compared all the same.
            Err(reason) if reason == OTHER_VERSION => Default::default(),
            _ => return None,
        };
        let mut sample = self.request_sample(member).await;
        sample.iter_mut().for_each(|sample| sample.vitals.queries = health.queries);
        let mut details =
            NodeDetails { dns: health.dns, problems: health.problems, warnings: health.warnings, ..Default::default() };
        let mut capabilities = Vec::new();
        let inquiries = [
            Inquiry::Held,
            Inquiry::Mirrors,
            Inquiry::Settings,
            Inquiry::Lists,
            Inquiry::Service,
            Inquiry::OtherMachines,
            Inquiry::Routers,
            Inquiry::Abilities,
        ];
        for reply in futures_util::future::join_all(inquiries.map(|inquiry| self.ask_member(member, inquiry))).await {
            match reply {
                Ok(Reply::Held(files)) => details.files = files,
                Ok(Reply::Mirrors(mirrors)) => details.mirrors = mirrors,
                Ok(Reply::Settings(settings)) => details.settings = settings,
                Ok(Reply::Lists(lists)) => details.lists = lists,
                Ok(Reply::Service(service)) => details.service = service,
                Ok(Reply::OtherMachines(machines)) => details.other_machines = machines,
                Ok(Reply::Routers(routers)) => {
                    let state = |session| RouterState { session, interface: None, prefixes: Vec::new() };
                    details.routers = routers.into_iter().map(state).collect();
                }
                Ok(Reply::Abilities(known)) => capabilities = known,
                Err(reason) if reason != OTHER_VERSION => return None,
                _ => {}
            }
        }
        let report = NodeReport {
            site: DEFAULT_SITE.to_owned(),
            release: health.version,
            capabilities,
            started_ms: health.started_ms,
            is_healthy: details.is_healthy(),
            details: Some(details),
            ..NodeReport::default()
        };
        Some((Some(Arc::new(report)), sample))
    }
}
