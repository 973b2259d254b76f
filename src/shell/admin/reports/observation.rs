//! Measurements of single members, and the reports that were requested from them.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::Lag;
use crate::admin::api::members::{ANSWER_TIME, inquire};
use crate::admin::state::Admin;
use crate::node::{MemberView, PROTOCOL, View};
use crate::vocabulary::{DEFAULT_SITE, Inquiry, NodeDetails, NodeReport, NodeVitals, OTHER_VERSION, Reply};
use crate::wall_clock::wall_ms;

/// After this time the connection to a member may be closed, and a first request would measure its handshake.
const WARM: Duration = Duration::from_secs(20);

/// The latest observation of each live member, by its gossip address.
#[derive(Debug, Default)]
pub struct Observations(Mutex<HashMap<SocketAddr, Observation>>);

/// What this node has requested from one member.
#[derive(Clone, Debug, Default)]
pub(super) struct Observation {
    /// The time of the last request.
    pub(super) asked: Option<Instant>,
    /// Whether it had no answer in time.
    pub(super) is_silent: bool,
    /// Its report with all details.
    pub(super) report: Option<Arc<NodeReport>>,
    pub(super) sample: Option<Sample>,
    pub(super) lags: Vec<Lag>,
}

/// A member's vitals at one moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sample {
    pub(super) vitals: NodeVitals,
    pub(super) latency: Duration,
    /// The middle of the request by this node's monotonic clock, and by its wall clock.
    at: Instant,
    pub(super) at_ms: u64,
    /// The start of the member's process and the jumps of its clock, from its report.
    epoch: Option<(u64, u32)>,
}

impl Sample {
    /// How far the member's clock is ahead of this node's now, in milliseconds.
    pub(super) fn clock_offset_ms(&self) -> i64 {
        let there = i128::from(self.vitals.wall_ms) + self.at.elapsed().as_millis() as i128;
        (there - i128::from(wall_ms())).clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }
}

fn epoch_of(member: &MemberView) -> Option<(u64, u32)> {
    member.report.as_ref().map(|report| (report.started_ms, report.clock_jumps))
}

impl Observation {
    /// The sample, unless the member has restarted or its clock has jumped since.
    pub(super) fn sample_of(&self, member: &MemberView) -> Option<Sample> {
        self.sample.filter(|sample| sample.epoch == epoch_of(member))
    }

    /// Whether the member has details that are neither in its gossiped report nor here.
    pub(super) fn lacks_details_of(&self, member: &MemberView) -> bool {
        let version = |report: &NodeReport| (report.started_ms, report.details_version);
        match (&member.report, &self.report) {
            (Some(gossiped), here) if gossiped.details.is_none() => here
                .as_ref()
                .is_none_or(|here| here.started_ms != gossiped.started_ms || version(here) < version(gossiped)),
            (Some(_), _) => false,
            (None, here) => here.is_none(),
        }
    }

    /// The later of the gossiped and the requested report. Of equal ones, that with the details.
    pub(super) fn report_of(&self, member: &MemberView) -> Option<Arc<NodeReport>> {
        let is_usable = |here: &&Arc<NodeReport>| {
            member.report.as_ref().is_none_or(|gossiped| {
                here.started_ms == gossiped.started_ms
                    && (gossiped.details.is_none() || here.details_version > gossiped.details_version)
            })
        };
        self.report.as_ref().filter(is_usable).or(member.report.as_ref()).cloned()
    }
}

impl Observations {
    pub(super) fn lock(&self) -> MutexGuard<'_, HashMap<SocketAddr, Observation>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Admin {
    /// Requests a member's vitals, and its report if wanted. With a view, it also compares the zones that differ there.
    pub(super) async fn observe(&self, member: &MemberView, with_report: bool, zones: Option<&View>) {
        let known = self.observations.lock().get(&member.gossip).map(|known| (known.asked, known.is_silent));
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
            let view = zones.filter(|_| !member.in_sync)?;
            Some(self.lags_of(view, member).await)
        };
        let (facts, lags) = tokio::join!(facts, lags);
        let mut observations = self.observations.lock();
        let known = observations.entry(member.gossip).or_default();
        (known.asked, known.is_silent) = (Some(Instant::now()), facts.is_none());
        if let Some((report, sample)) = facts {
            known.report = report.or(known.report.take());
            known.sample = sample;
        }
        if let Some(lags) = lags {
            known.lags = lags;
        }
    }

    /// The reply of a member that answers from memory.
    pub(super) async fn ask_member(&self, member: &MemberView, inquiry: Inquiry) -> Result<Reply, String> {
        let answer = timeout(ANSWER_TIME, inquire(&self.members, member.gossip, inquiry)).await;
        answer.unwrap_or_else(|_| Err("no answer in time".to_owned()))
    }

    async fn request_report(&self, member: &MemberView) -> Option<Arc<NodeReport>> {
        match self.ask_member(member, Inquiry::Report).await {
            Ok(Reply::Report(report)) if report.is_valid() => Some(report.into()),
            _ => None,
        }
    }

    async fn request_sample(&self, member: &MemberView) -> Option<Sample> {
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
    async fn observe_old(&self, member: &MemberView) -> Option<(Option<Arc<NodeReport>>, Option<Sample>)> {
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
                Ok(Reply::Routers(routers)) => details.routers = routers,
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
