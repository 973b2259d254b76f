//! The facts about all live nodes.

use std::collections::BTreeMap;
use std::sync::Arc;

use grapevine_membership::report::{MemberHealth, NodeDetails, NodeReport};

use super::lag::Lag;
use crate::cluster::status::HealthReport;

/// The facts about the live nodes, this one included.
#[derive(Default)]
pub struct ClusterFacts {
    /// By name. Members that may have crashed are missing.
    pub reports: BTreeMap<String, Arc<NodeReport>>,
    /// The nodes that answer.
    pub health: BTreeMap<String, HealthReport>,
    /// The members that do not answer.
    pub silent: Vec<String>,
    /// The silent members that still answer probes. Their gossiped reports count.
    pub unreachable: Vec<String>,
    /// The members that are behind, the longest first.
    pub lags: Vec<Lag>,
}

impl ClusterFacts {
    /// The details of each node, by name.
    pub fn details(&self) -> impl Iterator<Item = (&String, &NodeDetails)> + Clone {
        self.reports.iter().filter_map(|(node, report)| Some((node, report.details.as_ref()?)))
    }

    /// How far the clock of each node is ahead of this node's, in milliseconds.
    pub fn clocks(&self) -> BTreeMap<String, i64> {
        self.health.iter().filter_map(|(node, report)| Some((node.clone(), report.clock_offset_ms?))).collect()
    }

    pub(super) fn add(&mut self, node: &str, report: Arc<NodeReport>) -> &mut HealthReport {
        let health = HealthReport { health: health_of(&report), ..HealthReport::default() };
        self.reports.insert(node.to_owned(), report);
        self.health.entry(node.to_owned()).or_insert(health)
    }
}

/// The health in a report, without the number of queries.
fn health_of(report: &NodeReport) -> MemberHealth {
    let details = report.details.as_ref();
    MemberHealth {
        version: report.release.clone(),
        started_ms: report.started_ms,
        queries: 0,
        dns: details.map_or_default(|details| details.dns.clone()),
        problems: details.map_or_default(|details| details.problems.clone()),
        warnings: details.map_or_default(|details| details.warnings.clone()),
    }
}
