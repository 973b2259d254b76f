//! Sends new batches to members, and announces the version that this node serves.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_replication::{Batch, IncarnationId, VersionHash};
use rand::seq::SliceRandom;

use super::Synchronisation;
use crate::node::outbox::Timer;
use crate::node::state::NodeState;
use crate::node::wire::{self, Enclosed, Extension, Gossip, MAX_RUMOUR, ShortBatch};

/// Up to this many members an author sends its edits to all, which takes the fewest datagrams. In a larger cluster some receive
/// them from others.
const PUSH_TO_ALL: usize = 64;
/// The number of random members that an author sends its edits to in a larger cluster.
const PUSH_FANOUT: usize = 16;
/// The number of random members that a receiver forwards new edits to.
const FORWARD_FANOUT: usize = 2;
/// The same where authors do not send to all. An edit then misses one member in 400, which fetches it after an announcement.
const EPIDEMIC_FANOUT: usize = 6;
/// With more actors than this, the dependencies of a batch are shortened. Each takes 17 bytes or more.
const FEW_ACTORS: usize = 4;
/// In a cluster of this size, edits are forwarded even if their author sends them to all, in case some were lost. In a larger one
/// announcements tell that, because so many datagrams would delay the edit.
const FEW: usize = 8;
/// The pause before a new version is announced, so that several changes in a row are announced once.
const ANNOUNCE_SOON: Duration = Duration::from_millis(10);
/// The same for each member of a larger cluster. All announce it to many, and these datagrams must not delay the edit itself.
const ANNOUNCE_SOON_EACH: Duration = Duration::from_millis(3);
/// The longest of these pauses: about the time in which an edit reaches a thousand members on several continents.
const ANNOUNCE_LATEST: Duration = Duration::from_secs(1);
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
        if news.is_empty() || state.membership.alive_count() == 0 {
            return;
        }
        let fanout = match (from, state.membership.alive_count()) {
            (Some(_), ..=FEW) => FORWARD_FANOUT,
            (Some(_), ..=PUSH_TO_ALL) => return,
            (Some(_), _) => EPIDEMIC_FANOUT,
            (None, members @ ..=PUSH_TO_ALL) => members,
            (None, _) => PUSH_FANOUT,
        };
        let targets = state.membership.roster().sample(&mut state.rng, fanout + 1);
        let has_many_actors = news.iter().any(|batch| batch.deps.iter().nth(FEW_ACTORS).is_some());
        let datagrams = if has_many_actors { state.short_datagrams(&news) } else { state.datagrams(&news) };
        for to in targets.into_iter().filter(|to| Some(*to) != from).take(fanout) {
            datagrams.iter().for_each(|payload| state.out.send(to, payload.clone()));
        }
    }

    /// Notes versions that were published, for the next announcement.
    pub(in crate::node) fn note_published(&mut self, points: impl Iterator<Item = Point>) {
        let room = MAX_POINTS.saturating_sub(self.points.len());
        self.points.extend(points.take(room));
        self.last_point = self.points.last().copied().or(self.last_point);
    }

    /// Announces what was published since the last announcement, after a moment.
    pub(in crate::node) fn announce_soon(&mut self, state: &mut NodeState) {
        let publications = state.durability.publications();
        if self.announced != publications && self.announcing.is_none() {
            self.announcing = Some(publications);
            let members = state.membership.alive_count();
            let pause = if members <= FEW { ANNOUNCE_SOON } else { ANNOUNCE_SOON_EACH * members as u32 };
            state.out.arm(pause.min(ANNOUNCE_LATEST), Timer::Announce);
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
        let payload =
            wire::gossip_datagram(&Gossip { points: std::mem::take(&mut self.points), ..state.gossip_head() });
        let is_epidemic = state.membership.alive_count() > PUSH_TO_ALL;
        for to in self.next_to_announce(state, if is_epidemic { EPIDEMIC_FANOUT } else { ANNOUNCE_FANOUT }) {
            state.out.send(to, payload.clone());
        }
        self.spread_census(state);
    }

    /// The members whose turn it is. The order is random, so that news spreads in few steps, and every member has its
    /// turn before any has a second one, so that all hear of this node in bounded time.
    pub(in crate::node) fn next_to_announce(&mut self, state: &mut NodeState, count: usize) -> Vec<SocketAddr> {
        let mut targets = Vec::new();
        for _ in 0..2 {
            while targets.len() < count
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
    fn datagrams(&self, news: &[Arc<Batch>]) -> Vec<Vec<u8>> {
        let packed = pack(news.iter().map(|batch| Enclosed::new(batch)), Enclosed::size);
        packed.map(|(batches, ask)| wire::gossip_datagram(&Gossip { batches, ask, ..self.gossip_head() })).collect()
    }

    /// The same with shortened dependencies.
    fn short_datagrams(&self, news: &[Arc<Batch>]) -> Vec<Vec<u8>> {
        let shorten = |batch: &Arc<Batch>| {
            let (base, batch) = self.replica.get(batch.incarnation)?.shorten_deps(batch);
            Some(ShortBatch { base, batch: Enclosed::new(&batch) })
        };
        // A large batch is not copied only to find that it does not fit.
        let (small, large): (Vec<_>, Vec<_>) =
            news.iter().partition(|batch| batch.adds.len() + batch.removes.len() < MAX_RUMOUR);
        let rumour = |(batches, ask)| {
            wire::extension_datagram(&Extension::Rumour(Gossip { ask, ..self.gossip_head() }, batches))
        };
        let packed = pack(small.into_iter().filter_map(shorten), ShortBatch::size);
        packed.chain(large.first().map(|_| (Vec::new(), true))).map(rumour).collect()
    }

    /// Gossip with nothing but this node's version.
    pub(super) fn gossip_head(&self) -> Gossip {
        Gossip {
            from: self.config.gossip,
            actor: self.facts.actor,
            root: self.durability.published_root(),
            initialised: self.bootstrap.is_done(),
            ask: false,
            points: Vec::new(),
            batches: Vec::new(),
        }
    }
}

/// Divides batches among datagrams. If one does not fit any, the last datagram tells members to ask.
fn pack<T>(news: impl Iterator<Item = T>, size_of: impl Fn(&T) -> usize) -> impl Iterator<Item = (Vec<T>, bool)> {
    let (mut datagrams, mut batches, mut bytes, mut ask) = (Vec::new(), Vec::new(), 0, false);
    for batch in news {
        let size = size_of(&batch);
        if size > MAX_RUMOUR {
            ask = true;
            continue;
        }
        if bytes + size > MAX_RUMOUR {
            datagrams.push((std::mem::take(&mut batches), false));
            bytes = 0;
        }
        bytes += size;
        batches.push(batch);
    }
    if ask || !batches.is_empty() {
        datagrams.push((batches, ask));
    }
    datagrams.into_iter()
}
