//! A member that is behind, and its description.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::text::span;
use grapevine_dns::zone::Name;
use grapevine_membership::report::{DiskFault, NodeReport};
use tokio::time::Instant;

use crate::cluster::status::LagReport;

/// A member that lacks an edit for less time is not behind: the edit is in flight.
const ON_ITS_WAY: Duration = Duration::from_secs(2);

/// A member that does not serve the newest version of a zone.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lag {
    /// The name of the member.
    pub node: String,
    /// The zone in which it lags.
    pub zone: Name,
    /// The number of edits that it lacks. 0 if that is unknown.
    pub edits: u32,
    /// The age of the first of them at the time `measured`.
    pub age: Option<Duration>,
    /// When the lag was measured.
    pub measured: Instant,
    /// The reason, if it is known.
    pub cause: Option<&'static str>,
}

impl Lag {
    /// The lags with their causes and current ages, the longest first. Edits in flight do not count.
    pub(super) fn worth_reporting(mut lags: Vec<Lag>, reports: &BTreeMap<String, Arc<NodeReport>>) -> Vec<Lag> {
        lags.retain_mut(|lag| {
            let details = reports.get(&lag.node).and_then(|report| report.details.as_ref());
            let has_problem = details.is_some_and(|details| !details.problems.is_empty());
            lag.cause = has_problem.then(|| lag.cause.unwrap_or("it reports a problem"));
            let is_behind = lag.cause.is_some() || lag.age.is_none_or(|age| age >= ON_ITS_WAY);
            lag.age = lag.age.map(|age| age + lag.measured.elapsed());
            is_behind
        });
        lags.sort_by(|a, b| (b.age, &a.node, &a.zone).cmp(&(a.age, &b.node, &b.zone)));
        lags.dedup_by(|a, b| (&a.node, &a.zone) == (&b.node, &b.zone));
        lags
    }

    /// The lag as the API reports it.
    pub fn report(&self) -> LagReport {
        let seconds = self.age.unwrap_or_default().as_secs();
        LagReport { node: self.node.clone(), zone: self.zone.clone(), edits: self.edits, seconds }
    }

    /// The lag as a sentence.
    pub fn describe(&self) -> String {
        let Lag { node, zone, edits, age, cause, .. } = self;
        let what = match edits {
            0 => format!("does not serve the same version of {zone}"),
            1 => format!("lacks 1 edit of {zone}"),
            edits => format!("lacks {edits} edits of {zone}"),
        };
        let age = age.map_or_default(|age| format!(", for {}", span(age.as_secs())));
        let cause = cause.map_or_default(|cause| format!(": {cause}"));
        format!("{node} {what}{age}{cause}")
    }
}

/// A disk fault as the cause of a lag.
pub(super) fn cause(fault: DiskFault) -> &'static str {
    match fault {
        DiskFault::Full => "its disk is full",
        DiskFault::ReadOnly => "its disk is read-only",
    }
}
