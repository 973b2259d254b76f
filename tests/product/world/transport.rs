//! The messages between nodes, on the network of the core's simulator.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use grapevine_node::node::{Effect, Event, InboundId, REQUEST_TIMEOUT, RequestId};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::machine::Machine;
use grapevine_sim::network::{Network, addr_of, index_of};

/// How long a connection takes to fail.
const CONNECT_TIME: Duration = Duration::from_millis(50);

/// A machine, and the run of its process.
type Process = (usize, u64);

pub(super) struct Transport {
    pub(super) network: Network,
    /// By the time of arrival, and then in the order of sending.
    queue: BTreeMap<(Duration, u64), (Process, Event)>,
    /// The requests without a response, with their senders and the places of their timeouts in the queue.
    open: BTreeMap<InboundId, (Process, RequestId, (Duration, u64))>,
    count: u64,
    rng: StdRng,
}

impl Transport {
    pub(super) fn new(seed: u64) -> Transport {
        let (queue, open) = Default::default();
        Transport { network: Network::good(), queue, open, count: 0, rng: StdRng::seed_from_u64(seed) }
    }

    pub(super) fn next_arrival(&self) -> Option<Duration> {
        self.queue.keys().next().map(|(at, _)| *at)
    }

    /// Delivers the messages that are due, and returns whether there were any.
    pub(super) fn deliver(&mut self, now: Duration, machines: &[Machine]) -> bool {
        let later = self.queue.split_off(&(now, u64::MAX));
        let due = std::mem::replace(&mut self.queue, later);
        let has_any = !due.is_empty();
        for ((index, run), event) in due.into_values() {
            if let Some(process) = machines[index].process.as_ref().filter(|_| machines[index].run == run) {
                let _ = process.inbox.send(event);
            }
        }
        has_any
    }

    pub(super) fn send(&mut self, now: Duration, from: usize, effect: Effect, machines: &[Machine]) {
        let reached = |to: SocketAddr| {
            let to = index_of(to).filter(|to| machines.get(*to).is_some_and(|machine| machine.process.is_some()))?;
            self.network.reaches(from, to, now).then_some((to, machines[to].run))
        };
        let sender = (from, machines[from].run);
        match effect {
            Effect::SendDatagram { to, payload } | Effect::SendByStream { to, payload } => {
                let Some(to) = reached(to) else { return };
                let is_lost = self.rng.random_bool(self.network.datagram_loss(from, to.0, payload.len()));
                for _ in 0..usize::from(!is_lost) + usize::from(self.rng.random_bool(self.network.duplication)) {
                    self.carry(now, from, to, Event::Datagram { from: addr_of(from), payload: payload.clone() });
                }
            }
            Effect::SendRequest { id, to, payload } => {
                let failed = |reason: &str| Event::Response { id, result: Err(reason.to_owned()) };
                let Some(to) = reached(to) else {
                    self.schedule(now + CONNECT_TIME, sender, failed("unreachable"));
                    return;
                };
                let timeout = self.schedule(now + REQUEST_TIMEOUT, sender, failed("no response in time"));
                let inbound = InboundId(self.count);
                self.open.insert(inbound, (sender, id, timeout));
                self.carry(now, from, to, Event::Request { inbound, payload });
            }
            Effect::Respond { inbound, payload } => {
                if let Some((to, id, timeout)) = self.open.remove(&inbound)
                    && self.network.reaches(from, to.0, now)
                    && self.queue.remove(&timeout).is_some()
                {
                    self.carry(now, from, to, Event::Response { id, result: Ok(payload) });
                }
            }
            _ => {}
        }
    }

    fn carry(&mut self, now: Duration, from: usize, to: Process, event: Event) {
        // Below the resolution of the clock, a message arrives with the next turn.
        let delay = Duration::from_millis(self.network.delay(from, to.0, &mut self.rng).as_millis() as u64);
        self.schedule(now + delay, to, event);
    }

    fn schedule(&mut self, at: Duration, to: Process, event: Event) -> (Duration, u64) {
        self.count += 1;
        self.queue.insert((at, self.count), (to, event));
        (at, self.count)
    }
}
