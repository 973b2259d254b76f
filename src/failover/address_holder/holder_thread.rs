//! The thread that takes part in holding the service addresses: it exchanges heartbeats with the other nodes of each network,
//! lets a [`Holder`] decide, and passes on the addresses to the process that sets them.
//!
//! It is a thread of its own, so that nothing else that the node does delays it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::service_address::ServiceState;
use grapevine_io::gossip::{Opened, Sealer, Secrets, reachable_from};
use grapevine_io::host::wall_ms;
use grapevine_io::netlink::{Link, gateways, is_link_local, links};
use grapevine_io::ports::publish;
use tokio::sync::watch;
use tokio::time::Instant;

use super::anycast::{AnycastHandle, AnycastPorts};
use super::holder_state::HolderState;
use super::orders::{HeldAddress, OrderOutcome, Orders, SeenMachine};
use super::others::Others;
use super::setter_process::{AddressPermission, NO_PERMISSION};
use super::trial::owner;
use crate::election::{Fitness, Heartbeat, Holder, HolderEffect, HolderEvent, Introduction, Sighting};

/// How often the holders look at the time.
const TICK: Duration = Duration::from_millis(20);
/// The same while there is no service address.
const IDLE: Duration = Duration::from_millis(200);
/// How often the held addresses are passed on, so that the process knows that the node is well.
const ORDER_EVERY: Duration = Duration::from_millis(250);
/// How often the thread looks for interfaces that came or went.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How soon an address that could not be set is tried again.
const TRY_AGAIN: Duration = Duration::from_secs(10);
/// How long a stopping node waits until others have its addresses.
const LEAVE_TIME: Duration = Duration::from_secs(3);
/// How long it waits for a node that could take them.
const STARTING_TIME: Duration = Duration::from_millis(1500);
/// The most nodes whose addresses are remembered. A member could make up names.
const MAX_SOURCES: usize = 4096;
/// The longest heartbeat. It fits into one datagram.
const MAX_DATAGRAM: usize = 1500;

/// The connections to the rest of the node.
pub struct HolderPorts {
    /// The virtual IPs in which the node takes part.
    pub addresses: watch::Receiver<Vec<IpAddr>>,
    /// Where each other member receives heartbeats.
    pub peers: watch::Receiver<Arc<BTreeMap<String, Vec<SocketAddr>>>>,
    /// Receives the node's part.
    pub report: watch::Sender<Vec<ServiceState>>,
    /// Has the node's condition, and receives the port and the machines outside the cluster with an address of this node.
    pub state: HolderState,
}

/// The state of the thread.
pub struct HolderThread {
    ports: HolderPorts,
    permission: AddressPermission,
    socket: UdpSocket,
    sealer: Sealer,
    /// By the numbers of the interfaces.
    holders: BTreeMap<u32, LinkHolder>,
    wanted: Vec<IpAddr>,
    fitness: Fitness,
    is_forced: bool,
    failing: BTreeSet<IpAddr>,
    stopping_since: Option<Instant>,
    has_left: bool,
    anycast: AnycastPorts,
    /// Why addresses could not be set, and when that is tried again.
    failures: BTreeMap<IpAddr, (String, Instant)>,
    held_since: BTreeMap<IpAddr, u64>,
    /// The announcements and probes for the next orders.
    next_orders: Orders,
    introduction: Introduction,
    others: Others,
    /// Where the heartbeats of each node came from, by the number of the interface.
    sources: BTreeMap<(u32, String), SocketAddr>,
    began: Instant,
    next_look: Instant,
    next_order: Instant,
}

struct LinkHolder {
    link: Link,
    holder: Holder,
}

impl HolderThread {
    /// Opens the socket for heartbeats at the port, or at any other one if that is in use. Fails if the system has no random
    /// numbers or no sockets.
    pub fn new(
        name: String,
        port: u16,
        secrets: Arc<Secrets>,
        permission: AddressPermission,
        ports: HolderPorts,
    ) -> std::io::Result<(HolderThread, AnycastHandle)> {
        let bind = |ip: IpAddr| UdpSocket::bind((ip, port)).or_else(|_| UdpSocket::bind((ip, 0)));
        let socket = bind(Ipv6Addr::UNSPECIFIED.into()).or_else(|_| bind(Ipv4Addr::UNSPECIFIED.into()))?;
        ports.state.port.send_replace(Some(socket.local_addr().map_or(0, |own| own.port())));
        let now = Instant::now();
        let introduction = Introduction { node: name, cluster: secrets.cluster().to_owned() };
        let (anycast, handle) = AnycastPorts::new();
        let thread = HolderThread {
            others: Others::new(ports.state.others.clone()),
            ports,
            permission,
            socket,
            sealer: Sealer::new(secrets),
            holders: BTreeMap::new(),
            wanted: Vec::new(),
            fitness: Fitness::Fit,
            is_forced: false,
            failing: BTreeSet::new(),
            stopping_since: None,
            has_left: false,
            anycast,
            failures: BTreeMap::new(),
            held_since: BTreeMap::new(),
            next_orders: Orders::default(),
            introduction,
            sources: BTreeMap::new(),
            began: now,
            next_look: now,
            next_order: now,
        };
        Ok((thread, handle))
    }

    /// Runs until the sender of the addresses is dropped.
    pub fn run(mut self) {
        let mut next_tick = Instant::now();
        while self.ports.addresses.has_changed().is_ok() {
            let is_idle = self.holders.is_empty() && self.wanted.is_empty() && self.anycast.is_idle();
            let _ = self.socket.set_read_timeout(Some(if is_idle { IDLE } else { TICK }));
            self.receive();
            if Instant::now() < next_tick {
                continue;
            }
            next_tick = Instant::now() + TICK;
            self.follow_fitness();
            self.look();
            self.tick();
            if self.fitness == Fitness::Stopping {
                self.leave();
            }
        }
    }

    /// Gives up the virtual IPs once others have them, or nobody takes them.
    fn leave(&mut self) {
        let stopping = self.stopping_since.get_or_insert_with(Instant::now).elapsed();
        // A node that has just started can take them in a moment.
        let may_come = !self.ports.peers.borrow().is_empty() && stopping < STARTING_TIME;
        let needs_time = |it: &LinkHolder| it.holder.held().next().is_some() && (may_come || it.holder.has_successor());
        if !self.has_left && (stopping >= LEAVE_TIME || !self.holders.values().any(needs_time)) {
            (self.has_left, self.next_look) = (true, Instant::now());
        }
    }

    fn now_ms(&self) -> u64 {
        self.began.elapsed().as_millis() as u64
    }

    /// Waits for one datagram for a moment.
    fn receive(&mut self) {
        let mut buffer = [0; MAX_DATAGRAM];
        let Ok((length, from)) = self.socket.recv_from(&mut buffer) else { return };
        let from = SocketAddr::new(from.ip().to_canonical(), from.port());
        let heartbeat = match self.sealer.open(from, &buffer[..length]) {
            Ok(Opened::Payload(payload)) => Heartbeat::decode(&payload),
            Ok(Opened::Introduction(answer)) => return self.send(from, &answer),
            Ok(Opened::Again(to, datagram)) => return self.send(to, &datagram),
            Err(_) => return,
        };
        // Only those count that came through the network of the addresses.
        let Some(index) = self.holders.values().find(|it| it.link.reaches(from.ip())).map(|it| it.link.index) else {
            return;
        };
        if let Ok(heartbeat) = heartbeat {
            if self.sources.len() < MAX_SOURCES {
                self.sources.insert((index, heartbeat.node.clone()), from);
            }
            self.event(index, HolderEvent::Heard(heartbeat));
        }
    }

    fn send(&self, to: SocketAddr, datagram: &[u8]) {
        let is_v6 = self.socket.local_addr().is_ok_and(|own| own.is_ipv6());
        // A lost heartbeat is followed by the next one.
        let _ = self.socket.send_to(datagram, reachable_from(is_v6, to));
    }

    fn event(&mut self, link: u32, event: HolderEvent) {
        let now_ms = self.now_ms();
        let Some(it) = self.holders.get_mut(&link) else { return };
        for effect in it.holder.handle(event, now_ms) {
            match effect {
                HolderEffect::Take(address) => {
                    tracing::info!(%address, "this node holds the service address from now on");
                    self.held_since.insert(address, wall_ms());
                    self.announce(address);
                }
                HolderEffect::Announce(address) => self.announce(address),
                HolderEffect::Defend(address) => {
                    self.next_orders.text = self.introduction.to_string();
                    self.announce(address);
                }
                HolderEffect::Probe(address) => drop(self.next_orders.probe.insert(address)),
                HolderEffect::Found(address, hardware) => {
                    self.others.found(address, hardware, self.holders[&link].link.hardware == hardware);
                }
                HolderEffect::Lost(address, hardware) => self.others.lost(address, hardware),
                HolderEffect::Release(address) => {
                    let reason = self.reason(address);
                    let reason = reason.as_deref().unwrap_or("it has moved to another node, or was removed");
                    tracing::info!(%address, reason, "this node does not hold the service address any more");
                    self.held_since.remove(&address);
                    self.others.released(address);
                    self.next_order = Instant::now();
                }
                HolderEffect::Send(heartbeat) => self.send_all(link, &heartbeat),
            }
        }
    }

    fn announce(&mut self, address: IpAddr) {
        self.next_orders.announce.insert(address);
        self.next_order = Instant::now();
    }

    /// Sends a heartbeat to each other member through the network.
    fn send_all(&mut self, link: u32, heartbeat: &Heartbeat) {
        let (peers, payload) = (self.ports.peers.borrow().clone(), heartbeat.encode());
        let it = &self.holders[&link];
        // A node that has just started is heard before the cluster counts it as a member again.
        let names: BTreeSet<&str> = peers.keys().map(String::as_str).chain(it.holder.heard()).collect();
        let reached = names.into_iter().flat_map(|name| {
            // Every link has the network of link-local addresses.
            let is_on_link = |address: &&SocketAddr| it.link.reaches(address.ip()) && !is_link_local(address.ip());
            // Either can be outdated after a change of addresses.
            let source = self.sources.get(&(link, name.to_owned())).filter(is_on_link);
            source.into_iter().chain(peers.get(name).into_iter().flatten().find(is_on_link)).copied()
        });
        for to in reached.collect::<BTreeSet<_>>() {
            let datagram = self.sealer.seal(to, &payload);
            self.send(to, &datagram);
        }
    }

    /// Follows the settings and the interfaces of the machine.
    fn look(&mut self) {
        let has_new = self.ports.addresses.has_changed().unwrap_or(false);
        if !has_new && Instant::now() < self.next_look {
            return;
        }
        self.next_look = Instant::now() + LOOK_EVERY;
        self.wanted = self.ports.addresses.borrow_and_update().clone();
        self.wanted.retain(|_| !self.has_left);
        self.failures.retain(|address, (_, until)| self.wanted.contains(address) && Instant::now() < *until);
        if self.wanted.is_empty() && self.holders.is_empty() {
            return;
        }
        let links = if matches!(self.permission, AddressPermission::Missing) {
            Vec::new()
        } else {
            links().unwrap_or_default()
        };
        let mut shares: BTreeMap<u32, BTreeSet<IpAddr>> =
            self.holders.keys().map(|link| (*link, BTreeSet::new())).collect();
        self.refuse_owned(&links);
        for address in self.wanted.iter().filter(|address| !self.failures.contains_key(address)) {
            if let Some(link) = links.iter().find(|link| link.reaches(*address)) {
                shares.entry(link.index).or_default().insert(*address);
                let (name, now_ms) = (self.introduction.node.clone(), self.now_ms());
                let new = || LinkHolder { link: link.clone(), holder: Holder::new(name, now_ms) };
                self.holders.entry(link.index).or_insert_with(new).link = link.clone();
            }
        }
        for (link, addresses) in shares {
            let known =
                |it: &LinkHolder| it.holder.successors().map(|(address, _)| address).eq(addresses.iter().copied());
            let is_new = self.holders.get(&link).is_some_and(|it| !known(it));
            if is_new {
                self.pass_fitness(link);
                self.event(link, HolderEvent::Addresses(addresses.clone()));
            }
            if addresses.is_empty() {
                self.holders.remove(&link);
            }
        }
    }

    /// Refuses the service addresses that are a machine's own.
    fn refuse_owned(&mut self, links: &[Link]) {
        let gateways = if self.wanted.is_empty() { Vec::new() } else { gateways().unwrap_or_default() };
        let peers = self.ports.peers.borrow().clone();
        let members = peers.iter().flat_map(|(name, own)| own.iter().map(|address| (name.clone(), address.ip())));
        let members: Vec<(String, IpAddr)> = members.collect();
        for address in self.wanted.clone() {
            let owner = owner(address, links, &gateways, &members).filter(|_| !self.failures.contains_key(&address));
            if let Some(owner) = owner {
                self.fail(address, &format!("it is {owner}"));
            }
        }
    }

    fn follow_fitness(&mut self) {
        let condition = self.ports.state.condition.borrow();
        let now = (condition.for_virtual_ips().0, condition.is_forced());
        let failing = self.wanted.iter().copied().filter(|it| condition.answers_at(*it) == Some(false)).collect();
        drop(condition);
        if now != (self.fitness, self.is_forced) || failing != self.failing {
            ((self.fitness, self.is_forced), self.failing) = (now, failing);
            self.holders.keys().copied().collect::<Vec<_>>().into_iter().for_each(|link| self.pass_fitness(link));
        }
    }

    fn pass_fitness(&mut self, link: u32) {
        self.event(link, HolderEvent::Fitness(self.fitness));
        self.event(link, HolderEvent::Forced(self.is_forced));
        self.event(link, HolderEvent::Failing(self.failing.clone()));
    }

    fn tick(&mut self) {
        if let Some(outcome) = self.permission.outcome() {
            self.follow_outcome(outcome);
        }
        for link in self.holders.keys().copied().collect::<Vec<_>>() {
            self.event(link, HolderEvent::Tick);
        }
        if Instant::now() >= self.next_order || self.anycast.has_news() {
            self.next_order = Instant::now() + ORDER_EVERY;
            self.order();
            self.tell();
        }
    }

    /// Passes on the held addresses.
    fn order(&mut self) {
        let held = self.holders.iter().flat_map(|(link, it)| it.holder.held().map(|address| (address, *link)));
        let hold: Vec<HeldAddress> = held.map(|(address, link)| HeldAddress { address, link }).collect();
        let mut orders = Orders { hold, ..std::mem::take(&mut self.next_orders) };
        self.anycast.add_to(&mut orders);
        if let Err(reason) = self.permission.order(&orders) {
            let failures = orders.hold.iter().map(|held| (held.address, reason.to_string())).collect();
            self.follow_outcome(OrderOutcome { failures, ..OrderOutcome::default() });
        }
    }

    fn follow_outcome(&mut self, mut outcome: OrderOutcome) {
        self.anycast.take_from(&mut outcome);
        let OrderOutcome { set, failures, seen, .. } = outcome;
        for link in self.holders.keys().copied().collect::<Vec<_>>() {
            let on_link = set.iter().filter(|held| held.link == link).map(|held| held.address);
            self.event(link, HolderEvent::OnMachine(on_link.collect()));
        }
        for (address, reason) in failures {
            self.fail(address, &reason);
        }
        seen.into_iter().for_each(|machine| self.notice(machine));
    }

    /// Another machine says that it has an address of this node.
    fn notice(&mut self, machine: SeenMachine) {
        let SeenMachine { address, hardware, is_answer, text } = machine;
        if let Some(name) = Introduction::parse(&text) {
            self.others.introduced(hardware, name);
        }
        let holder = self.holders.values().find(|it| it.holder.held().any(|held| held == address));
        let Some((link, is_own)) = holder.map(|it| (it.link.index, it.link.hardware == hardware)) else { return };
        // Some switches and access points answer for the machines behind them, even if such a machine asks for itself.
        if !(is_answer && is_own) {
            self.event(link, HolderEvent::Seen(Sighting { address, hardware, is_answer }));
        }
    }

    /// The address cannot be set here. Another node takes it.
    fn fail(&mut self, address: IpAddr, reason: &str) {
        tracing::warn!(%address, reason, "the service address cannot be held on this machine");
        self.failures.insert(address, (reason.to_owned(), Instant::now() + TRY_AGAIN));
        self.next_look = Instant::now();
    }

    /// Why the node would rather not hold an address.
    fn reason(&self, address: IpAddr) -> Option<String> {
        let condition = self.ports.state.condition.borrow();
        condition.for_virtual_ips().1.or_else(|| condition.for_addresses(&[address]).1)
    }

    /// Reports the node's part.
    fn tell(&self) {
        let parts: BTreeMap<IpAddr, Option<&str>> =
            self.holders.values().flat_map(|it| it.holder.successors()).collect();
        let state = |address: &IpAddr| {
            let part = parts.get(address);
            let failure = self.failures.get(address).map(|(reason, _)| reason.clone());
            let may_not = matches!(self.permission, AddressPermission::Missing);
            ServiceState {
                address: *address,
                held_since_ms: self.held_since.get(address).copied(),
                next: part.copied().flatten().map(str::to_owned),
                is_near: part.is_some() || failure.is_some() || may_not,
                problem: match part {
                    _ if failure.is_some() => failure,
                    Some(_) => self.reason(*address),
                    None if may_not => Some(NO_PERMISSION.to_owned()),
                    None => Some(format!("it has no address in the network of {address}")),
                },
            }
        };
        let report = self.wanted.iter().map(state).collect();
        publish(&self.ports.report, report);
    }
}
