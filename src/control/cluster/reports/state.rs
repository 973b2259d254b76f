//! The state behind the node reports, and the way in which features contribute to them.

use std::sync::{Arc, OnceLock, Weak};

use grapevine_io::host::wall_ms;
use grapevine_io::metrics::Metrics;
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_node::node::Event;
use tokio::sync::{Mutex, Notify, mpsc, watch};
use tokio::time::Instant;

use super::cluster_facts::ClusterFacts;
use super::gauge::Gauge;
use super::observation::Observations;
use crate::api::Caller;
use crate::cluster::Notice;
use crate::cluster::handle::Cluster;
use crate::cluster::parts::{Component, Parts};
use crate::cluster::status::{Process, Status};
use crate::cluster::tasks::Tasks;

/// A feature that adds to this node's report or to the status of the cluster.
pub trait ReportSource: Send + Sync {
    /// See [`crate::feature::Feature::report`].
    fn report(&self, report: &mut NodeReport, details: &mut NodeDetails);
    /// See [`crate::feature::Feature::notices`].
    fn notices(&self, status: &Status, facts: &ClusterFacts, notices: &mut Vec<Notice>);
    /// See [`crate::feature::Feature::gauges`].
    fn gauges(&self, caller: &Caller) -> Vec<Gauge>;
}

/// This node's report, and its observations of the members.
pub struct Reports {
    pub(super) cluster: Cluster,
    pub(super) process: Process,
    pub(super) metrics: Arc<Metrics>,
    pub(super) own_report: Arc<OwnReport>,
    pub(super) observations: Observations,
    pub(super) changed: Notify,
    /// They are weak, because features hold this state too.
    sources: OnceLock<Vec<Weak<dyn ReportSource>>>,
}

impl Component for Reports {
    fn new(parts: &mut Parts) -> Reports {
        let (cluster, process, metrics, own_report) = (parts.get(), parts.get(), parts.get(), parts.get());
        let (observations, changed, sources) = Default::default();
        Reports { cluster, process, metrics, own_report, observations, changed, sources }
    }
}

impl Reports {
    /// Only the first call has an effect.
    pub fn set_sources(&self, sources: Vec<Weak<dyn ReportSource>>) {
        self.sources.get_or_init(|| sources);
    }

    pub(super) fn sources(&self) -> impl Iterator<Item = Arc<dyn ReportSource>> {
        self.sources.get().into_iter().flatten().filter_map(Weak::upgrade)
    }

    /// Publishes the report at once after each change of a value, and not only at the next poll.
    pub fn follow<T: Send + Sync + 'static>(self: &Arc<Self>, mut value: watch::Receiver<T>, tasks: &mut Tasks) {
        let reports = Arc::clone(self);
        tasks.spawn_until_stop("a source of the node report", async move {
            while value.changed().await.is_ok() {
                reports.changed.notify_one();
            }
            std::future::pending().await
        });
    }

    /// The gauges of all features, as far as the caller may see them.
    pub fn gauges(&self, caller: &Caller) -> Vec<Gauge> {
        self.sources().flat_map(|source| source.gauges(caller)).collect()
    }

    /// The notices of all features.
    pub fn notices(&self, status: &Status, facts: &ClusterFacts) -> Vec<Notice> {
        let mut notices = Vec::new();
        self.sources().for_each(|source| source.notices(status, facts, &mut notices));
        notices.sort_by_key(|notice| notice.audience);
        notices
    }
}

/// The last report, and the channel to membership for the next one.
#[derive(Debug)]
pub struct OwnReport {
    pub(super) site: String,
    pub(super) membership: mpsc::Sender<Event>,
    pub(super) last: Mutex<LastReport>,
}

#[derive(Debug)]
pub(super) struct LastReport {
    pub(super) report: Arc<NodeReport>,
    /// Both clocks at the last jump.
    pub(super) clocks: (Instant, u64),
}

impl OwnReport {
    /// `membership` receives each new report.
    pub fn new(site: String, membership: mpsc::Sender<Event>) -> OwnReport {
        let last = LastReport { report: Arc::default(), clocks: (Instant::now(), wall_ms()) };
        OwnReport { site, membership, last: Mutex::new(last) }
    }
}
