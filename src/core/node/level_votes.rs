//! Raises the cluster level.
//!
//! A member that is down can be known to a single node, such as the survivor of two. So every live member votes for the next level,
//! and the one with the lowest address writes it.

use std::net::SocketAddr;
use std::time::Duration;

use super::wire::{self, Extension};
use super::{Command, Node};
use crate::membership::LEVEL;
use crate::tables::{ClusterLevel, RowChange};

/// How long a vote counts. Members repeat it every second.
const VOTE_TIME: Duration = Duration::from_secs(3);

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
        if self.status_of_members(now).upgrade_waits_for().next().is_some() {
            return;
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
