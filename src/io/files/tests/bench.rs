//! A zone directory under test, and the node beside it.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use grapevine_dns::clock::Now;
use grapevine_dns::master::{Marker, ZoneFile};
use grapevine_dns::zone::{Change, Name, Zone, ZoneContent, ZoneSet};
use grapevine_membership::report::{Decision, FileRemarks, HeldFile};
use grapevine_node::node::{Applied, Command, CommandError, Edit, Effect, Event, NoVersion, Node, NodeConfig, Ticket};
use grapevine_node::working_copy::{DirectoryKind, is_replicated, marker_of};
use grapevine_replication::{EditOrigin, EditSource, FileBaseline, FoundVersion, VersionName};
use tempfile::TempDir;
use tokio::sync::{mpsc, oneshot, watch};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::files::cache::Cache;
use crate::files::{DirectoryOptions, FilesError, ZoneFiles};
use crate::metrics::Metrics;
use crate::ports::{BarrierRequest, CommandRequest, DecisionRequest, FilesHandle, VersionRequest};
use grapevine_replication::kept::Kept;

/// How long to wait for any fact.
const DEADLINE: Duration = Duration::from_mins(3);

/// The zone of most tests.
pub(super) const EXAMPLE: &str = "\
$TTL 300
@ SOA ns1 hostmaster 100 3600 600 86400 60
  NS ns1   ; the first
  NS ns2
ns1 A 192.0.2.1
ns2 A 192.0.2.2

; people
www A 192.0.2.10   ; front
";

pub(super) fn name(text: &str) -> Name {
    text.parse().expect("a name")
}

pub(super) fn parse(origin: &str, text: &str) -> ZoneContent {
    let file = ZoneFile::parse("text", text.as_bytes(), &name(origin), &mut |_| Err("no file".to_owned()));
    file.unwrap_or_else(|errors| panic!("{errors:?}")).zone().to_content()
}

/// The node beside the zone files: the daemon's own, with a disk in memory and a virtual clock.
pub(super) struct World {
    node: Node,
    disk: Kept,
    clock: Duration,
    /// The error with which the node refuses every command, as with a full disk.
    pub(super) answer: Option<CommandError>,
    /// Whether the node crashes after it has stored a command, and before it answers.
    pub(super) crashes: bool,
    /// A zone that another node deletes as soon as it is made from its file.
    pub(super) short_lived: Option<Name>,
    /// Every command from the files, without the baselines of files.
    pub(super) commands: Vec<Command>,
    answers: BTreeMap<Ticket, Result<Applied, CommandError>>,
    found: BTreeMap<Ticket, Result<Arc<FoundVersion>, NoVersion>>,
    tickets: u64,
    published: watch::Sender<Arc<ZoneSet>>,
}

/// Opens a directory of files that users edit. A new node reads them.
pub(super) async fn open(
    zones: &Path,
    cache: &Path,
    is_new: bool,
    baselines: &[FileBaseline],
    stored: &ZoneSet,
) -> Result<(ZoneFiles, Vec<Zone>), FilesError> {
    let (kind, metrics) = (DirectoryKind::Edited, Arc::<Metrics>::default());
    let mut files = ZoneFiles::open(DirectoryOptions {
        node: "ns1".to_owned(),
        cluster: Arc::default(),
        secrets: Default::default(),
        declared: Default::default(),
        zones: zones.to_owned(),
        kind,
        include: Vec::new(),
        cache: cache.to_owned(),
        baselines: baselines.into(),
        stored: Arc::new(stored.clone()),
        is_new,
        metrics,
        listed: Arc::default(),
    })?;
    let offer = if is_new { files.read_offer().await } else { Vec::new() };
    Ok((files, offer))
}

/// The command of a file, without its baseline.
fn asked_for(command: &Command) -> Option<Command> {
    match command {
        Command::FromFile { command, .. } => Some((**command).clone()),
        Command::Baseline(_) => None,
        command => Some(command.clone()),
    }
}

impl World {
    fn new(disk: Kept, published: watch::Sender<Arc<ZoneSet>>) -> World {
        let gossip = ([127, 0, 0, 1], 7946).into();
        let [name, cluster] = ["ns1", "test"].map(str::to_owned);
        let (seeds, joins, settings) = (Vec::new(), false, Default::default());
        let history_bytes = 1 << 20;
        let waiting_bytes = grapevine_node::node::WAITING_BYTES;
        let config = NodeConfig {
            name,
            cluster,
            gossip,
            id: grapevine_membership::swim::process_id(1),
            seeds,
            joins,
            settings,
            seed: 1,
            waiting_bytes,
            history_bytes,
            sealer: Default::default(),
        };
        let now = Now { mono: Duration::ZERO, wall_ms: 1_700_000_000_000 };
        let mut world = World {
            node: Node::new(config, disk.read(), now),
            disk,
            clock: Duration::ZERO,
            answer: None,
            crashes: false,
            short_lived: None,
            commands: Vec::new(),
            answers: BTreeMap::new(),
            found: BTreeMap::new(),
            tickets: 0,
            published,
        };
        world.handle(Event::Tick);
        world
    }

    fn handle(&mut self, event: Event) {
        let mut events = std::collections::VecDeque::from([event]);
        while let Some(event) = events.pop_front() {
            let now = Now { mono: self.clock, wall_ms: 1_700_000_000_000 + self.clock.as_millis() as u64 };
            for effect in self.node.handle(event, now) {
                match effect {
                    Effect::Persist { id, writes, .. } => {
                        self.disk.keep(writes);
                        events.push_back(Event::Persisted { id, result: Ok(()) });
                    }
                    Effect::Publish(zones) => drop(self.published.send_replace(zones)),
                    Effect::Done { ticket, result } => drop(self.answers.insert(ticket, result)),
                    Effect::ReadVersion { id, search } => {
                        let result = search.run(|query| Ok(self.disk.history(&query)));
                        events.push_back(Event::VersionRead { id, result });
                    }
                    Effect::VersionFound { ticket, result } => drop(self.found.insert(ticket, result)),
                    _ => {}
                }
            }
        }
    }

    /// Sends a command to the node, and advances the clock until it is executed.
    fn apply(&mut self, command: Command) -> Result<Applied, CommandError> {
        if let Some(error) = &self.answer {
            return Err(error.clone());
        }
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.handle(Event::Command { ticket, command });
        loop {
            if let Some(result) = self.answers.remove(&ticket) {
                return result;
            }
            self.tick();
        }
    }

    /// Finds an older version of a zone.
    fn find(&mut self, zone: &Name, wanted: VersionName) -> Result<Arc<FoundVersion>, NoVersion> {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.handle(Event::FindVersion { ticket, zone: zone.clone(), wanted });
        loop {
            if let Some(result) = self.found.remove(&ticket) {
                return result;
            }
            self.tick();
        }
    }

    fn tick(&mut self) {
        self.clock = self.node.next_deadline().expect("it goes on").max(self.clock);
        self.handle(Event::Tick);
    }

    /// The node has synchronised with its cluster, which has these zones.
    pub(super) fn join(&mut self, zones: Vec<ZoneContent>) {
        let zones = zones.into_iter().map(Zone::from).collect();
        self.handle(Event::Files(zones));
    }

    /// Another node creates a zone.
    pub(super) fn insert(&mut self, content: ZoneContent) {
        let command = Command::Create { content: Box::new(content.into()), source: EditSource::new(EditOrigin::Api) };
        self.apply(command).expect("it is new");
    }

    /// An edit of another node.
    pub(super) fn edit(&mut self, origin: &str, change: impl FnOnce(&mut ZoneContent)) {
        let served = self.served(origin).expect("the zone is there");
        let mut content = served.to_content();
        change(&mut content);
        let (changes, source) = (served.diff(&content.into()), EditSource::new(EditOrigin::Api));
        self.apply(Command::Edit(Edit { zone: name(origin), changes, serial: None, source })).expect("a legal edit");
    }

    pub(super) fn delete(&mut self, origin: &str) {
        self.apply(Command::Delete { zone: name(origin), source: EditSource::new(EditOrigin::Api) })
            .expect("the zone is there");
    }

    fn served(&self, origin: &str) -> Option<Arc<Zone>> {
        self.published.borrow().get(&name(origin)).filter(|zone| is_replicated(zone)).cloned()
    }

    pub(super) fn content(&self, origin: &str) -> Option<ZoneContent> {
        self.served(origin).map(|zone| zone.to_content())
    }

    pub(super) fn serial(&self, origin: &str) -> u64 {
        self.served(origin).map_or(0, |zone| zone.serial())
    }

    pub(super) fn has(&self, origin: &str, owner: &str) -> bool {
        self.content(origin).is_some_and(|zone| zone.rrsets.keys().any(|(name, _)| name.to_string() == owner))
    }
}

/// A node's directories, its zone files task, and its zones.
pub(super) struct Bench {
    home: Arc<TempDir>,
    world: Arc<Mutex<World>>,
    handle: FilesHandle,
    pub(super) cache: Cache,
    cancel: CancellationToken,
    _stop: DropGuard,
    task: tokio::task::JoinHandle<()>,
    node: tokio::task::JoinHandle<()>,
}

impl Bench {
    /// A node that has started a cluster, without any zones.
    pub(super) async fn new() -> Bench {
        let bench = Bench::with_files(&[]).await;
        bench.world().join(Vec::new());
        bench
    }

    /// A node that has not joined a cluster yet, with these files.
    pub(super) async fn with_files(files: &[(&str, &str)]) -> Bench {
        let home = Arc::new(tempfile::tempdir().expect("a directory"));
        fs::create_dir(home.path().join("zones")).expect("a directory");
        for (file, text) in files {
            fs::write(home.path().join("zones").join(file), text).expect("a file");
        }
        let world = World::new(Kept::default(), watch::Sender::new(Arc::default()));
        Bench::start(home, Arc::new(Mutex::new(world))).await
    }

    async fn start(home: Arc<TempDir>, world: Arc<Mutex<World>>) -> Bench {
        let saved = world.lock().expect("no panic").disk.read();
        let [zones, cache] = ["zones", "data/texts"].map(|name| home.path().join(name));
        let stored = world.lock().expect("no panic").published.borrow().clone();
        let opened = open(&zones, &cache, !saved.facts.initialised, &saved.file_baselines, &stored).await;
        let (files, _) = opened.expect("usable directories");
        let cache = files.context.cache.clone();
        let (commands, mut asked) = mpsc::channel::<CommandRequest>(8);
        let zones = world.lock().expect("no panic").published.subscribe();
        let stop = CancellationToken::new();
        let (versions, mut wanted) = mpsc::channel::<VersionRequest>(8);
        let (handle, task) = files.start(commands, versions, zones, Arc::default(), stop.clone());
        let node = tokio::spawn({
            let world = world.clone();
            async move {
                loop {
                    tokio::select! {
                        Some((command, reply)) = asked.recv() => {
                            let mut world = world.lock().expect("no panic");
                            world.commands.extend(asked_for(&command));
                            let result = world.apply(command);
                            let made = world.short_lived.clone().filter(|zone| world.published.borrow().get(zone).is_some());
                            if let Some(zone) = made {
                                world.short_lived = None;
                                world.delete(&zone.to_string());
                            }
                            if !world.crashes {
                                let _ = reply.send(result);
                            }
                        }
                        Some((zone, version, reply)) = wanted.recv() => {
                            let found = world.lock().expect("no panic").find(&zone, version);
                            let _ = reply.send(found);
                        }
                        else => return,
                    }
                }
            }
        });
        Bench {
            home,
            world,
            handle,
            cache,
            cancel: stop.clone(),
            _stop: stop.drop_guard(),
            task: tokio::spawn(task),
            node,
        }
    }

    /// Stops the task of the zone files, calls `between`, and starts the task again.
    pub(super) async fn restart(self, between: impl FnOnce(&Bench)) -> Bench {
        self.cancel.cancel();
        while !self.task.is_finished() {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        between(&self);
        let Bench { home, world, node, .. } = self;
        node.abort();
        // The node is restarted too, with its disk.
        let (disk, published, commands) = {
            let mut world = world.lock().expect("no panic");
            (world.disk.clone(), world.published.clone(), std::mem::take(&mut world.commands))
        };
        published.send_replace(Arc::default());
        let again = World { commands, ..World::new(disk, published) };
        Bench::start(home, Arc::new(Mutex::new(again))).await
    }

    pub(super) fn world(&self) -> MutexGuard<'_, World> {
        self.world.lock().expect("no panic")
    }

    pub(super) fn path(&self, file: &str) -> PathBuf {
        self.home.path().join("zones").join(file)
    }

    pub(super) fn zones(&self) -> PathBuf {
        self.home.path().join("zones")
    }

    pub(super) fn read(&self, file: &str) -> String {
        fs::read_to_string(self.path(file)).unwrap_or_default()
    }

    pub(super) fn write(&self, file: &str, text: &str) {
        fs::write(self.path(file), text).expect("a file");
    }

    /// Changes a file like `sed -i`: through another file that replaces it.
    pub(super) fn sed(&self, file: &str, from: &str, to: &str) {
        let text = self.read(file);
        assert!(text.contains(from), "{from} is not in {text}");
        fs::write(self.path("sedXyZ123"), text.replace(from, to)).expect("a file");
        fs::rename(self.path("sedXyZ123"), self.path(file)).expect("a rename");
    }

    /// Waits until the condition is true.
    pub(super) async fn until(&self, what: &str, fact: impl Fn(&Bench) -> bool) {
        let deadline = Instant::now() + DEADLINE;
        while !fact(self) {
            assert!(
                Instant::now() < deadline,
                "it did not come true that {what}\nheld: {:#?}\nfiles: {:#?}",
                self.held(),
                fs::read_dir(self.zones()).map(|entries| entries
                    .flatten()
                    .map(|entry| (entry.path(), fs::read_to_string(entry.path())))
                    .collect::<Vec<_>>())
            );
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    /// The text of a file without the marker in its first line.
    pub(super) fn read_marked(&self, file: &str) -> String {
        after_marker(&self.read(file)).to_owned()
    }

    /// Waits until a file equals the served zone, with its serial and marker.
    pub(super) async fn settled(&self, file: &str, origin: &str) {
        self.until(&format!("{file} is written back"), |bench| bench.is_settled(file, origin)).await;
    }

    fn is_settled(&self, file: &str, origin: &str) -> bool {
        let Some(served) = self.world().served(origin) else { return false };
        let (path, text, marker) = (self.path(file), self.read(file), marker_of(&served));
        // Parsing a large file at each look would take the time that the files need.
        if !text.lines().any(|line| Marker::parse(line.as_bytes()) == Some(marker)) {
            return false;
        }
        let parsed = ZoneFile::parse(&path.to_string_lossy(), text.as_bytes(), &name(origin), &mut |path| {
            fs::read(path).map_err(|error| error.to_string())
        });
        parsed.is_ok_and(|file| file.zone().to_content() == served.to_content() && file.marker() == Some(marker))
    }

    /// Waits until all earlier requests of the files are processed, by creating a new zone.
    pub(super) async fn barrier(&self) {
        let number = self.world().commands.len();
        let (file, origin) = (format!("barrier{number}.zone"), format!("barrier{number}."));
        self.write(&file, "@ 60 SOA ns. root. 1 1 1 1 1\n@ 60 NS ns.\n");
        self.settled(&file, &origin).await;
    }

    pub(super) fn held(&self) -> Vec<HeldFile> {
        self.handle.held.borrow().to_vec()
    }

    pub(super) fn holds(&self, origin: &str, why: &str) -> bool {
        self.held().iter().any(|held| held.origin == name(origin) && held.reason.contains(why))
    }

    pub(super) async fn decide(&self, origin: &str, decision: Decision) -> Result<String, String> {
        let (reply, outcome) = oneshot::channel();
        let request = DecisionRequest { origin: name(origin), decision, reply };
        self.handle.requests.send(request).await.expect("the files are at work");
        outcome.await.expect("an answer")
    }

    /// The node makes a zone from this text.
    pub(super) async fn make_from(&self, origin: &str, text: &str) {
        let (done, is_kept) = oneshot::channel();
        self.handle
            .texts
            .send((name(origin), Some(text.as_bytes().into()), done))
            .await
            .expect("the files are at work");
        is_kept.await.expect("the files are at work");
        self.world().insert(parse(origin, text));
    }

    /// The warnings about files that are served.
    pub(super) fn remarks(&self) -> Vec<FileRemarks> {
        self.handle.remarks.borrow().to_vec()
    }

    /// Waits until no save of a zone's file is waiting. Returns the file if it is held.
    pub(super) async fn await_saves(&self, origin: &str) -> Option<HeldFile> {
        let (reply, held) = oneshot::channel();
        let request = BarrierRequest { zone: name(origin), reply };
        self.handle.barriers.send(request).await.expect("the files are at work");
        held.await.expect("an answer")
    }

    /// The edits of one zone that the files have sent to the node.
    pub(super) fn edits(&self, origin: &str) -> Vec<Vec<Change>> {
        let world = self.world();
        world
            .commands
            .iter()
            .filter_map(|command| match command {
                Command::Edit(edit) | Command::Amend(edit) if edit.zone == name(origin) => Some(edit.changes.clone()),
                _ => None,
            })
            .collect()
    }

    /// A cluster with the example zone and an up-to-date file.
    pub(super) async fn example() -> Bench {
        let bench = Bench::new().await;
        bench.write("example.zone", EXAMPLE);
        bench.settled("example.zone", "example.").await;
        bench
    }
}

pub(super) fn after_marker(text: &str) -> &str {
    text.split_once('\n').filter(|(first, _)| Marker::parse(first.as_bytes()).is_some()).expect("a marker").1
}
