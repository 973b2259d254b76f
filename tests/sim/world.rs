//! The clock and the events between machines: the part of the daemon's shell, on one virtual clock.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use grapevine_dns::zone::{Name, Zone, ZoneContent};
use grapevine_membership::freshness::Freshness;
use grapevine_membership::report::{NodeReport, WriteFailure};
use grapevine_membership::swim::{Settings, process_id};
use grapevine_node::node::{Command, Effect, Event, InboundId, Node, NodeConfig, PersistId, Severity, Ticket};
use grapevine_replication::{IncarnationId, VersionHash, VersionName};
use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};

use crate::desk::Chore;
use crate::disk::{self, Disk};
use crate::machine::{Machine, Standing};
use crate::network::{Network, addr_of};
use crate::oracle::Oracle;
use crate::reader::Reader;
use crate::report::Report;
use crate::transport::{Packet, Traffic};
use crate::verdicts::Verdicts;
use crate::{poison, readiness};

/// The most events of one kind on a machine with a few zones in one second. More happen only if messages multiply.
const STORM: u64 = 8000;
/// The bytes that may wait for a simulated disk: few, so that large edits soon reach the limit.
const WAITING: usize = 1 << 20;
/// The additional number for every zone.
const STORM_PER_ZONE: u64 = 60;

pub enum Happening {
    /// Ignored if the machine has set another timer since.
    Tick(u64),
    Event(Box<Event>),
    /// A datagram arrives, whatever has happened to the machine since.
    Packet(Packet),
    /// The disk has completed the oldest group.
    Synced,
    /// The store's answer.
    Kept(PersistId, Result<(), WriteFailure>),
    /// An action for a zone file.
    Chore(Name, Chore),
}

impl Happening {
    fn kind(&self) -> &'static str {
        match self {
            Happening::Tick(_) => "ticks",
            Happening::Packet(_) => "datagrams",
            Happening::Event(event) if matches!(**event, Event::Request { .. }) => "requests",
            Happening::Event(event) if matches!(**event, Event::Response { .. }) => "responses",
            Happening::Event(_) => "other events",
            Happening::Synced | Happening::Kept(..) => "writes",
            Happening::Chore(..) => "chores with files",
        }
    }
}

/// A future event on a machine, unless its process has ended by then.
struct Pending {
    index: usize,
    run: u64,
    happening: Happening,
}

pub struct World {
    pub now: Duration,
    pub machines: Vec<Machine>,
    pub rng: StdRng,
    pub network: Network,
    pub oracle: Oracle,
    pub verdicts: Verdicts,
    pub traffic: Traffic,
    /// The real time that the nodes have taken for their events.
    pub busy: Duration,
    /// Whether the oracle samples the views of the nodes, which is slow with thousands.
    pub checks_status: bool,
    /// The settings of the nodes that start from now on.
    pub settings: Settings,
    pub reader: Reader,
    pub report: Report,
    /// The probability that a batch is damaged on its way.
    pub poison: f64,
    /// Some of all datagrams so far, for replays.
    pub recorded: Vec<Packet>,
    /// In order of time. Boxed, because it is sorted more often than read.
    queue: BTreeMap<(Duration, u64), Box<Pending>>,
    sequence: u64,
    pub next_inbound: u64,
    /// The present second, and the number of each kind of event in it.
    second: (u64, BTreeMap<&'static str, u64>),
    trace: bool,
}

impl World {
    pub fn new(seed: u64, count: usize, network: Network, trace: bool) -> World {
        let mut rng = StdRng::seed_from_u64(seed);
        World {
            now: Duration::ZERO,
            machines: (0..count).map(|index| Machine::new(index, &mut rng)).collect(),
            rng,
            network,
            oracle: Oracle::default(),
            verdicts: Verdicts::default(),
            traffic: Traffic::default(),
            busy: Duration::ZERO,
            checks_status: true,
            settings: Settings::default(),
            reader: Reader::default(),
            report: Report::default(),
            poison: 0.0,
            recorded: Vec::new(),
            queue: BTreeMap::new(),
            sequence: 0,
            next_inbound: 0,
            second: Default::default(),
            trace,
        }
    }

    /// Adds a machine that is not started yet.
    pub fn add_machine(&mut self, disk: Disk, files: Vec<ZoneContent>) -> usize {
        let index = self.machines.len();
        let machine = Machine { disk, files, ..Machine::new(index, &mut self.rng) };
        self.machines.push(machine);
        index
    }

    pub fn members(&self) -> Vec<usize> {
        (0..self.machines.len()).filter(|index| self.machines[*index].is_member()).collect()
    }

    pub fn start(&mut self, index: usize, seeds: &[usize]) {
        let now = self.machines[index].clock(self.now);
        let seed = self.rng.next_u64();
        let process = self.rng.random_range(1..=u64::MAX);
        self.verdicts.note_fault(index, self.now);
        let machine = &mut self.machines[index];
        machine.run += 1;
        machine.freshness = Freshness::new(process);
        machine.inbound.clear();
        machine.disk_busy_until = self.now;
        let config = NodeConfig {
            name: machine.name.clone(),
            cluster: "simulated".to_owned(),
            gossip: machine.addr,
            id: process_id(seed) - (u64::from(machine.is_old) << 32),
            seeds: seeds.iter().map(|seed| addr_of(*seed)).collect(),
            joins: !seeds.is_empty(),
            settings: self.settings.clone(),
            seed,
            waiting_bytes: WAITING,
            history_bytes: 1 << 20,
            sealer: Default::default(),
        };
        let saved = machine.disk.read();
        let (baselines, is_new) = (saved.file_baselines.clone(), !saved.facts.initialised);
        (machine.joins, machine.had_peers) = (config.joins || config.settings.discover, !saved.facts.peers.is_empty());
        machine.node = Some(Node::new(config, saved, now));
        let mut files: Vec<Zone> = match &machine.desk {
            Some(desk) => desk.files.values().map(|page| Zone::clone(&page.text.zone)).collect(),
            None => machine.files.iter().cloned().map(Zone::from).collect(),
        };
        files.iter_mut().filter(|_| machine.has_markers).for_each(|file| file.set_version([1; 8]));
        let stored = self.machines[index].node.as_ref().map_or_default(Node::served);
        self.start_desk(index, &baselines, &stored, is_new);
        self.note(|| format!("start {index}"));
        self.handle(index, Event::FilesPreview(files.clone()));
        self.handle(index, Event::Files(files));
        if self.settings.discover {
            self.handle(index, Event::Seeds { addresses: Vec::new(), are_all: true });
        }
        if self.checks_status {
            let report = NodeReport { site: "site".to_owned(), release: "0".to_owned(), ..NodeReport::default() };
            self.handle(index, Event::Report(Box::new(report)));
        }
    }

    /// A power cut.
    pub fn crash(&mut self, index: usize) {
        let machine = &mut self.machines[index];
        let (lost, kept) = machine.disk.crash(machine.disk_fault, &mut self.rng);
        self.report.count_if(lost, "unsynced writes lost");
        self.report.count_if(kept, "writes kept, nobody told");
        self.end(index, "crash");
    }

    /// Leaves the cluster and ends the process.
    pub fn leave(&mut self, index: usize) {
        self.handle(index, Event::Leave);
        self.machines[index].disk.flush();
        self.end(index, "leave");
    }

    fn end(&mut self, index: usize, how: &str) {
        self.note(|| format!("{how} {index}"));
        let machine = &mut self.machines[index];
        machine.node = None;
        machine.run += 1;
        machine.tick_at = None;
        machine.served = Default::default();
        machine.unanswered.clear();
        self.end_desk(index);
        self.oracle.ended(index);
    }

    /// Gives another disk to a machine that is down.
    pub fn replace_disk(&mut self, index: usize, disk: Disk) {
        self.note(|| format!("machine {index} gets another disk"));
        self.machines[index].disk = disk;
        self.lose(index);
        self.oracle.went_back(index);
        self.forget_what_no_disk_holds();
    }

    /// A machine that is down will not return, and its data is lost.
    pub fn bury(&mut self, index: usize) {
        self.note(|| format!("machine {index} is gone for good"));
        self.machines[index].standing = Standing::Gone;
        self.lose(index);
        self.forget_what_no_disk_holds();
    }

    /// The content of a machine's disk is lost, unless others have it.
    fn lose(&mut self, index: usize) {
        let others = self.machines.iter().enumerate().filter(|(other, machine)| *other != index && machine.is_member());
        let known: BTreeSet<(IncarnationId, VersionHash)> = others.flat_map(|(_, machine)| machine.points()).collect();
        self.oracle.disk_is_lost(index, &known);
    }

    fn forget_what_no_disk_holds(&mut self) {
        let members = self.machines.iter().filter(|machine| machine.is_member());
        let held: Vec<_> = members.map(|machine| machine.disk.holds()).collect();
        self.oracle.only_these_remain(&held);
    }

    /// A long quiet time passes at once on all machines. Events in it happen at its end.
    pub fn skip(&mut self, time: Duration) {
        self.note(|| format!("{} days pass", time.as_secs() / 86_400));
        self.now += time;
        for ((at, sequence), entry) in std::mem::take(&mut self.queue) {
            // Timers become due in this time, but messages are not delayed by a month.
            let at = if matches!(entry.happening, Happening::Tick(_)) { at.max(self.now) } else { at + time };
            self.queue.insert((at, sequence), entry);
        }
        for machine in &mut self.machines {
            machine.tick_at = machine.tick_at.map(|at| at.max(self.now));
            machine.paused_until = machine.paused_until.min(self.now);
            machine.disk_busy_until += time;
            machine.disk_answers_until += time;
        }
    }

    pub fn command(&mut self, index: usize, ticket: Ticket, command: Command) {
        self.note(|| format!("command {index} {ticket:?} {command:?}"));
        if self.machines[index].is_up() {
            self.machines[index].unanswered.insert(ticket);
        }
        self.handle(index, Event::Command { ticket, command });
    }

    /// The reader requests a version from a machine that it saw some time ago on any machine.
    pub fn look_back(&mut self, index: usize, ticket: Ticket) {
        let number = self.rng.random_range(0..usize::MAX);
        if !self.machines[index].is_up() {
            return;
        }
        let Some(seen) = self.reader.choose(ticket, number) else { return };
        self.note(|| format!("node {index} {ticket:?} is asked for {} at {}", seen.origin(), seen.serial()));
        let (zone, wanted) = (seen.origin().clone(), VersionName { serial: seen.soa().serial, hash: seen.version() });
        self.handle(index, Event::FindVersion { ticket, zone, wanted });
    }

    /// A message arrives that no real node sends.
    pub fn inject(&mut self, index: usize, payload: Vec<u8>) {
        let from = self.machines[self.rng.random_range(0..self.machines.len())].addr;
        self.handle(index, Event::Datagram { from, payload });
    }

    pub fn inject_request(&mut self, index: usize, payload: Vec<u8>) {
        self.next_inbound += 1;
        self.handle(index, Event::Request { inbound: InboundId(self.next_inbound), payload });
    }

    /// Advances the time.
    pub fn run_until(&mut self, end: Duration) {
        self.verdicts.note_faults(&self.machines, &self.network, end);
        while let Some(entry) = self.queue.first_entry().filter(|entry| entry.key().0 <= end) {
            let ((at, _), entry) = entry.remove_entry();
            let Pending { index, run, happening } = *entry;
            self.now = at;
            self.watch_for_storms(happening.kind());
            let machine = &mut self.machines[index];
            if machine.run != run && !matches!(happening, Happening::Packet(_)) {
                continue;
            }
            if machine.paused_until > at {
                let at = machine.paused_until;
                if matches!(happening, Happening::Kept(..)) {
                    // Even if the pause ends early, later answers of the disk come after this one.
                    machine.disk_answers_until = machine.disk_answers_until.max(at);
                }
                self.put(at, index, run, happening);
            } else {
                self.happen(index, happening);
            }
        }
        self.now = end;
    }

    /// Ends the run with a violation instead of never.
    fn watch_for_storms(&mut self, kind: &'static str) {
        if self.second.0 != self.now.as_secs() {
            self.second = (self.now.as_secs(), BTreeMap::new());
        }
        *self.second.1.entry(kind).or_default() += 1;
        let zones = self.machines.first().map_or(0, |machine| machine.files.len()) as u64;
        if self.second.1.values().sum::<u64>() == (STORM + STORM_PER_ZONE * zones) * self.machines.len() as u64 {
            self.oracle.violations.push(format!("a storm of messages at {:?}: {:?}", self.now, self.second.1));
            self.queue.clear();
        }
    }

    fn happen(&mut self, index: usize, happening: Happening) {
        match happening {
            Happening::Tick(number) => {
                let machine = &mut self.machines[index];
                if machine.tick_number == number {
                    machine.tick_at = None;
                    self.handle(index, Event::Tick);
                }
            }
            Happening::Event(event) => self.handle(index, *event),
            Happening::Packet(packet) => self.receive(index, packet),
            Happening::Synced => {
                let machine = &mut self.machines[index];
                let (id, result) = machine.disk.sync(machine.disk_fault, &mut self.rng);
                let result = result.map(|writes| self.oracle.stored(&writes));
                // The answers come in the order of the writes, like those of the store.
                let took = Duration::from_micros(self.rng.random_range(0..300));
                machine.disk_answers_until = machine.disk_answers_until.max(self.now) + took;
                let at = machine.disk_answers_until;
                self.put(at, index, self.machines[index].run, Happening::Kept(id, result));
            }
            Happening::Kept(id, result) => {
                self.note(|| match &result {
                    Ok(()) => format!("node {index} has stored {id:?}"),
                    Err(error) => format!("node {index} has not stored {id:?}: {error}"),
                });
                self.handle(index, Event::Persisted { id, result });
            }
            Happening::Chore(origin, chore) => self.do_chore(index, origin, chore),
        }
    }

    pub fn handle(&mut self, index: usize, event: Event) {
        let machine = &mut self.machines[index];
        let now = machine.clock(self.now);
        let Some(node) = machine.node.as_mut() else { return };
        let began = Instant::now();
        let effects = node.handle(event, now);
        self.busy += began.elapsed();
        let deadline = node.next_deadline();
        for effect in effects {
            self.carry_out(index, effect);
        }
        if let Machine { node: Some(node), served, .. } = &self.machines[index]
            && self.checks_status
            && self.oracle.agreement.is_due(served.len())
        {
            let status = node.node_status(now);
            self.oracle.violations.extend(self.oracle.agreement.wrong(&status));
            self.oracle.violations.extend(readiness::violation(&self.machines[index], &status));
        }
        if let Some(at) = deadline
            && self.machines[index].tick_at.is_none_or(|armed| at < armed)
        {
            let machine = &mut self.machines[index];
            machine.tick_at = Some(at);
            machine.tick_number += 1;
            let tick = Happening::Tick(machine.tick_number);
            self.schedule(at, index, tick);
        }
    }

    fn carry_out(&mut self, index: usize, effect: Effect) {
        match effect {
            Effect::SendDatagram { to, payload } => self.send(index, to, payload),
            Effect::SendByStream { to, payload } => self.send_by_stream(index, to, payload),
            Effect::Multicast => self.multicast(index),
            Effect::SendRequest { id, to, payload } => self.request(index, id, to, payload),
            Effect::Respond { inbound, payload } => self.respond(index, inbound, payload),
            Effect::Persist { id, writes, .. } => {
                self.note(|| format!("node {index} stores {id:?}: {}", disk::describe(&writes)));
                self.oracle.staged(index, &self.machines[index].name, &writes);
                let machine = &mut self.machines[index];
                let took = machine.write_time(&mut self.rng);
                machine.disk_busy_until = machine.disk_busy_until.max(self.now) + took;
                let at = machine.disk_busy_until;
                machine.disk.begin(id, writes);
                self.schedule(at, index, Happening::Synced);
            }
            Effect::ReadVersion { id, search } => {
                let disk = &self.machines[index].disk;
                let result = search.run(|query| Ok(disk.history(&query)));
                let at = self.now + Duration::from_micros(self.rng.random_range(100..20_000));
                self.schedule(at, index, Happening::Event(Box::new(Event::VersionRead { id, result })));
            }
            Effect::VersionFound { ticket, result } => {
                self.note(|| format!("node {index} {ticket:?} {:?}", result.as_ref().map(|found| found.zone.serial())));
                if self.find_for_desk(index, ticket, &result) {
                    return;
                }
                let wrong = self.reader.get(ticket, result);
                self.oracle.violations.extend(wrong.map(|(_, wrong)| format!("node {index}: {wrong}")));
            }
            Effect::Publish(zones) => {
                self.note(|| {
                    let before = &self.machines[index].served;
                    let is_new =
                        |zone: &&Arc<Zone>| !before.get(zone.origin()).is_some_and(|old| Arc::ptr_eq(old, zone));
                    let shown = |zone: &Arc<Zone>| format!("{} at {}", zone.origin(), zone.serial());
                    format!(
                        "node {index} serves {}",
                        zones.iter_in_tests().filter(is_new).map(shown).collect::<Vec<_>>().join(", ")
                    )
                });
                let machine = &mut self.machines[index];
                let before = std::mem::replace(&mut machine.served, zones);
                if let Some(node) = &machine.node {
                    self.oracle.published(index, node.replica(), &before, &machine.served);
                }
                self.publish_to_desk(index);
            }
            Effect::Done { ticket, result } => {
                self.note(|| format!("node {index} {ticket:?} {result:?}"));
                self.machines[index].unanswered.remove(&ticket);
                self.answer_desk(index, ticket, &result);
                self.oracle.done(ticket, result.ok());
            }
            Effect::Report { severity, message } => {
                self.note(|| format!("node {index} {severity:?}: {message}"));
                self.oracle.violations.extend(self.verdicts.check(index, &message, self.now));
                if severity == Severity::Error {
                    self.oracle.alarm(index, &message);
                }
            }
            Effect::Malformed => self.oracle.alarm(index, poison::MALFORMED),

            // Simulated clients have no credentials.
            Effect::UnstoredMetazone(_) => {}
            Effect::Ambiguous { zone, serial } => {
                self.note(|| format!("node {index} tells that serial {serial} of {zone} stood for two contents"));
                self.oracle.secondary.hear(zone, serial);
            }
            // The simulation has no inquiries for people.
            Effect::Merged { .. } | Effect::Inquiry { .. } | Effect::Inquired { .. } => {}
        }
    }

    pub fn schedule(&mut self, at: Duration, index: usize, happening: Happening) {
        let run = self.machines[index].run;
        let at = at.max(self.now) + self.machines[index].lag;
        self.put(at, index, run, happening);
    }

    fn put(&mut self, at: Duration, index: usize, run: u64, happening: Happening) {
        self.sequence += 1;
        self.queue.insert((at, self.sequence), Box::new(Pending { index, run, happening }));
    }

    pub fn note(&self, message: impl FnOnce() -> String) {
        if self.trace {
            println!("{:>10.4} {}", self.now.as_secs_f64(), message());
        }
    }
}
