//! Raises the cluster level.
//!
//! A member that is down can be known to a single node, such as the survivor of two. So every live member votes for the next level,
//! and the one with the lowest address writes it. Gossip does not spread the members of which only an address is known, so their
//! addresses are sent separately. They then still count when that node is away.

use std::net::SocketAddr;
use std::time::Duration;

use grapevine_configuration::system_tables::{ClusterLevel, LEVEL};
use grapevine_configuration::tables::RowChange;
use grapevine_membership::swim::Membership;
use rand::seq::IteratorRandom;

use super::state::NodeState;
use super::wire::{self, Extension};
use super::{Command, Node};

/// How long a vote counts. Members repeat it every second.
const VOTE_TIME: Duration = Duration::from_secs(3);
/// How long the nodes of a new cluster wait for seeds that have not answered. They can be members of a cluster with a lower
/// level, whose older nodes would be refused once the two merge. A restart or an upgrade of a seed takes less time.
const SEED_TIME: Duration = Duration::from_mins(2);
/// The most addresses in one datagram, and the most members that receive it.
const MAX_UNREACHED: usize = 32;

impl Node {
    /// Counts the vote of a member.
    pub(super) fn on_vote(&mut self, from: SocketAddr, level: u8) {
        if level >= LEVEL && self.state.is_member(from) {
            self.state.levels.votes.insert(from, self.state.out.now().mono);
            self.review_level();
        }
    }

    /// Votes for the highest level, or writes it, if all known members support it.
    pub(super) fn review_level(&mut self) {
        let (state, now) = (&self.state, self.state.out.now());
        if state.level() >= LEVEL
            || !state.bootstrap.is_done()
            || state.is_rejoining()
            || now.mono < state.levels.retry_at
        {
            return;
        }
        let is_new = state.levels.founded_at.is_some_and(|at| now.mono < at + SEED_TIME);
        if is_new && state.swim.read(Membership::has_silent_seed) {
            return;
        }
        if self.status_of_members(now).upgrade_waits_for().next().is_some() {
            return self.state.share_unreached();
        }
        let (me, state) = (self.state.config.gossip, &mut self.state);
        let (alive, votes) = (state.alive(), &mut state.levels.votes);
        votes.retain(|_, at| now.mono < *at + VOTE_TIME);
        if let Some(&lowest) = alive.first().filter(|lowest| **lowest < me) {
            state.out.send(lowest, wire::extension_datagram(&Extension::Vote { from: me, level: LEVEL }));
        } else if alive.iter().all(|member| votes.contains_key(member)) {
            state.levels.retry_at = now.mono + VOTE_TIME;
            let change = RowChange::put(&ClusterLevel { level: LEVEL }).into();
            self.edits.enqueue(state, None, Command::system(change, format!("cluster level raised to {LEVEL}")));
        }
    }
}

impl NodeState {
    fn share_unreached(&mut self) {
        let peers = Vec::from_iter(self.unreached().take(MAX_UNREACHED));
        if peers.is_empty() {
            return;
        }
        let datagram = wire::extension_datagram(&Extension::Unreached { from: self.config.gossip, peers });
        let upgraded = self.membership.alive().filter(|member| member.level() >= LEVEL);
        for member in upgraded.sample(&mut self.rng, MAX_UNREACHED) {
            self.out.send(member.addr, datagram.clone());
        }
    }

    /// Saves the addresses that another member waits for, or repeats their removal if it has missed that.
    pub(super) fn on_unreached(&mut self, from: SocketAddr, peers: Vec<SocketAddr>) {
        if self.level() >= LEVEL || !self.is_member(from) {
            return;
        }
        for addr in peers.into_iter().take(MAX_UNREACHED) {
            if self.membership.roster().get(addr).is_some() || addr == self.config.gossip {
                // The exchange of rosters informs the sender.
            } else if self.levels.removed.contains(&addr) {
                self.with_membership(|membership, now, out| membership.forget_address(addr, now, out));
            } else if !self.facts.peers.contains(&addr) {
                self.with_membership(|membership, _, _| membership.save_peer(addr));
                self.facts.peers.push(addr);
                self.persist_facts();
            }
        }
    }
}
