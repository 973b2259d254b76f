//! The health of this node itself (Lifeguard's local health multiplier).
//!
//! A node that is slow (without CPU time, swapping, behind a lossy link) misses answers and would suspect healthy
//! members. So it keeps a score of signs that it is slow, and makes its own probe timers longer accordingly.

use std::time::Duration;

/// The highest score. It makes timers nine times as long, as in Lifeguard's evaluation.
const WORST: u32 = 8;

/// A score from 0 (healthy) to 8.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Health {
    score: u32,
    worst: u32,
}

impl Health {
    /// A healthy node. Without Lifeguard it stays so.
    pub(super) fn new(is_adaptive: bool) -> Health {
        Health { score: 0, worst: if is_adaptive { WORST } else { 0 } }
    }

    /// A probe was answered in time.
    pub(super) fn probe_answered(&mut self) {
        self.score = self.score.saturating_sub(1);
    }

    /// A probe failed, and this many of its helpers sent no nack either. So this node may be the cause.
    pub(super) fn probe_missed(&mut self, missing_nacks: usize) {
        (0..missing_nacks).for_each(|_| self.worsen());
    }

    /// Others suspected this node although it is alive, or a timer fired much too late.
    pub(super) fn worsen(&mut self) {
        self.score = self.worst.min(self.score + 1);
    }

    /// The score: 0 is healthy.
    pub fn score(self) -> u32 {
        self.score
    }

    /// A delay, made longer according to this node's health.
    pub(super) fn stretch(self, delay: Duration) -> Duration {
        delay * (self.score + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signs_against_this_node_stretch_its_timers_and_answers_restore_them() {
        let mut health = Health::new(true);
        let second = Duration::from_secs(1);
        assert_eq!(health.stretch(second), second);
        health.probe_missed(0);
        assert_eq!(health.score(), 0, "all helpers have answered");
        health.probe_missed(1);
        health.worsen();
        health.worsen();
        assert_eq!(health.stretch(second), second * 4);
        for _ in 0..100 {
            health.probe_missed(3);
        }
        assert_eq!(health.stretch(second), second * 9, "bounded");
        for _ in 0..100 {
            health.probe_answered();
        }
        assert_eq!(health.score(), 0);
    }
}
