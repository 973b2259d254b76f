//! Whether the wall clock has been right since the start. Until then, signatures and certificates of upstreams that are not yet
//! valid are accepted: a machine without a battery must resolve the name of its NTP server.
//!
//! A valid signature alone shows little, because many are valid for weeks. So the clock counts as right only after an answer
//! whose whole chain of trust is valid and has a recent signature. That can be a replay. So a signature of the [`WITNESS`] that is
//! newer than the clock has ever been revokes the conclusion. No other zone can do that.

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::host::unix_time_s;

/// A zone whose SOA record is signed anew all the time. In a private tree without it, the denial by the root serves.
pub(super) const WITNESS: &[u8] = b"\x03com\0";

/// The greatest age of a recent signature. The root zone is signed daily, and its records are cached for a day.
const RECENT_S: i64 = 2 * 24 * 3600;

/// The clock belongs to the process, and outlasts its resolvers.
static EVIDENCE: Mutex<Evidence> = Mutex::new(Evidence::NONE);

/// Whether the clock has been right once.
pub(super) fn has_been_right() -> bool {
    EVIDENCE.lock().right.is_some()
}

/// An answer is valid now. This is the latest inception in its chain of trust, in seconds since 1970.
pub(super) fn note_valid(inception_s: i64) {
    EVIDENCE.lock().note_valid(inception_s, Reading::now());
}

/// The same for the answer of the witness, which need not be valid yet.
pub(super) fn note_witness(inception_s: i64) {
    EVIDENCE.lock().note_witness(inception_s, Reading::now());
}

#[derive(Debug)]
struct Evidence {
    /// The most advanced reading at which the clock seemed right.
    right: Option<Reading>,
    /// A time that has certainly passed.
    passed_s: i64,
}

/// Both clocks at one moment.
#[derive(Clone, Copy, Debug)]
struct Reading {
    wall_s: i64,
    monotonic: Instant,
}

impl Reading {
    fn now() -> Reading {
        Reading { wall_s: unix_time_s(), monotonic: Instant::now() }
    }

    /// The time that the wall clock would show at a later reading, if it had not jumped.
    fn continued_s(self, later: Reading) -> i64 {
        self.wall_s + later.monotonic.duration_since(self.monotonic).as_secs() as i64
    }
}

impl Evidence {
    const NONE: Evidence = Evidence { right: None, passed_s: i64::MIN };

    fn note_valid(&mut self, inception_s: i64, now: Reading) {
        let is_recent = (now.wall_s - RECENT_S..=now.wall_s).contains(&inception_s);
        if is_recent && now.wall_s >= self.passed_s && self.right.is_none_or(|it| it.continued_s(now) <= now.wall_s) {
            self.right = Some(now);
        }
    }

    fn note_witness(&mut self, inception_s: i64, now: Reading) {
        self.passed_s = self.passed_s.max(inception_s);
        // The readings lack parts of a second.
        self.right.take_if(|right| right.continued_s(now) + 1 < inception_s);
        self.note_valid(inception_s, now);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    const DAY: i64 = 24 * 3600;
    const TODAY: i64 = 20_000 * DAY;
    const LAST_WEEK: i64 = TODAY - 7 * DAY;

    #[test]
    fn a_signature_that_is_valid_for_weeks_does_not_show_that_the_clock_is_right() {
        let (mut evidence, now) = (Evidence::NONE, Reading { wall_s: LAST_WEEK, monotonic: Instant::now() });
        evidence.note_valid(TODAY - 20 * DAY, now);
        evidence.note_witness(TODAY - 20 * DAY, now);
        evidence.note_valid(i64::MIN, Reading { wall_s: 0, ..now });
        assert!(evidence.right.is_none());
    }

    #[test]
    fn the_witness_undoes_a_replay_for_good() {
        let (mut evidence, now) = (Evidence::NONE, Reading { wall_s: LAST_WEEK, monotonic: Instant::now() });
        evidence.note_valid(LAST_WEEK - 3600, now);
        assert!(evidence.right.is_some());
        evidence.note_witness(TODAY - 3600, now);
        evidence.note_valid(LAST_WEEK - 3600, now);
        evidence.note_witness(LAST_WEEK - 3600, now);
        assert!(evidence.right.is_none());
        evidence.note_valid(TODAY - 3600, Reading { wall_s: TODAY, ..now });
        assert!(evidence.right.is_some());
    }

    #[test]
    fn a_clock_that_jumps_back_has_been_right() {
        let (mut evidence, start) = (Evidence::NONE, Instant::now());
        evidence.note_valid(TODAY - 3600, Reading { wall_s: TODAY, monotonic: start });
        let later = Reading { wall_s: LAST_WEEK, monotonic: start + Duration::from_hours(48) };
        evidence.note_valid(LAST_WEEK - 3600, later);
        evidence.note_witness(TODAY + 2 * DAY - 3600, later);
        assert!(evidence.right.is_some());
    }
}
