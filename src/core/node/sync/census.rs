//! The census: nodes gossip which members serve their version, as one bit for each live member.
//!
//! So every node learns within seconds that all serve the same, although each sends only a few datagrams. At rest a census
//! also compares the rosters of two nodes.

use std::net::SocketAddr;
use std::time::Duration;

use super::Synchronisation;
use crate::node::outbox::Timer;
use crate::node::state::{NodeState, SMALL_CLUSTER};
use crate::node::wire::{self, Census, Extension, Serving};
use crate::replica::Digest;

/// The number of members that receive a census each second at rest, in turn.
const AT_REST: usize = 2;
/// The number of random members that receive it in each round while it has news, and the time between two rounds.
const FANOUT: usize = 3;
const ROUND: Duration = Duration::from_millis(200);
/// The most members in a census, so that it fits a datagram.
const MAX_MEMBERS: usize = 9000;

/// The members that are known to serve one version.
#[derive(Clone, Debug)]
pub(super) struct Tally {
    root: Digest,
    /// The hash of the live members. Nodes with the same hash have the same order.
    live: u64,
    /// Their addresses in ascending order, this node's included.
    order: Vec<SocketAddr>,
    bits: Vec<u8>,
}

impl Tally {
    /// Notes the digest of a member, or that it is unknown.
    pub(super) fn note(&mut self, member: SocketAddr, root: Option<Digest>) {
        if let Ok(index) = self.order.binary_search(&member) {
            self.bits[index / 8] &= !(1 << (index % 8));
            self.bits[index / 8] |= u8::from(root == Some(self.root)) << (index % 8);
        }
    }

    fn is_complete(&self) -> bool {
        self.bits.iter().map(|byte| byte.count_ones() as usize).sum::<usize>() == self.order.len()
    }

    /// The members that only the other tally has, and whether this one has any that the other lacks.
    fn compare(&self, theirs: &Serving) -> (Vec<SocketAddr>, bool) {
        let byte_at = |at: usize| match theirs {
            Serving::All => u8::MAX,
            Serving::These(bits) => bits.get(at).copied().unwrap_or(0),
            Serving::Unknown => self.bits[at],
        };
        let (mut news, mut has_more) = (Vec::new(), false);
        for (at, &ours) in self.bits.iter().enumerate().filter(|(at, ours)| byte_at(*at) != **ours) {
            has_more |= ours & !byte_at(at) != 0;
            let bits = (0..8).filter(|bit| (byte_at(at) & !ours) >> bit & 1 == 1);
            news.extend(bits.filter_map(|bit| self.order.get(at * 8 + bit)));
        }
        (news, has_more)
    }
}

impl Synchronisation {
    /// Sends the census to the members whose turn it is.
    pub(super) fn send_census_in_turn(&mut self, state: &mut NodeState) {
        let targets = self.next_to_announce(state, AT_REST);
        self.send_census(state, targets);
    }

    /// Gossips the census soon. In a small cluster every member has heard from every other by then.
    pub(super) fn spread_census(&mut self, state: &mut NodeState) {
        if state.membership.alive_count() > SMALL_CLUSTER && !std::mem::replace(&mut self.is_census_due, true) {
            state.out.arm(ROUND, Timer::Census);
        }
    }

    pub(in crate::node) fn on_census_timer(&mut self, state: &mut NodeState) {
        self.is_census_due = false;
        let targets = state.membership.roster().sample(&mut state.rng, FANOUT);
        self.send_census(state, targets);
    }

    fn send_census(&mut self, state: &mut NodeState, targets: Vec<SocketAddr>) {
        if state.bootstrap.is_returning() {
            return;
        }
        let live = state.membership.live_hash();
        let serving = match self.tally(state) {
            Some(tally) if tally.is_complete() => Serving::All,
            Some(tally) => Serving::These(tally.bits.clone()),
            None => Serving::Unknown,
        };
        let census = Census { gossip: state.gossip_head(), roster: state.swim.roster_hash(), live, serving };
        let payload = wire::extension_datagram(&Extension::Census(census));
        for to in targets {
            if state.membership.roster().is_extended(to) {
                state.out.send(to, payload.clone());
            }
        }
    }

    /// Merges the census of a member, and replies if it lacks anything.
    pub(in crate::node) fn on_census(&mut self, state: &mut NodeState, census: Census) {
        let Census { gossip, roster, live, serving } = census;
        let (from, root) = (gossip.from, gossip.root);
        if !state.is_member(from) {
            return;
        }
        self.on_gossip(state, gossip, Vec::new());
        if roster != state.swim.roster_hash() {
            self.compare_rosters(state, from);
        }
        if (root, live) != (state.durability.published_root(), state.membership.live_hash()) {
            return;
        }
        let Some((news, has_more)) = self.tally(state).map(|tally| tally.compare(&serving)) else { return };
        for &member in &news {
            self.peers.note(member, root, true, &state.recent_roots);
        }
        if !news.is_empty() {
            self.spread_census(state);
        }
        if has_more {
            self.send_census(state, vec![from]);
        }
    }

    /// The tally for the version that this node serves. A node that holds more than it serves has none.
    fn tally(&mut self, state: &NodeState) -> Option<&Tally> {
        let (root, live) = (state.durability.published_root(), state.membership.live_hash());
        if !state.bootstrap.is_done() || root != state.replica.root() || state.membership.alive_count() >= MAX_MEMBERS {
            return None;
        }
        if self.peers.tally.as_ref().is_none_or(|tally| (tally.root, tally.live) != (root, live)) {
            let (me, mut order) = (state.config.gossip, state.alive());
            order.insert(order.partition_point(|addr| *addr < me), me);
            let mut bits = vec![0; order.len().div_ceil(8)];
            for (index, &addr) in order.iter().enumerate() {
                let is_serving = addr == me || self.peers.get(addr).is_some_and(|peer| peer.root == Some(root));
                bits[index / 8] |= u8::from(is_serving) << (index % 8);
            }
            self.peers.tally = Some(Tally { root, live, order, bits });
        }
        self.peers.tally.as_ref()
    }
}
