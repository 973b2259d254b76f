//! Disk space: the history's quota, and which attempts cannot succeed while the disk is full.

use std::path::Path;
use std::time::Duration;

use grapevine_replication::Write;
use rustix::fs::statvfs;
use tokio::time::Instant;

use super::Retention;

/// On a disk that was full, no write is attempted with less free space than this.
const MIN_FREE_BYTES: u64 = 64 << 10;
/// How long a write that did not fit is refused without another attempt, if the disk has no more free space. There may
/// be space inside the file by then. An attempt opens the file again and takes longer the larger it is.
const TRY_AGAIN: Duration = Duration::from_secs(5);
/// If less than this part of the disk is free, the history may take only as much.
const SCARCE: u64 = 8;

/// A write that did not fit.
#[derive(Clone, Copy, Debug)]
pub(super) struct Refusal {
    bytes: usize,
    /// The free bytes of the disk after it.
    free: u64,
    at: Instant,
    /// Whether nothing smaller has been stored since.
    is_last: bool,
}

impl Refusal {
    /// Notes that writes of this size did not fit.
    pub(super) fn of(bytes: usize, data_dir: &Path) -> Refusal {
        let free = free_bytes(data_dir).unwrap_or(u64::MAX);
        Refusal { bytes, free, at: Instant::now(), is_last: true }
    }

    /// Writes of this size are stored. Larger ones may still not fit.
    pub(super) fn after_success(self, bytes: usize) -> Option<Refusal> {
        (bytes < self.bytes).then_some(Refusal { is_last: false, ..self })
    }

    /// Whether writes of this size are hopeless now.
    pub(super) fn is_repeated_by(&self, bytes: usize, data_dir: &Path) -> bool {
        let Some(free) = free_bytes(data_dir) else { return false };
        // With much free space the cause was another one, such as a quota.
        let was_scarce = self.free / 8 < self.bytes as u64;
        let has_no_more = free < self.free.saturating_add(MIN_FREE_BYTES) && self.at.elapsed() < TRY_AGAIN;
        self.is_last && free < MIN_FREE_BYTES || bytes >= self.bytes && was_scarce && has_no_more
    }
}

/// The approximate bytes of writes.
pub(super) fn bytes(groups: &[&[Write]]) -> usize {
    groups.iter().copied().flatten().map(Write::bytes).sum()
}

/// The limits of the history now. On a nearly full disk it gives way to the zones.
pub(super) fn limit(retention: Retention, data_dir: &Path) -> Retention {
    let Ok(disk) = statvfs(data_dir) else { return retention };
    let part = disk.f_blocks.saturating_mul(disk.f_frsize) / SCARCE;
    let is_scarce = disk.f_bavail.saturating_mul(disk.f_frsize) < part;
    if is_scarce { Retention { bytes: retention.bytes.min(part), ..retention } } else { retention }
}

/// The number of bytes that this process may still write in the directory. `None` if the system does not say.
fn free_bytes(data_dir: &Path) -> Option<u64> {
    statvfs(data_dir).ok().map(|disk| disk.f_bavail.saturating_mul(disk.f_frsize))
}
