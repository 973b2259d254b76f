//! The last results of this node's jobs, for its report and for `job list`.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

/// The state of one background job on one node.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct JobStatus {
    /// The job.
    pub name: String,
    /// The number of items, such as zones, that this node owns and has processed.
    pub items: usize,
    /// The number of those whose last run failed or found a problem.
    pub failing: usize,
    /// The end of the last run on this node, in milliseconds since 1970.
    pub last_run_ms: Option<u64>,
    /// The error of one failing item.
    pub error: Option<String>,
}

/// The state of each job, with its warning if it keeps failing.
#[derive(Clone, Debug, Default)]
pub struct JobResults(Arc<Mutex<ByName>>);

type ByName = BTreeMap<String, (JobStatus, Option<String>)>;

impl JobResults {
    pub(super) fn set(&self, status: JobStatus, warning: Option<String>) {
        self.0.lock().insert(status.name.clone(), (status, warning));
    }

    /// The status of each job.
    pub fn all(&self) -> Vec<JobStatus> {
        self.0.lock().values().map(|(status, _)| status.clone()).collect()
    }

    /// A warning for each job that fails.
    pub fn warnings(&self) -> Vec<String> {
        self.0.lock().values().filter_map(|(_, warning)| warning.clone()).collect()
    }
}
