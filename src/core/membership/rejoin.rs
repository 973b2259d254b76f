//! Finds other nodes: announces this node to seeds, saved peers and failed members, again and again.
//!
//! SWIM never sends anything to a member that is down. Without these announcements, the two sides of a healed partition
//! would never find each other.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rand::RngExt;

use super::runtime::{TimerKind, after};
use super::{Identity, Membership, Output};
use crate::vocabulary::{MemberState, Now};

/// The number of missing addresses that are tried at a time while members are alive. It is enough to notice a healed
/// partition soon.
const ANNOUNCE_TO: usize = 3;

/// The same while this node is alone and has nothing else to do.
const ANNOUNCE_TO_ALONE: usize = 16;

impl Membership {
    /// Announces this node to some of the addresses where a member should be and is not, and sets the next timer.
    pub(super) fn announce(&mut self, now: Now, out: &mut Vec<Output>) {
        self.look_for_duplicates(out);
        let was_out = self.duplicate().is_some();
        if !self.may_announce(now) {
            return self.arm_announce(now, self.settings.announce_period_alone, out);
        }
        if was_out {
            out.push(Output::DuplicateGone);
        }
        Arc::make_mut(&mut self.roster).forget_long_gone(now);
        let mut missing = self.missing();
        let alone = self.alive == 0;
        self.choose(&mut missing, if alone { ANNOUNCE_TO_ALONE } else { ANNOUNCE_TO });
        for addr in missing {
            let unknown = Identity::unknown_at(addr);
            let announced = self.with_foca(now, out, |foca, runtime| foca.announce(unknown, runtime));
            if let Err(error) = announced {
                tracing::warn!(%error, %addr, "announcement could not be encoded");
            }
        }

        self.accuse(out);
        let period = if alone { self.settings.announce_period_alone } else { self.settings.announce_period };
        self.arm_announce(now, period, out);
    }

    /// Addresses where a member should be: seeds, saved peers and failed members. Members that left may stay away.
    fn missing(&self) -> Vec<SocketAddr> {
        let me = self.me().addr;
        let failed = self.roster.iter().filter(|member| member.state == MemberState::Down);
        let mut wanted: BTreeSet<SocketAddr> = failed.map(|member| member.identity.addr).collect();
        wanted.extend(self.seeds.iter().chain(&self.saved_peers));
        let active = |addr| self.roster.get(addr).is_some_and(|member| member.state.is_active());
        wanted.retain(|&addr| addr != me && !active(addr));
        wanted.into_iter().collect()
    }

    /// Sets the timer for the next announcement. It varies a little, so that nodes do not announce themselves at the
    /// same moment.
    pub(super) fn arm_announce(&mut self, now: Now, period: Duration, out: &mut Vec<Output>) {
        self.announce_epoch += 1;
        let percent = self.rng.random_range(90..=110);
        after(out, now, period * percent / 100, TimerKind::Announce { epoch: self.announce_epoch });
    }
}
