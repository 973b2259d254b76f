//! Uses transparent huge pages only while the node has much data.
//!
//! They speed up lookups in large zones. But the allocator touches a few bytes in many of them, so a small node would
//! take several times the memory that it needs.

use std::time::{Duration, Instant};

use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};

/// Huge pages are enabled above the first size of the heap, and disabled below the second.
const ENABLE_ABOVE: usize = 128 << 20;
const DISABLE_BELOW: usize = 96 << 20;
/// At startup a lower limit applies, and the heap is measured often: without huge pages, a large zone loads 15 % more slowly.
const STARTUP: Duration = Duration::from_secs(5);
const STARTUP_LIMIT: usize = 24 << 20;
const MIN_PAUSE: Duration = Duration::from_millis(20);
const MAX_PAUSE: Duration = Duration::from_secs(3);

/// Disables huge pages, and returns the task that adapts them to the heap. If they are disabled already, or the heap
/// cannot be measured, nothing changes.
pub(super) fn start() -> Option<impl Future<Output = ()>> {
    if transparent_huge_pages_are_disabled().ok()? || heap_size().is_none() {
        return None;
    }
    disable_transparent_huge_pages(true).ok()?;
    let (started, mut is_enabled) = (Instant::now(), false);
    Some(async move {
        loop {
            tokio::time::sleep((started.elapsed() / 20).clamp(MIN_PAUSE, MAX_PAUSE)).await;
            let limit = if is_enabled { DISABLE_BELOW } else { ENABLE_ABOVE };
            let limit = if started.elapsed() < STARTUP { STARTUP_LIMIT } else { limit };
            let is_wanted = heap_size().map_or(is_enabled, |size| size > limit);
            if is_wanted != is_enabled && disable_transparent_huge_pages(!is_wanted).is_ok() {
                is_enabled = is_wanted;
            }
        }
    })
}

/// The resident memory without mapped files, in bytes.
fn heap_size() -> Option<usize> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let size = status.lines().find_map(|line| line.strip_prefix("RssAnon:"))?;
    size.trim().strip_suffix(" kB")?.parse::<usize>().ok().map(|kib| kib << 10)
}
