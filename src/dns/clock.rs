//! The time that the core receives.

use std::time::Duration;

/// Both clocks at the moment of an event.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Now {
    /// The time since an arbitrary moment in this process. It is monotonic.
    pub mono: Duration,
    /// The wall clock, in milliseconds since 1970. It may jump, so only displays and the hybrid logical clock use it.
    pub wall_ms: u64,
}
