//! Drives this node's [`CheckMonitor`](crate::checks::logic::CheckMonitor): runs its probes, asks members for votes, and writes verdicts.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_dns::zone::Zone;
use grapevine_io::gossip::SystemClock;
use grapevine_io::pace::next_poll_after;
use grapevine_io::ports::{RecentStatus, StatusScope};
use grapevine_node::node::NodeStatus;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};

use super::probe::{ProbeError, probe};
use super::state::{ChecksFeature, ProbeSockets};
use crate::checks::logic::{Probers, TargetId, Vote};

/// How often the zones and the members are read.
const READ_EVERY: Duration = Duration::from_millis(250);
/// How often due probes start, and how long requests and verdicts are collected before they are sent together.
const TICK: Duration = Duration::from_millis(50);
/// The most probes that start in one tick, so that thousands of new checks do not delay the node's other work.
const STARTS_PER_TICK: usize = 500;
/// A probe that has been due for this long is reported as late.
const LATE: Duration = Duration::from_secs(5);
/// How long a fault is reported after its last occurrence.
const FAULT_TIME: Duration = Duration::from_secs(30);

struct Probing {
    checks: Arc<ChecksFeature>,
    sockets: usize,
    clock: SystemClock,
    recent: RecentStatus,
    status: Arc<NodeStatus>,
    probes: JoinSet<(TargetId, Result<(), ProbeError>)>,
    /// Requests for votes, each with the member's name.
    questions: JoinSet<(String, Vec<(TargetId, Vote)>)>,
    /// At most one write, so that a stalled disk does not pile them up.
    writing: JoinSet<Option<String>>,
    /// When the reported faults expire.
    faults_end: Instant,
}

/// Runs this node's part of the health checks. It never ends.
pub(super) async fn run_probes(checks: Arc<ChecksFeature>, ProbeSockets(sockets): ProbeSockets) {
    let (handle, began) = (checks.cluster.status_handle.clone(), Instant::now());
    let mut probing = Probing {
        status: handle.last_members(),
        recent: RecentStatus::new(handle, StatusScope::Members),
        checks,
        sockets,
        clock: SystemClock::start(),
        probes: JoinSet::new(),
        questions: JoinSet::new(),
        writing: JoinSet::new(),
        faults_end: began,
    };
    let (mut next_read, mut next_tick) = (began, began);
    loop {
        tokio::select! {
            Some(Ok((id, result))) = probing.probes.join_next() => probing.on_result(id, result),
            Some(Ok((member, votes))) = probing.questions.join_next() => probing.on_votes(&member, votes),
            Some(Ok(error)) = probing.writing.join_next() => probing.on_written(error),
            () = sleep_until(next_tick) => {
                if Instant::now() >= next_read {
                    next_read = next_poll_after(probing.read_cluster().await, READ_EVERY);
                }
                let is_idle = probing.tick();
                next_tick = if is_idle { next_read } else { Instant::now() + TICK };
            }
        }
    }
}

impl Probing {
    /// Passes the zones, the members and the setting to the monitor. Returns the time that it took, without waiting.
    async fn read_cluster(&mut self) -> Duration {
        let zones = ClusterSnapshot::clone(&self.checks.cluster.zones.load());
        if zones.observable(Zone::has_checks).next().is_some() {
            self.status = self.recent.get().await;
        }
        let (began, networks) = (Instant::now(), self.checks.networks.lock().clone());
        self.checks.monitor.lock().update(&zones, Probers::of(&self.status), networks, self.clock.now().mono);
        if began >= self.faults_end {
            *self.checks.faults.lock() = Default::default();
        }
        began.elapsed()
    }

    /// Starts the probes, requests and writes that are due. Returns whether this node has no targets.
    fn tick(&mut self) -> bool {
        let (checks, now) = (Arc::clone(&self.checks), self.clock.now());
        let (zones, mut monitor) = (checks.cluster.zones.load(), checks.monitor.lock());
        let room = self.sockets.saturating_sub(self.probes.len());
        for (id, target) in std::iter::from_fn(|| monitor.start_probe(&zones, now)).take(room.min(STARTS_PER_TICK)) {
            self.probes.spawn(async move { (id, probe(&target).await) });
        }
        if self.probes.len() >= self.sockets && monitor.next_due().is_some_and(|due| due + LATE < now.mono) {
            (checks.faults.lock().late, self.faults_end) = (Some(self.sockets), Instant::now() + FAULT_TIME);
        }
        monitor.take_questions().into_iter().for_each(|(member, targets)| self.ask(member, targets));
        let conclusions = if self.writing.is_empty() { monitor.take_conclusions() } else { Default::default() };
        if !conclusions.is_empty() {
            let cluster = checks.cluster.clone();
            self.writing.spawn(async move {
                let writes = conclusions.into_iter().map(async |(zone, changes)| cluster.observe(&zone, changes).await);
                join_all(writes).await.into_iter().find_map(Result::err).map(|error| error.to_string())
            });
        }
        monitor.target_count() == 0
    }

    /// Without a response, the next probe asks again.
    fn ask(&mut self, member: String, targets: BTreeSet<TargetId>) {
        let (checks, status) = (Arc::clone(&self.checks), Arc::clone(&self.status));
        self.questions.spawn(async move {
            let votes = checks.votes_of(&status, &member, &targets).await;
            (member, votes)
        });
    }

    fn on_result(&mut self, id: TargetId, result: Result<(), ProbeError>) {
        let (now, zones) = (self.clock.now(), self.checks.cluster.zones.load());
        match result {
            Ok(()) => self.checks.monitor.lock().on_result(id, None, &zones, now),
            Err(ProbeError::Failed(failure)) => self.checks.monitor.lock().on_result(id, Some(failure), &zones, now),
            Err(ProbeError::Local(error)) => {
                self.checks.monitor.lock().on_inconclusive(id, now.mono);
                (self.checks.faults.lock().local, self.faults_end) =
                    (Some(error.to_string()), Instant::now() + FAULT_TIME);
            }
        }
    }

    fn on_votes(&self, member: &str, votes: Vec<(TargetId, Vote)>) {
        let (now, checks) = (self.clock.now(), &self.checks);
        let (zones, mut monitor) = (checks.cluster.zones.load(), checks.monitor.lock());
        votes.into_iter().for_each(|(id, vote)| monitor.on_vote(id, member, vote, &zones, now));
    }

    fn on_written(&mut self, error: Option<String>) {
        if let Some(error) = &error {
            tracing::debug!(%error, "results of health checks were not stored");
            self.faults_end = Instant::now() + FAULT_TIME;
        }
        self.checks.faults.lock().not_stored = error;
    }
}
