//! Datagrams and streams between machines.

use std::net::SocketAddr;
use std::time::Duration;

use grapevine_configuration::system_tables::LOWEST_LEVEL;
use grapevine_membership::freshness::{DatagramHead, MAX_PAYLOAD, Verdict};
use grapevine_node::node::{Event, InboundId, REQUEST_TIMEOUT, RequestId};
use rand::RngExt;

use crate::machine::Machine;
use crate::network::index_of;
use crate::poison;
use crate::world::{Happening, World};

/// The number of datagrams that an attacker records.
const MAX_RECORDED: usize = 500;
/// The bytes that sealing, UDP and IPv4 add to a datagram.
const DATAGRAM_OVERHEAD: usize = 82 + 28;
/// The bytes that Noise, TCP and IPv4 add to a message on a stream.
const STREAM_OVERHEAD: usize = 22 + 52;

/// A datagram before it is sealed.
#[derive(Clone, Debug)]
pub struct Packet {
    from: SocketAddr,
    head: DatagramHead,
    payload: Vec<u8>,
}

/// The messages that all machines have sent.
#[derive(Clone, Copy, Default, Debug)]
pub struct Traffic {
    pub messages: u64,
    pub bytes: u64,
    /// The requests among them.
    pub requests: u64,
}

impl Traffic {
    fn count(&mut self, bytes: usize) {
        self.messages += 1;
        self.bytes += bytes as u64;
    }
}

impl World {
    pub fn send(&mut self, from: usize, to: SocketAddr, payload: Vec<u8>) {
        assert!(payload.len() <= MAX_PAYLOAD, "a datagram of {} bytes does not fit a sealed packet", payload.len());
        let head = self.machines[from].freshness.head(to, &payload);
        self.send_packet(from, to, head, payload);
    }

    /// Like the daemon's socket: the node does not receive datagrams that are not new or not for this process.
    pub fn receive(&mut self, index: usize, packet: Packet) {
        if !self.machines[index].is_up() {
            return;
        }
        let Packet { from, head, payload } = packet;
        match self.machines[index].freshness.check(from, head) {
            Verdict::Accept => self.handle(index, Event::Datagram { from, payload }),
            Verdict::Introduce(head) => self.send_packet(index, from, head, Vec::new()),
            Verdict::Resend(to, payload) => {
                let head = self.machines[index].freshness.head_again(to);
                self.send_packet(index, to, head, payload);
            }
            Verdict::Drop => self.report.count("datagrams dropped as not new"),
        }
    }

    /// All machines are in one LAN.
    pub fn multicast(&mut self, from: usize) {
        self.traffic.count(DATAGRAM_OVERHEAD);
        for target in 0..self.machines.len() {
            if self.network.reaches(from, target, self.now) && !self.rng.random_bool(self.network.loss) {
                let (at, address) = (self.arrival(from, target, 1), self.machines[from].addr);
                self.schedule(at, target, Happening::Event(Box::new(Event::Discovered(address))));
            }
        }
    }

    /// An attacker sends recorded datagrams to machines of its choice, with any source address.
    pub fn replay(&mut self) {
        for mut packet in self.recorded.clone() {
            let index = self.rng.random_range(0..self.machines.len());
            if self.rng.random_bool(0.5) {
                packet.from = self.machines[self.rng.random_range(0..self.machines.len())].addr;
            }
            let at = self.now + Duration::from_millis(self.rng.random_range(0..3000));
            self.schedule(at, index, Happening::Packet(packet));
        }
    }

    fn record(&mut self, packet: &Packet) {
        if self.recorded.len() < MAX_RECORDED {
            self.recorded.push(packet.clone());
        } else if self.rng.random_bool(0.1) {
            let index = self.rng.random_range(0..MAX_RECORDED);
            self.recorded[index] = packet.clone();
        }
    }

    fn send_packet(&mut self, from: usize, to: SocketAddr, head: DatagramHead, payload: Vec<u8>) {
        let len = payload.len() + DATAGRAM_OVERHEAD;
        self.traffic.count(len);
        let packet = Packet { from: self.machines[from].addr, head, payload };
        self.record(&packet);
        let Some(target) = index_of(to).filter(|target| *target < self.machines.len()) else { return };
        let loss = self.network.datagram_loss(from, target, len);
        if !self.network.reaches(from, target, self.now) || self.rng.random_bool(loss) {
            return self.report.count("datagrams lost");
        }
        let copies = 1 + usize::from(self.rng.random_bool(self.network.duplication));
        self.report.count_if(copies > 1, "datagrams repeated");
        for _ in 0..copies {
            let at = self.arrival(from, target, 1);
            self.schedule(at, target, Happening::Packet(packet.clone()));
        }
    }

    /// The time at which a message arrives that takes this many one-way delays.
    fn arrival(&mut self, from: usize, to: usize, delays: u32) -> Duration {
        let sent = self.now.max(self.machines[from].blocked_until);
        (sent + self.network.delay(from, to, &mut self.rng) * delays).max(self.machines[to].blocked_until)
    }

    /// The machine at an address, if a stream to it works. That needs both directions.
    fn connect(&mut self, from: usize, to: SocketAddr) -> Option<usize> {
        let target = index_of(to).filter(|target| self.machines.get(*target).is_some_and(Machine::is_up))?;
        let is_cut_short = self.rng.random_bool(self.network.stream_loss(from, target));
        let connects = self.network.reaches(from, target, self.now) && self.network.reaches(target, from, self.now);
        (connects && !is_cut_short).then_some(target)
    }

    pub fn send_by_stream(&mut self, from: usize, to: SocketAddr, payload: Vec<u8>) {
        self.traffic.count(payload.len() + STREAM_OVERHEAD);
        if let Some(target) = self.connect(from, to) {
            let (at, from) = (self.arrival(from, target, 2), self.machines[from].addr);
            self.schedule(at, target, Happening::Event(Box::new(Event::Datagram { from, payload })));
        }
    }

    pub fn request(&mut self, from: usize, id: RequestId, to: SocketAddr, mut payload: Vec<u8>) {
        if self.machines[from].is_old {
            payload[0] = payload[0].min(LOWEST_LEVEL);
        }
        self.traffic.count(payload.len() + STREAM_OVERHEAD);
        self.traffic.requests += 1;
        let Some(target) = self.connect(from, to) else {
            let result = Err("unreachable".to_owned());
            let at = self.now + Duration::from_millis(50);
            return self.schedule(at, from, Happening::Event(Box::new(Event::Response { id, result })));
        };
        self.next_inbound += 1;
        let inbound = InboundId(self.next_inbound);
        let run = self.machines[from].run;
        self.machines[target].inbound.insert(inbound, (from, run, id));
        let at = self.arrival(from, target, 2);
        self.schedule(at, target, Happening::Event(Box::new(Event::Request { inbound, payload })));
        // If the target crashes before its answer, the stream breaks.
        let result = Err("no answer in time".to_owned());
        self.schedule(self.now + REQUEST_TIMEOUT, from, Happening::Event(Box::new(Event::Response { id, result })));
    }

    pub fn respond(&mut self, index: usize, inbound: InboundId, mut payload: Vec<u8>) {
        let Some((asker, run, id)) = self.machines[index].inbound.remove(&inbound) else { return };
        self.traffic.count(payload.len() + STREAM_OVERHEAD);
        if self.machines[asker].run != run {
            return;
        }
        if self.poison > 0.0
            && self.rng.random_bool(self.poison)
            && let Some(spoilt) = poison::spoil(&payload, &mut self.rng)
        {
            self.report.count("poisoned answers");
            payload = spoilt;
        }
        let (result, at) = match self.network.reaches(index, asker, self.now) {
            true => (Ok(payload), self.arrival(index, asker, 1)),
            false => (Err("cut".to_owned()), self.now + REQUEST_TIMEOUT),
        };
        self.schedule(at, asker, Happening::Event(Box::new(Event::Response { id, result })));
    }
}
