//! The tasks that the daemon supervises. If one ends before the stop, the daemon ends with its error.

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::handle::Cluster;
use super::jobs::{Job, JobResults, run_job};

/// The end of a task, with its name for messages.
pub type Ended = anyhow::Result<&'static str>;

/// All tasks except the DNS servers.
pub struct Tasks {
    /// The tasks that have not ended.
    pub running: JoinSet<Ended>,
    /// Runs at shutdown while the node still answers queries.
    pub before_stop: Vec<BoxFuture<'static, ()>>,
    stop: CancellationToken,
    cluster: Cluster,
    jobs: JobResults,
}

impl Tasks {
    /// An empty set of tasks, which `stop` ends.
    pub fn new(cluster: Cluster, jobs: JobResults, stop: CancellationToken) -> Tasks {
        Tasks { running: JoinSet::new(), before_stop: Vec::new(), stop, cluster, jobs }
    }

    /// Cancelled when the tasks must stop.
    pub fn stop(&self) -> CancellationToken {
        self.stop.clone()
    }

    /// Starts a task that watches [`Tasks::stop`] itself.
    pub fn spawn(&mut self, task: impl Future<Output = Ended> + Send + 'static) {
        self.running.spawn(task.boxed());
    }

    /// Like [`Tasks::spawn`], for a task that cannot fail.
    pub fn spawn_named(&mut self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn(task.map(move |()| Ok(name)));
    }

    /// Starts a task that is dropped at the stop.
    pub fn spawn_until_stop(&mut self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_named(name, self.stop().run_until_cancelled_owned(task).map(drop));
    }

    /// Starts a background job.
    pub fn spawn_job<J: Job>(&mut self, job: J) {
        self.spawn_named(J::NAME, run_job(job, self.cluster.clone(), self.jobs.clone(), self.stop()));
    }
}
