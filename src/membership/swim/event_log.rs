//! The latest events about members, as this node saw them. They are kept in memory only.

use std::net::SocketAddr;

use grapevine_dns::clock::Now;

use super::{MemberEvent, MemberEventKind, Membership, Output};

/// The number of events that are kept: more than the joins of the largest cluster, in about a megabyte.
const MAX_EVENTS: usize = 4096;

impl Membership {
    /// The member event log, the oldest event first.
    pub fn events(&self) -> impl Iterator<Item = &MemberEvent> {
        self.events.iter()
    }

    /// Adds an event about the member at an address.
    pub(super) fn log(
        &mut self,
        gossip: SocketAddr,
        kind: MemberEventKind,
        reason: String,
        now: Now,
    ) -> &mut MemberEvent {
        let number = self.events.back().map_or(1, |last| last.number + 1);
        if self.events.len() == MAX_EVENTS {
            self.events.pop_front();
        }
        let (at_ms, member, witnesses) = (now.wall_ms, self.name_of(gossip), Vec::new());
        let event = MemberEvent { number, at_ms, member, gossip, kind, reason, witnesses, address: None };
        self.events.push_back_mut(event)
    }

    /// The same for an event that the operator should find in the node's log too.
    pub(super) fn log_notable(
        &mut self,
        gossip: SocketAddr,
        kind: MemberEventKind,
        reason: String,
        now: Now,
    ) -> Output {
        Output::Notable(Box::new(self.log(gossip, kind, reason, now).clone()))
    }
}
