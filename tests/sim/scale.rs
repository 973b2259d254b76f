//! Measures membership with up to 2,000 nodes on five continents, for `docs/internals/membership.md`.

use std::fmt::Write as _;
use std::path::Path;
use std::time::{Duration, Instant};

use grapevine_membership::freshness::DatagramHead;
use grapevine_membership::report::{NodeDetails, NodeReport};
use grapevine_membership::swim::{MemberEntry, Membership, RosterDigest};
use grapevine_node::node::Event;
use rand::RngExt;

use crate::disk::Disk;
use crate::fleet::{Fleet, SECOND};
use crate::foca_alone;
use crate::network::{Network, addr_of};
use crate::plot::{Panel, draw};
use crate::runs::number;

const SIZES: [usize; 4] = [10, 100, 1000, 2000];
/// The number of crashes, joins and edits of which the median counts.
const ROUNDS: usize = 3;
/// The durations for which a starved node handles no message, in seconds.
const ANOMALIES: [u32; 5] = [2, 4, 8, 16, 32];
/// The most starved nodes at a time. Each fails and returns on all others again and again, which takes most of the run.
const MAX_STARVED: usize = 5;
const LIMIT: Duration = Duration::from_mins(5);

/// The results for one size. Times are seconds, and costs are for one node and second at rest.
#[derive(Debug)]
struct Results {
    nodes: usize,
    messages: f64,
    bytes: f64,
    cpu_us: f64,
    foca_us: f64,
    crash: f64,
    join: f64,
    edit_most: f64,
    edit_all: f64,
    edit_known: f64,
    /// Per node-hour, with Lifeguard and without.
    false_positives: [f64; 2],
}

impl Fleet {
    /// A cluster whose nodes have met before. Thousands of real joins would take most of the time.
    fn settled(nodes: usize, lifeguard: bool) -> Fleet {
        let mut fleet = Fleet::new(1, nodes, Network::good());
        (fleet.world.network.is_wan, fleet.world.settings.lifeguard, fleet.world.checks_status) =
            (true, lifeguard, false);
        fleet.world.machines.iter_mut().for_each(|machine| machine.clock_skew_ms = 0);
        (0..nodes).for_each(|index| fleet.start_with_report(index));
        fleet.introduce();
        let own = |index| fleet.read(index, |membership| membership.export(&RosterDigest::default()));
        let entries: Vec<MemberEntry> = (0..nodes).flat_map(own).collect();
        for index in 0..nodes {
            let (machine, entries) = (&fleet.world.machines[index], entries.clone());
            let (node, now) = (machine.node.as_ref().expect("it runs"), machine.clock(fleet.world.now));
            let imported = node.membership().call(now, &mut Vec::new(), |it, now, out| it.import(entries, now, out));
            imported.expect("the reports are valid");
            fleet.world.handle(index, Event::Tick);
            // Nodes that probe in step would find a crash later.
            fleet.pass(SECOND / 1000);
        }
        fleet.pass(15 * SECOND);
        fleet.until("all serve the zone", LIMIT, Fleet::is_whole);
        fleet
    }

    fn start_with_report(&mut self, index: usize) {
        self.start(index);
        let details = NodeDetails { dns: vec![(addr_of(index).ip(), 53).into()], ..NodeDetails::default() };
        let report = NodeReport {
            site: format!("region{}", index % 5),
            release: "0.1.0".to_owned(),
            capabilities: ["sealed-urls", "several-records", "aliases", "signing"].map(str::to_owned).to_vec(),
            is_healthy: true,
            details: Some(details),
            ..NodeReport::default()
        };
        self.world.handle(index, Event::Report(Box::new(report)));
    }

    /// Lets every process know the number of every other, which costs a round trip once for each pair.
    fn introduce(&mut self) {
        let machines = &mut self.world.machines;
        let heads: Vec<DatagramHead> = machines.iter_mut().map(|it| it.freshness.head(it.addr, &[])).collect();
        for (machine, own) in machines.iter_mut().zip(&heads) {
            for (index, head) in heads.iter().enumerate() {
                machine.freshness.check(addr_of(index), DatagramHead { receiver: own.sender, ..*head });
            }
        }
    }

    fn read<T>(&self, index: usize, read: impl FnOnce(&Membership) -> T) -> T {
        self.world.machines[index].node.as_ref().expect("it runs").membership().read(read)
    }

    /// Messages, bytes and microseconds for one node and second.
    fn at_rest(&mut self) -> (f64, f64, f64) {
        let (before, busy, seconds) = (self.world.traffic, self.world.busy, 30);
        let (began, cpu) = (Instant::now(), foca_alone::thread_cpu_time());
        self.pass(seconds * SECOND);
        let running = (foca_alone::thread_cpu_time() - cpu).div_duration_f64(began.elapsed());
        let (after, each) = (self.world.traffic, (self.size() as u32 * seconds) as f64);
        let micros = (self.world.busy - busy).as_secs_f64() * running * 1e6;
        ((after.messages - before.messages) as f64 / each, (after.bytes - before.bytes) as f64 / each, micros / each)
    }

    /// The times until 99 % of the nodes serve an edit, until all do, and until its author knows that.
    fn time_edit(&mut self) -> [Duration; 3] {
        let (nodes, began) = (self.size(), self.world.now);
        let author = self.world.rng.random_range(0..nodes);
        let (owner, _) = self.edit(author, None);
        let most = self.until("most serve the edit", LIMIT, |fleet| fleet.serving(&owner) * 100 >= nodes * 99);
        self.until("all serve the edit", LIMIT, |fleet| fleet.serving(&owner) == nodes);
        let all = self.world.now - began;
        self.until("the author knows it", LIMIT, |fleet| fleet.node_status(author).members.iter().all(|it| it.in_sync));
        let known = self.world.now - began;
        self.pass(5 * SECOND);
        [most, all, known]
    }

    /// The times until all know a new node and it knows all, and until all know of its crash.
    fn time_join_and_crash(&mut self) -> [Duration; 2] {
        let (others, new) = (self.running().count(), self.world.add_machine(Disk::default(), Vec::new()));
        self.start_with_report(new);
        let knows_all = |fleet: &Fleet, index| fleet.read(index, Membership::alive_count) == others;
        let join = self.until("all know it", LIMIT, |fleet| fleet.running().all(|index| knows_all(fleet, index)));
        let pause = 10 * SECOND + SECOND.mul_f64(self.world.rng.random());
        self.pass(pause);
        self.world.crash(new);
        let before = self.world.verdicts.all.len();
        [join, self.until("all know of the crash", LIMIT, |fleet| fleet.world.verdicts.all.len() == before + others)]
    }

    /// Starves 5 % of the nodes again and again. Returns the verdicts about other nodes for each node-hour.
    fn false_positives(&mut self, nodes: usize) -> f64 {
        let (starved, seconds) = (nodes.div_ceil(20).min(MAX_STARVED), (36_000 / nodes).max(60));
        let before = self.world.verdicts.all.len();
        for _ in 0..seconds {
            for index in 1..=starved {
                let (now, rng) = (self.world.now, &mut self.world.rng);
                let machine = &mut self.world.machines[index];
                if machine.blocked_until < now && rng.random_bool(0.2) {
                    machine.blocked_until = now + SECOND * ANOMALIES[rng.random_range(0..ANOMALIES.len())];
                }
            }
            self.pass(SECOND);
        }
        let wrong = self.world.verdicts.all[before..].iter().filter(|verdict| !(1..=starved).contains(&verdict.about));
        wrong.count() as f64 * 3600.0 / (nodes * seconds) as f64
    }
}

fn medians<const N: usize>(mut measure: impl FnMut() -> [Duration; N]) -> [f64; N] {
    let rounds: Vec<[Duration; N]> = (0..ROUNDS).map(|_| measure()).collect();
    std::array::from_fn(|at| {
        let mut times: Vec<Duration> = rounds.iter().map(|round| round[at]).collect();
        times.sort_unstable();
        times[ROUNDS / 2].as_secs_f64()
    })
}

fn measure(nodes: usize) -> Results {
    let mut fleet = Fleet::settled(nodes, true);
    let (messages, bytes, cpu_us) = fleet.at_rest();
    println!("{nodes} nodes at rest: {messages:.1} messages, {bytes:.0} bytes, {cpu_us:.0} µs");
    let [edit_most, edit_all, edit_known] = medians(|| fleet.time_edit());
    let [join, crash] = medians(|| fleet.time_join_and_crash());
    println!("an edit: {edit_most:.2} s, a join: {join:.1} s, a crash: {crash:.1} s");
    let with = fleet.false_positives(nodes);
    drop(fleet);
    let false_positives = [with, Fleet::settled(nodes, false).false_positives(nodes)];
    let foca_us = foca_alone::micros_per_second(nodes);
    let results = Results {
        nodes,
        messages,
        bytes,
        cpu_us,
        foca_us,
        crash,
        join,
        edit_most,
        edit_all,
        edit_known,
        false_positives,
    };
    println!("{results:?}");
    results
}

/// A line of the table: its title, its number of decimals, and its value.
type Line = (&'static str, usize, fn(&Results) -> f64);

const LINES: [Line; 11] = [
    ("a crash is known to all, s", 1, |it| it.crash),
    ("a join is known to all, s", 1, |it| it.join),
    ("an edit is served by 99 %, s", 2, |it| it.edit_most),
    ("an edit is served by all, s", 2, |it| it.edit_all),
    ("its author knows that, s", 2, |it| it.edit_known),
    ("false positives per node-hour, with Lifeguard", 2, |it| it.false_positives[0]),
    ("the same without Lifeguard", 2, |it| it.false_positives[1]),
    ("messages sent per node and second, at rest", 1, |it| it.messages),
    ("bytes", 0, |it| it.bytes),
    ("CPU time of the core, µs", 0, |it| it.cpu_us),
    ("foca alone, µs", 0, |it| it.foca_us),
];

fn table(all: &[Results]) -> String {
    let row = |cell: &dyn Fn(&Results) -> String| all.iter().map(cell).collect::<Vec<_>>().join(" | ");
    let mut text = format!("| nodes | {} |\n| --- | {} |\n", row(&|it| it.nodes.to_string()), row(&|_| "---:".into()));
    for (title, digits, value) in LINES {
        let _ = writeln!(text, "| {title} | {} |", row(&|it| format!("{:.digits$}", value(it))));
    }
    text
}

fn plots(all: &[Results]) -> String {
    let panel = |title, series: &[(&'static str, usize)]| {
        let values = |line: usize| all.iter().map(LINES[line].2).collect();
        Panel { title, series: series.iter().map(|&(label, line)| (label, values(line))).collect() }
    };
    let panels = [
        panel("Seconds until all know", &[("crash", 0), ("join", 1)]),
        panel("Seconds for an edit", &[("99 %", 2), ("all", 3), ("confirmed", 4)]),
        panel("False positives per node-hour", &[("Lifeguard", 5), ("without", 6)]),
        panel("Messages per node and second", &[("at rest", 7)]),
        panel("Bytes per node and second", &[("at rest", 8)]),
        panel("CPU µs per node and second", &[("core", 9), ("foca alone", 10)]),
    ];
    draw(&all.iter().map(|it| it.nodes).collect::<Vec<_>>(), &panels)
}

/// Replaces the table in a page, and the plots beside it.
fn write(page: &Path, all: &[Results]) {
    const MARKERS: [&str; 2] = ["<!-- part: simulated -->\n", "<!-- end -->\n"];
    let text = std::fs::read_to_string(page).expect("the page exists");
    let (before, rest) = text.split_once(MARKERS[0]).expect("the page has the part");
    let (_, after) = rest.split_once(MARKERS[1]).expect("the part has an end");
    std::fs::write(page, format!("{before}{}\n{}\n{}{after}", MARKERS[0], table(all), MARKERS[1]))
        .expect("it is writable");
    std::fs::write(page.with_extension("svg"), plots(all)).expect("the directory is writable");
}

#[test]
#[ignore = "manual: takes minutes even if optimised; scripts/bench membership-simulated runs it"]
fn the_cost_of_membership_is_flat() {
    let most = number("GRAPEVINE_SIM_NODES").map_or(usize::MAX, |most| most as usize);
    let all: Vec<Results> = SIZES.into_iter().filter(|nodes| *nodes <= most).map(measure).collect();
    println!("{}", table(&all));
    if let Some(page) = std::env::var_os("GRAPEVINE_SIM_INTO") {
        write(page.as_ref(), &all);
    }
    for it in &all {
        assert!(20.0 * it.false_positives[0] < it.false_positives[1], "20 times fewer false positives: {it:?}");
        assert!(it.edit_most <= 2.0, "an edit is on 99 % within 2 s: {it:?}");
    }
    for it in all.iter().skip(2) {
        let growth = (it.messages / all[1].messages).max(it.bytes / all[1].bytes);
        assert!(growth <= 1.3, "traffic stays within 30 % of that with 100 nodes: {it:?}");
    }
}

#[test]
fn traffic_at_rest_does_not_grow_with_the_cluster() {
    let [small, large] = [12, 72].map(|nodes| Fleet::settled(nodes, true).at_rest());
    assert!(large.0 < 1.1 * small.0 && large.1 < 1.1 * small.1, "{small:?} against {large:?}");
    assert!(large.0 < 10.0, "{large:?}");
}
