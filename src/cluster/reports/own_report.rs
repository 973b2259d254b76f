//! The report that this node has published last.

use std::sync::Arc;

use tokio::sync::{Mutex, mpsc};
use tokio::time::Instant;

use crate::host::wall_ms;
use crate::node::Event;
use crate::report::NodeReport;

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
