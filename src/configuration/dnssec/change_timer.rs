//! Measures the age of a change of keys or DS records, so that a jump of the wall clock does not shorten a waiting time.

use std::time::Duration;

use grapevine_dns::clock::Now;

/// One process's measurement of the age of the latest change.
#[derive(Clone, Copy, Debug, Default)]
pub struct ChangeTimer(Option<Start>);

/// The first sight of a change.
#[derive(Clone, Copy, Debug)]
struct Start {
    changed_s: u32,
    mono: Duration,
    /// The age at that time by the wall clock, if the change is older than the timer.
    age_s: Option<u32>,
}

impl ChangeTimer {
    /// The age in seconds of the change with this timestamp. If the timer has seen it happen, only the monotonic clock
    /// counts. An older change must have the age by both clocks, because the wall clock can have been wrong at first sight.
    pub fn age_s(&mut self, changed_s: u32, now: Now) -> u32 {
        let wall_age_s = u32::try_from(((now.wall_ms / 1000) as u32).wrapping_sub(changed_s) as i32).ok();
        let start = match (self.0, wall_age_s) {
            (Some(start), _) if start.changed_s == changed_s => start,
            (Some(_), _) | (None, Some(0)) => Start { changed_s, mono: now.mono, age_s: None },
            (None, Some(age_s)) => Start { changed_s, mono: now.mono, age_s: Some(age_s) },
            // The clock may not have been set yet.
            (None, None) => return 0,
        };
        self.0 = Some(start);
        let elapsed_s = now.mono.saturating_sub(start.mono).as_secs() as u32;
        start.age_s.map_or(elapsed_s, |age_s| age_s.saturating_add(elapsed_s).min(wall_age_s.unwrap_or(0)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The ages that one timer reports for these timestamps, monotonic times and wall times.
    fn ages<const N: usize>(looks: [(u32, u64, u64); N]) -> [u32; N] {
        let mut timer = ChangeTimer::default();
        looks.map(|(changed_s, mono_s, wall_s)| {
            timer.age_s(changed_s, Now { mono: Duration::from_secs(mono_s), wall_ms: wall_s * 1000 })
        })
    }

    #[test]
    fn a_jump_of_the_wall_clock_does_not_age_a_change() {
        assert_eq!(ages([(1000, 0, 1050), (1000, 10, 90_000), (1000, 20, 1070)]), [50, 60, 70], "before the start");
        assert_eq!(ages([(1000, 0, 1050), (2000, 10, 90_000), (2000, 30, 5)]), [50, 0, 20], "seen");
        assert_eq!(ages([(9000, 0, 9000), (9000, 10, 1000)]), [0, 10], "made now");
    }

    #[test]
    fn a_clock_that_was_wrong_at_the_start_does_not_count_after_its_correction() {
        assert_eq!(ages([(1000, 0, 90_000), (1000, 10, 1060)]), [89_000, 60]);
        assert_eq!(ages([(1000, 0, 5), (1000, 10, 1060), (1000, 20, 1070)]), [0, 60, 70]);
    }
}
