//! Sends new batches to members, and announces the version that this node serves.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use rand::seq::{IndexedRandom, SliceRandom};

use super::Synchronisation;
use crate::node::outbox::Timer;
use crate::node::state::NodeState;
use crate::node::wire::{self, Enclosed, Gossip, MAX_RUMOUR};
use crate::replica::{Batch, IncarnationId, VersionHash};

/// Up to this many members an author sends its edits to all, which takes the fewest datagrams. In a larger cluster some receive
/// them from others.
const PUSH_TO_ALL: usize = 64;
/// The number of random members that an author sends its edits to in a larger cluster.
const PUSH_FANOUT: usize = 6;
/// The number of random members that a receiver forwards new edits to.
const FORWARD_FANOUT: usize = 2;
/// In a cluster of this size, edits are forwarded even if their author sends them to all, in case some were lost. In a larger one
/// announcements tell that, because so many datagrams would delay the edit.
const FEW: usize = 8;
/// The pause before a new version is announced, so that several changes in a row are announced once.
const ANNOUNCE_SOON: Duration = Duration::from_millis(10);
/// The same for each member of a larger cluster. All announce it to many, and these datagrams must not delay the edit itself.
const ANNOUNCE_SOON_EACH: Duration = Duration::from_millis(3);
/// The most members that one announcement goes to.
const ANNOUNCE_FANOUT: usize = 32;
/// The most versions in one announcement, so that they fit a datagram.
const MAX_POINTS: usize = 24;

/// The version of a zone that was published under a serial.
pub(super) type Point = (IncarnationId, u64, VersionHash);

impl Synchronisation {
    /// Sends new batches to members: from their author to all of a small cluster, otherwise to a few random members.
    /// `from` is the member that they came from.
    pub(in crate::node) fn push(&mut self, state: &mut NodeState, news: Vec<Arc<Batch>>, from: Option<SocketAddr>) {
        let alive: Vec<SocketAddr> = state.alive().into_iter().filter(|addr| Some(*addr) != from).collect();
        if news.is_empty() {
            return;
        }
        let fanout = match (from, alive.len()) {
            (Some(_), FEW..=PUSH_TO_ALL) => 0,
            (Some(_), _) => FORWARD_FANOUT,
            (None, members @ ..=PUSH_TO_ALL) => members,
            (None, _) => PUSH_FANOUT,
        };
        let targets: Vec<SocketAddr> = alive.sample(&mut state.rng, fanout).copied().collect();
        let datagrams = state.datagrams(&news);
        for to in targets {
            datagrams.iter().for_each(|payload| state.out.send(to, payload.clone()));
        }
    }

    /// Notes versions that were published, for the next announcement.
    pub(in crate::node) fn note_published(&mut self, points: impl Iterator<Item = Point>) {
        let room = MAX_POINTS.saturating_sub(self.points.len());
        self.points.extend(points.take(room));
    }

    /// Announces what was published since the last announcement, after a moment.
    pub(in crate::node) fn announce_soon(&mut self, state: &mut NodeState) {
        let publications = state.durability.publications();
        if self.announced != publications && self.announcing.is_none() {
            self.announcing = Some(publications);
            let members = state.membership.alive_count();
            let pause = if members <= FEW { ANNOUNCE_SOON } else { ANNOUNCE_SOON_EACH * members as u32 };
            state.out.arm(pause, Timer::Announce);
        }
    }

    /// Announces the new version. In a larger cluster that waits while edits keep coming and the next versions still fit into the
    /// announcement: it would be outdated at once, and all members together send the square of their number in datagrams.
    pub(in crate::node) fn on_announce_timer(&mut self, state: &mut NodeState) {
        let has_changed_again = self.announcing.take() != Some(state.durability.publications());
        let can_wait = state.membership.alive_count() > FEW && self.points.len() <= MAX_POINTS / 2;
        if !(has_changed_again && can_wait) {
            self.announce(state);
        }
    }

    /// Tells members which version this node serves.
    pub(super) fn announce(&mut self, state: &mut NodeState) {
        self.announced = state.durability.publications();
        if state.bootstrap.is_returning() {
            return;
        }
        let payload = state.gossip(Vec::new(), std::mem::take(&mut self.points), false);
        for to in self.next_to_announce(state) {
            state.out.send(to, payload.clone());
        }
    }

    /// The members whose turn it is. The order is random, so that news spreads in few steps, and every member has its
    /// turn before any has a second one, so that all hear of this node in bounded time.
    pub(in crate::node) fn next_to_announce(&mut self, state: &mut NodeState) -> Vec<SocketAddr> {
        let mut targets = Vec::new();
        for _ in 0..2 {
            while targets.len() < ANNOUNCE_FANOUT
                && let Some(addr) = self.to_announce.pop()
            {
                if state.is_member(addr) && !targets.contains(&addr) {
                    targets.push(addr);
                }
            }
            if self.to_announce.is_empty() {
                self.to_announce = state.alive();
                self.to_announce.shuffle(&mut state.rng);
            }
        }
        targets
    }
}

#[cfg(test)]
impl Synchronisation {
    /// Lets every member have its turn before any that had one.
    pub(in crate::node) fn begin_round_for_test(&mut self) {
        self.to_announce.clear();
    }
}

impl NodeState {
    /// Packs batches into datagrams. For a batch that does not fit one, members are told to ask.
    fn datagrams(&self, news: &[Arc<Batch>]) -> Vec<Vec<u8>> {
        let (mut datagrams, mut batches, mut bytes, mut ask) = (Vec::new(), Vec::new(), 0, false);
        for batch in news {
            let batch = Enclosed::new(batch);
            let size = batch.size();
            if size > MAX_RUMOUR {
                ask = true;
                continue;
            }
            if bytes + size > MAX_RUMOUR {
                datagrams.push(self.gossip(std::mem::take(&mut batches), Vec::new(), false));
                bytes = 0;
            }
            bytes += size;
            batches.push(batch);
        }
        if ask || !batches.is_empty() {
            datagrams.push(self.gossip(batches, Vec::new(), ask));
        }
        datagrams
    }

    fn gossip(&self, batches: Vec<Enclosed>, points: Vec<Point>, ask: bool) -> Vec<u8> {
        wire::gossip_datagram(&Gossip {
            from: self.config.gossip,
            actor: self.facts.actor,
            root: self.durability.published_root(),
            initialised: self.bootstrap.is_done(),
            ask,
            points,
            batches,
        })
    }
}
