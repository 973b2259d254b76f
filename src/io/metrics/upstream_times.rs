//! The latency of each upstream query, for the query statistics.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;

/// The most times that wait to be fetched. Further ones are left out.
const MAX_WAITING: usize = 1 << 16;

/// The answer of an upstream to one query.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpstreamTime {
    /// When it was asked, in milliseconds since 1970.
    pub at_ms: u64,
    /// Its address, for display.
    pub address: Arc<str>,
    /// How long it took, in microseconds. `None` without a usable answer.
    pub took_us: Option<u64>,
}

/// The times that nobody has fetched yet.
#[derive(Debug, Default)]
pub struct UpstreamTimes {
    is_on: AtomicBool,
    waiting: Mutex<Vec<UpstreamTime>>,
}

impl UpstreamTimes {
    /// Whether times are wanted from now on.
    pub fn want(&self, wanted: bool) {
        self.is_on.store(wanted, Ordering::Relaxed);
    }

    /// Notes a time, if it is wanted.
    pub fn note(&self, time: impl FnOnce() -> UpstreamTime) {
        if self.is_on.load(Ordering::Relaxed) {
            let mut waiting = self.waiting.lock();
            if waiting.len() < MAX_WAITING {
                waiting.push(time());
            }
        }
    }

    /// The times since the last call.
    pub fn take(&self) -> Vec<UpstreamTime> {
        std::mem::take(&mut *self.waiting.lock())
    }
}
