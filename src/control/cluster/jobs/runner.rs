//! Runs one job on this node.

use std::collections::{HashMap, HashSet};
use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use grapevine_dns::text::and_more;
use grapevine_io::host::wall_ms;
use grapevine_io::pace::{next_poll, next_poll_after, pause_after};
use grapevine_io::ports::{RecentStatus, StatusScope};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::job::{Job, Owner};
use super::results::{JobResults, JobStatus};
use crate::cluster::handle::Cluster;
use crate::job_schedule::Schedule;

/// How often the runner checks for new zones, new members and due keys.
const TICK: Duration = Duration::from_millis(250);
/// How often keys are checked for changed input while the zones stay the same.
const POLL: Duration = Duration::from_secs(1);
/// A key is reported after this many consecutive failures. Single ones are normal while a node starts or is busy.
const REPORTED_FAILURES: u32 = 3;

/// The result of the last run of a key.
#[derive(Default)]
struct LastRun<S> {
    state: S,
    failures: u32,
    error: Option<Failure>,
}

/// Why a run failed.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug, thiserror::Error)]
enum Failure {
    #[error("{0}")]
    Error(String),
    #[error("an internal error; please report it with the node's log")]
    Panic,
}

impl Failure {
    /// Whether the runner reports it. A job cannot report its own panic.
    fn is_reported<J: Job>(&self) -> bool {
        !J::HAS_OWN_NOTICE || *self == Failure::Panic
    }
}

/// A key, its state, and the pause or the error. No result means that the run was cancelled.
type Finished<J> = (<J as Job>::Key, <J as Job>::State, Option<Result<Duration, Failure>>);

struct Runner<J: Job> {
    job: Arc<J>,
    cluster: Cluster,
    results: JobResults,
    began: Instant,
    status: RecentStatus,
    /// The generation of the zones that `keys` were read from.
    generation: Option<u64>,
    keys: HashSet<J::Key>,
    /// Whether the owner of any key depends on the members.
    needs_members: bool,
    /// The members that can own keys.
    candidates: Vec<String>,
    next_poll: Instant,
    last_run_ms: Option<u64>,
    schedule: Schedule<J::Key, Option<SocketAddr>>,
    last: HashMap<J::Key, LastRun<J::State>>,
    running: JoinSet<Finished<J>>,
    cancellations: HashMap<J::Key, CancellationToken>,
}

/// Runs the keys of a job that this node owns, until `stop`.
pub(crate) async fn run_job<J: Job>(job: J, cluster: Cluster, results: JobResults, stop: CancellationToken) {
    let mut runner = Runner {
        job: Arc::new(job),
        status: RecentStatus::new(cluster.status_handle.clone(), StatusScope::Members),
        cluster,
        results,
        began: Instant::now(),
        generation: None,
        keys: HashSet::new(),
        needs_members: false,
        candidates: Vec::new(),
        next_poll: next_poll(POLL),
        last_run_ms: None,
        schedule: Schedule::new(J::lane),
        last: HashMap::new(),
        running: JoinSet::new(),
        cancellations: HashMap::new(),
    };
    runner.results.set(JobStatus { name: J::NAME.to_owned(), ..JobStatus::default() }, None);
    stop.run_until_cancelled(runner.run()).await;
}

impl<J: Job> Runner<J> {
    async fn run(&mut self) {
        let (job, mut tick) = (Arc::clone(&self.job), Instant::now());
        let (mut has_results, mut next_publication) = (false, tick);
        loop {
            tokio::select! {
                Some(Ok(finished)) = self.running.join_next() => {
                    self.finish(finished);
                    // Runs that end together share the search for the next ones.
                    while let Some(Ok(finished)) = self.running.try_join_next() {
                        self.finish(finished);
                    }
                    has_results = true;
                }
                // Publishing visits all keys, so it is paced.
                () = sleep_until(next_publication), if has_results => {
                    let began = Instant::now();
                    self.publish();
                    (has_results, next_publication) = (false, began + pause_after(began.elapsed(), Duration::ZERO));
                }
                requested = job.requested() => {
                    self.scan().await;
                    for key in requested.iter().filter(|key| self.keys.contains(key)) {
                        self.schedule.request(key, self.began.elapsed());
                    }
                }
                () = sleep_until(tick) => tick = next_poll_after(self.scan().await, TICK),
            }
            self.start_due();
        }
    }

    /// Updates the keys and their owners. Returns the time that it took, without waiting.
    async fn scan(&mut self) -> Duration {
        let (began, zones) = (Instant::now(), Arc::clone(&self.cluster.zones.load()));
        let has_new_zones = self.generation.replace(zones.generation()) != Some(zones.generation());
        if has_new_zones {
            self.keys = self.job.keys(&zones).into_iter().collect();
            self.needs_members = self.keys.iter().any(|key| !matches!(self.job.owner(key), Owner::Every));
        }
        let reading = began.elapsed();
        let (name, candidates) = if self.needs_members {
            let status = self.status.get().await;
            (
                status.name.clone(),
                status.names_alive().filter(|_| status.readiness.state.runs_jobs()).map(str::to_owned).collect(),
            )
        } else {
            Default::default()
        };
        let began = Instant::now();
        if has_new_zones || candidates != self.candidates {
            self.candidates = candidates;
            self.assign(&name);
        }
        if has_new_zones || began >= self.next_poll {
            self.next_poll = next_poll(POLL);
            // A run can have changed the zones during the wait for the members.
            let zones = self.cluster.zones.load();
            let has_changed =
                |key: &J::Key| self.last.get(key).is_some_and(|last| self.job.has_changed(key, &last.state, &zones));
            self.schedule.expedite(self.began.elapsed(), has_changed);
        }
        reading + began.elapsed()
    }

    fn assign(&mut self, name: &str) {
        let is_owned = |key: &&J::Key| match self.job.owner(key) {
            Owner::Hashed(task) => task.owner(self.candidates.iter().map(String::as_str)) == Some(name),
            Owner::Member(member) => member == name && self.candidates.contains(&member),
            Owner::Ready => !self.candidates.is_empty(),
            Owner::Every => true,
        };
        let owned: Vec<J::Key> = self.keys.iter().filter(is_owned).cloned().collect();
        self.schedule.assign(&self.keys, &owned, self.began.elapsed() + J::DELAY);
        let gone = self.cancellations.iter().filter(|(key, _)| J::IS_CANCELLABLE && !self.keys.contains(key));
        gone.for_each(|(_, cancellation)| cancellation.cancel());
        let count = self.last.len();
        self.last.retain(|key, _| self.schedule.has(key) && self.keys.contains(key));
        if self.last.len() < count {
            self.publish();
        }
    }

    fn start_due(&mut self) {
        for key in self.schedule.start(self.began.elapsed(), J::LIMITS) {
            let mut state = self.last.get(&key).map_or_default(|last| last.state.clone());
            let (job, cancellation) = (Arc::clone(&self.job), CancellationToken::new());
            self.cancellations.insert(key.clone(), cancellation.clone());
            self.running.spawn(async move {
                let run = AssertUnwindSafe(job.run(&key, &mut state)).catch_unwind();
                let result = cancellation.run_until_cancelled(run).await.map(|result| match result {
                    Ok(result) => result.map_err(|error| Failure::Error(error.to_string())),
                    Err(_) => Err(Failure::Panic),
                });
                (key, state, result)
            });
        }
    }

    fn finish(&mut self, (key, state, result): Finished<J>) {
        self.cancellations.remove(&key);
        self.last_run_ms = Some(wall_ms());
        let before = self.last.remove(&key).unwrap_or_default();
        let (pause, last) = match result {
            None => (Duration::ZERO, None),
            Some(Ok(pause)) => (pause, Some(LastRun { state, failures: 0, error: None })),
            Some(Err(error)) => {
                if error.is_reported::<J>() && before.error.as_ref() != Some(&error) {
                    tracing::warn!(job = J::NAME, key = J::label(&key), %error, "a job failed and will be retried");
                }
                let failures = before.failures.saturating_add(1);
                let pause = J::retry_after(&state).unwrap_or_else(|| J::BACKOFF.after(failures));
                (pause, Some(LastRun { state, failures, error: Some(error) }))
            }
        };
        self.schedule.finish(&key, self.began.elapsed(), pause, last.as_ref().is_some_and(|last| last.error.is_some()));
        if self.schedule.has(&key) {
            self.last.extend(last.map(|last| (key, last)));
        }
    }

    fn publish(&self) {
        self.job.publish(self.last.iter().map(|(key, last)| (key, &last.state)).collect());
        let failing = self.last.iter().filter(|(_, last)| last.failures >= REPORTED_FAILURES);
        let failing: Vec<_> = failing
            .filter_map(|(key, last)| {
                Some((J::label(key), last.error.as_ref().filter(|error| error.is_reported::<J>())?))
            })
            .collect();
        let warning = failing.iter().min().map(|(label, error)| {
            let label = label.as_ref().map_or_default(|label| format!(" for {label}"));
            let error = match error {
                Failure::Error(_) if !J::HAS_PUBLIC_ERRORS => "the node's log has the cause".to_owned(),
                error => error.to_string(),
            };
            let others = and_more(failing.len().saturating_sub(1));
            format!("the job \"{}\" keeps failing{label}{others}, and is retried: {error}", J::NAME)
        });
        self.results.set(self.status(), warning);
    }

    fn status(&self) -> JobStatus {
        let problem =
            |last: &LastRun<J::State>| last.error.as_ref().map(Failure::to_string).or_else(|| J::problem(&last.state));
        let problems: Vec<_> = self.last.iter().filter_map(|(key, last)| Some((key, last, problem(last)?))).collect();
        // A failed run comes before a problem that a run has found.
        let first = problems.iter().min_by_key(|(_, last, text)| (last.error.is_none(), text));
        let error = first.map(|(key, _, text)| J::label(key).map_or(text.clone(), |it| format!("{it}: {text}")));
        let (name, items, failing) = (J::NAME.to_owned(), self.last.len(), problems.len());
        JobStatus { name, items, failing, last_run_ms: self.last_run_ms, error }
    }
}
