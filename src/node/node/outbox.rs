//! Requests to the shell: the effects, timers and reports of all parts of a node.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_dns::clock::Now;

use super::alarms::Alarms;
use super::{Effect, SearchId, Severity};

/// The purpose of a timer.
#[derive(Clone, Debug)]
pub(super) enum Timer {
    /// Compare zones with a random member.
    AntiEntropy,
    /// Announce the new version to members.
    Announce,
    /// Gossip which members serve this node's version.
    Census,
    /// Write again what the disk refused.
    RetryWrites,
    Bootstrap,
    /// Ask again who has stored an edit.
    Confirm(u64),
    /// Search again for an older version of a zone.
    FindVersion(SearchId),
}

/// The effects of the current event, and all timers except those of membership.
#[derive(Debug)]
pub(super) struct Outbox {
    now: Now,
    effects: Vec<Effect>,
    timers: BTreeMap<(Duration, u64), Timer>,
    timer_count: u64,
    alarms: Alarms,
}

impl Outbox {
    pub(super) fn new(now: Now) -> Outbox {
        Outbox { now, effects: Vec::new(), timers: BTreeMap::new(), timer_count: 0, alarms: Alarms::default() }
    }

    /// Begins an event at this time.
    pub(super) fn set_now(&mut self, now: Now) {
        self.now = now;
    }

    /// The time of the current event.
    pub(super) fn now(&self) -> Now {
        self.now
    }

    pub(super) fn push(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    /// Sends a datagram.
    pub(super) fn send(&mut self, to: SocketAddr, payload: Vec<u8>) {
        self.effects.push(Effect::SendDatagram { to, payload });
    }

    /// Takes the effects of the current event, in order.
    pub(super) fn take(&mut self) -> Vec<Effect> {
        std::mem::take(&mut self.effects)
    }

    /// Arms a timer. Timers due at the same time fire in the order in which they were armed.
    pub(super) fn arm(&mut self, delay: Duration, timer: Timer) {
        self.timer_count += 1;
        self.timers.insert((self.now.mono + delay, self.timer_count), timer);
    }

    /// Takes the next timer that is due.
    pub(super) fn next_due(&mut self) -> Option<Timer> {
        let first = self.timers.first_entry().filter(|entry| entry.key().0 <= self.now.mono)?;
        Some(first.remove())
    }

    /// The time at which the next timer is due.
    pub(super) fn next_deadline(&self) -> Option<Duration> {
        self.timers.keys().next().map(|(at, _)| *at)
    }

    /// Tells the operator something.
    pub(super) fn report(&mut self, severity: Severity, message: String) {
        self.effects.push(Effect::Report { severity, message });
    }

    /// Reports a condition that may last, but not every time that it is seen.
    pub(super) fn report_once(&mut self, severity: Severity, message: String) {
        if self.alarms.is_due(&message, self.now.mono) {
            self.report(severity, message);
        }
    }
}
