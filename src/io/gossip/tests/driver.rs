//! The driver with small cores: a scripted one, and real membership.

use std::assert_matches;
use std::collections::BTreeMap;
use std::net::{SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use grapevine_dns::clock::Now;
use grapevine_dns::zone::{Name, ZoneSet};
use grapevine_membership::freshness::MAX_PAYLOAD;
use grapevine_membership::swim::{Identity, Membership, Output, ProtocolTimer, Settings};
use grapevine_node::node::{
    Applied, Command, CommandError, Effect, Event, MemberStatus, NodeStatus, PersistId, RequestId,
};
use grapevine_replication::{EditOrigin, EditSource, Facts, Write, WriteSet};
use rand::SeedableRng;
use rand::rngs::StdRng;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{Core, DEADLINE, any_port, eventually, secrets};
use crate::gossip::seal::Sealer;
use crate::gossip::{Driver, DriverError, DriverOptions, Endpoint, Ports, SystemClock};
use crate::ports::Published;

fn node_status(name: &str, members: Vec<MemberStatus>) -> NodeStatus {
    NodeStatus {
        name: name.to_owned(),
        cluster: "home".to_owned(),
        gossip: any_port(),
        generation: 0,
        actor: None,
        initialised: true,
        readiness: Default::default(),
        synced: true,
        rejoining: false,
        problems: Vec::new(),
        warnings: Vec::new(),
        disk_fault: None,
        level: grapevine_configuration::system_tables::LEVEL,
        health_score: 0,
        at_ms: 0,
        members,
        zones: Vec::new(),
    }
}

/// Records every event and answers with the result of a function.
struct Scripted<F> {
    events: Arc<Mutex<Vec<Event>>>,
    script: F,
    /// The time from the first event to the only deadline.
    delay: Option<Duration>,
    deadline: Option<Duration>,
}

impl<F: FnMut(&Event) -> Vec<Effect> + Send> Core for Scripted<F> {
    fn handle(&mut self, event: Event, now: Now) -> Vec<Effect> {
        if let Some(delay) = self.delay.take() {
            self.deadline = Some(now.mono + delay);
        } else if matches!(event, Event::Tick) && self.deadline.is_some_and(|deadline| now.mono >= deadline) {
            self.deadline = None;
        }
        let effects = (self.script)(&event);
        self.events.lock().unwrap().push(event);
        effects
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.deadline
    }

    fn node_status(&self, _now: Now) -> NodeStatus {
        node_status(&self.events.lock().unwrap().len().to_string(), Vec::new())
    }
}

struct Running {
    addr: SocketAddr,
    ports: Ports,
    zones: Arc<Published>,
    events: Arc<Mutex<Vec<Event>>>,
    shutdown: CancellationToken,
    task: JoinHandle<Result<(), DriverError>>,
}

impl Running {
    async fn start(script: impl FnMut(&Event) -> Vec<Effect> + Send + 'static) -> Running {
        Running::start_with(script, None).await
    }

    async fn start_with(
        script: impl FnMut(&Event) -> Vec<Effect> + Send + 'static,
        delay: Option<Duration>,
    ) -> Running {
        let events = Arc::new(Mutex::new(Vec::new()));
        let endpoint = Endpoint::bind(any_port(), secrets("home", &[1]), Arc::default()).await.unwrap();
        let (addr, shutdown) = (endpoint.local_addr(), CancellationToken::new());
        let zones = Arc::new(Published::default());
        let options = DriverOptions {
            clock: SystemClock::start(),
            zones: zones.clone(),
            history: mpsc::channel(1).0,
            shutdown: shutdown.clone(),
        };
        let core = Scripted { events: events.clone(), script, delay, deadline: None };
        let (driver, ports) = Driver::new(Box::new(core), crate::gossip::Network::Real(endpoint), options);
        Running { addr, ports, zones, events, shutdown, task: tokio::spawn(driver.without_membership_thread().run()) }
    }

    fn saw(&self, fact: impl Fn(&Event) -> bool) -> bool {
        self.events.lock().unwrap().iter().any(fact)
    }

    async fn ended(self) -> Result<(), DriverError> {
        timeout(DEADLINE, self.task).await.expect("ends in time").unwrap()
    }
}

fn delete() -> Command {
    Command::Delete { zone: Name::root(), source: EditSource::new(EditOrigin::Api) }
}

const APPLIED: Applied = Applied { serial: 7, version: [1; 8], changed: true, is_served: true, detail: None };

#[tokio::test]
async fn the_first_event_is_a_tick_and_deadlines_are_ticks() {
    let running = Running::start_with(|_| Vec::new(), Some(Duration::from_millis(1))).await;
    eventually("two ticks", || running.events.lock().unwrap().len() >= 2).await;
    assert!(running.events.lock().unwrap().iter().all(|event| matches!(event, Event::Tick)));
}

#[tokio::test]
async fn a_command_is_done_when_its_writes_are_kept() {
    let mut waiting = None;
    let mut running = Running::start(move |event| match event {
        Event::Command { ticket, .. } => {
            waiting = Some(*ticket);
            vec![Effect::Persist { id: PersistId(9), writes: vec![Write::Facts(Facts::default())] }]
        }
        Event::Persisted { id: PersistId(9), result: Ok(()) } => {
            vec![Effect::Done { ticket: waiting.unwrap(), result: Ok(APPLIED) }]
        }
        _ => Vec::new(),
    })
    .await;
    let (outcome, mut done) = oneshot::channel();
    running.ports.commands.send((delete(), outcome)).await.unwrap();
    let WriteSet { id, writes, .. } = running.ports.writes.recv().await.unwrap();
    assert!(id == PersistId(9) && matches!(writes[..], [Write::Facts(_)]));
    assert!(done.try_recv().is_err(), "not before it is kept");
    running.ports.written.send((id, Ok(()))).await.unwrap();
    assert_eq!(done.await.unwrap(), Ok(APPLIED));
}

#[tokio::test]
async fn writes_come_in_order_though_the_store_is_slow() {
    let mut running = Running::start(|event| match event {
        Event::Files(_) => (0..1000).map(|id| Effect::Persist { id: PersistId(id), writes: Vec::new() }).collect(),
        _ => Vec::new(),
    })
    .await;
    running.ports.files.send(Vec::new()).await.unwrap();
    for id in 0..1000 {
        let written = timeout(DEADLINE, running.ports.writes.recv()).await.unwrap().unwrap();
        assert_eq!(written.id, PersistId(id));
        running.ports.written.send((written.id, Ok(()))).await.unwrap();
    }
    let persisted = |event: &Event| matches!(event, Event::Persisted { .. });
    eventually("all reported", || {
        running.events.lock().unwrap().iter().filter(|event| persisted(event)).count() == 1000
    })
    .await;
}

#[tokio::test]
async fn published_zones_are_swapped_in_and_announced() {
    let zones = Arc::new(ZoneSet::default());
    let publish = zones.clone();
    let mut running = Running::start(move |event| match event {
        Event::Files(_) => vec![Effect::Publish(publish.clone())],
        _ => Vec::new(),
    })
    .await;
    running.ports.files.send(Vec::new()).await.unwrap();
    timeout(DEADLINE, running.ports.published.changed()).await.unwrap().unwrap();
    assert!(Arc::ptr_eq(&running.ports.published.borrow(), &zones));
    assert!(Arc::ptr_eq(running.zones.load().zones(), &zones));
}

#[tokio::test]
async fn the_status_follows_events() {
    let running = Running::start(|_| Vec::new()).await;
    running.ports.files.send(Vec::new()).await.unwrap();
    timeout(DEADLINE, running.ports.status_handle.wait_for(|node_status| node_status.name == "3"))
        .await
        .expect("the first event and both events of the files");
}

#[tokio::test(start_paused = true)]
async fn requests_for_the_members_renew_the_whole_status_only_after_a_change() {
    for publishes in [false, true] {
        let running = Running::start(move |event| {
            let publishes = publishes && matches!(event, Event::Files(_));
            Vec::from_iter(publishes.then(|| Effect::Publish(Arc::default())))
        })
        .await;
        let status = &running.ports.status_handle;
        let before = status.now().await;
        running.ports.files.send(Vec::new()).await.unwrap();
        eventually("the files", || running.saw(|event| matches!(event, Event::Files(_)))).await;
        assert_ne!(status.members().await.name, before.name);
        assert_eq!(status.last().name != before.name, publishes);
    }
}

#[tokio::test]
async fn a_view_that_is_asked_for_holds_all_that_has_happened() {
    let running = Running::start(|_| Vec::new()).await;
    let seen = || running.events.lock().unwrap().len();
    eventually("the first event", || seen() == 1).await;
    // More often than the buffer is copied.
    // The files are two events.
    for count in (3..200).step_by(2) {
        running.ports.files.send(Vec::new()).await.unwrap();
        while seen() < count {
            tokio::task::yield_now().await;
        }
        assert_eq!(running.ports.status_handle.now().await.name, count.to_string());
    }
}

#[tokio::test]
async fn requests_are_answered_between_drivers_and_failures_reported() {
    let answering = Running::start(|event| match event {
        Event::Request { inbound, payload } => {
            vec![Effect::Respond { inbound: *inbound, payload: [payload, &b"!"[..]].concat() }]
        }
        _ => Vec::new(),
    })
    .await;
    let (good, bad) = (answering.addr, SocketAddr::from(([127, 0, 0, 1], 1)));
    let asking = Running::start(move |event| match event {
        Event::Files(_) => [(1, good), (2, bad)]
            .map(|(id, to)| Effect::SendRequest { id: RequestId(id), to, payload: b"hey".to_vec() })
            .into(),
        _ => Vec::new(),
    })
    .await;
    asking.ports.files.send(Vec::new()).await.unwrap();
    eventually("an answer", || {
        asking
            .saw(|event| matches!(event, Event::Response { id: RequestId(1), result: Ok(answer) } if answer == b"hey!"))
    })
    .await;
    eventually("a failure", || {
        asking.saw(|event| matches!(event, Event::Response { id: RequestId(2), result: Err(_) }))
    })
    .await;
}

#[tokio::test]
async fn a_stop_says_goodbye_and_waits_for_writes() {
    let mut running = Running::start(|event| match event {
        Event::Files(_) => vec![Effect::Persist { id: PersistId(1), writes: Vec::new() }],
        _ => Vec::new(),
    })
    .await;
    running.ports.files.send(Vec::new()).await.unwrap();
    let id = running.ports.writes.recv().await.unwrap().id;
    running.shutdown.cancel();
    eventually("good-bye", || running.saw(|event| matches!(event, Event::Leave))).await;
    assert!(!running.task.is_finished(), "a write is under way");
    running.ports.written.send((id, Ok(()))).await.unwrap();
    let (events, commands) = (running.events.clone(), running.ports.commands.clone());
    assert!(running.ended().await.is_ok());
    assert_matches!(events.lock().unwrap().last(), Some(Event::Persisted { id: PersistId(1), .. }));
    assert!(commands.send((delete(), oneshot::channel().0)).await.is_err(), "no commands any more");
}

#[tokio::test]
async fn without_its_store_a_driver_ends() {
    let Running { ports, task, .. } = Running::start(|_| Vec::new()).await;
    let Ports { written, .. } = ports;
    drop(written);
    let ended = timeout(DEADLINE, task).await.unwrap().unwrap();
    assert_matches!(ended, Err(DriverError::StoreEnded));
}

#[tokio::test]
async fn a_refused_command_comes_back() {
    let running = Running::start(|event| match event {
        Event::Command { ticket, .. } => vec![Effect::Done { ticket: *ticket, result: Err(CommandError::Busy) }],
        _ => Vec::new(),
    })
    .await;
    let (outcome, done) = oneshot::channel();
    running.ports.commands.send((delete(), outcome)).await.unwrap();
    assert_eq!(done.await.unwrap(), Err(CommandError::Busy));
}

#[tokio::test]
async fn a_flood_of_recorded_datagrams_keeps_no_command_waiting() {
    let running = Running::start(|event| match event {
        Event::Command { ticket, .. } => vec![Effect::Done { ticket: *ticket, result: Ok(APPLIED) }],
        _ => Vec::new(),
    })
    .await;
    // The node has to decrypt it before it can drop it, which takes longer than sending it.
    let recorded = Sealer::new(secrets("home", &[1])).seal(running.addr, &[7; MAX_PAYLOAD]);
    let (to, stop) = (running.addr, CancellationToken::new());
    let end = stop.clone().drop_guard();
    let flood = std::thread::spawn(move || {
        let (socket, begin) = (UdpSocket::bind(any_port()).unwrap(), Instant::now());
        while !stop.is_cancelled() && begin.elapsed() < DEADLINE {
            // A full buffer drops it.
            let _ = socket.send_to(&recorded, to);
        }
        begin.elapsed()
    });
    for _ in 0..100 {
        let (outcome, done) = oneshot::channel();
        running.ports.commands.send((delete(), outcome)).await.unwrap();
        assert_eq!(done.await.unwrap(), Ok(APPLIED));
    }
    drop(end);
    assert!(flood.join().unwrap() < DEADLINE, "the commands were executed only after the flood");
}

/// A node that is only a member.
struct MemberCore {
    membership: Membership,
    timers: BTreeMap<(Duration, u64), ProtocolTimer>,
    count: u64,
    started: bool,
}

impl MemberCore {
    fn perform(&mut self, outputs: Vec<Output>, now: Now) -> Vec<Effect> {
        let mut effects = Vec::new();
        for output in outputs {
            match output {
                Output::Send { to, payload } => effects.push(Effect::SendDatagram { to, payload }),
                Output::After { delay, timer } => {
                    self.count += 1;
                    self.timers.insert((now.mono + delay, self.count), timer);
                }
                _ => {}
            }
        }
        effects
    }
}

impl Core for MemberCore {
    fn handle(&mut self, event: Event, now: Now) -> Vec<Effect> {
        let mut out = Vec::new();
        match event {
            Event::Tick => {
                if !std::mem::replace(&mut self.started, true) {
                    self.membership.start(now, &mut out);
                }
                while let Some(due) = self.timers.first_entry().filter(|first| first.key().0 <= now.mono) {
                    self.membership.timer(due.remove(), now, &mut out);
                }
            }
            Event::Datagram { from, payload } => self.membership.receive(from, &payload, now, &mut out).unwrap(),
            Event::Seeds { addresses, .. } => self.membership.set_seeds(addresses, &mut out),
            Event::Leave => self.membership.leave(now, &mut out),
            _ => {}
        }
        self.perform(out, now)
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.timers.first_key_value().map(|((due, _), _)| *due)
    }

    fn node_status(&self, _now: Now) -> NodeStatus {
        let members = self.membership.roster().iter().map(|member| {
            MemberStatus::new(member.identity.name.clone(), member.identity.addr, member.state, member.since_ms)
        });
        let problems = self.membership.duplicate().map(str::to_owned).into_iter().collect();
        NodeStatus { problems, ..node_status(&self.membership.me().name, members.collect()) }
    }
}

struct Member {
    addr: SocketAddr,
    ports: Ports,
    shutdown: CancellationToken,
    task: JoinHandle<Result<(), DriverError>>,
}

impl Member {
    async fn start(name: &str, seed: Option<SocketAddr>) -> Member {
        let endpoint = Endpoint::bind(any_port(), secrets("home", &[1]), Arc::default()).await.unwrap();
        let (addr, shutdown, clock) = (endpoint.local_addr(), CancellationToken::new(), SystemClock::start());
        let id = u64::from(addr.port());
        let me = Identity::new(addr, clock.now().wall_ms, name, grapevine_membership::swim::process_id(id)).unwrap();
        let membership = Membership::new(me, Settings::default(), Vec::new(), Vec::new(), StdRng::seed_from_u64(id));
        let core = MemberCore { membership, timers: BTreeMap::new(), count: 0, started: false };
        let (driver, ports) = Driver::new(
            Box::new(core),
            crate::gossip::Network::Real(endpoint),
            DriverOptions { clock, zones: Arc::default(), history: mpsc::channel(1).0, shutdown: shutdown.clone() },
        );
        ports.events.send(Event::Seeds { addresses: Vec::from_iter(seed), are_all: true }).await.unwrap();
        Member { addr, ports, shutdown, task: tokio::spawn(driver.without_membership_thread().run()) }
    }

    /// Waits until it sees a member in this state.
    async fn sees(&self, name: &str, state: grapevine_membership::swim::MemberState) {
        let sees = |node_status: &NodeStatus| {
            node_status.members.iter().any(|member| member.name == name && member.state == state)
        };
        let seen = timeout(DEADLINE, self.ports.status_handle.wait_for(sees)).await;
        seen.unwrap_or_else(|_| panic!("{name} is not seen {state:?}"));
    }
}

#[tokio::test]
async fn real_nodes_find_each_other_by_a_seed_and_learn_who_left() {
    use grapevine_membership::swim::MemberState::{Alive, Left};
    let first = Member::start("a", None).await;
    let others = [Member::start("b", Some(first.addr)).await, Member::start("c", Some(first.addr)).await];
    for (node, name) in [(&first, "b"), (&first, "c"), (&others[0], "c"), (&others[1], "b")] {
        node.sees(name, Alive).await;
    }

    let twin = Member::start("b", Some(first.addr)).await;
    let told = twin.ports.status_handle.wait_for(|node_status| !node_status.problems.is_empty());
    timeout(DEADLINE, told).await.expect("the second of a name is told");
    let node_status = twin.ports.status_handle.last();
    let [problem] = node_status.problems.as_slice() else { panic!("{:?}", node_status.problems) };
    assert!(problem.contains(&others[0].addr.to_string()) && node_status.members.is_empty(), "{node_status:?}");

    first.shutdown.cancel();
    assert!(timeout(DEADLINE, first.task).await.unwrap().unwrap().is_ok());
    for other in &others {
        other.sees("a", Left).await;
    }
}
