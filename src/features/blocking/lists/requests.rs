//! Manual refreshes. Only the download that such a request starts may accept a list that has shrunk.
//!
//! A request stays in the cluster's configuration, and its download may change nothing. So a node that restarts or takes over
//! a list cannot see whether the request was served. It counts a request only for a moment after its arrival.

use std::collections::HashMap;
use std::time::Duration;

use tokio::time::Instant;

use crate::blocking::Blocklist;
use crate::host::system_time;

/// The time between a request's arrival and the start of its download.
const MAX_DELAY: Duration = Duration::from_secs(5);
/// The age of a request when it arrives, including clock skew.
const MAX_AGE: Duration = Duration::from_secs(600);

/// The arrival of each request, by its timestamp. It is `None` for those from before the node's start.
pub(super) struct RefreshRequests(HashMap<String, Option<Instant>>);

impl RefreshRequests {
    /// `lists` are those at the node's start.
    pub(super) fn new(lists: &[Blocklist]) -> RefreshRequests {
        RefreshRequests(lists.iter().map(|list| (list.wanted.clone(), None)).collect())
    }

    /// Notes the requests of the current lists.
    pub(super) fn observe(&mut self, lists: &[Blocklist]) {
        let arrival = |list: &Blocklist| self.0.get(&list.wanted).copied().unwrap_or_else(|| Some(Instant::now()));
        self.0 = lists.iter().map(|list| (list.wanted.clone(), arrival(list))).collect();
    }

    /// Whether a download that starts now was requested by a user.
    pub(super) fn is_requested(&self, list: &Blocklist) -> bool {
        let arrival = self.0.get(&list.wanted).copied().flatten();
        arrival.is_some_and(|arrival| arrival.elapsed() < MAX_DELAY) && is_recent(&list.wanted)
    }
}

fn is_recent(timestamp: &str) -> bool {
    let Ok(requested) = humantime::parse_rfc3339(timestamp) else { return false };
    system_time().duration_since(requested).unwrap_or_else(|ahead| ahead.duration()) < MAX_AGE
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[test]
    fn an_old_request_does_not_count() {
        let at = |moment: SystemTime| humantime::format_rfc3339_seconds(moment).to_string();
        let now = SystemTime::now();
        assert!(is_recent(&at(now)) && is_recent(&at(now + Duration::from_secs(60))));
        assert!(!is_recent(&at(now - 2 * MAX_AGE)) && !is_recent(&at(now + 2 * MAX_AGE)) && !is_recent(""));
    }
}
