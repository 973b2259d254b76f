//! What each load of `loads` costs the others: a cluster of five nodes is queried and edited all the time, without the
//! load and with it. `benches/attack.sh` runs it for longer, prints the table, and fails if a goal is missed. Here it is
//! short, and it fails only if a node ends or an edit is lost.

use std::fs;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::net::UnixStream;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use hickory_server::proto::op::{Message, MessageType, OpCode, Query};
use hickory_server::proto::rr::{Name, RecordType};

use crate::faults::attacks::Recorder;
use crate::operation::refusals::SmallDisk;
use crate::support::client::{lookup, read_message};
use crate::support::harness::*;
use crate::support::loads::{Goal, LARGE_ZONE, LOADS, Scenery, Stop};

const NODES: usize = 5;
/// The times between two actions of a bystander, and between two looks at the members.
const QUERY_EVERY: Duration = Duration::from_millis(1);
const CONNECT_EVERY: Duration = Duration::from_millis(10);
const EDIT_EVERY: Duration = Duration::from_millis(50);
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The most time that nodes may take to serve the same after a load. The goals are lower.
const CATCH_UP: Duration = Duration::from_mins(2);
/// The size of the last node's disk.
const DISK_MIB: u32 = 64;
/// After this time a query over TCP counts as unanswered, and an edit as not acknowledged.
const PATIENCE: Duration = Duration::from_secs(10);
/// The time that is shown is the longest of this share. The rest depends on what else the machine does.
const COUNTED: f64 = 0.9;
/// The unit of CPU time in `/proc` (`USER_HZ`).
const TICKS_PER_SECOND: f64 = 100.0;

/// Clients that query and edit all nodes in turn, and what they noticed.
#[derive(Default)]
struct Bystanders {
    asked: AtomicUsize,
    unanswered: AtomicUsize,
    /// The times of queries over TCP and of edits, each with the number of the node.
    tcp: Mutex<Vec<(usize, Duration)>>,
    edits: Mutex<Vec<(usize, Duration)>>,
    /// The labels of acknowledged edits.
    acknowledged: Mutex<Vec<String>>,
}

/// What the bystanders noticed during some time.
struct Noticed {
    asked: usize,
    unanswered: usize,
    tcp_ms: f64,
    edit_ms: f64,
    /// The most members that any node considered suspect or down.
    suspected: usize,
    /// The memory of the largest node in mebibytes.
    memory: f64,
    /// The CPU time of all nodes, in percent of a core.
    cpu: f64,
}

impl Bystanders {
    fn query(&self, nodes: &[Node], stop: &Stop) {
        for node in nodes.iter().cycle() {
            if !stop.pause(QUERY_EVERY) {
                return;
            }
            self.count(!lookup(node.dns, "www.example.test.", RecordType::A).is_empty());
        }
    }

    fn query_over_tcp(&self, nodes: &[Node], stop: &Stop) {
        for (at, node) in nodes.iter().enumerate().cycle() {
            if !stop.pause(CONNECT_EVERY) {
                return;
            }
            let began = Instant::now();
            let answer = ask_over_tcp(node.dns);
            self.count(answer.is_ok());
            lock(&self.tcp).push((at, began.elapsed()));
        }
    }

    fn edit(&self, nodes: &[Node], stop: &Stop) {
        for (count, (at, node)) in nodes.iter().enumerate().cycle().enumerate() {
            if !stop.pause(EDIT_EVERY) {
                return;
            }
            let (label, began) = (format!("edit{count}"), Instant::now());
            if add_record(node, &label).is_ok_and(|status| status == 200) {
                lock(&self.acknowledged).push(label);
                lock(&self.edits).push((at, began.elapsed()));
            }
        }
    }

    /// The time until all nodes serve the edits that are acknowledged now, in seconds.
    fn time_to_agree(&self, nodes: &[Node]) -> f64 {
        let (began, last) = (Instant::now(), lock(&self.acknowledged).last().cloned());
        let has = |node: &Node, name: &str| !lookup(node.dns, name, RecordType::A).is_empty();
        let large = |node: &Node| node.zone(LARGE_ZONE).map(|zone| zone["digest"].clone());
        wait_within(CATCH_UP, "all nodes to serve the same", || {
            let newest = large(&nodes[0]);
            let lacks_it = |node: &&Node| {
                large(node) != newest || last.as_ref().is_some_and(|label| !has(node, &format!("{label}.{ORIGIN}.")))
            };
            nodes.iter().find(lacks_it).map_or(Ok(()), |node| Err(&node.name))
        });
        began.elapsed().as_secs_f64()
    }

    fn count(&self, is_answered: bool) {
        self.asked.fetch_add(1, Ordering::Relaxed);
        self.unanswered.fetch_add(usize::from(!is_answered), Ordering::Relaxed);
    }

    /// What they notice from now on for this time.
    fn watch(&self, nodes: &[Node], time: Duration) -> Noticed {
        let (start, (_, before)) = (Instant::now(), resources(nodes));
        let (asked, unanswered) = (self.asked.load(Ordering::Relaxed), self.unanswered.load(Ordering::Relaxed));
        lock(&self.tcp).clear();
        lock(&self.edits).clear();
        let mut suspected = 0;
        for node in nodes.iter().cycle() {
            let doubted = node.members().iter().filter(|(_, state)| state != "alive").count();
            suspected = suspected.max(doubted);
            std::thread::sleep(LOOK_EVERY.min(time.saturating_sub(start.elapsed())));
            if start.elapsed() >= time {
                break;
            }
        }
        let (memory, after) = resources(nodes);
        let [tcp_ms, edit_ms] = [&self.tcp, &self.edits].map(|times| slowest(&lock(times)));
        Noticed {
            asked: self.asked.load(Ordering::Relaxed) - asked,
            unanswered: self.unanswered.load(Ordering::Relaxed) - unanswered,
            tcp_ms,
            edit_ms,
            suspected,
            memory,
            cpu: 100.0 * (after - before) / start.elapsed().as_secs_f64(),
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The time at the slowest node in ms, without the exceptions there. Loads may concern one node only.
fn slowest(times: &[(usize, Duration)]) -> f64 {
    let of_node = |node| {
        let mut times: Vec<Duration> = times.iter().filter(|(at, _)| *at == node).map(|(_, time)| *time).collect();
        times.sort_unstable();
        let counted = (times.len() as f64 * COUNTED).ceil() as usize;
        counted.checked_sub(1).map_or(0.0, |last| times[last].as_secs_f64() * 1000.0)
    };
    (0..NODES).map(of_node).fold(0.0, f64::max)
}

/// Asks on a new connection.
fn ask_over_tcp(at: SocketAddr) -> io::Result<()> {
    let mut query = Message::new(7, MessageType::Query, OpCode::Query);
    query.add_query(Query::query(Name::from_ascii("www.example.test.").expect("a name"), RecordType::A));
    let query = query.to_vec().expect("a message");
    let mut stream = TcpStream::connect_timeout(&at, PATIENCE)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(&[&(query.len() as u16).to_be_bytes()[..], &query].concat())?;
    read_message(&mut stream).map(drop)
}

/// Adds a record over the control socket, as `grapevine record add` does, and returns the HTTP status.
fn add_record(node: &Node, label: &str) -> io::Result<u16> {
    let mut stream = UnixStream::connect(node.data.join("grapevine.sock"))?;
    stream.set_read_timeout(Some(PATIENCE))?;
    let body = format!(r#"{{"verb":"add","lines":"{label} A 192.0.2.9"}}"#);
    let head = "HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nConnection: close\r\n";
    let length = body.len();
    write!(stream, "POST /v1/zones/{ORIGIN}./records {head}Content-Length: {length}\r\n\r\n{body}")?;
    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    response.split(' ').nth(1).and_then(|status| status.parse().ok()).ok_or(io::ErrorKind::InvalidData.into())
}

/// The memory of the largest process in mebibytes, and the CPU time of all in seconds.
fn resources(nodes: &[Node]) -> (f64, f64) {
    let (mut largest, mut cpu) = (0.0_f64, 0.0);
    for node in nodes {
        let read = |file: &str| fs::read_to_string(format!("/proc/{}/{file}", node.id())).expect("it runs");
        let (status, stat) = (read("status"), read("stat"));
        let number = |text: &str, at: usize| -> f64 {
            text.split_whitespace().nth(at).and_then(|field| field.parse().ok()).expect("a number")
        };
        let resident = status.lines().find(|line| line.starts_with("VmRSS:")).expect("a line");
        largest = largest.max(number(resident, 1) / 1024.0);
        // The name can contain spaces. After it, utime and stime are the 12th and 13th field.
        let (_, fields) = stat.rsplit_once(") ").expect("a name in brackets");
        cpu += (number(fields, 11) + number(fields, 12)) / TICKS_PER_SECOND;
    }
    (largest, cpu)
}

/// What was worse than the goal.
fn missed(goal: &Goal, before: &Noticed, noticed: &Noticed, catch_up_s: f64) -> Vec<String> {
    let mut missed = Vec::new();
    for (what, value, most) in [
        ("ms for a TCP query", noticed.tcp_ms, goal.tcp_ms),
        ("ms for an edit", noticed.edit_ms, goal.edit_ms),
        ("unanswered queries", noticed.unanswered as f64, goal.unanswered as f64),
        ("suspected members", noticed.suspected as f64, goal.suspected as f64),
        ("MiB more memory", noticed.memory - before.memory, goal.grown_mib),
        ("s until all served the same", catch_up_s, goal.catch_up_s),
    ] {
        if value > most {
            missed.push(format!("{value:.1} {what}, goal {most}"));
        }
    }
    missed
}

#[test]
#[ignore = "needs root: records packets and mounts a small disk"]
fn a_cluster_under_attack_loses_no_node_and_no_edit() {
    let wanted = std::env::var("GRAPEVINE_ATTACK_SECONDS").ok().and_then(|text| text.parse().ok());
    let seconds: f64 = wanted.unwrap_or(0.7);
    let (time, calm) = (Duration::from_secs_f64(seconds), Duration::from_secs_f64(f64::min(seconds / 4.0, 2.0)));
    let only = std::env::var("GRAPEVINE_ATTACK_LOADS").unwrap_or_default();
    let scene = Scene::new();
    let mut nodes: Vec<Node> = (1..=NODES).map(|number| scene.node(&format!("node{number}"))).collect();
    let small = text(&nodes[NODES - 1].data).to_owned();
    let _disk = SmallDisk::of_size(&small, DISK_MIB).expect("a small disk: run this test as root");
    let long: String = (0..5).map(|n| format!("big IN TXT \"{n}{}\"\n", "x".repeat(180))).collect();
    nodes[0].save(ORIGIN, &format!("{ZONE}{long}"));
    let seed = nodes[0].gossip;
    for node in &mut nodes {
        node.wrapper = ["prlimit", "--nofile=1024:1024", "--", PROGRAM].map(str::to_owned).to_vec();
        if node.gossip != seed {
            node.flags.extend(["--join".to_owned(), seed.to_string()]);
        }
        node.start();
    }
    let answers = |node: &Node| !lookup(node.dns, "www.example.test.", RecordType::A).is_empty();
    until("the cluster", || nodes.iter().all(|node| node.sees_alive(NODES) && answers(node)));
    nodes[0].told(&["tsig", "add", "deploy"]);
    let recorder = Recorder::start(nodes.iter().map(|node| node.gossip).collect());
    for count in 0..20 {
        nodes[count % NODES].told(&["record", "add", ORIGIN, &format!("before{count}"), "A", "192.0.2.9"]);
    }
    let recorded = recorder.finish();

    let (bystanders, mut rows) = (Bystanders::default(), Vec::new());
    std::thread::scope(|scope| {
        let (bystanders, nodes) = (&bystanders, &nodes);
        let act: [fn(&Bystanders, &[Node], &Stop); 3] =
            [Bystanders::query, Bystanders::query_over_tcp, Bystanders::edit];
        let _ends = act.map(|act| {
            let (end, stop) = Stop::new();
            scope.spawn(move || act(bystanders, nodes, &stop));
            end
        });
        for load in LOADS.iter().filter(|load| load.name.contains(&only)) {
            let before = (bystanders.watch(nodes, calm), bystanders.time_to_agree(nodes));
            let first_edit = lock(&bystanders.acknowledged).len();
            let (end, stop) = Stop::new();
            let during = std::thread::scope(|scope| {
                let scenery = Scenery { nodes, recorded: &recorded };
                scope.spawn(move || (load.run)(&scenery, &stop));
                let during = bystanders.watch(nodes, time);
                drop(end);
                during
            });
            let made = first_edit..lock(&bystanders.acknowledged).len();
            let (before, agreed) = (before.0, [before.1, bystanders.time_to_agree(nodes)]);
            rows.push((load, [before, during, bystanders.watch(nodes, calm)], agreed, made));
        }
    });

    until("all nodes to be well", || nodes.iter().all(|node| node.sees_alive(NODES)));
    let acknowledged = lock(&bystanders.acknowledged).clone();
    let has = |node: &Node, label: &str| !lookup(node.dns, &format!("{label}.{ORIGIN}."), RecordType::A).is_empty();
    let last = acknowledged.last().expect("some edits were acknowledged");
    until("the last edit to be everywhere", || nodes.iter().all(|node| has(node, last)));
    println!(
        "\n{:<34} {:>13} {:>13} {:>12} {:>10} {:>9} {:>11} {:>15} {:>15}",
        "load",
        "TCP query, ms",
        "edit, ms",
        "queries lost",
        "edits lost",
        "suspected",
        "agreed, s",
        "MiB",
        "% of a core"
    );
    let (mut lost_edits, mut goals) = (0, Vec::new());
    for (load, [before, during, after], agreed, made) in rows {
        let labels = &acknowledged[made];
        let lost = labels.iter().filter(|label| !nodes.iter().all(|node| has(node, label))).count();
        lost_edits += lost;
        let times = |of: fn(&Noticed) -> f64| format!("{:.1} / {:.1}", of(&before), of(&during));
        let three = |of: fn(&Noticed) -> f64| [&before, &during, &after].map(|noticed| format!("{:.0}", of(noticed)));
        println!(
            "{:<34} {:>13} {:>13} {:>12} {:>10} {:>9} {:>11} {:>15} {:>15}",
            load.name,
            times(|noticed| noticed.tcp_ms),
            times(|noticed| noticed.edit_ms),
            format!("{} of {}", during.unanswered, during.asked),
            format!("{lost} of {}", labels.len()),
            during.suspected,
            format!("{:.1} / {:.1}", agreed[0], agreed[1]),
            three(|noticed| noticed.memory).join(" / "),
            three(|noticed| noticed.cpu).join(" / "),
        );
        goals.extend(
            missed(&load.goal, &before, &during, agreed[1]).into_iter().map(|what| format!("{}: {what}", load.name)),
        );
    }
    println!(
        "\nTimes: without the load / with it, at the slowest node, {:.0} % are shorter. Memory and CPU: before, during and after; of \
         the largest node, and of all nodes together. Agreed: the time until all nodes served the same, before the load and after it.",
        100.0 * COUNTED
    );
    assert_eq!(lost_edits, 0);
    println!("{}", if goals.is_empty() { "Every goal is reached.".to_owned() } else { goals.join("\n") });
    assert!(wanted.is_none() || goals.is_empty(), "{} goals are missed", goals.len());
}
