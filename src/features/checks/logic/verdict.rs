//! The rules by which probers' votes become a verdict.
//!
//! An address is dead once a quorum of its probers has seen it fail repeatedly. It works again once fewer than a quorum of them
//! see it fail. An address that dies soon after a recovery must pass for longer each time.

use std::time::Duration;

use grapevine_dns::observation::{ProbeFailure, Verdict};
use serde::{Deserialize, Serialize};

/// The consecutive failures after which a prober votes for "dead". One lost packet must not remove an address.
const FALL: u32 = 2;
/// The consecutive successes after which it votes for "works", unless the address flaps.
const RISE: u32 = 2;
/// An address flaps if it dies within this many seconds after a recovery.
const FLAP_WINDOW_S: u64 = 300;
/// The longest time that a flapping address must pass, unless [`RISE`] probes take longer.
const MAX_HOLD: Duration = Duration::from_mins(1);

/// The latest results of one member's probes of a target.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Vote {
    /// Why the last probe failed. `None` if it succeeded.
    pub failure: Option<ProbeFailure>,
    /// The number of consecutive probes that have all failed or all succeeded.
    pub streak: u32,
    /// The time of the first of them, in seconds since 1970.
    pub since_s: u64,
}

impl Vote {
    /// The vote of a member that may not probe the address: it counts as working.
    pub const UNPROBED: Vote = Vote { failure: None, streak: u32::MAX, since_s: 0 };

    /// The vote after another probe.
    pub(super) fn after(before: Option<Vote>, failure: Option<ProbeFailure>, now_s: u64) -> Vote {
        match before.filter(|before| before.failure.is_some() == failure.is_some()) {
            Some(before) => Vote { failure, streak: before.streak.saturating_add(1), ..before },
            None => Vote { failure, streak: 1, since_s: now_s },
        }
    }

    /// Whether the prober votes for "dead".
    pub(super) fn is_failing(&self) -> bool {
        self.failure.is_some() && self.streak >= FALL
    }

    /// Whether the prober votes for the opposite of the current verdict.
    pub(super) fn opposes(&self, current: Option<&Verdict>, interval: Duration) -> bool {
        match current.filter(|verdict| verdict.failure.is_some()) {
            None => self.is_failing(),
            Some(dead) => self.failure.is_none() && self.streak >= rise(dead.flaps, interval),
        }
    }
}

fn rise(flaps: u8, interval: Duration) -> u32 {
    let most = (MAX_HOLD.as_secs() / interval.as_secs().max(1)) as u32;
    (RISE << flaps.min(8)).min(most).max(RISE)
}

/// The number of votes that reverse the current verdict, among this many probers.
pub(super) fn votes_needed(current: Option<&Verdict>, probers: usize, quorum: usize) -> usize {
    let is_dead = current.is_some_and(|verdict| verdict.failure.is_some());
    if is_dead { (probers + 1).saturating_sub(quorum).max(1) } else { quorum }
}

/// The flap count of the verdict that reverses the current one.
pub(super) fn flaps_after(current: Option<&Verdict>, now_s: u64) -> u8 {
    match current {
        Some(dead @ Verdict { failure: Some(_), .. }) => dead.flaps,
        Some(Verdict { since_s: Some(since_s), flaps, .. }) if now_s < since_s.saturating_add(FLAP_WINDOW_S) => {
            flaps.saturating_add(1)
        }
        _ => 0,
    }
}
