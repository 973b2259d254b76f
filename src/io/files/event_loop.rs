//! The task of the zone files. It waits for notifications, published zones, answers and decisions, and decides what is
//! done next.
//!
//! It touches no file and compares no zones itself, because one file on a slow disk would then delay all others. Workers
//! do that, see [`super::work`].

use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::zone::ZoneSet;
use grapevine_node::working_copy::FileEvent;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::delays::{QUIET, UNSEEN};
use super::directory::ZoneFiles;
use super::node_requests::{NodeGone, Requests};
use super::save_barrier::Barriers;
use super::watcher::{Hint, Watcher};
use super::work::Steps;
use crate::pace::pause_after;
use crate::ports::{
    BarrierRequest, CommandRequest, DecisionRequest, FilesHandle, FirstText, SharingPort, SharingRequest,
    VersionRequest,
};

/// The time between scans of all files. They find changes without a notification, as on network file systems.
const RESCAN: Duration = Duration::from_secs(3);
/// With thousands of zones, the time is this much for each one, which bounds the CPU time of an idle node.
const RESCAN_PER_ZONE: Duration = Duration::from_millis(1);

/// How long after an edit files are updated. By then all nodes have it, also if many share a machine.
const PUBLISHED_PERIOD: Duration = Duration::from_millis(100);

/// After this time users are told that a file is still being read.
const TOLD_AFTER: Duration = Duration::from_secs(10);

/// The most decisions that wait.
const DECISIONS: usize = 16;

/// The inputs of the task.
struct TaskInputs {
    requests: Requests,
    zones: watch::Receiver<Arc<ZoneSet>>,
    decisions: mpsc::Receiver<DecisionRequest>,
    barrier_requests: mpsc::Receiver<BarrierRequest>,
    texts: mpsc::Receiver<FirstText>,
    barriers: Barriers,
    sharing: (mpsc::Sender<SharingRequest>, mpsc::Receiver<SharingRequest>),
    sharing_port: SharingPort,
    sharing_readers: JoinSet<()>,
    watcher: Watcher,
    next_rescan: Instant,
    /// When to look at newly published zones, if there are any.
    next_published: Option<Instant>,
    /// The pause after the last look, in which other work has its turn.
    published_rest: Instant,
}

impl ZoneFiles {
    /// Starts the task and returns its channels. It ends when told to, or when the node has ended.
    pub fn start(
        self,
        commands: mpsc::Sender<CommandRequest>,
        versions: mpsc::Sender<VersionRequest>,
        zones: watch::Receiver<Arc<ZoneSet>>,
        sharing_port: SharingPort,
        stop: CancellationToken,
    ) -> (FilesHandle, impl Future<Output = ()> + Send) {
        let (sender, decisions) = mpsc::channel(DECISIONS);
        let (barriers_in, barrier_requests) = mpsc::channel(DECISIONS);
        let (texts_in, texts) = mpsc::channel(DECISIONS);
        let handle = FilesHandle {
            held: self.held.watch(),
            remarks: self.warnings.watch(),
            requests: sender,
            barriers: barriers_in,
            texts: texts_in,
            sharing: Arc::clone(&sharing_port),
        };
        let task = async move {
            let now = Instant::now();
            let inputs = TaskInputs {
                requests: Requests::new(commands, versions),
                zones,
                decisions,
                barrier_requests,
                texts,
                barriers: Barriers::default(),
                sharing: mpsc::channel(DECISIONS),
                sharing_port,
                sharing_readers: JoinSet::new(),
                watcher: Watcher::start(),
                next_rescan: now,
                next_published: None,
                published_rest: now,
            };
            self.run(inputs, stop).await;
        };
        (handle, task)
    }

    async fn run(mut self, mut inputs: TaskInputs, stop: CancellationToken) {
        self.take_published(&mut inputs);
        loop {
            let now = Instant::now();
            self.work(now, &mut inputs);
            tokio::select! {
                () = stop.cancelled() => break,
                result = self.wait(now, &mut inputs) => if let Err(NodeGone) = result { break },
            }
        }
        self.workers.finish().await;
    }

    /// Waits for an event or for the next time after `now` at which a file is due.
    async fn wait(&mut self, now: Instant, inputs: &mut TaskInputs) -> Result<(), NodeGone> {
        let next = self.next_due(now, inputs.requests.has_room());
        let next = [next, inputs.next_published].into_iter().flatten().fold(inputs.next_rescan, Instant::min);
        tokio::select! {
            () = tokio::time::sleep_until(next) => {}
            hints = inputs.watcher.next() => self.take(hints),
            work = self.workers.next() => self.reclaim(work, &mut inputs.requests),
            found = self.rescans.next() => self.found(found),
            answer = inputs.requests.next() => {
                if let Some((origin, event)) = answer? {
                    let is_served = matches!(&event, FileEvent::Answered(Ok(applied)) if applied.is_served);
                    if is_served && self.copy.served(&origin).is_none() {
                        self.unseen.insert(origin.clone());
                        inputs.zones.mark_changed();
                    }
                    self.tell(&origin, event, true);
                }
            }
            changed = inputs.zones.changed(), if inputs.next_published.is_none() => {
                changed.map_err(|_| NodeGone)?;
                inputs.next_published = Some(inputs.published_rest.max(Instant::now() + PUBLISHED_PERIOD));
            }
            Some(request) = inputs.decisions.recv() => {
                let DecisionRequest { origin, decision, reply } = request;
                self.deciding.insert(origin.clone(), reply);
                // The decision applies to the present text of the file.
                let steps = Steps { reload: true, decision: Some(decision), ..Steps::default() };
                self.add_steps(&origin, steps, true);
            }
            Some(request) = inputs.barrier_requests.recv() => self.add_barrier(request, &mut inputs.barriers),
            Some(request) = inputs.sharing.1.recv() => self.warn_of_sharing(request, &mut inputs.sharing_readers),
            comparison = inputs.barriers.next() => self.compared(comparison, &mut inputs.barriers),
            Some((origin, text, done)) = inputs.texts.recv() => {
                self.begin_with(origin, text);
                // The client may have stopped waiting.
                let _ = done.send(());
            }
        }
        self.take(inputs.watcher.arrived());
        while let Some(work) = self.workers.try_next() {
            self.reclaim(work, &mut inputs.requests);
        }
        Ok(())
    }

    fn take(&mut self, hints: Vec<Hint>) {
        for hint in hints {
            match hint {
                Hint::At(path, kind) => self.touched(&path, kind),
                Hint::Lost => self.rescan(QUIET),
            }
        }
    }

    /// Passes newly published zones to the working copy.
    fn take_published(&mut self, inputs: &mut TaskInputs) {
        let began = Instant::now();
        let zones = inputs.zones.borrow_and_update().clone();
        let marked = self.copy.set_private(self.cluster.load().state().private());
        for (origin, event) in self.copy.serve(zones).into_iter().chain(marked) {
            self.tell(&origin, event, false);
        }
        self.note_published();
        // A zone that was made and deleted between two looks is in neither of them.
        for origin in std::mem::take(&mut self.unseen) {
            if self.copy.is_deleted(&origin) {
                self.tell(&origin, FileEvent::Served { before: None }, false);
            }
        }
        (inputs.next_published, inputs.published_rest) = (None, began + pause_after(began.elapsed(), Duration::ZERO));
    }

    /// Starts everything that can be done now.
    fn work(&mut self, now: Instant, inputs: &mut TaskInputs) {
        // A save must not be compared with a zone that is deleted by now.
        let is_deleted = |origin| self.copy.served(origin).is_some() && inputs.zones.borrow().get(origin).is_none();
        if inputs.next_published.is_some_and(|at| now >= at) || self.due.due(now).next_back().is_some_and(is_deleted) {
            self.take_published(inputs);
        }
        if now >= inputs.next_rescan {
            self.rescan(UNSEEN);
            self.pace.forget_old(now);
            self.show_slow(TOLD_AFTER);
            let directory = &self.context.directory;
            inputs
                .watcher
                .directories
                .keep(|path| path == directory || self.entries.use_directory(path) || self.view_at(path).is_some());
            let period = RESCAN.max(RESCAN_PER_ZONE * self.entries.len() as u32);
            inputs.next_rescan = now + pause_after(self.scan_took, period);
        }
        if self.may_share || !self.linked_views.is_empty() {
            inputs.sharing_port.get_or_init(|| inputs.sharing.0.clone());
        }
        self.prioritise_barriers(now, &inputs.barriers);
        self.dispatch(now, inputs.requests.has_room());
        self.start_rescans(&inputs.watcher.directories);
        self.release_barriers(&mut inputs.barriers);
    }
}
