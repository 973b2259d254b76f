//! The facts about all live nodes, from their reports and from this node's observations.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use super::lag::Lag;
use super::observation::Observation;
use crate::admin::Admin;
use crate::cluster::members::others;
use crate::cluster::status::HealthReport;
use crate::membership::MemberState;
use crate::node::{MemberStatus, NodeStatus};
use crate::report::{MemberHealth, NodeDetails, NodeReport};

/// The most members that differ and are asked for one status. The others are shown as they were last observed.
const MAX_ASKED: usize = 32;
/// A member that is silent for this long and is not suspected still runs.
const NOT_CRASHED: Duration = Duration::from_secs(10);

/// The members that are asked before their facts are read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Refresh {
    /// Nothing is sent.
    Nobody,
    /// Those that are suspected, serve another version, have problems, or whose facts are incomplete.
    Differing,
    /// Those, and as many others as the limit allows, for their present numbers of queries.
    Live,
    /// All.
    Everybody,
}

/// The facts about the live nodes, this one included.
pub(crate) struct ClusterFacts {
    /// By name. Members that may have crashed are missing.
    pub(crate) reports: BTreeMap<String, Arc<NodeReport>>,
    /// The nodes that answer.
    pub(crate) health: BTreeMap<String, HealthReport>,
    /// The members that do not answer.
    pub(crate) silent: Vec<String>,
    /// Those of them that still answer probes. Their gossiped reports count.
    pub(crate) unreachable: Vec<String>,
    /// The members that are behind, the longest first.
    pub(crate) lags: Vec<Lag>,
}

impl ClusterFacts {
    /// The details of each node, by name.
    pub(crate) fn details(&self) -> impl Iterator<Item = (&String, &NodeDetails)> + Clone {
        self.reports.iter().filter_map(|(node, report)| Some((node, report.details.as_ref()?)))
    }

    /// How far the clock of each node is ahead of this node's, in milliseconds.
    pub(crate) fn clocks(&self) -> BTreeMap<String, i64> {
        self.health.iter().filter_map(|(node, report)| Some((node.clone(), report.clock_offset_ms?))).collect()
    }

    fn add(&mut self, node: &str, report: Arc<NodeReport>) -> &mut HealthReport {
        let details = report.details.as_ref();
        let health = MemberHealth {
            version: report.release.clone(),
            started_ms: report.started_ms,
            queries: 0,
            dns: details.map(|details| details.dns.clone()).unwrap_or_default(),
            problems: details.map(|details| details.problems.clone()).unwrap_or_default(),
            warnings: details.map(|details| details.warnings.clone()).unwrap_or_default(),
        };
        let health = HealthReport { health, capabilities: report.capabilities.clone(), ..HealthReport::default() };
        self.reports.insert(node.to_owned(), report);
        self.health.entry(node.to_owned()).or_insert(health)
    }
}

fn differs(member: &MemberStatus, known: &Observation) -> bool {
    let is_healthy = member.report.as_ref().is_some_and(|report| report.is_healthy);
    let is_complete =
        known.silent_since.is_none() && !known.lacks_details_of(member) && known.sample_of(member).is_some();
    member.state == MemberState::Suspect || !member.in_sync || !is_healthy || !is_complete
}

impl Admin {
    /// The facts about the live nodes of a status.
    pub(crate) async fn cluster_facts(&self, node_status: &NodeStatus, refresh: Refresh) -> ClusterFacts {
        let asked = self.members_to_ask(node_status, refresh);
        let zones = Some(node_status).filter(|_| matches!(refresh, Refresh::Differing | Refresh::Live));
        join_all(asked.into_iter().map(|member| self.observe(member, true, zones))).await;

        let (reports, health) = Default::default();
        let mut facts = ClusterFacts { reports, health, silent: Vec::new(), unreachable: Vec::new(), lags: Vec::new() };
        let own = facts.add(
            &node_status.name,
            Arc::new(self.build_report(node_status.problems.clone(), node_status.warnings.clone())),
        );
        (own.health.queries, own.measured_ms, own.clock_offset_ms) =
            (self.queries_received(), Some(node_status.at_ms), Some(0));
        let (observations, unknown) = (self.observations.lock(), Observation::default());
        for member in others(node_status) {
            let known = observations.get(&member.gossip).unwrap_or(&unknown);
            if let Some(since) = known.silent_since {
                facts.silent.push(member.name.clone());
                if member.state == MemberState::Alive && since.elapsed() >= NOT_CRASHED {
                    facts.unreachable.push(member.name.clone());
                    facts.reports.extend(member.report.clone().map(|report| (member.name.clone(), report)));
                }
                continue;
            }
            let health = facts.add(&member.name, known.report_of(member).unwrap_or_default());
            if let Some(sample) = known.sample_of(member) {
                (health.health.queries, health.measured_ms) = (sample.vitals.queries, Some(sample.at_ms));
                health.latency_us = Some(sample.latency.as_micros() as u64);
                health.clock_offset_ms = Some(sample.clock_offset_ms());
            }
            if !member.in_sync {
                facts.lags.extend(known.lags.iter().cloned());
            }
        }
        facts.lags = Lag::worth_reporting(facts.lags, &facts.health);
        facts
    }

    fn members_to_ask<'v>(&self, node_status: &'v NodeStatus, refresh: Refresh) -> Vec<&'v MemberStatus> {
        match refresh {
            Refresh::Nobody => Vec::new(),
            Refresh::Everybody => others(node_status).collect(),
            Refresh::Differing | Refresh::Live => {
                let (observations, unknown) = (self.observations.lock(), Observation::default());
                let known = |member: &MemberStatus| observations.get(&member.gossip).unwrap_or(&unknown);
                let mut members: Vec<_> = others(node_status)
                    .filter(|member| refresh == Refresh::Live || differs(member, known(member)))
                    .collect();
                members.sort_by_key(|member| (member.state != MemberState::Suspect, known(member).asked));
                members.truncate(MAX_ASKED);
                members
            }
        }
    }
}
