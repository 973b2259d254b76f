//! The failing jobs of this node, for its report.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// One warning for each job that keeps failing.
#[derive(Clone, Debug, Default)]
pub struct JobResults(Arc<Mutex<BTreeMap<&'static str, String>>>);

impl JobResults {
    pub(super) fn set(&self, job: &'static str, warning: Option<String>) {
        let mut warnings = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        warnings.remove(job);
        warnings.extend(warning.map(|warning| (job, warning)));
    }

    pub(crate) fn warnings(&self) -> Vec<String> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).values().cloned().collect()
    }
}
