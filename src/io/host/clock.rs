//! The wall clock. It can be wrong and jump.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use super::simulation::simulation;

/// The present time.
pub fn system_time() -> SystemTime {
    simulation().map_or_else(SystemTime::now, |simulation| simulation.system_time())
}

/// The time since 1970.
pub fn unix_time() -> Duration {
    system_time().duration_since(UNIX_EPOCH).unwrap_or_default()
}

/// The same in seconds, for comparisons with the times of signatures.
pub fn unix_time_s() -> i64 {
    unix_time().as_secs() as i64
}

/// The same in milliseconds.
pub fn wall_ms() -> u64 {
    unix_time().as_millis() as u64
}
