//! When the file of a zone may be written again.
//!
//! The first edit is written at once. Edits that follow it are written when they pause: nobody needs every version of a stream
//! in a file, and each write parses the file and waits for the disk.

use std::collections::BTreeMap;
use std::time::Duration;

use grapevine_dns::zone::Name;
use tokio::time::Instant;

/// A stream of edits has paused if none came for this time.
const PAUSE: Duration = Duration::from_millis(300);
/// The time between two writes during a stream of edits without a pause.
const LONGEST_WAIT: Duration = Duration::from_secs(5);

/// The last writes of files, by zone.
#[derive(Debug, Default)]
pub(super) struct WritePace(BTreeMap<Name, LastWrite>);

#[derive(Clone, Copy, Debug)]
struct LastWrite {
    ended: Instant,
    /// No write begins before this time. It is later if the write was slow or has failed.
    rests_until: Instant,
}

impl WritePace {
    /// Notes that an attempt to write the file has just ended.
    pub(super) fn note_write(&mut self, origin: &Name, now: Instant, rests_until: Instant) {
        self.0.insert(origin.clone(), LastWrite { ended: now, rests_until });
    }

    /// Lets the next write begin at once, because a user waits for it.
    pub(super) fn hurry(&mut self, origin: &Name) {
        self.0.remove(origin);
    }

    /// When to write a zone that has just changed.
    pub(super) fn next_write(&self, origin: &Name, now: Instant) -> Instant {
        let after = |last: &LastWrite| (now + PAUSE).min(last.ended + LONGEST_WAIT).max(last.rests_until);
        self.0.get(origin).map_or(now, after)
    }

    /// Forgets the writes that delay no other one any more.
    pub(super) fn forget_old(&mut self, now: Instant) {
        self.0.retain(|_, last| now < last.rests_until.max(last.ended + LONGEST_WAIT));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The times of the writes for edits at these times, in milliseconds. A write is followed by a rest of `rest_ms`.
    fn writes(edits: impl IntoIterator<Item = u64>, rest_ms: u64) -> Vec<u128> {
        let (origin, start) = (Name::root(), Instant::now());
        let (mut pace, mut due, mut written) = (WritePace::default(), None::<Instant>, Vec::new());
        for ms in edits {
            let now = start + Duration::from_millis(ms);
            if let Some(at) = due.filter(|at| *at <= now) {
                pace.note_write(&origin, at, at + Duration::from_millis(rest_ms));
                written.push(at);
            }
            pace.forget_old(now);
            due = Some(pace.next_write(&origin, now));
        }
        written.into_iter().chain(due).map(|at| (at - start).as_millis()).collect()
    }

    #[test]
    fn single_edits_are_written_at_once() {
        assert_eq!(writes([0, 6_000, 12_000], 50), [0, 6_000, 12_000]);
    }

    #[test]
    fn a_stream_is_written_every_five_seconds_and_when_it_pauses() {
        assert_eq!(writes((0..=12_000).step_by(100), 50), [0, 5_000, 10_000, 12_300]);
    }

    #[test]
    fn the_rest_after_a_slow_write_is_kept() {
        assert_eq!(writes([0, 100, 7_000], 8_000), [0, 8_000]);
    }

    #[test]
    fn a_user_does_not_wait_for_the_rest() {
        let (origin, now, mut pace) = (Name::root(), Instant::now(), WritePace::default());
        pace.note_write(&origin, now, now + Duration::from_secs(8));
        pace.hurry(&origin);
        assert_eq!(pace.next_write(&origin, now), now);
    }
}
