//! The report that this node has published last.

use std::sync::{Arc, PoisonError};
use std::time::Duration;

use tokio::sync::{Mutex, mpsc};
use tokio::time::Instant;

use crate::netlink::{Link, links};
use crate::vocabulary::NodeReport;
use crate::wall_clock::wall_ms;

/// How long the machine's interfaces are cached.
const LINKS_TIME: Duration = Duration::from_secs(5);

/// The last report, and the way to membership for the next one.
#[derive(Debug)]
pub struct OwnReport {
    pub(super) site: String,
    pub(super) membership: mpsc::Sender<NodeReport>,
    pub(super) last: Mutex<LastReport>,
    links: std::sync::Mutex<Option<(Instant, Arc<[Link]>)>>,
}

#[derive(Debug)]
pub(super) struct LastReport {
    pub(super) report: Arc<NodeReport>,
    /// Both clocks at the last jump.
    pub(super) clocks: (Instant, u64),
}

impl OwnReport {
    /// `membership` receives each new report.
    pub fn new(site: String, membership: mpsc::Sender<NodeReport>) -> OwnReport {
        let last = LastReport { report: Arc::default(), clocks: (Instant::now(), wall_ms()) };
        OwnReport { site, membership, last: Mutex::new(last), links: Default::default() }
    }

    /// The machine's interfaces, as they were some seconds ago.
    pub(super) fn links(&self) -> Arc<[Link]> {
        let mut cached = self.links.lock().unwrap_or_else(PoisonError::into_inner);
        cached.take_if(|(read, _)| read.elapsed() >= LINKS_TIME);
        Arc::clone(&cached.get_or_insert_with(|| (Instant::now(), links().unwrap_or_default().into())).1)
    }
}
