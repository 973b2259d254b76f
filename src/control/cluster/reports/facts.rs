//! Gathers the facts about all live nodes from their reports and from this node's observations.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use grapevine_io::metrics::Metrics;
use grapevine_membership::swim::MemberState;
use grapevine_node::node::{MemberStatus, NodeStatus};

use super::cluster_facts::ClusterFacts;
use super::lag::Lag;
use super::observation::Observation;
use super::state::Reports;
use crate::cluster::members::others;

/// The maximum number of differing members queried per status. The others are shown as they were last observed.
const MAX_ASKED: usize = 32;
/// A member that is silent for this long and is not suspected still runs.
const NOT_CRASHED: Duration = Duration::from_secs(10);

/// The members that are queried before their facts are read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Refresh {
    /// Nothing is sent.
    Nobody,
    /// Members that are suspected, serve another version, have problems, or whose facts are incomplete.
    Differing,
    /// The differing members, and as many others as the limit allows, for their current query counts.
    Live,
    /// All members.
    Everybody,
}

fn differs(member: &MemberStatus, known: &Observation) -> bool {
    let is_healthy = member.report.as_ref().is_some_and(|report| report.is_healthy);
    let is_complete =
        known.silent_since.is_none() && !known.lacks_details_of(member) && known.sample_of(member).is_some();
    member.state == MemberState::Suspect || !member.in_sync || !is_healthy || !is_complete
}

impl Reports {
    /// The number of DNS queries since the start.
    pub fn queries_received(&self) -> u64 {
        let Metrics { queries_udp, queries_tcp, queries_tls, queries_quic, queries_https, .. } = &*self.metrics;
        [queries_udp, queries_tcp, queries_tls, queries_quic, queries_https].iter().map(|count| count.get()).sum()
    }

    /// The facts about the live nodes of a status.
    pub async fn cluster_facts(&self, node_status: &NodeStatus, refresh: Refresh) -> ClusterFacts {
        let asked = self.members_to_ask(node_status, refresh);
        let zones = matches!(refresh, Refresh::Differing | Refresh::Live).then_some(node_status);
        join_all(asked.into_iter().map(|member| self.observe(member, true, zones))).await;

        let mut facts = ClusterFacts::default();
        let report = self.build_report(node_status.problems.clone(), node_status.warnings.clone());
        let own = facts.add(&node_status.name, Arc::new(report));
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
        facts.lags = Lag::worth_reporting(facts.lags, &facts.reports);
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
