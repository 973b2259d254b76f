//! Limits how often the same message is reported.

use std::collections::BTreeMap;
use std::time::Duration;

/// The pause before the same message is reported again.
const REPORT_AGAIN: Duration = Duration::from_mins(10);
/// The number of messages remembered. Beyond it the oldest may be reported again early.
const MAX_MESSAGES: usize = 1024;

/// Each message with the time of its last report.
#[derive(Debug, Default)]
pub(super) struct Alarms(BTreeMap<String, Duration>);

impl Alarms {
    /// Whether to report this message now. If so, it counts as reported.
    pub(super) fn is_due(&mut self, message: &str, now: Duration) -> bool {
        if self.0.get(message).is_some_and(|reported| now < *reported + REPORT_AGAIN) {
            return false;
        }
        if self.0.len() >= MAX_MESSAGES {
            let oldest = self.0.iter().min_by_key(|(_, reported)| **reported).map(|(message, _)| message.clone());
            oldest.map(|message| self.0.remove(&message));
        }
        self.0.insert(message.to_owned(), now);
        true
    }
}
