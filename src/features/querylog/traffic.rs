//! The queries of all nodes in each interval of a period.

use std::collections::BTreeMap;

use grapevine_answering::querylog::{CacheCounts, Traffic};
use serde::{Deserialize, Serialize};

/// The traffic in one interval. The optional fields are `null` during a rolling upgrade.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct TrafficPart {
    /// Its start, in milliseconds since 1970. It lasts a minute, an hour or a day, and at least the requested interval.
    pub from_ms: u64,
    /// The number of queries.
    pub queries: u64,
    /// The number of blocked queries.
    pub blocked: u64,
    /// The number of errors, such as SERVFAIL.
    pub errors: Option<u64>,
    /// The use of the cache.
    pub cache: Option<CacheCounts>,
    /// The median response time, in microseconds.
    pub half_us: Option<u64>,
}

/// Adds up the parts that begin in the same interval.
pub(super) fn intervals(parts: &[Traffic], length_ms: u64) -> Vec<TrafficPart> {
    let mut sums = BTreeMap::<u64, Traffic>::new();
    for part in parts {
        sums.entry(part.from_ms - part.from_ms % length_ms.max(1)).or_default().merge(part);
    }
    let report = |(from_ms, Traffic { queries, blocked, details, .. })| TrafficPart {
        from_ms,
        queries,
        blocked,
        errors: Some(details.errors),
        cache: Some(details.cache),
        half_us: details.took.within(0.5),
    };
    sums.into_iter().map(report).collect()
}
