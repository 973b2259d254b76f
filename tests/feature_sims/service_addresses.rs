//! Nodes that share service addresses in one network. The network loses and delays messages and breaks in two; nodes crash,
//! stop for a while, leave and return.
//!
//! At every moment a client in a part of the network with a running node finds a holder there within a bound, and sends its
//! queries to the machine that announced the address last. After everything is whole again, each address has exactly one
//! holder, and the nodes have equally many. No member is ever taken for a machine outside the cluster.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;

use grapevine_failover::election::{Fitness, Heartbeat, Holder, HolderEffect, HolderEvent, Sighting};
use grapevine_sim::report::Report;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

/// How often each node looks at the time, in milliseconds.
const TICK_MS: u64 = 20;
const QUIET_TICK_MS: u64 = 100;
/// How long the kernel keeps an address that nobody renews.
const LIFETIME_MS: u64 = 2000;
/// The longest time without a holder: a crash, and the next two candidates are gone too.
const BOUND_MS: u64 = 2500;
/// The longest time in which a client sends its queries to a machine without the address.
const ASTRAY_MS: u64 = 2500;
/// The time until all is whole and spread again: the minute after which nodes get addresses back, doubled as often as it can
/// be, and some more for the handover.
const QUIET_MS: u64 = (60_000 << 5) + 130_000;

/// The longest time that a busy machine takes to set an address during a planned stop.
const SETTING_MS: u64 = 1200;

/// One in this many seeds waits for the spreading.
const LONG: u64 = 20;

struct Machine {
    holder: Holder,
    /// Until then it does not run, and the messages to it wait.
    stopped_until_ms: u64,
    is_up: bool,
    is_drained: bool,
    /// The addresses of its kernel, and when they end unless they are renewed.
    kernel: BTreeMap<IpAddr, u64>,
    /// The addresses that the node has taken and its kernel does not have yet, and when it gets them.
    setting: BTreeMap<IpAddr, u64>,
    /// The addresses that it has last reported to its node as set.
    reported: BTreeSet<IpAddr>,
    side: bool,
}

/// A machine that asks the service addresses.
#[derive(Default)]
struct Client {
    side: bool,
    /// The machine that announced each address last.
    neighbours: BTreeMap<IpAddr, usize>,
    /// Since when that machine does not have the address, although another one on this side does.
    astray: BTreeMap<IpAddr, u64>,
}

struct World {
    now_ms: u64,
    tick_ms: u64,
    rng: StdRng,
    addresses: Vec<IpAddr>,
    machines: Vec<Machine>,
    clients: [Client; 2],
    /// Messages on their way: arrival, receiver, sender.
    sent: VecDeque<(u64, usize, usize, Heartbeat)>,
    /// What machines say about addresses that another one has: arrival, receiver.
    seen: VecDeque<(u64, usize, Sighting)>,
    /// A wrong decision of a node.
    mistaken: Option<String>,
    loss: u32,
    /// How long machines take to set an address.
    setting_ms: u64,
    /// Since when nobody holds an address on each side.
    missing: BTreeMap<(IpAddr, bool), u64>,
    report: Report,
}

impl World {
    fn new(seed: u64) -> World {
        let mut rng = StdRng::seed_from_u64(seed);
        let addresses: Vec<IpAddr> =
            (1..=rng.random_range(1..=4)).map(|last| IpAddr::from([192, 0, 2, last])).collect();
        let count = rng.random_range(2..=5);
        let machine = |index: usize| Machine {
            holder: Holder::new(format!("ns{index}"), 0),
            stopped_until_ms: 0,
            is_up: true,
            is_drained: false,
            kernel: BTreeMap::new(),
            setting: BTreeMap::new(),
            reported: BTreeSet::new(),
            side: false,
        };
        let machines = (0..count).map(machine).collect();
        let (sent, seen, missing, report) = (VecDeque::new(), VecDeque::new(), BTreeMap::new(), Report::default());
        let (tick_ms, clients) = (TICK_MS, Default::default());
        let mut world = World {
            now_ms: 0,
            tick_ms,
            rng,
            addresses,
            machines,
            clients,
            sent,
            seen,
            mistaken: None,
            loss: 0,
            setting_ms: 0,
            missing,
            report,
        };
        for index in 0..count {
            world.begin(index);
        }
        world
    }

    fn begin(&mut self, index: usize) {
        self.machines[index].holder = Holder::new(format!("ns{index}"), self.now_ms);
        (self.machines[index].is_up, self.machines[index].is_drained) = (true, false);
        self.machines[index].setting.clear();
        self.machines[index].reported.clear();
        self.event(index, HolderEvent::Addresses(self.addresses.iter().copied().collect()));
    }

    fn runs(&self, index: usize) -> bool {
        self.machines[index].is_up && self.now_ms >= self.machines[index].stopped_until_ms
    }

    fn event(&mut self, index: usize, event: HolderEvent) {
        let now_ms = self.now_ms;
        if let HolderEvent::Fitness(fitness) = event {
            self.machines[index].is_drained = fitness == Fitness::Drained;
        }
        for effect in self.machines[index].holder.handle(event, now_ms) {
            match effect {
                HolderEffect::Take(address) if self.machines[index].is_drained => {
                    self.mistaken = Some(format!("ns{index} is drained, and takes {address} at {now_ms} ms"));
                }
                HolderEffect::Take(address) => {
                    self.report.count("addresses taken");
                    self.machines[index].setting.insert(address, now_ms + self.setting_ms);
                }
                HolderEffect::Release(address) => {
                    self.machines[index].kernel.remove(&address);
                    self.machines[index].setting.remove(&address);
                }
                HolderEffect::Announce(address) if self.machines[index].setting.contains_key(&address) => {}
                HolderEffect::Announce(address) | HolderEffect::Defend(address) => self.announce(index, address),
                HolderEffect::Probe(address) => {
                    for other in self.having(address, index) {
                        self.show(index, address, other, true);
                    }
                }
                HolderEffect::Found(address, [other, ..]) => {
                    self.mistaken =
                        Some(format!("ns{index} takes ns{other} with {address} for a stranger at {now_ms} ms"));
                }
                HolderEffect::Lost(..) => {}
                HolderEffect::Send(heartbeat) => {
                    for to in (0..self.machines.len()).filter(|to| *to != index) {
                        let is_connected = self.machines[to].side == self.machines[index].side;
                        if is_connected && self.rng.random_range(0..100) >= self.loss {
                            let delay_ms = self.rng.random_range(0..5);
                            self.sent.push_back((now_ms + delay_ms, to, index, heartbeat.clone()));
                        }
                    }
                }
            }
        }
    }

    /// Lets a machine set the addresses that are due, renew the others, and report them to its node.
    fn set_addresses(&mut self, index: usize) {
        let (machine, now_ms) = (&mut self.machines[index], self.now_ms);
        let due: Vec<(IpAddr, u64)> = machine.setting.extract_if(.., |_, at_ms| *at_ms <= now_ms).collect();
        let set: BTreeSet<IpAddr> = machine.holder.held().filter(|held| !machine.setting.contains_key(held)).collect();
        machine.kernel.extend(set.iter().map(|address| (*address, now_ms + LIFETIME_MS)));
        due.into_iter().for_each(|(address, _)| self.announce(index, address));
        if self.machines[index].reported != set {
            self.machines[index].reported.clone_from(&set);
            self.event(index, HolderEvent::OnMachine(set));
        }
    }

    fn announce(&mut self, index: usize, address: IpAddr) {
        let side = self.machines[index].side;
        for client in self.clients.iter_mut().filter(|client| client.side == side) {
            client.neighbours.insert(address, index);
        }
        for other in self.having(address, index) {
            self.show(other, address, index, false);
        }
    }

    /// The other machines on the same side whose kernels answer for the address.
    fn having(&self, address: IpAddr, index: usize) -> Vec<usize> {
        let has = |other: &usize| {
            let machine = &self.machines[*other];
            *other != index && machine.side == self.machines[index].side && machine.kernel.contains_key(&address)
        };
        (0..self.machines.len()).filter(has).collect()
    }

    /// Lets a machine notice soon that another one has the address.
    fn show(&mut self, to: usize, address: IpAddr, other: usize, is_answer: bool) {
        let at_ms = self.now_ms + self.rng.random_range(0..500);
        self.seen.push_back((at_ms, to, Sighting { address, hardware: [other as u8; 6], is_answer }));
    }

    /// Lets time pass, and checks what clients notice.
    fn run(&mut self, time_ms: u64) -> Result<(), String> {
        let end = self.now_ms + time_ms;
        while self.now_ms < end {
            self.now_ms += self.tick_ms;
            for _ in 0..self.sent.len() {
                let (at_ms, to, from, heartbeat) = self.sent.pop_front().expect("it was counted");
                match () {
                    () if !self.machines[to].is_up || at_ms > self.now_ms + 60_000 => {}
                    () if at_ms > self.now_ms || !self.runs(to) => self.sent.push_back((at_ms, to, from, heartbeat)),
                    () => self.event(to, HolderEvent::Heard(heartbeat)),
                }
            }
            for _ in 0..self.seen.len() {
                let (at_ms, to, sighting) = self.seen.pop_front().expect("it was counted");
                match () {
                    () if !self.machines[to].is_up => {}
                    () if at_ms > self.now_ms || !self.runs(to) => self.seen.push_back((at_ms, to, sighting)),
                    () => self.event(to, HolderEvent::Seen(sighting)),
                }
            }
            for index in 0..self.machines.len() {
                if self.runs(index) {
                    self.event(index, HolderEvent::Tick);
                    self.set_addresses(index);
                }
                let now_ms = self.now_ms;
                self.machines[index].kernel.retain(|_, end| *end > now_ms);
            }
            self.check()?;
        }
        Ok(())
    }

    /// The running machines on a side that have the address.
    fn holders(&self, address: IpAddr, side: bool) -> usize {
        let here = (0..self.machines.len()).filter(|index| self.machines[*index].side == side && self.runs(*index));
        here.filter(|index| self.machines[*index].kernel.contains_key(&address)).count()
    }

    fn check(&mut self) -> Result<(), String> {
        if let Some(mistake) = self.mistaken.take() {
            return Err(mistake);
        }
        self.check_clients()?;
        for side in [false, true] {
            let may_hold = |index: usize| self.runs(index) && !self.machines[index].is_drained;
            let is_inhabited =
                (0..self.machines.len()).any(|index| self.machines[index].side == side && may_hold(index));
            for &address in &self.addresses {
                if !is_inhabited || self.holders(address, side) > 0 {
                    self.missing.remove(&(address, side));
                    continue;
                }
                let since_ms = *self.missing.entry((address, side)).or_insert(self.now_ms);
                if self.now_ms - since_ms > BOUND_MS {
                    return Err(format!("nobody has held {address} since {since_ms} ms, now {}", self.now_ms));
                }
            }
        }
        Ok(())
    }

    fn check_clients(&mut self) -> Result<(), String> {
        for number in 0..self.clients.len() {
            for address in self.addresses.clone() {
                let client = &self.clients[number];
                let is_right = client.neighbours.get(&address).is_none_or(|&known| {
                    self.machines[known].side == client.side
                        && self.runs(known)
                        && self.machines[known].kernel.contains_key(&address)
                });
                if is_right || self.holders(address, client.side) == 0 {
                    self.clients[number].astray.remove(&address);
                    continue;
                }
                let since_ms = *self.clients[number].astray.entry(address).or_insert(self.now_ms);
                if self.now_ms - since_ms > ASTRAY_MS {
                    return Err(format!("a client has asked the wrong machine for {address} since {since_ms} ms"));
                }
            }
        }
        Ok(())
    }

    fn fault(&mut self) -> Result<(), String> {
        let index = self.rng.random_range(0..self.machines.len());
        match self.rng.random_range(0..9) {
            0 | 1 if self.machines[index].is_up => {
                self.report.count("crashes");
                self.machines[index].is_up = false;
                // Either its setter removes the addresses at once, or the kernel does so later.
                if self.rng.random() {
                    self.machines[index].kernel.clear();
                }
            }
            0..=2 => self.begin(index),
            3 => {
                self.report.count("stops for a while");
                self.machines[index].stopped_until_ms = self.now_ms + self.rng.random_range(100..5000);
            }
            4 => {
                self.report.count("splits");
                let was_whole = self.machines.iter().all(|machine| !machine.side);
                for machine in &mut self.machines {
                    machine.side = self.rng.random();
                }
                for client in &mut self.clients {
                    client.side = self.rng.random();
                    if !was_whole {
                        // Its cable was moved, and it has forgotten everything.
                        client.neighbours.clear();
                    }
                }
            }
            5 => self.join_sides(),
            6 => self.loss = self.rng.random_range(0..30),
            7 if self.runs(index) => {
                let fitness = [Fitness::Fit, Fitness::Unfit, Fitness::Drained][self.rng.random_range(0..3)];
                self.event(index, HolderEvent::Fitness(fitness));
            }
            _ if self.runs(index) => self.stop_in_order(index)?,
            _ => {}
        }
        Ok(())
    }

    fn join_sides(&mut self) {
        self.machines.iter_mut().for_each(|machine| machine.side = false);
        self.clients.iter_mut().for_each(|client| client.side = false);
    }

    /// A planned stop: no address is without a holder for a moment, if the network works. The other machines can be busy.
    fn stop_in_order(&mut self, index: usize) -> Result<(), String> {
        self.report.count("planned stops");
        self.setting_ms = if self.rng.random() { 0 } else { self.rng.random_range(0..SETTING_MS) };
        self.event(index, HolderEvent::Fitness(Fitness::Stopping));
        let end_ms = self.now_ms + 5000;
        let held: BTreeSet<IpAddr> = self.machines[index].kernel.keys().copied().collect();
        let is_whole = self.loss == 0 && self.machines.iter().all(|machine| !machine.side);
        while self.runs(index)
            && self.machines[index].holder.held().next().is_some()
            && self.machines[index].holder.has_successor()
        {
            self.run(TICK_MS)?;
            if self.now_ms > end_ms {
                break;
            }
        }
        self.setting_ms = 0;
        let has_other = (0..self.machines.len()).any(|other| other != index && self.runs(other));
        if is_whole && has_other && self.runs(index) && self.now_ms <= end_ms {
            for address in held {
                let others =
                    self.holders(address, false) - usize::from(self.machines[index].kernel.contains_key(&address));
                if others == 0 && self.machines[index].holder.has_successor() {
                    return Err(format!("{address} has no holder after a planned stop at {} ms", self.now_ms));
                }
            }
        }
        self.machines[index].is_up = false;
        self.machines[index].kernel.clear();
        Ok(())
    }

    /// Makes everything whole. After a long time, the addresses are spread evenly again.
    fn heal(&mut self, waits_long: bool) -> Result<(), String> {
        self.loss = 0;
        self.join_sides();
        for index in 0..self.machines.len() {
            self.machines[index].stopped_until_ms = 0;
            if self.machines[index].is_up {
                self.event(index, HolderEvent::Fitness(Fitness::Fit));
            } else {
                self.begin(index);
            }
        }
        self.run(5000)?;
        self.exactly_one()?;
        if !waits_long {
            return Ok(());
        }
        self.tick_ms = QUIET_TICK_MS;
        self.run(QUIET_MS)?;
        self.exactly_one()?;
        let loads = self.machines.iter().map(|machine| machine.kernel.len());
        let (least, most) = (loads.clone().min().unwrap_or(0), loads.max().unwrap_or(0));
        if most > least + 1 { Err(format!("one node has {most} addresses and another one {least}")) } else { Ok(()) }
    }

    fn exactly_one(&self) -> Result<(), String> {
        match self.addresses.iter().find(|address| self.holders(**address, false) != 1) {
            None => Ok(()),
            Some(address) => Err(format!("{address} has {} holders after healing", self.holders(*address, false))),
        }
    }
}

/// Runs one seed.
pub(super) fn run(seed: u64) -> Result<Report, String> {
    let mut world = World::new(seed);
    let explain = |error: String| format!("seed {seed}: {error}");
    world.run(3000).map_err(explain)?;
    for _ in 0..40 {
        world.fault().map_err(explain)?;
        let pause_ms = world.rng.random_range(0..4000);
        world.run(pause_ms).map_err(explain)?;
    }
    world.heal(seed.is_multiple_of(LONG)).map_err(explain)?;
    Ok(world.report)
}
