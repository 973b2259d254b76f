//! Hosts in network namespaces behind one router. Each runs Grapevine, and Serf beside it, so both meet the same faults.

use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};
use tempfile::TempDir;

use crate::servers::grapevine_path;

/// How long a cluster may take to be complete. Serf tries failed members every 30 s.
const RECOVERY: Duration = Duration::from_mins(3);

/// A program that is measured.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Program {
    Grapevine,
    Serf,
}

/// One host has logged that another one failed.
#[derive(Debug)]
pub(super) struct Verdict {
    pub(super) at: Instant,
    pub(super) program: Program,
    pub(super) by: usize,
    pub(super) about: usize,
    /// The line of the log.
    pub(super) line: String,
}

/// The contents of all logs so far.
#[derive(Default)]
pub(super) struct Seen {
    pub(super) verdicts: Vec<Verdict>,
    /// The hosts that each one finds alive.
    alive: BTreeSet<(Program, usize, usize)>,
}

impl Program {
    /// The host that a line of the log is about, and whether it is alive.
    fn parse(self, line: &str) -> Option<(usize, bool)> {
        let (rest, is_alive) = match self {
            Program::Grapevine => {
                let (_, rest) = line.split_once("member host")?;
                (rest, !rest.contains(" is down"))
            }
            Program::Serf => match line.split_once("EventMemberJoin: host") {
                Some((_, rest)) => (rest, true),
                None => (line.split_once("EventMemberFailed: host")?.1, false),
            },
        };
        Some((rest.split(' ').next()?.parse().ok()?, is_alive))
    }
}

/// The hosts with their processes, which end when this is dropped.
pub(super) struct Hosts {
    /// Distinguishes the namespaces from those of other clusters.
    name: String,
    directory: TempDir,
    programs: &'static [Program],
    processes: Vec<Vec<Child>>,
    seen: Arc<Mutex<Seen>>,
}

pub(super) fn address(host: usize) -> String {
    format!("198.18.{host}.2")
}

/// Runs a program with this input, and fails with it.
fn run(command: &[&str], input: &str) -> io::Result<()> {
    let mut child = Command::new(command[0]).args(&command[1..]).stdin(Stdio::piped()).stdout(Stdio::null()).spawn()?;
    child.stdin.take().expect("it is a pipe").write_all(input.as_bytes())?;
    if child.wait()?.success() { Ok(()) } else { Err(io::Error::other(format!("{} failed", command.join(" ")))) }
}

impl Hosts {
    /// Starts the programs on this many hosts, and waits until all know each other.
    pub(super) fn start(count: usize, programs: &'static [Program]) -> io::Result<Hosts> {
        let (name, directory) = (format!("of{count}"), tempfile::tempdir()?);
        let processes = (0..count).map(|_| Vec::new()).collect();
        let mut hosts = Hosts { name, directory, programs, processes, seen: Arc::default() };
        run(&[&grapevine_path(), "key", "generate", &hosts.path("key").display().to_string()], "")?;
        let router = hosts.router();
        run(&["ip", "netns", "add", &router], "")?;
        run(&["ip", "netns", "exec", &router, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"], "")?;
        for host in 0..count {
            let (space, gateway) = (hosts.namespace(host), format!("198.18.{host}.1"));
            run(&["ip", "netns", "add", &space], "")?;
            let port =
                format!("link add v{host} type veth peer name e0 netns {space}\naddr add {gateway}/30 dev v{host}\n");
            run(&["ip", "-n", &router, "-batch", "-"], &format!("{port}link set v{host} up\n"))?;
            let links = format!("addr add {}/30 dev e0\nlink set e0 up\nlink set lo up\n", address(host));
            run(&["ip", "-n", &space, "-batch", "-"], &format!("{links}route add default via {gateway}\n"))?;
            hosts.boot(host)?;
            sleep(Duration::from_millis(237));
        }
        hosts.await_complete()?;
        Ok(hosts)
    }

    pub(super) fn count(&self) -> usize {
        self.processes.len()
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    fn router(&self) -> String {
        format!("router-{}", self.name)
    }

    fn namespace(&self, host: usize) -> String {
        format!("host{host}-{}", self.name)
    }

    pub(super) fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The processes of all hosts. Each leads a process group.
    pub(super) fn pids(&self) -> impl Iterator<Item = u32> {
        self.processes.iter().flatten().map(Child::id)
    }

    /// Starts the programs of a host, with their default timings. The first host is the seed.
    pub(super) fn boot(&mut self, host: usize) -> io::Result<()> {
        let (own, seed) = (address(host), address(0));
        for &program in self.programs {
            let mut command = Command::new("ip");
            command.args(["netns", "exec", &self.namespace(host)]).current_dir(self.directory.path());
            let arguments = match program {
                Program::Grapevine => {
                    command.arg(grapevine_path());
                    let join = if host == 0 { String::new() } else { format!("--join {seed}:7946") };
                    format!(
                        "serve --name host{host} --key-file key --gossip {own}:7946 --zones z{host} --data d{host} --workers 1 {join}"
                    )
                }
                Program::Serf => {
                    let join =
                        if host == 0 { String::new() } else { format!("-retry-join {seed}:7950 -retry-interval 1s") };
                    format!("serf agent -node host{host} -bind {own}:7950 {join}")
                }
            };
            let (log, writer) = io::pipe()?;
            command.args(arguments.split_whitespace()).stdout(writer.try_clone()?).stderr(writer).process_group(0);
            self.processes[host].push(command.spawn()?);
            let seen = Arc::clone(&self.seen);
            thread::spawn(move || {
                for line in BufReader::new(log).lines().map_while(Result::ok) {
                    let Some((about, is_alive)) = program.parse(&line) else { continue };
                    let mut seen = seen.lock().unwrap_or_else(PoisonError::into_inner);
                    if !is_alive {
                        seen.alive.remove(&(program, host, about));
                        seen.verdicts.push(Verdict { at: Instant::now(), program, by: host, about, line });
                    } else if about != host {
                        seen.alive.insert((program, host, about));
                    }
                }
            });
        }
        Ok(())
    }

    /// Ends the programs of a host without a good-bye.
    pub(super) fn crash(&mut self, host: usize) -> io::Result<()> {
        self.signal(host, Signal::KILL)?;
        self.processes[host].drain(..).try_for_each(|mut child| child.wait().map(drop))?;
        self.seen().alive.retain(|(_, by, _)| *by != host);
        Ok(())
    }

    pub(super) fn signal(&self, host: usize, signal: Signal) -> io::Result<()> {
        Ok(self.processes[host].iter().try_for_each(|child| kill_process(Pid::from_child(child), signal))?)
    }

    /// Lets the router drop the packets that match any of these nftables expressions, and no others.
    pub(super) fn drop_packets(&self, matches: &[String]) -> io::Result<()> {
        let rules: String = matches.iter().map(|rule| format!("{rule} drop\n")).collect();
        let table =
            format!("flush ruleset\ntable ip f {{\nchain f {{\ntype filter hook forward priority 0\n{rules}}}\n}}\n");
        run(&["ip", "netns", "exec", &self.router(), "nft", "-f", "-"], &table)
    }

    /// Waits until every host finds all others alive, and gossip has settled.
    pub(super) fn await_complete(&self) -> io::Result<()> {
        let (pairs, began) = (self.count() * (self.count() - 1), Instant::now());
        let missing = |program| pairs - self.seen().alive.iter().filter(|(of, ..)| *of == program).count();
        while let Some(program) = self.programs.iter().find(|program| missing(**program) > 0) {
            if began.elapsed() > RECOVERY {
                let message = format!("{program:?} lacks {} pairs of members after {RECOVERY:?}", missing(*program));
                return Err(io::Error::other(message));
            }
            sleep(Duration::from_millis(100));
        }
        sleep(Duration::from_secs(10));
        Ok(())
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        for host in 0..self.count() {
            // A process may have ended by itself.
            let _ = self.crash(host);
        }
    }
}
