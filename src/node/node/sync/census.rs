//! The census: nodes gossip which members serve their version, as one bit for each live member.
//!
//! So every node learns within seconds that all serve the same, although each sends only a few datagrams. At rest a census
//! also compares the rosters of two nodes.

use std::net::SocketAddr;
use std::time::Duration;

use rand::RngExt;
use rand::seq::{IndexedRandom, IteratorRandom};

use super::Synchronisation;
use super::push::Point;
use super::tally::Tally;
use crate::node::outbox::Timer;
use crate::node::state::{NodeState, SMALL_CLUSTER};
use crate::node::wire::{self, Census, Extension, Gossip, Serving};

/// The number of members that receive a census each second at rest, in turn.
const AT_REST: usize = 2;
/// The number of random members that receive it in each round while it has news, and the time between two rounds.
const FANOUT: usize = 3;
const ROUND: Duration = Duration::from_millis(200);
/// The most members in a census, so that it fits a datagram.
const MAX_MEMBERS: usize = 9000;

impl Synchronisation {
    /// Sends the census to the members whose turn it is.
    pub(super) fn send_census_in_turn(&mut self, state: &mut NodeState) {
        let targets = self.next_to_announce(state, AT_REST);
        self.send_census(state, targets, false);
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
        self.send_census(state, targets, false);
    }

    fn send_census(&mut self, state: &mut NodeState, targets: Vec<SocketAddr>, is_reply: bool) {
        if state.bootstrap.is_returning() {
            return;
        }
        let live = state.membership.live_hash();
        let serving = match self.tally(state) {
            Some(tally) if tally.is_complete() => Serving::All,
            Some(tally) => Serving::These(tally.bits.clone()),
            None => Serving::Unknown,
        };
        let points = Vec::from_iter((!matches!(serving, Serving::All)).then(|| self.sample_point(state)).flatten());
        let gossip = Gossip { points, ..state.gossip_head() };
        let census = Census { gossip, roster: state.swim.roster_hash(), live, serving, is_reply };
        let payload = wire::extension_datagram(&Extension::Census(census));
        for to in targets {
            state.out.send(to, payload.clone());
        }
    }

    /// A version by which a member can notice that it lags: the latest one, or that of any zone.
    fn sample_point(&self, state: &mut NodeState) -> Option<Point> {
        self.last_point.filter(|_| state.rng.random()).or_else(|| {
            let listed = state.replica.metazone().members().map(|member| member.incarnation);
            let incarnation = listed.chain([state.replica.metazone_id()]).choose(&mut state.rng)?;
            let zone = state.replica.get(incarnation)?.state();
            Some((incarnation, zone.serial(), zone.version().hash()))
        })
    }

    /// Merges the census of a member, and replies if it lacks anything.
    pub(in crate::node) fn on_census(&mut self, state: &mut NodeState, census: Census) {
        let Census { gossip, roster, live, serving, is_reply } = census;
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
        // A bit has no age. It says that the member served this version once, and the member may have moved on.
        let has_moved_on =
            |member: &SocketAddr| self.peers.get(*member).is_some_and(|it| it.differed_from == Some(root));
        let (disputed, news): (Vec<_>, Vec<_>) = news.into_iter().partition(has_moved_on);
        if let Some(&member) = disputed.choose(&mut state.rng) {
            self.ask(state, member);
        }
        for &member in &news {
            self.peers.note(member, root, true, &state.recent_roots);
        }
        if !news.is_empty() {
            self.spread_census(state);
        }
        if has_more && !is_reply {
            self.send_census(state, vec![from], true);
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
