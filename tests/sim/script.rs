//! The course of a run: a cluster forms, edits and faults happen, and in the end all faults are over.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use grapevine_dns::zone::{Name, ZoneContent};
use grapevine_node::node::{Edit, Ticket};
use rand::RngExt;

use crate::desk::Page;
use crate::nemesis::{self, Nemesis};
use crate::network::Network;
use crate::oracle::replica_of;
use crate::people::Author;
use crate::poison;
use crate::report::Report;
use crate::workload::content;
use crate::world::World;

/// How long faults last.
const TROUBLE: Duration = Duration::from_secs(20);
/// How long a cluster of a few nodes may take to converge after the last fault. SWIM must find members again that were
/// down.
pub const PEACE: Duration = Duration::from_secs(90);

/// One in this many runs has thousands of zones.
const MANY_ZONES_IN: u64 = 1000;
/// The number of zones in such a run.
const MANY_ZONES: u32 = 2000;
/// One in this many runs continues to edit while a machine is away, until no log reaches back to the time when it left.
const LONG_LOG_IN: u64 = 500;
/// The number of edits for that: more than a log keeps.
const LONG_LOG: u32 = 4200;
/// One in this many runs begins with a disk that fills up.
const FULL_DISK_IN: u64 = 10;
/// One in this many runs begins with an upgrade from store format 3, and as many with one from the previous cluster level.
const UPGRADE_IN: u64 = 10;
/// One in this many runs has people and tools that edit zone files.
const PEOPLE_IN: u64 = 2;
/// One in this many runs has a large cluster.
const MANY_NODES_IN: u64 = 2000;

/// The state of one run.
pub struct Run {
    pub world: World,
    pub tickets: u64,
    /// A request that its client may repeat.
    pub request: Option<Edit>,
    /// The faults that can happen in this run.
    pub nemeses: Vec<(Nemesis, &'static str, u32)>,
    pub first_machines: usize,
    /// Machines that are down and will return.
    pub down: BTreeSet<usize>,
    /// Machines with another disk than at the beginning. They join the others.
    pub replaced: BTreeSet<usize>,
    /// The machine that is away, and the time of its return.
    pub absent: Option<(usize, Duration)>,
    pub was_absent: bool,
    pub deployed: u32,
    /// People who have zone files open.
    pub authors: Vec<Author>,
    /// The number of saved files.
    pub saves: u64,
    /// The deployment tool's copy of each zone.
    pub repository: BTreeMap<Name, ZoneContent>,
    /// Copies of files that people have made.
    pub backups: BTreeMap<(usize, Name), Page>,
    all_join: bool,
    /// Whether zone files are edited, besides edits by command.
    pub has_people: bool,
    /// How long trouble lasts.
    trouble: Duration,
}

/// Runs one seed. The error describes the violation.
pub fn run(seed: u64, trace: bool) -> Result<Report, String> {
    if seed % MANY_NODES_IN == MANY_NODES_IN - 1 {
        return large(seed, 60, Duration::from_secs(5), trace);
    }
    let count = 3 + (seed % 5) as usize;
    let mut run = Run::new(World::new(seed, count, Network::of(seed), trace));
    let mut zones = vec!["corp.example.".to_owned(), "edge.example.".to_owned()];
    run.has_people = seed % PEOPLE_IN == 1;
    let many_zones = seed % MANY_ZONES_IN == MANY_ZONES_IN - 2;
    if many_zones {
        run.world.report.count("runs with thousands of zones");
        zones.extend((0..MANY_ZONES).map(|number| format!("zone{number}.many.example.")));
    }
    let raises_level = seed % UPGRADE_IN == 6 && !many_zones;
    run.world.machines.iter_mut().for_each(|machine| machine.is_old = raises_level);
    run.form(&zones);
    if raises_level {
        run.raise_level();
    }
    if seed % LONG_LOG_IN == LONG_LOG_IN - 3 {
        run.outlast_the_log();
    }
    if seed.is_multiple_of(FULL_DISK_IN) {
        run.fill_a_disk();
    }
    if seed % UPGRADE_IN == 4 {
        run.upgrade();
    }
    run.trouble();
    // A node without any zone requests them one by one.
    run.recover(if many_zones { PEACE * 4 } else { PEACE })
}

/// A large cluster: it forms, accepts edits on many nodes, loses some nodes, gets them back, and agrees.
pub fn large(seed: u64, count: usize, trouble: Duration, trace: bool) -> Result<Report, String> {
    let mut run = Run::new(World::new(seed, count, Network::good(), trace));
    run.trouble = trouble;
    run.world.report.count("runs with many nodes");
    run.form(&["corp.example.".to_owned()]);
    run.trouble();
    run.recover(PEACE * 2)
}

impl Run {
    fn new(mut world: World) -> Run {
        let rng = &mut world.rng;
        let mut nemeses = nemesis::ALL.to_vec();
        // Each run has its own mixture, because faults can hide each other.
        nemeses.retain(|_| rng.random_bool(0.4));
        let all_join = rng.random_bool(0.2);
        if nemeses.iter().any(|(nemesis, ..)| nemesis.poisons()) {
            world.oracle.provoked = poison::PROVOKED.to_vec();
        }
        Run {
            first_machines: world.machines.len(),
            world,
            tickets: 0,
            request: None,
            nemeses,
            down: BTreeSet::new(),
            replaced: BTreeSet::new(),
            absent: None,
            was_absent: false,
            deployed: 0,
            authors: Vec::new(),
            saves: 0,
            repository: BTreeMap::new(),

            backups: BTreeMap::new(),
            all_join,
            has_people: false,
            trouble: TROUBLE,
        }
    }

    /// Starts the machines. In some runs several have the same zone file, in some every node has all others as seeds.
    fn form(&mut self, zones: &[String]) {
        let count = self.first_machines;
        for zone in zones {
            let content = content(zone, 2026);
            for index in 0..count {
                if index == 0 || self.world.rng.random_bool(if count > 10 { 0.01 } else { 0.3 }) {
                    self.world.machines[index].files.push(content.clone());
                }
            }
        }
        if self.has_people {
            self.world.report.count("runs with people at zone files");
            (0..count).for_each(|index| self.world.furnish(index));
        }
        for index in 0..count {
            self.start(index);
            if self.world.rng.random_bool(0.5) {
                self.pass(Duration::from_millis(300));
            }
        }
        self.pass(Duration::from_secs(8));
    }

    /// Starts a machine with the seeds that it is configured with.
    pub fn start(&mut self, index: usize) {
        let founder = index == 0 && !self.all_join && !self.replaced.contains(&0);
        // People configure a few seeds, even for a large cluster.
        let others = (0..self.world.machines.len()).filter(|other| *other != index);
        let seeds: Vec<usize> = if founder { Vec::new() } else { others.take(10).collect() };
        self.world.start(index, &seeds);
    }

    fn trouble(&mut self) {
        let end = self.world.now + self.trouble;
        while self.world.now < end {
            let step = Duration::from_millis(self.world.rng.random_range(5..400));
            self.pass(step);
            if self.absent.is_some_and(|(_, back_at)| self.world.now >= back_at) {
                let left = end.saturating_sub(self.world.now);
                self.end_absence();
                return self.trouble_for(left);
            }
            self.act();
        }
    }

    fn trouble_for(&mut self, time: Duration) {
        self.trouble = time;
        self.trouble();
    }

    fn act(&mut self) {
        match self.world.rng.random_range(0..100) {
            0..30 if self.has_people => self.use_files(),
            0..55 => self.edit(),
            55..58 => self.request(),
            58 => self.commit_set(),
            59 => self.set_setting(),
            60..70 => self.transfer(),
            70..85 => self.strike(),
            85..91 => self.restart(),
            91..94 => self.world.network.heal(),
            _ => {
                let index = self.any();
                self.world.machines[index].mend();
            }
        }
    }

    pub fn pass(&mut self, time: Duration) {
        let end = self.world.now + time;
        self.world.run_until(end);
    }

    pub fn any(&mut self) -> usize {
        self.world.rng.random_range(0..self.world.machines.len())
    }

    /// The secondary transfers all zones from a machine.
    fn transfer(&mut self) {
        let index = self.any();
        let machine = &self.world.machines[index];
        let Some(node) = &machine.node else { return };
        for zone in machine.served.iter_in_tests().take(10) {
            let (origin, serial, version) = (zone.origin(), zone.serial(), zone.version());
            self.world.note(|| format!("the secondary takes {origin} at {serial} {version:?} from node {index}"));
            self.world.oracle.transfer(index, node.replica(), zone, |query| machine.disk.history(query));
            if let Some(held) = replica_of(node.replica(), zone).filter(|_| !zone.is_hidden()) {
                self.world.reader.see(held.state().incarnation(), zone);
            }
        }
        self.tickets += 1;
        let index = self.any();
        self.world.look_back(index, Ticket(self.tickets));
    }

    pub fn restart(&mut self) {
        if let Some(index) = self.down.pop_first() {
            self.start(index);
        }
    }

    /// One machine leaves, and the others edit until no log reaches back to that time.
    fn outlast_the_log(&mut self) {
        let away = self.world.machines.len() - 1;
        if !self.world.machines[away].is_up() || self.world.machines[0].served.len() < 2 {
            return;
        }
        self.world.report.count("absences that outlast the log");
        self.world.crash(away);
        self.absent = Some((away, self.world.now));
        self.was_absent = true;
        for edit in 0..LONG_LOG {
            self.edit_zone(0, &crate::oracle::origin("corp.example."));
            if edit % 4 == 3 {
                self.pass(Duration::from_millis(40));
            }
        }
        self.end_absence();
    }
}
