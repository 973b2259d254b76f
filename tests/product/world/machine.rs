//! One machine: its files, its disk, and the process of its node.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, iter};

use futures_util::FutureExt;
use grapevine_control::admin::DirectApi;
use grapevine_control::config::Overrides;
use grapevine_daemon::{EmbeddedNode, NodePorts, embed};
use grapevine_io::gossip::LocatorSettings;
use grapevine_io::serve::LiveSettings;
use grapevine_membership::report::WriteFailure;
use grapevine_node::node::{Effect, Event};
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::host::{Host, Shared, lock, paused_runtime};
use grapevine_sim::disk::{Disk, Fault};
use grapevine_sim::network::addr_of;

pub(super) struct Machine {
    index: usize,
    pub(super) home: PathBuf,
    /// With whether it is full.
    pub(super) disk: Arc<Mutex<(Disk, bool)>>,
    pub(super) log: Arc<Mutex<String>>,
    pub(super) process: Option<Process>,
    /// The number of starts. Messages for an earlier process are dropped.
    pub(super) run: u64,
}

/// A running node. Dropping its runtime ends all its tasks.
pub(super) struct Process {
    pub(super) runtime: Runtime,
    pub(super) host: Arc<Host>,
    /// The time on its monotonic clock at which its last turn ended.
    turn_end: Instant,
    pub(super) inbox: mpsc::UnboundedSender<Event>,
    sent: mpsc::UnboundedReceiver<Effect>,
    pub(super) api: DirectApi,
    pub(super) dns: Option<LiveSettings>,
    serving: oneshot::Receiver<LiveSettings>,
    supervisor: JoinHandle<anyhow::Result<()>>,
    pub(super) stop: CancellationToken,
}

pub(super) fn write_key(path: &Path, key: &str) {
    fs::write(path, key).and_then(|()| fs::set_permissions(path, fs::Permissions::from_mode(0o600))).expect("writable");
}

impl Machine {
    pub(super) fn new(index: usize, home: PathBuf, key: &Path, settings: &str) -> Machine {
        let seeds = Vec::from_iter((0..index.min(2)).map(|seed| addr_of(seed).to_string()));
        let machine = Machine { index, home, disk: Arc::default(), log: Arc::default(), process: None, run: 0 };
        machine.wipe(&fs::read_to_string(key).expect("a key"));
        let (home, name) = (machine.home.display(), machine.home.file_name().expect("a name"));
        let config = format!(
            "name = {name:?}\nzones = '{home}/zones'\ndata = '{home}/data'\ndns.listen = ['127.0.0.{}:53']\n\
             devices.leases = ['{home}/leases']\ngossip.key-file = '{home}/key'\ngossip.join = {seeds:?}\n\
             http.anonymous = true\n{settings}\n",
            index + 1
        );
        fs::write(machine.home.join("grapevine.toml"), config).expect("writable");
        machine
    }

    /// Leaves it with this key, and without data or zone files.
    pub(super) fn wipe(&self, key: &str) {
        for directory in ["data", "zones"].map(|name| self.home.join(name)) {
            let _ = fs::remove_dir_all(&directory);
            fs::create_dir_all(directory).expect("writable");
        }
        write_key(&self.home.join("key"), key);
        *lock(&self.disk) = Default::default();
    }

    /// The names by which commands reach its API.
    pub(super) fn api_names(&self) -> [String; 2] {
        let socket = self.home.join("data/grapevine.sock");
        [socket.display().to_string(), format!("http://{}:8053", addr_of(self.index).ip())]
    }

    /// `seed` is the machine that it joins, instead of those in its configuration.
    pub(super) fn start(&mut self, shared: &Arc<Shared>, seed: Option<usize>) {
        assert!(self.process.is_none(), "the node runs already");
        let (runtime, stop, (inbox, arrived)) = (paused_runtime(), CancellationToken::new(), mpsc::unbounded_channel());
        let host = Host::new(shared, &runtime, Some((self.index, self.log.clone())));
        let overrides = Overrides::of_file(Some(self.home.join("grapevine.toml")));
        let overrides = seed.iter().fold(overrides, |all, seed| all.with("--join", [addr_of(*seed).to_string()]));
        let stored = (lock(&self.disk).0.read(), Default::default());
        let (node, turn_end) =
            host.enter(|| (embed(overrides, stored, addr_of(self.index), stop.clone()), Instant::now()));
        let EmbeddedNode { ports, sent, locator, api, dns: serving, supervisor } = node.expect("the node starts");
        runtime.spawn(deliver(arrived, locator, ports.events.clone()));
        runtime.spawn(store(ports, self.disk.clone(), shared.clone()));
        let supervisor = runtime.spawn(supervisor);
        lock(&shared.apis).extend(self.api_names().map(|name| (name, (runtime.handle().clone(), api.clone()))));
        self.process =
            Some(Process { runtime, host, turn_end, inbox, sent, api, dns: None, serving, supervisor, stop });
        self.run += 1;
    }

    /// A power cut.
    pub(super) fn crash(&mut self, shared: &Shared) {
        let Some(process) = self.process.take() else { return };
        lock(&shared.apis).retain(|name, _| !self.api_names().contains(name));
        process.host.clone().enter(|| drop(process));
        lock(&self.disk).0.crash(Fault::None, &mut lock(&shared.rng));
    }

    /// Runs its node for a turn, and returns what that has sent.
    pub(super) fn run_for(&mut self, time: Duration, shared: &Shared) -> Vec<Effect> {
        let Some(process) = &mut self.process else { return Vec::new() };
        process.turn_end += time;
        process.host.enter(|| process.runtime.block_on(sleep_until(process.turn_end)));
        if let Ok(dns) = process.serving.try_recv() {
            process.dns = Some(dns);
        }
        let sent = iter::from_fn(|| process.sent.try_recv().ok()).collect();
        if process.supervisor.is_finished() {
            let ended = (&mut process.supervisor).now_or_never();
            assert!(matches!(ended, Some(Ok(Ok(())))) && process.stop.is_cancelled(), "a node has ended: {ended:?}");
            self.crash(shared);
        }
        sent
    }
}

/// Passes messages to the node, and the settings that the daemon's locator would.
async fn deliver(
    mut arrived: mpsc::UnboundedReceiver<Event>,
    mut locator: watch::Receiver<LocatorSettings>,
    node: mpsc::Sender<Event>,
) {
    locator.mark_changed();
    loop {
        let events = tokio::select! {
            Some(event) = arrived.recv() => vec![event],
            Ok(()) = locator.changed() => {
                let LocatorSettings { seeds, absence_timeout, .. } = locator.borrow().clone();
                let addresses = seeds.iter().map(|seed| seed.parse().expect("an address")).collect();
                vec![Event::AbsenceTimeout(absence_timeout), Event::Seeds { addresses, are_all: true }]
            }
            else => return,
        };
        for event in events {
            let _ = node.send(event).await;
        }
    }
}

/// The node's store. Queries of the history see all earlier writes.
async fn store(mut ports: NodePorts, disk: Arc<Mutex<(Disk, bool)>>, shared: Arc<Shared>) {
    let mut group = Vec::new();
    loop {
        tokio::select! {
            biased;
            1.. = ports.writes.recv_many(&mut group, usize::MAX) => {
                let (is_full, ids) = (lock(&disk).1, Vec::from_iter(group.iter().map(|set| set.id)));
                group.drain(..).filter(|_| !is_full).for_each(|set| lock(&disk).0.begin(set.id, set.writes));
                let write_time = *lock(&shared.write_time);
                sleep(write_time).await;
                for id in ids {
                    let result = match is_full {
                        true => Err(WriteFailure::disk_full("no space left on device")),
                        false => lock(&disk).0.sync(Fault::None, &mut lock(&shared.rng)).1.map(drop),
                    };
                    let _ = ports.written.send((id, result)).await;
                }
            }
            Some((query, reply)) = ports.history.recv() => drop(reply.send(Ok(lock(&disk).0.history(&query)))),
            else => return,
        }
    }
}
