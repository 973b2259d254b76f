//! The parts with several servers: the time until an edit is on all of them, and the time until a new server has a
//! large zone.

use std::io::{self, Write};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use super::answering::versions;
use crate::Options;
use crate::answers::rest;
use crate::editor::{self, Stream, Target};
use crate::report::{Bound, Report, cell};
use crate::samples::{Samples, Spread};
use crate::servers::{Kind, Server, Setup, Source, gossip_address};
use crate::zones::{Model, Numbers, address_query};

/// The servers that edits are measured on, and how many there are.
const CLUSTERS: [(Kind, u16); 6] = [
    (Kind::Grapevine, 5),
    (Kind::Knot, 5),
    (Kind::Nsd, 5),
    (Kind::Grapevine, 20),
    (Kind::Nsd, 20),
    (Kind::Grapevine, 50),
];
/// The number of nodes that a stream of edits goes to.
const FEW: u16 = 5;
const MODEL: Model = Model { zones: 1, names: 1000 };
const PATIENCE: Duration = Duration::from_mins(1);
/// An edit that is not on all servers after this time is an error.
const EDIT_PATIENCE: Duration = Duration::from_secs(30);
/// How often servers are queried for an edit, and how long to wait for an answer.
const ASK_EVERY: Duration = Duration::from_micros(500);
/// The number of Grapevine's measured edits in a round.
const EDITS: usize = 100;
/// The same for Knot and NSD, which take about a second for each.
const SLOW_EDITS: usize = 10;
const SUSTAINED: u32 = 1000;
const BETWEEN_WAITS: Duration = Duration::from_millis(300);

/// The time until several servers answer with an edit.
pub(crate) fn propagation(options: &Options) -> io::Result<()> {
    let mut report = Report::new("propagation", "Propagation of an edit");
    report.say(&versions(&[Kind::Grapevine, Kind::Knot, Kind::Nsd]));
    report.say(
        "The time from the edit until the last of the servers answers with it. The zone has 1,000 names. All servers run on this \
         machine, and use all cores. Grapevine: `record set` on a random node. Knot: UPDATE to the primary, NOTIFY and IXFR \
         to the secondaries. NSD: the primary's file is saved and SIGHUP sent, NOTIFY and IXFR to the secondaries.",
    );
    let mut rows = Vec::new();
    for (kind, size) in CLUSTERS {
        let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
        let cluster = Cluster::start(kind, size, options.port, scratch.path())?;
        let count = if kind == Kind::Grapevine { EDITS } else { SLOW_EDITS } * options.rounds as usize;
        let took = cluster.time_edits(count)?;
        let (spread, p99) = (Spread::of(took.clone()), percentile(took, 99));
        rows.push(vec![size.to_string(), kind.to_string(), count.to_string(), cell(spread, 1), format!("{p99:.1}")]);
        eprintln!("{size} {kind:<10} {} ms, p99 {p99:.1} ms", cell(spread, 1));
        if kind != Kind::Grapevine {
            continue;
        }
        let goal = match size {
            FEW => 20.0,
            20 => 25.0,
            _ => 70.0,
        };
        if let Some(median) = spread.map(|spread| spread.median) {
            let what = format!("an edit is on {size} nodes, median, ms");
            report.goal(&what, &format!("≤ {goal}"), &format!("{median:.1}"), median <= goal);
        }
        if size == FEW {
            report.goal("the same, 99th percentile, ms", "< 100", &format!("{p99:.1}"), p99 < 100.0);
            let (acknowledged, settled) = cluster.sustain(options.time() * 3)?;
            let measured = format!(
                "{acknowledged:.0}, all on {size} nodes {:.0} ms after the last",
                settled.as_secs_f64() * 1000.0
            );
            let is_kept = acknowledged >= 0.99 * f64::from(SUSTAINED);
            report.goal(&format!("edits a second on {size} nodes"), "≥ 1000", &measured, is_kept);
        }
    }
    report.table(&["nodes", "server", "edits", "answered by all after, ms", "99th percentile, ms"], &rows);
    report.finish(options.into.as_deref())
}

/// The time that an edit takes if its client waits for all members.
pub(crate) fn waits(options: &Options) -> io::Result<()> {
    let mut report = Report::new("waits", "Waiting for all members");
    report.say("Each edit is made on another node, 0.3 s after the one before. All nodes run on this machine.");
    let mut rows = Vec::new();
    for size in [9, 20] {
        let scratch = tempfile::Builder::new().prefix("grapevine-bench-").tempdir()?;
        let cluster = Cluster::start(Kind::Grapevine, size, options.port, scratch.path())?;
        let mut took = [Vec::new(), Vec::new()];
        for round in 0..options.rounds as u8 {
            for (took, wait) in took.iter_mut().zip(["local", "all"]) {
                took.extend(cluster.time_waits(round, wait)?);
            }
        }
        let [answered, confirmed] = took.map(Spread::of);
        rows.push(vec![size.to_string(), cell(answered, 1), cell(confirmed, 1)]);
        if let Some(ratio) = confirmed.zip(answered).map(|(confirmed, answered)| confirmed.median / answered.median) {
            let what = format!("`--wait all` with {size} nodes, to the time until all answer");
            report.goal(&what, "≤ 2", &format!("{ratio:.2}"), ratio <= 2.0);
        }
    }
    report.table(&["nodes", "without a wait, answered by all after, ms", "with `--wait all`, ms"], &rows);
    report.finish(options.into.as_deref())
}

/// Servers with the same zone.
struct Cluster {
    servers: Vec<Server>,
    /// The file of a primary.
    file: PathBuf,
}

impl Cluster {
    fn start(kind: Kind, size: u16, port: u16, scratch: &Path) -> io::Result<Cluster> {
        let origin = MODEL.origin(0);
        let files = MODEL.write(&scratch.join("zones"))?;
        let addresses: Vec<SocketAddr> = (0..size).map(|i| (Ipv4Addr::LOCALHOST, port + i).into()).collect();
        let mut servers = Vec::new();
        for (number, address) in addresses.iter().enumerate() {
            let (is_first, directory) = (number == 0, scratch.join(number.to_string()));
            let mut setup = Setup::of_files(kind, directory, address.port(), &files);
            setup.is_pinned = false;
            match kind {
                Kind::Grapevine if !is_first => {
                    (setup.source, setup.join) = (Source::Files(&[]), Some(gossip_address(port)));
                }
                Kind::Grapevine => {}
                _ if is_first => setup.notify = &addresses[1..],
                _ => setup.source = Source::Primary(addresses[0], &origin),
            }
            let mut server = setup.start()?;
            if server.await_answer(&MODEL.last_query(), PATIENCE)?.is_none() {
                return Err(io::Error::other(format!("{kind} {number} does not answer:\n{}", server.log())));
            }
            servers.push(server);
        }
        servers.iter().try_for_each(rest)?;
        Ok(Cluster { servers, file: files[0].1.clone() })
    }

    /// The milliseconds until each of this many edits was on all servers.
    fn time_edits(&self, count: usize) -> io::Result<Vec<f64>> {
        let (origin, mut numbers) = (MODEL.origin(0), Numbers(1));
        let mut took = Vec::new();
        for edit in 0..count {
            let address = Ipv4Addr::new(10, 202, (edit >> 8) as u8, edit as u8);
            let (label, began) = (format!("spread{}", edit % 10), Instant::now());
            let first = &self.servers[0];
            match first.kind {
                Kind::Nsd => self.save(edit as u32 + 2, &label, address)?,
                Kind::Grapevine => {
                    let server = &self.servers[numbers.below(self.servers.len() as u32) as usize];
                    edit_once(server, &origin, &label, address)?;
                }
                _ => edit_once(first, &origin, &label, address)?,
            }
            self.await_everywhere(&format!("{label}.{origin}"), address, began)?;
            took.push(began.elapsed().as_secs_f64() * 1000.0);
        }
        Ok(took)
    }

    /// Makes one edit on each node. Returns the milliseconds until each was confirmed by all nodes, or else answered by all.
    fn time_waits(&self, round: u8, wait: &str) -> io::Result<Vec<f64>> {
        let (origin, mut took) = (MODEL.origin(0), Vec::new());
        for (number, server) in (0..).zip(&self.servers) {
            std::thread::sleep(BETWEEN_WAITS);
            let mut stream = editor::open(&server.directory().join("control"))?;
            let (address, began) = (Ipv4Addr::new(10, 204, round, number), Instant::now());
            editor::replace_waiting(&mut stream, &origin, wait, address, wait)?;
            if wait != "all" {
                self.await_everywhere(&format!("{wait}.{origin}"), address, began)?;
            }
            took.push(began.elapsed().as_secs_f64() * 1000.0);
        }
        Ok(took)
    }

    /// Writes a primary's file with one more record, and makes the server read it again.
    fn save(&self, serial: u32, label: &str, address: Ipv4Addr) -> io::Result<()> {
        let text = std::fs::read_to_string(&self.file)?;
        let from = text.split_once("hostmaster ").and_then(|(_, rest)| rest.split_once(' ')).map(|(serial, _)| serial);
        let old = format!("hostmaster {} ", from.unwrap_or_default());
        let kept = text.lines().filter(|line| !line.starts_with(&format!("{label} ")));
        let mut new = kept.collect::<Vec<_>>().join("\n").replacen(&old, &format!("hostmaster {serial} "), 1);
        new.push_str(&format!("\n{label} 60 IN A {address}\n"));
        let draft = self.file.with_extension("draft");
        std::fs::File::create(&draft)?.write_all(new.as_bytes())?;
        std::fs::rename(draft, &self.file)?;
        Command::new("kill").args(["-HUP", &self.servers[0].group.0.to_string()]).status()?;
        Ok(())
    }

    fn await_everywhere(&self, name: &str, address: Ipv4Addr, began: Instant) -> io::Result<()> {
        let query = address_query(name);
        let mut waiting = Vec::new();
        for server in &self.servers {
            let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
            socket.connect(server.address)?;
            socket.set_read_timeout(Some(Duration::from_millis(20)))?;
            waiting.push(socket);
        }
        let mut buffer = [0; 4096];
        while !waiting.is_empty() {
            if began.elapsed() > EDIT_PATIENCE {
                return Err(io::Error::other(format!("{name} is not on all servers after {EDIT_PATIENCE:?}")));
            }
            let mut is_missing = |socket: &UdpSocket| -> io::Result<bool> {
                socket.send(&query)?;
                let Ok(length) = socket.recv(&mut buffer) else { return Ok(true) };
                Ok(!buffer[..length].windows(4).any(|bytes| bytes == address.octets()))
            };
            let mut still = Vec::new();
            for socket in waiting {
                if is_missing(&socket)? {
                    still.push(socket);
                }
            }
            waiting = still;
            if !waiting.is_empty() {
                std::thread::sleep(ASK_EVERY);
            }
        }
        Ok(())
    }

    /// Edits on all nodes for this time, and then waits until the last edit of each is on all nodes. Returns edits per
    /// second, and the time for the last edits.
    fn sustain(&self, time: Duration) -> io::Result<(f64, Duration)> {
        let origin = MODEL.origin(0);
        let targets: Vec<Target> = self.servers.iter().filter_map(Target::of).collect();
        let stream = Stream::start(&targets, &origin, SUSTAINED, 4 * targets.len() as u32)?;
        std::thread::sleep(time);
        let per_second = stream.finish()?;
        let began = Instant::now();
        for (number, server) in self.servers.iter().enumerate() {
            edit_once(server, &origin, &format!("last{number}"), Ipv4Addr::new(10, 203, 0, number as u8))?;
        }
        for number in 0..self.servers.len() {
            let address = Ipv4Addr::new(10, 203, 0, number as u8);
            self.await_everywhere(&format!("last{number}.{origin}"), address, began)?;
        }
        Ok((per_second, began.elapsed()))
    }
}

fn edit_once(server: &Server, origin: &str, label: &str, address: Ipv4Addr) -> io::Result<()> {
    let target = Target::of(server).ok_or_else(|| io::Error::other("this server takes no edits of single records"))?;
    target.connect()?.replace(origin, label, address)
}

/// A percentile of the values.
fn percentile(mut values: Vec<f64>, percent: usize) -> f64 {
    values.sort_by(f64::total_cmp);
    let at = (values.len() * percent).div_ceil(100).saturating_sub(1);
    values.get(at).copied().unwrap_or(f64::NAN)
}

/// The time until an empty server has a large zone: runs `benches/transfer.sh` several times.
pub(crate) fn bootstrap(options: &Options) -> io::Result<()> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("benches/transfer.sh");
    let mut samples = Samples::default();
    for _ in 0..options.rounds.min(3) {
        let mut command = Command::new(&script);
        command.arg(options.large.to_string()).env("GRAPEVINE_BIN", crate::servers::grapevine_path());
        let output = command.output()?;
        let text = String::from_utf8_lossy(&output.stdout);
        if !output.status.success() {
            return Err(io::Error::other(format!("{text}{}", String::from_utf8_lossy(&output.stderr))));
        }
        for line in text.lines() {
            let words: Vec<&str> = line.split_whitespace().collect();
            let kind = match words.first() {
                Some(&"Knot") => Kind::Knot,
                Some(&"Grapevine") => Kind::Grapevine,
                _ => continue,
            };
            for (key, column) in [(SECONDS, 1), (BYTES, 2), (TAKER, 5)] {
                let value = words.get(column).and_then(|word| word.parse().ok());
                samples.add(key, kind, value.ok_or_else(|| io::Error::other(line.to_owned()))?);
            }
            eprintln!("{line}");
        }
    }
    let mut report = Report::new("bootstrap", &format!("Initial transfer of {} records", options.large));
    report.say(
        "The time from its start until it serves the whole zone, between two network namespaces (`benches/transfer.sh`).",
    );
    let row = |kind: Kind| {
        let cell = |key, digits| cell(samples.spread(key, kind), digits);
        vec![kind.to_string(), cell(SECONDS, 2), cell(BYTES, 0), cell(TAKER, 0)]
    };
    report.table(&["servers", SECONDS, BYTES, TAKER], &[row(Kind::Grapevine), row(Kind::Knot)]);
    report.summarise("time", &samples, SECONDS, &[Kind::Knot]);
    report.ratio_goal("seconds", &samples, SECONDS, Kind::Knot, Bound::AtMost(1.0));
    report.finish(options.into.as_deref())
}

const SECONDS: &str = "seconds";
const BYTES: &str = "bytes on the wire";
const TAKER: &str = "peak memory of the receiver, MB";
