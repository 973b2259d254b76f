//! Finds other nodes: announces this node to seeds, saved peers, members that are away and the LAN, again and again.
//!
//! SWIM never sends anything to a member that is down. Without these announcements, the two sides of a healed partition
//! would never find each other. A member that is down returns when it answers.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::time::Duration;

use foca::{Header, Message};
use grapevine_dns::clock::Now;
use rand::RngExt;
use rand::seq::IteratorRandom;

use super::member_state::MemberState;
use super::runtime::{TimerKind, after};
use super::settings::{ANNOUNCE_PERIOD, ANNOUNCE_PERIOD_ALONE, min_suspicion};
use super::{Identity, Member, Membership, Output, Roster};
use crate::readiness::ReadinessState;

/// The number of missing addresses that are tried at a time while members are alive. It is enough to notice a healed
/// partition soon.
const ANNOUNCE_TO: usize = 3;

/// The same while this node is alone and has nothing else to do.
const ANNOUNCE_TO_ALONE: usize = 16;

/// A node that is alone tries a seed over a stream with one in this many announcements, in case its UDP is filtered.
const SEED_BY_STREAM: u32 = 3;

/// The number of members that announce themselves to their LANs in each round, so that the traffic does not grow with the cluster.
const MULTICAST_BY: usize = 3;

/// The number of members that answer such an announcement.
const ANSWERED_BY: usize = 32;

/// The most members that are pinged in one round of rechecks, so that the answers fit the socket's buffer.
const RECHECKS_AT_ONCE: usize = 32;

/// How long a refused node gets no announcements. After each one, it would list this node as alive for a while.
const REFUSAL_TIME: Duration = Duration::from_mins(1);

impl Membership {
    /// Announces this node to some of the addresses where a member should be and is not, and sets the next timer.
    pub(super) fn announce(&mut self, now: Now, out: &mut Vec<Output>) {
        self.look_for_duplicates(now, out);
        let was_out = self.duplicate().is_some();
        if !self.may_announce(now) {
            return self.arm_announce(now, ANNOUNCE_PERIOD_ALONE, out);
        }
        if was_out {
            out.push(Output::DuplicateGone);
        }
        Roster::forget_long_gone(&mut self.roster, now);
        self.retire_moved(now, out);
        self.publish_verdicts(now);
        // A member that has missed this report cannot fetch it if TCP is the cause.
        if self.report().is_some_and(|report| report.readiness == ReadinessState::Lagging) {
            self.spread_report(now, out);
        }
        self.refused.retain(|_, at| now.mono < *at + REFUSAL_TIME);
        let alone = self.alive_count() == 0;
        self.lonely_announcements = self.lonely_announcements.wrapping_add(alone.into());
        if self.settings.discover && self.is_among(MULTICAST_BY) {
            out.push(Output::Multicast);
        }
        let count = if alone { ANNOUNCE_TO_ALONE } else { ANNOUNCE_TO };
        let mut missing = self.missing().into_iter().sample(&mut self.rng, count);
        // They have their own share, so that many replaced containers do not delay the healing of a partition.
        let stopped = self.roster.iter().filter(|member| member.state == MemberState::Left && !member.is_forgotten());
        missing.extend(stopped.map(|member| member.identity.addr).sample(&mut self.rng, ANNOUNCE_TO));
        let announcement = |to| self.packet(&Identity::unknown_at(to), Message::Announce, &[]);
        out.extend(missing.iter().map(|&to| Output::Send { to, payload: announcement(to) }));
        let tries_seeds = alone && self.lonely_announcements.is_multiple_of(SEED_BY_STREAM);
        let takes_stream = |to: &&SocketAddr| tries_seeds || self.roster.get(**to).is_some();
        let by_stream = missing.iter().filter(takes_stream).map(|&to| (to, announcement(to))).collect::<Vec<_>>();
        if let Some((to, payload)) = by_stream.into_iter().choose(&mut self.rng) {
            out.push(Output::Stream { to, payload });
        }
        let period = if alone { ANNOUNCE_PERIOD_ALONE } else { ANNOUNCE_PERIOD };
        self.arm_announce(now, period, out);
    }

    /// Answers the announcement of a node in the LAN. It may be a replay, so nothing is remembered.
    pub fn discovered(&mut self, addr: SocketAddr, out: &mut Vec<Output>) {
        if self.is_among(ANSWERED_BY) {
            self.contact(addr, out);
        }
    }

    /// Replaces the seeds, such as when their names resolve to other addresses, and contacts the new ones.
    pub fn set_seeds(&mut self, seeds: Vec<SocketAddr>, out: &mut Vec<Output>) {
        let news = seeds.iter().filter(|seed| !self.seeds.contains(seed) && !self.is_live(**seed));
        news.for_each(|seed| self.contact(*seed, out));
        self.seeds = seeds;
    }

    fn contact(&self, to: SocketAddr, out: &mut Vec<Output>) {
        if to != self.me().addr && !self.left && self.duplicate().is_none() && !self.refused.contains_key(&to) {
            out.push(Output::Send { to, payload: self.packet(&Identity::unknown_at(to), Message::Announce, &[]) });
        }
    }

    /// Draws lots, so that about this many of the live members get `true`.
    fn is_among(&mut self, count: usize) -> bool {
        let others = self.alive_count();
        self.rng.random_range(0..=others) < count
    }

    /// The gossip addresses of the seeds.
    pub fn seeds(&self) -> &[SocketAddr] {
        &self.seeds
    }

    /// Whether a seed has never answered.
    pub fn has_silent_seed(&self) -> bool {
        self.seeds.iter().any(|&seed| seed != self.me().addr && self.roster.get(seed).is_none())
    }

    /// The members that are down.
    pub(super) fn failed(&self) -> impl Iterator<Item = &Member> {
        let all = (self.roster.len() > self.alive_count()).then(|| self.roster.iter());
        all.into_iter().flatten().filter(|member| member.state == MemberState::Down)
    }

    /// Addresses where a member should be: seeds, saved peers and failed members.
    fn missing(&self) -> BTreeSet<SocketAddr> {
        let mut wanted: BTreeSet<SocketAddr> = self.failed().map(|member| member.identity.addr).collect();
        wanted.extend(self.seeds.iter().chain(&self.saved_peers));
        wanted.retain(|&addr| addr != self.me().addr && !self.is_live(addr) && !self.refused.contains_key(&addr));
        wanted
    }

    /// Lets private verdicts be exported once this node has had members for long enough. If those found the member alive,
    /// their rosters would have revived it here.
    fn publish_verdicts(&mut self, now: Now) {
        let Some(connected) = self.probes.connected_since().filter(|_| self.alive_count() > 0) else { return };
        let timeout = min_suspicion(self.roster.len() + 1);
        let is_settled = |member: &&Member| member.is_private && connected.max(member.since) + timeout <= now.mono;
        let settled: Vec<SocketAddr> = self.failed().filter(is_settled).map(|member| member.identity.addr).collect();
        for addr in settled {
            self.change(addr, |member| member.is_private = false);
        }
    }

    /// Sets the timer for the next announcement. It varies a little, so that nodes do not announce themselves at the
    /// same moment.
    pub(super) fn arm_announce(&mut self, now: Now, period: Duration, out: &mut Vec<Output>) {
        self.announce_epoch += 1;
        let percent = self.rng.random_range(90..=110);
        after(out, now, period * percent / 100, TimerKind::Announce { epoch: self.announce_epoch });
    }

    /// Answers a member that is down or has left. Its packet alone does not prove that it receives anything.
    pub(super) fn answer_gone_member(&mut self, header: &Header<Identity>, now: Now, out: &mut Vec<Output>) {
        let (member, addr) = (&header.src, header.src.addr);
        let answer = match header.message {
            _ if self.roster.get(addr).is_some_and(|known| known.state == MemberState::Left) => Message::TurnUndead,
            Message::Ping(number) => {
                // A ping in reply to each ping would never end.
                self.recheck(addr, self.paths.is_receiving_stream(), now, out);
                Message::Ack(number)
            }
            _ => Message::Ping(0),
        };
        self.send(addr, self.packet(member, answer, &[]), now, out);
    }

    /// Pings a member soon that is down here but may be alive.
    pub(super) fn recheck(&mut self, addr: SocketAddr, is_by_stream: bool, now: Now, out: &mut Vec<Output>) {
        *self.rechecks.entry(addr).or_default() |= is_by_stream;
        self.arm_checks(now, out);
    }

    pub(super) fn send_rechecks(&mut self, now: Now, out: &mut Vec<Output>) {
        for _ in 0..RECHECKS_AT_ONCE {
            let Some((addr, is_by_stream)) = self.rechecks.pop_first() else { return };
            let Some(known) = self.roster.get(addr).filter(|known| known.state == MemberState::Down) else { continue };
            let ping = self.packet(&known.identity, Message::Ping(0), &[]);
            if is_by_stream {
                out.push(Output::Stream { to: addr, payload: ping.clone() });
            }
            self.send(addr, ping, now, out);
        }
    }
}
