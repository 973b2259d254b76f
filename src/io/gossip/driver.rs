//! The loop that owns the core: it passes events to the core and executes the returned effects. The rest of the
//! shell uses the channels of [`Ports`].

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_dns::clock::Now;
use grapevine_dns::zone::{Zone, ZoneSet};
use grapevine_membership::readiness::ReadinessState;
use grapevine_membership::report::WriteFailure;
use grapevine_node::node::{
    Applied, CommandError, Effect, Event, InboundId, NoVersion, NodeStatus, PersistId, RequestId, SearchId,
    SearchResult, Severity, Ticket,
};
use grapevine_replication::{FoundVersion, WriteSet};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::{JoinSet, block_in_place};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::inbound::InboundRequest;
use super::inquiries::InquiryChannels;
use super::membership_thread::{MAX_DATAGRAMS, MembershipThread, UrgentWork};
use super::network::{Network, Sockets, Transport, or_never};
use crate::host::{spawn_blocking_in, wall_ms};
use crate::metrics::Metrics;
use crate::pace::pause_after;
use crate::ports::{
    CommandRequest, HistoryRequest, IncomingInquiry, InspectionRequest, OutgoingInquiry, Published, StatusHandle,
    StatusRequest, StatusScope, VersionRequest, read_history,
};

/// The most commands that wait in the channel, and the most that the core works on. More have to wait outside.
const MAX_COMMANDS: usize = 256;

/// The most older versions of zones that are looked up at once. More have to wait outside.
const MAX_LOOKUPS: usize = 16;

/// The most requests of peers that wait in the channel.
const MAX_WAITING_REQUESTS: usize = 64;

/// The most sets of writes that wait in the channel to the store. More wait in the driver, which then accepts no
/// commands.
const MAX_WAITING_WRITES: usize = 64;

/// The most sets of writes that wait in the driver before it stops reading the requests of peers.
const MAX_BACKLOG: usize = 1024;

/// The most events that are handled before the loop waits again. Deadlines are only noticed while it waits.
const AT_ONCE: usize = 64;

/// The shortest time between two statuses for those that wait for a change. A status of a large node is expensive.
const VIEW_PERIOD: Duration = Duration::from_millis(50);

/// The last whole status is the fallback during a long step. After a change, requests for the members renew it, at
/// most once in this many times its cost.
const WHOLE_STATUS_PAUSE: u32 = 500;

/// How long the last writes may take when the daemon stops.
const DRAIN_TIME: Duration = Duration::from_secs(5);

/// The deterministic core that the driver runs: the node, or a replacement in tests of the driver.
#[cfg(not(test))]
type Core = grapevine_node::node::Node;
#[cfg(test)]
type Core = Box<dyn super::tests::Core>;

/// The clocks of this process, which are the only source of the core's time.
#[derive(Clone, Copy, Debug)]
pub struct SystemClock {
    start: Instant,
}

impl SystemClock {
    /// Starts the monotonic clock at zero.
    pub fn start() -> SystemClock {
        SystemClock { start: Instant::now() }
    }

    /// Reads both clocks.
    pub fn now(&self) -> Now {
        Now { mono: self.start.elapsed(), wall_ms: wall_ms() }
    }
}

/// The options of a [`Driver`].
pub struct DriverOptions {
    /// The clock that the core was created with.
    pub clock: SystemClock,
    /// Receives the zones to serve.
    pub zones: Arc<Published>,
    /// The channel to the store for reading the history.
    pub history: mpsc::Sender<HistoryRequest>,
    /// Cancelled when the daemon must stop. The driver then leaves the cluster, waits for its writes, and ends.
    pub shutdown: CancellationToken,
}

/// The other ends of the driver's channels.
pub struct Ports {
    /// Receives commands. There is no answer if the driver ends first.
    pub commands: mpsc::Sender<CommandRequest>,
    /// Receives requests for older versions of zones, which this node or another member may have.
    pub versions: mpsc::Sender<VersionRequest>,
    /// Receives requests about details of the core's state.
    pub questions: mpsc::Sender<InspectionRequest>,
    /// Receives inquiries for members, with their gossip addresses.
    pub inquiries: mpsc::Sender<OutgoingInquiry>,
    /// Receives copies of inquiries that cannot wait for a long step. It answers only during one.
    pub urgent_inquiries: mpsc::Sender<OutgoingInquiry>,
    /// Inquiries from members. If the sender of one is dropped, that member gets no answer.
    pub asked: mpsc::Receiver<IncomingInquiry>,
    /// Receives the zone files that were read at start, once.
    pub files: mpsc::Sender<Vec<Zone>>,
    /// Receives the events that have no answer, such as this node's report and its seeds.
    pub events: mpsc::Sender<Event>,
    /// For the store: sets of writes, in order.
    pub writes: mpsc::Receiver<WriteSet<PersistId>>,
    /// From the store: the result of each set. If this end is dropped, the driver ends with an error.
    pub written: mpsc::Sender<(PersistId, Result<(), WriteFailure>)>,
    /// The zones to serve, for tasks that wait for changes.
    pub published: watch::Receiver<Arc<ZoneSet>>,
    /// The core's status for display.
    pub status_handle: StatusHandle,
}

/// The reason why a driver ended without being asked to.
#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The store has ended, so nothing can be stored.
    #[error("the store ended unexpectedly")]
    StoreEnded,
    /// A task of the driver ended.
    #[error("{0} ended unexpectedly")]
    TaskEnded(&'static str),
    /// The system refused a new thread.
    #[error("the thread for membership does not start: {0}")]
    NoThread(std::io::Error),
}

/// The loop and all that it owns.
pub struct Driver {
    core: Core,
    clock: SystemClock,
    shutdown: CancellationToken,
    metrics: Arc<Metrics>,
    transport: Transport,
    /// Events from the [`MembershipThread`].
    passed_on: mpsc::Receiver<Event>,
    /// Requests to peers that have no response yet.
    requests: JoinSet<(RequestId, Result<Vec<u8>, String>)>,
    /// Searches of the history that are running.
    searches: JoinSet<(SearchId, SearchResult)>,
    /// The stream server and the tunnel.
    services: JoinSet<&'static str>,
    inbound: mpsc::Receiver<InboundRequest>,
    commands: mpsc::Receiver<CommandRequest>,
    questions: mpsc::Receiver<InspectionRequest>,
    inquiries: InquiryChannels,
    /// For the membership thread, until it starts.
    urgent: Option<UrgentWork>,
    versions: mpsc::Receiver<VersionRequest>,
    history: mpsc::Sender<HistoryRequest>,
    status_handle: mpsc::Receiver<StatusRequest>,
    files: mpsc::Receiver<Vec<Zone>>,
    events: mpsc::Receiver<Event>,
    writes: mpsc::Sender<WriteSet<PersistId>>,
    written: mpsc::Receiver<(PersistId, Result<(), WriteFailure>)>,
    zones: Arc<Published>,
    published: watch::Sender<Arc<ZoneSet>>,
    node_status: watch::Sender<Arc<NodeStatus>>,
    /// Writes that do not fit into the store's channel yet.
    backlog: VecDeque<WriteSet<PersistId>>,
    /// The number of sets of writes without a result.
    unwritten: usize,
    /// Commands without a result.
    tickets: BTreeMap<Ticket, oneshot::Sender<Result<Applied, CommandError>>>,
    /// Requests for older versions without an answer.
    lookups: BTreeMap<Ticket, oneshot::Sender<Result<Arc<FoundVersion>, NoVersion>>>,
    /// Requests of peers without a response.
    replies: BTreeMap<InboundId, oneshot::Sender<Vec<u8>>>,
    last_id: u64,
    next_status: Instant,
    next_whole_status: Instant,
    is_status_stale: bool,
    /// Whether zones were published since the last whole status.
    has_new_zones: bool,
    /// The latest time at which the driver ends, once the daemon stops.
    ending: Option<Instant>,
}

impl Driver {
    /// Creates a driver and its ports. Nothing happens before [`Driver::run`].
    pub fn new(core: Core, network: Network, options: DriverOptions) -> (Driver, Ports) {
        let (commands_in, commands) = mpsc::channel(MAX_COMMANDS);
        let (questions_in, questions) = mpsc::channel(1);
        let (inquiries, inquiries_in, asked) = InquiryChannels::new();
        let (versions_in, versions) = mpsc::channel(1);
        let (status_in, status_handle) = mpsc::channel(1);
        let (files_in, files) = mpsc::channel(1);
        let (events_in, events) = mpsc::channel(1);
        let (writes, writes_out) = mpsc::channel(MAX_WAITING_WRITES);
        let (written_in, written) = mpsc::channel(MAX_WAITING_WRITES);
        let zones = options.zones;
        let (urgent_inquiries, urgent) = mpsc::channel(MAX_DATAGRAMS);
        let urgent = Some(UrgentWork::new(zones.clone(), urgent));
        let (published, published_out) = watch::channel(zones.load().zones().clone());
        let node_status = watch::Sender::new(Arc::new(core.node_status(options.clock.now())));
        let (requests_in, inbound) = mpsc::channel(MAX_WAITING_REQUESTS);
        let mut services = JoinSet::new();
        let (metrics, transport) = match network {
            Network::Real(it) => (it.metrics.clone(), Transport::Real(Sockets::start(it, requests_in, &mut services))),
            Network::Closed(metrics) => (metrics, Transport::Closed),
            Network::Simulated(sent, metrics) => (metrics, Transport::Simulated(sent)),
        };
        let ports = Ports {
            commands: commands_in,
            versions: versions_in,
            questions: questions_in,
            inquiries: inquiries_in,
            urgent_inquiries,
            asked,
            files: files_in,
            events: events_in,
            writes: writes_out,
            written: written_in,
            published: published_out,
            status_handle: StatusHandle::new(node_status.clone(), status_in),
        };
        let driver = Driver {
            core,
            clock: options.clock,
            shutdown: options.shutdown,
            metrics,
            transport,
            passed_on: mpsc::channel(1).1,
            requests: JoinSet::new(),
            searches: JoinSet::new(),
            services,
            inbound,
            commands,
            questions,
            inquiries,
            urgent,
            versions,
            history: options.history,
            status_handle,
            files,
            events,
            writes,
            written,
            zones,
            published,
            node_status,
            backlog: VecDeque::new(),
            unwritten: 0,
            tickets: BTreeMap::new(),
            lookups: BTreeMap::new(),
            replies: BTreeMap::new(),
            last_id: 0,
            next_status: Instant::now(),
            next_whole_status: Instant::now(),
            is_status_stale: true,
            has_new_zones: true,
            ending: None,
        };
        (driver, ports)
    }

    /// For a core that is no node, and so has no membership to share.
    #[cfg(test)]
    pub(super) fn without_membership_thread(self) -> Driver {
        Driver { urgent: None, ..self }
    }

    /// Runs until the daemon stops. Then leaves the cluster and waits for the last writes.
    pub async fn run(mut self) -> Result<(), DriverError> {
        self.feed(Event::Tick)?;
        let membership = self.start_membership_thread()?;
        let mut in_a_row = 0;
        loop {
            if in_a_row == AT_ONCE {
                // The tasks that wait for this thread are next, even if more events have happened already.
                tokio::task::yield_now().await;
            }
            if in_a_row < AT_ONCE && self.take_ready(in_a_row)? {
                in_a_row += 1;
            } else {
                in_a_row = 0;
                membership.iter().for_each(MembershipThread::note_progress);
                self.take_next().await?;
            }
            if self.drained() {
                self.publish_status();
                if let Transport::Real(sockets) = &self.transport {
                    sockets.tunnel.flush().await;
                }
                return Ok(());
            }
        }
    }

    fn start_membership_thread(&mut self) -> Result<Option<MembershipThread>, DriverError> {
        let Some(urgent) = self.urgent.take() else { return Ok(None) };
        let Transport::Real(sockets) = &self.transport else { return Ok(None) };
        let (events, clock);
        ((events, self.passed_on), clock) = (mpsc::channel(MAX_DATAGRAMS), self.clock);
        let thread =
            MembershipThread::start(self.core.membership(), sockets.clone(), urgent, move || clock.now(), events);
        thread.map(Some).map_err(DriverError::NoThread)
    }

    /// Handles an event that has happened already, of the frequent kinds, and returns whether there was one. Waiting
    /// for each of them like for a new event costs more than handling many of them. Datagrams and commands take turns,
    /// so that a flood of datagrams does not keep users waiting.
    fn take_ready(&mut self, turn: usize) -> Result<bool, DriverError> {
        if let Ok(written) = self.written.try_recv() {
            return self.take_written(written).map(|()| true);
        }
        if !turn.is_multiple_of(2) && self.take_ready_command()? {
            return Ok(true);
        }
        Ok(self.take_ready_datagram()? || self.take_ready_command()?)
    }

    fn take_ready_datagram(&mut self) -> Result<bool, DriverError> {
        if let Ok(event) = self.passed_on.try_recv() {
            return self.feed(event).map(|()| true);
        }
        let Transport::Real(sockets) = &mut self.transport else { return Ok(false) };
        let Ok(received) = sockets.datagrams.try_receive() else { return Ok(false) };
        self.take_datagram(received).map(|()| true)
    }

    fn take_ready_command(&mut self) -> Result<bool, DriverError> {
        if !self.takes_commands() {
            return Ok(false);
        }
        let Ok(command) = self.commands.try_recv() else { return Ok(false) };
        self.take_command(command).map(|()| true)
    }

    fn takes_commands(&self) -> bool {
        self.ending.is_none() && self.tickets.len() < MAX_COMMANDS && self.backlog.is_empty()
    }

    /// Waits for the next event, and handles it. Every branch can be dropped without losing anything.
    async fn take_next(&mut self) -> Result<(), DriverError> {
        let (ending, clock) = (self.ending, self.clock);
        let tick = self.core.next_deadline().map(|mono| clock.start + mono);
        let node_status = self.is_status_wanted().then_some(self.next_status);
        let takes_commands = self.takes_commands();
        let keeps_up = self.backlog.len() < MAX_BACKLOG;
        tokio::select! {
            () = self.shutdown.cancelled(), if ending.is_none() => {
                self.ending = Some(Instant::now() + DRAIN_TIME);
                self.commands.close();
                self.feed(Event::Leave)?;
            }
            () = or_never(ending.map(sleep_until)) => {}
            () = or_never(tick.map(sleep_until)) => self.feed(Event::Tick)?,
            () = or_never(node_status.map(sleep_until)) => self.publish_status(),
            received = self.transport.receive() => self.take_datagram(received)?,
            Some(event) = self.passed_on.recv() => self.feed(event)?,
            Some(request) = self.inbound.recv(), if keeps_up => self.take_request(request)?,
            Some(done) = self.requests.join_next(), if keeps_up => {
                let (id, result) = done.map_err(|_| DriverError::TaskEnded("a request to a peer"))?;
                self.feed(Event::Response { id, result })?;
            }
            Some(done) = self.searches.join_next() => {
                let (id, result) = done.map_err(|_| DriverError::TaskEnded("a search of the history"))?;
                self.feed(Event::VersionRead { id, result })?;
            }
            written = self.written.recv() => self.take_written(written.ok_or(DriverError::StoreEnded)?)?,
            () = async { drop(self.writes.reserve().await) }, if !self.backlog.is_empty() => self.hand_over_writes()?,
            Some(command) = self.commands.recv(), if takes_commands => self.take_command(command)?,
            Some(read) = self.questions.recv() => read(&self.core),
            event = self.inquiries.next() => self.feed(event)?,
            Some(request) = self.versions.recv(), if self.lookups.len() < MAX_LOOKUPS => self.take_lookup(request)?,
            Some((scope, reply)) = self.status_handle.recv() => drop(reply.send(self.current_status(scope))),
            Some(files) = self.files.recv() => self.take_files(files)?,
            Some(event) = self.events.recv() => self.feed(event)?,
            Some(end) = self.services.join_next() => return Err(DriverError::TaskEnded(end.unwrap_or("a gossip task"))),
        }
        Ok(())
    }

    /// Takes a datagram that has arrived, or `None` if it was dropped.
    fn take_datagram(&mut self, received: Option<(SocketAddr, Vec<u8>)>) -> Result<(), DriverError> {
        received.map_or(Ok(()), |(from, payload)| self.feed(Event::Datagram { from, payload }))
    }

    fn take_written(&mut self, (id, result): (PersistId, Result<(), WriteFailure>)) -> Result<(), DriverError> {
        self.unwritten = self.unwritten.saturating_sub(1);
        self.feed(Event::Persisted { id, result })
    }

    fn take_command(&mut self, (command, outcome): CommandRequest) -> Result<(), DriverError> {
        let ticket = Ticket(self.next_id());
        self.tickets.insert(ticket, outcome);
        self.feed(Event::Command { ticket, command })
    }

    fn take_lookup(&mut self, (zone, wanted, answer): VersionRequest) -> Result<(), DriverError> {
        let ticket = Ticket(self.next_id());
        self.lookups.insert(ticket, answer);
        self.feed(Event::FindVersion { ticket, zone, wanted })
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    /// Serves the zone files, and then imports them. The tasks that start the DNS server do not wait behind the import.
    fn take_files(&mut self, files: Vec<Zone>) -> Result<(), DriverError> {
        self.feed(Event::FilesPreview(files.clone()))?;
        match Handle::current().runtime_flavor() {
            RuntimeFlavor::CurrentThread => self.feed(Event::Files(files)),
            _ => block_in_place(|| self.feed(Event::Files(files))),
        }
    }

    fn take_request(&mut self, request: InboundRequest) -> Result<(), DriverError> {
        self.metrics.gossip_requests.inc();
        // Removes requests whose connection has ended.
        self.replies.retain(|_, reply| !reply.is_closed());
        let inbound = InboundId(self.next_id());
        self.replies.insert(inbound, request.reply);
        self.feed(Event::Request { inbound, payload: request.payload })
    }

    /// Passes an event to the core and executes all effects.
    fn feed(&mut self, event: Event) -> Result<(), DriverError> {
        for effect in self.core.handle(event, self.clock.now()) {
            self.perform(effect)?;
        }
        self.is_status_stale = true;
        if self.is_status_wanted() && Instant::now() >= self.next_status {
            self.publish_status();
        }
        Ok(())
    }

    /// The only place where effects are executed. It never waits.
    fn perform(&mut self, effect: Effect) -> Result<(), DriverError> {
        match effect {
            Effect::SendDatagram { .. }
            | Effect::SendByStream { .. }
            | Effect::Multicast
            | Effect::SendRequest { .. }
            | Effect::Respond { .. } => self.send(effect),
            Effect::Inquiry { inbound, inquiry } => self.inquiries.answer(inbound, inquiry),
            Effect::Inquired { ticket, result } => self.inquiries.answered(ticket, result),
            Effect::Persist { id, writes } => {
                self.unwritten += 1;
                self.backlog.push_back(WriteSet { id, writes });
                self.hand_over_writes()?;
            }
            Effect::ReadVersion { id, search } => {
                let history = self.history.clone();
                spawn_blocking_in(&mut self.searches, move || (id, search.run(|query| read_history(&history, query))));
            }
            Effect::VersionFound { ticket, result } => {
                self.lookups.remove(&ticket).map(|answer| answer.send(result));
            }
            Effect::Publish(zones) => {
                self.zones.publish(zones.clone());
                self.published.send_replace(zones);
                self.has_new_zones = true;
            }
            Effect::UnstoredMetazone(metazone) => {
                let revocations = self.zones.load().revoked_in(&metazone);
                self.zones.revoke(&revocations);
            }
            Effect::Report { severity, message } => report(severity, &message),
            Effect::Malformed => self.metrics.gossip_malformed.inc(),
            Effect::Ambiguous { zone, serial } => {
                tracing::debug!(%zone, serial, "a serial was served with two contents");
                self.metrics.ambiguous_serials.inc();
            }
            Effect::Merged { batches } => self.metrics.batches_remote.add(batches),
            Effect::Done { ticket, result } => {
                match &result {
                    Ok(applied) => self.metrics.edits_local.add(u64::from(applied.changed)),
                    Err(CommandError::NotStored(_)) => self.metrics.edits_refused.inc(),
                    // Nothing is wrong with the node.
                    Err(_) => {}
                }
                self.tickets.remove(&ticket).map(|outcome| outcome.send(result));
            }
        }
        Ok(())
    }

    /// Executes an effect for other nodes.
    fn send(&mut self, effect: Effect) {
        let sockets = match &self.transport {
            Transport::Real(sockets) => sockets,
            Transport::Closed => {
                if let Effect::SendRequest { id, .. } = effect {
                    self.requests.spawn(async move { (id, Err("this node has no gossip port".to_owned())) });
                }
                return;
            }
            Transport::Simulated(network) => return drop(network.send(effect)),
        };
        match effect {
            Effect::SendRequest { id, to, payload } => {
                let peers = sockets.peers.clone();
                self.requests.spawn(async move {
                    let response = if id.is_inquiry() {
                        peers.inquire(to, &payload).await
                    } else {
                        peers.request(to, &payload).await
                    };
                    (id, response.map_err(|error| error.to_string()))
                });
            }
            Effect::Respond { inbound, payload } => {
                // The peer may have stopped waiting.
                self.replies.remove(&inbound).map(|reply| reply.send(payload));
            }
            datagram => sockets.send(datagram),
        }
    }

    /// Gives the store as many writes as fit into its channel.
    fn hand_over_writes(&mut self) -> Result<(), DriverError> {
        while let Some(writes) = self.backlog.pop_front() {
            match self.writes.try_send(writes) {
                Ok(()) => {}
                Err(mpsc::error::TrySendError::Full(writes)) => {
                    self.backlog.push_front(writes);
                    return Ok(());
                }
                Err(mpsc::error::TrySendError::Closed(_)) => return Err(DriverError::StoreEnded),
            }
        }
        Ok(())
    }

    /// Whether a task waits for a change and there was one since the last status.
    fn is_status_wanted(&self) -> bool {
        self.is_status_stale && self.node_status.receiver_count() > 0
    }

    fn current_status(&mut self, scope: StatusScope) -> Arc<NodeStatus> {
        if scope == StatusScope::Whole {
            if self.is_status_stale {
                self.publish_status();
            }
            return Arc::clone(&self.node_status.borrow());
        }
        // Background tasks keep this status, so it never has the zones.
        let (status, last) = (self.core.status_of_members(self.clock.now()), Arc::clone(&self.node_status.borrow()));
        let has_changed = self.has_new_zones || status.members != last.members || status.readiness != last.readiness;
        if self.is_status_stale && has_changed && Instant::now() >= self.next_whole_status {
            self.publish_status();
        }
        Arc::new(status)
    }

    fn publish_status(&mut self) {
        let began = Instant::now();
        let status = self.core.node_status(self.clock.now());
        // The start of a new node waits for several changes in a row.
        let period = if status.readiness.state == ReadinessState::Joining { Duration::ZERO } else { VIEW_PERIOD };
        self.node_status.send_replace(Arc::new(status));
        self.next_status = Instant::now() + pause_after(began.elapsed(), period);
        self.next_whole_status = Instant::now() + began.elapsed() * WHOLE_STATUS_PAUSE;
        (self.is_status_stale, self.has_new_zones) = (false, false);
    }

    /// Whether the daemon stops and the driver has nothing left to wait for, or no time left.
    fn drained(&self) -> bool {
        self.ending.is_some_and(|end| {
            let done = self.unwritten == 0 && self.tickets.is_empty();
            if !done && Instant::now() >= end {
                tracing::warn!(writes = self.unwritten, "stopped before all writes were confirmed");
            }
            done || Instant::now() >= end
        })
    }
}

/// Writes a message of the core to the log.
fn report(severity: Severity, message: &str) {
    match severity {
        Severity::Info => tracing::info!("{message}"),
        Severity::Warn => tracing::warn!("{message}"),
        Severity::Error => tracing::error!("{message}"),
    }
}
