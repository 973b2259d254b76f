//! A latency histogram: four buckets per doubling, so that a duration fits in one byte and histograms can be added.

use serde::{Deserialize, Serialize};

/// The longest duration that has its own bucket, in microseconds: about 17 seconds.
const MAX_US: u64 = 1 << 24;

/// The bucket of a duration in microseconds.
pub(super) fn step_of(us: u64) -> u8 {
    let us = us.clamp(1, MAX_US);
    let doublings = us.ilog2();
    let quarter = ((us << 2) >> doublings) & 3;
    (doublings * 4) as u8 + quarter as u8
}

/// The upper bound of a bucket, in microseconds. It is less than a quarter above the real one.
pub fn shown_us(step: u8) -> u64 {
    let (doublings, quarter) = (u32::from(step / 4).min(MAX_US.ilog2()), u64::from(step % 4));
    ((5 + quarter) << doublings).div_ceil(4) - 1
}

/// The number of answers by duration.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct DurationSketch(Vec<(u8, u64)>);

impl DurationSketch {
    pub(super) fn add_step(&mut self, step: u8, count: u64) {
        match self.0.binary_search_by_key(&step, |(step, _)| *step) {
            Ok(at) => self.0[at].1 += count,
            Err(at) => self.0.insert(at, (step, count)),
        }
    }

    /// Adds one duration.
    pub fn add(&mut self, us: u64) {
        self.add_step(step_of(us), 1);
    }

    /// Adds those of another sketch.
    pub fn merge(&mut self, other: &DurationSketch) {
        for (step, count) in &other.0 {
            self.add_step(*step, *count);
        }
    }

    /// The latency quantile for this share of the answers, in microseconds. `None` if there are none.
    pub fn within(&self, share: f64) -> Option<u64> {
        let total: u64 = self.0.iter().map(|(_, count)| count).sum();
        let wanted = (total as f64 * share).ceil() as u64;
        let mut seen = 0;
        let step = self.0.iter().find(|(_, count)| {
            seen += count;
            seen >= wanted
        });
        step.map(|(step, _)| shown_us(*step))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_shown_duration_is_less_than_a_quarter_too_long() {
        for us in (1..100_000).chain([1 << 20, (1 << 24) - 1]) {
            let shown = shown_us(step_of(us));
            assert!(shown >= us && shown * 4 <= us * 5, "{us} as {shown}");
        }
        assert_eq!(step_of(0), step_of(1));
        assert_eq!(step_of(u64::MAX), step_of(MAX_US));
        assert!(shown_us(u8::MAX) > MAX_US);
    }

    #[test]
    fn sketches_of_two_nodes_give_the_shares_of_all_answers() {
        let (mut a, mut b) = (DurationSketch::default(), DurationSketch::default());
        assert_eq!(a.within(0.5), None);
        (0..98).for_each(|_| a.add(100));
        (0..2).for_each(|_| b.add(50_000));
        a.merge(&b);
        assert_eq!(a.within(0.5), Some(shown_us(step_of(100))));
        assert_eq!(a.within(0.99), Some(shown_us(step_of(50_000))));
    }
}
