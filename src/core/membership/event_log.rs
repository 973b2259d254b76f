//! The latest events about members, as this node saw them. They are kept in memory only.

use std::collections::VecDeque;
use std::net::SocketAddr;

use super::Membership;
use crate::vocabulary::{MemberEvent, MemberEventKind, Now};

/// The number of events that are kept: more than the joins of the largest cluster, in about a megabyte.
const MAX_EVENTS: usize = 4096;

/// Events, the oldest first.
#[derive(Debug, Default)]
pub(super) struct EventLog(VecDeque<MemberEvent>);

impl Membership {
    /// Adds an event about the member at an address.
    pub(super) fn log(
        &mut self,
        gossip: SocketAddr,
        kind: MemberEventKind,
        reason: String,
        witnesses: &[SocketAddr],
        now: Now,
    ) -> &mut MemberEvent {
        let (member, witnesses) = (self.name_of(gossip), witnesses.iter().map(|addr| self.name_of(*addr)).collect());
        let events = &mut self.events.0;
        let number = events.back().map_or(1, |last| last.number + 1);
        if events.len() == MAX_EVENTS {
            events.pop_front();
        }
        events.push_back(MemberEvent {
            number,
            at_ms: now.wall_ms,
            member,
            gossip,
            kind,
            reason,
            witnesses,
            address: None,
        });
        events.back_mut().expect("an event was just added")
    }

    /// The events, the oldest first.
    pub fn events(&self) -> impl DoubleEndedIterator<Item = &MemberEvent> {
        self.events.0.iter()
    }
}
