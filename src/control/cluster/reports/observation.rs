//! Measurements of single members, and the reports that were requested from them.

use std::collections::HashMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_io::host::wall_ms;
use grapevine_membership::report::{NodeReport, NodeVitals};
use grapevine_node::node::MemberStatus;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::lag::Lag;

/// The latest observation of each live member, by its gossip address.
pub(super) type Observations = Mutex<HashMap<SocketAddr, Observation>>;

/// This node's observation of one member.
#[derive(Clone, Debug, Default)]
pub(super) struct Observation {
    /// The time of the last request.
    pub(super) asked: Option<Instant>,
    /// The time since which it has not answered in time.
    pub(super) silent_since: Option<Instant>,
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
    pub(super) at: Instant,
    pub(super) at_ms: u64,
    /// The start of the member's process and the jumps of its clock, from its report.
    pub(super) epoch: Option<(u64, u32)>,
}

impl Sample {
    /// How far the member's clock is ahead of this node's now, in milliseconds.
    pub(super) fn clock_offset_ms(&self) -> i64 {
        let there = i128::from(self.vitals.wall_ms) + self.at.elapsed().as_millis() as i128;
        (there - i128::from(wall_ms())).clamp(i64::MIN.into(), i64::MAX.into()) as i64
    }
}

pub(super) fn epoch_of(member: &MemberStatus) -> Option<(u64, u32)> {
    member.report.as_ref().map(|report| (report.started_ms, report.clock_jumps))
}

impl Observation {
    /// The sample, unless the member has restarted or its clock has jumped since.
    pub(super) fn sample_of(&self, member: &MemberStatus) -> Option<Sample> {
        self.sample.filter(|sample| sample.epoch == epoch_of(member))
    }

    /// Whether the member has details that are neither in its gossiped report nor here.
    pub(super) fn lacks_details_of(&self, member: &MemberStatus) -> bool {
        let version = |report: &NodeReport| (report.started_ms, report.details_version);
        match (&member.report, &self.report) {
            (Some(gossiped), here) if gossiped.details.is_none() => here
                .as_ref()
                .is_none_or(|here| here.started_ms != gossiped.started_ms || version(here) < version(gossiped)),
            (Some(_), _) => false,
            (None, here) => here.is_none(),
        }
    }

    /// The later of the gossiped and the requested report. If they are equal, the one with the details.
    pub(super) fn report_of(&self, member: &MemberStatus) -> Option<Arc<NodeReport>> {
        let is_usable = |here: &&Arc<NodeReport>| {
            member.report.as_ref().is_none_or(|gossiped| {
                here.started_ms == gossiped.started_ms
                    && (gossiped.details.is_none() || here.details_version > gossiped.details_version)
            })
        };
        self.report.as_ref().filter(is_usable).or(member.report.as_ref()).cloned()
    }
}
