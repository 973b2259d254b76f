//! Uses transparent huge pages only for large zones.
//!
//! They speed up loading and lookups. But the allocator touches a few bytes in many of them, so a small node would take
//! several times the memory that it needs.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use grapevine_control::config::Config;
use grapevine_io::host::spawn_blocking;
use grapevine_io::ports::Published;
use grapevine_io::store::Store;
use rustix::thread::{disable_transparent_huge_pages, transparent_huge_pages_are_disabled};
use tokio::time::sleep;

/// Huge pages are enabled for zones with this many records in all. A packed list has few.
const MIN_RECORDS: usize = 400_000;
/// At startup, a zone file or a store of this size promises that many.
const MIN_FILE_BYTES: u64 = 8 << 20;
const MIN_STORE_BYTES: u64 = 32 << 20;
/// The most zone files whose size is checked.
const MAX_FILES: usize = 64;
/// With less memory than this, huge pages stay disabled.
const MIN_MEMORY: u64 = 1 << 30;
/// The time between two counts of the records.
const PERIOD: Duration = Duration::from_secs(5);

/// Whether the process was started with huge pages allowed.
static IS_ALLOWED: AtomicBool = AtomicBool::new(false);

/// Disables huge pages until a node needs them. It must precede the first allocations, which would fill three of them.
pub fn defer_huge_pages() {
    IS_ALLOWED.store(transparent_huge_pages_are_disabled() == Ok(false), Ordering::Relaxed);
    set_enabled(false);
}

/// Enables huge pages if the store is large. Returns `false` if they must stay disabled.
pub(super) fn start(config: &Config) -> bool {
    if !IS_ALLOWED.load(Ordering::Relaxed) {
        return false;
    }
    let has_room = memory_limit(|path| fs::read_to_string(path).ok()).is_none_or(|limit| limit >= MIN_MEMORY);
    set_enabled(has_room && size_of_file(&Store::path_in(&config.data)) >= MIN_STORE_BYTES);
    has_room
}

/// Enables them if these directories have a large zone file, and then follows the size of the zones.
pub(super) async fn follow(directories: Vec<PathBuf>, zones: Arc<Published>) {
    // A directory may not answer.
    let search = spawn_blocking(move || directories.iter().any(|path| has_large_file(path)));
    if let Ok(Ok(true)) = tokio::time::timeout(PERIOD, search).await {
        set_enabled(true);
    }
    let mut counted = None;
    loop {
        sleep(PERIOD).await;
        let zones = zones.load();
        if counted.replace(zones.generation()) != Some(zones.generation()) {
            set_enabled(zones.of_kinds(|_| true).map(|zone| zone.record_count()).sum::<usize>() >= MIN_RECORDS);
        }
    }
}

fn set_enabled(is_enabled: bool) {
    // A refusal only costs memory or speed.
    let _ = disable_transparent_huge_pages(!is_enabled);
}

fn has_large_file(directory: &Path) -> bool {
    let files = fs::read_dir(directory).into_iter().flatten().flatten();
    files.take(MAX_FILES).any(|file| size_of_file(&file.path()) >= MIN_FILE_BYTES)
}

fn size_of_file(path: &Path) -> u64 {
    path.metadata().map_or(0, |file| file.len())
}

/// The lowest of the machine's memory and the limits of this process's control groups, in bytes.
fn memory_limit(read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    let mut limits = Vec::from_iter(read(Path::new("/proc/meminfo")).and_then(|text| size_in(&text, "MemTotal:")));
    for line in read(Path::new("/proc/self/cgroup")).unwrap_or_default().lines() {
        let (root, file, group) = match line.split_once(":/") {
            Some(("0:", group)) => ("/sys/fs/cgroup", "memory.max", group),
            Some((kind, group)) if kind.ends_with(":memory") => {
                ("/sys/fs/cgroup/memory", "memory.limit_in_bytes", group)
            }
            _ => continue,
        };
        let limit = |group| read(&Path::new(root).join(group).join(file))?.trim().parse::<u64>().ok();
        limits.extend(Path::new(group).ancestors().filter_map(limit));
    }
    limits.into_iter().min()
}

/// The size in a line such as `MemTotal: 948016 kB`, in bytes.
fn size_in(text: &str, label: &str) -> Option<u64> {
    let size = text.lines().find_map(|line| line.strip_prefix(label))?;
    size.trim().strip_suffix(" kB")?.parse::<u64>().ok().map(|kib| kib << 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_counts() {
        let limit = |groups: &str, file: &str, value: &str| {
            let files = [("/proc/meminfo", "MemTotal:  4096 kB\n"), ("/proc/self/cgroup", groups), (file, value)];
            memory_limit(|path| {
                files.iter().find(|(name, _)| path == Path::new(name)).map(|(_, text)| (*text).to_owned())
            })
        };
        let service = "0::/system.slice/grapevine.service\n";
        assert_eq!(limit(service, "/sys/fs/cgroup/system.slice/grapevine.service/memory.max", "max\n"), Some(4 << 20));
        assert_eq!(limit(service, "/sys/fs/cgroup/system.slice/memory.max", "1000\n"), Some(1000));
        assert_eq!(limit("0::/\n", "/sys/fs/cgroup/memory.max", "2000\n"), Some(2000));
        assert_eq!(
            limit("5:cpu:/a\n4:memory:/docker/b\n", "/sys/fs/cgroup/memory/memory.limit_in_bytes", "3000\n"),
            Some(3000)
        );
    }
}
