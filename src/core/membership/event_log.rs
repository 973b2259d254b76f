//! The latest events about members, as this node saw them. They are kept in memory only.

use std::collections::VecDeque;

use super::member_event::MemberEvent;

/// The number of events that are kept: more than the joins of the largest cluster, in about a megabyte.
const MAX_EVENTS: usize = 4096;

/// Events, the oldest first.
#[derive(Debug, Default)]
pub(super) struct EventLog(VecDeque<MemberEvent>);

impl EventLog {
    /// Adds an event, and gives it its number.
    pub(super) fn push(&mut self, event: MemberEvent) -> &mut MemberEvent {
        let number = self.0.back().map_or(1, |last| last.number + 1);
        if self.0.len() == MAX_EVENTS {
            self.0.pop_front();
        }
        self.0.push_back(MemberEvent { number, ..event });
        self.0.back_mut().expect("an event was just added")
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &MemberEvent> {
        self.0.iter()
    }
}
