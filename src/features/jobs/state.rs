//! The state and the dependencies of the job list.

use std::sync::Arc;

use axum::extract::State;
use grapevine_control::cluster::{Cluster, Component, JobResults, Parts};

/// The status of background jobs.
pub struct JobsFeature {
    pub(super) cluster: Cluster,
    pub(super) jobs: JobResults,
}

pub(super) type Ctx = State<Arc<JobsFeature>>;

impl Component for JobsFeature {
    fn new(parts: &mut Parts) -> JobsFeature {
        JobsFeature { cluster: parts.get(), jobs: parts.get() }
    }
}
