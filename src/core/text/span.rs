//! Formats durations for users.

use std::time::Duration;

/// `3m 12s`: the two largest units.
pub fn span(time: Duration) -> String {
    let text = humantime::format_duration(Duration::from_secs(time.as_secs())).to_string();
    text.split(' ').take(2).collect::<Vec<_>>().join(" ")
}
