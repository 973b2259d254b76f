//! How much work on a file may take. Most files take a millisecond. Work on others is given up after a moment and begun
//! again by a worker for large files, so that small ones never wait for it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use grapevine_dns::zone::Zone;

/// The size from which a file is large: reading it takes more than a few milliseconds.
pub(super) const LARGE: usize = 512 << 10;

/// The most records that a worker for small files reads or writes. They take some tens of milliseconds.
const MOST_RECORDS: usize = 20_000;

/// The work takes too long for a worker for small files. Nothing was changed.
#[derive(Debug)]
pub(super) struct TooLong;

/// The limits of a piece of work.
#[derive(Clone, Debug, Default)]
pub(super) struct WorkBudget {
    is_small: bool,
    /// Whether the file has changed since the work began.
    is_outdated: Arc<AtomicBool>,
}

impl WorkBudget {
    /// The budget of a worker for small files.
    pub(super) fn small() -> WorkBudget {
        WorkBudget { is_small: true, ..WorkBudget::default() }
    }

    /// Records that the file has changed, so that the result of reading it is not needed any more.
    pub(super) fn outdate(&self) {
        self.is_outdated.store(true, Ordering::Relaxed);
    }

    pub(super) fn is_outdated(&self) -> bool {
        self.is_outdated.load(Ordering::Relaxed)
    }

    /// Whether texts of this length in all may be read.
    pub(super) fn allows_bytes(&self, length: usize) -> bool {
        !self.is_small || length < LARGE
    }

    /// Whether this many records may be read or written.
    pub(super) fn allows_records(&self, count: usize) -> bool {
        !self.is_small || count <= MOST_RECORDS
    }

    /// Refuses a zone that is too large.
    pub(super) fn check(&self, zone: &Zone) -> Result<(), TooLong> {
        if self.allows_records(zone.record_count()) { Ok(()) } else { Err(TooLong) }
    }
}
