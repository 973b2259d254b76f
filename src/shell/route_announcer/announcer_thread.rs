//! The thread that has the sessions with the routers, and keeps the service addresses on this machine.
//!
//! It is a thread of its own, so that nothing else that the node does delays it. If the process dies, its connections end, and
//! the routers forget the routes at once.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, UdpSocket};
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::connection::{Connection, News};
use super::next_hop::{next_hop, router_id};
use super::path_link::{PathReceivers, sender};
use crate::address_holder::{AddressPermission, LoopbackAddresses};
use crate::bgp::{Neighbour, PathEvent, PathWatch, Preference, Route, Session, SessionEffect, SessionEvent, Standing};
use crate::netlink::{Link, links};
use crate::vocabulary::RouterSession;
use crate::wall_clock::wall_ms;

/// How often the thread looks at its sockets.
const TICK: Duration = Duration::from_millis(10);
/// How often the addresses are passed on to the process that sets them, so that it knows that the node is well.
const ORDER_EVERY: Duration = Duration::from_millis(250);
/// How often it looks for changes of the machine's own addresses.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// What the routers shall know.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RouteOffer {
    /// Whether the node announces anything.
    pub standing: Standing,
    /// The service addresses at which it answers.
    pub addresses: BTreeSet<IpAddr>,
}

/// How long the sessions wait for BFD when the node starts. Not every router has it switched on.
const PATH_TIME_MS: u64 = 2500;

/// The connections to the rest of the node.
#[derive(Debug)]
pub struct AnnouncerPorts {
    /// The service addresses of the cluster.
    pub addresses: watch::Receiver<Vec<IpAddr>>,
    /// What to tell the routers. With `None`, or without a sender, the thread ends.
    pub offer: watch::Receiver<Option<RouteOffer>>,
    /// Receives the state of the sessions.
    pub sessions: watch::Sender<Vec<RouterSession>>,
    /// Receives the addresses that cannot be announced, with the reasons.
    pub failures: watch::Sender<BTreeMap<IpAddr, String>>,
}

/// The state of the thread.
#[derive(Debug)]
pub struct RouteAnnouncer {
    peers: Vec<Peer>,
    permission: AddressPermission,
    ports: AnnouncerPorts,
    receivers: PathReceivers,
    links: Vec<Link>,
    /// Only addresses that the machine has are announced.
    loopback: LoopbackAddresses,
    began: Instant,
}

#[derive(Debug)]
struct Peer {
    neighbour: Neighbour,
    session: Session,
    connection: Option<Connection>,
    path: Option<(PathWatch, UdpSocket)>,
    /// Why BFD does not work.
    path_problem: Option<String>,
    /// When the session was established, on the wall clock.
    since_ms: Option<u64>,
    /// An address that this machine cannot announce here.
    left_out: Option<IpAddr>,
}

impl RouteAnnouncer {
    /// A node with this name in this AS.
    pub fn new(
        name: &str,
        asn: u32,
        neighbours: Vec<Neighbour>,
        permission: AddressPermission,
        ports: AnnouncerPorts,
    ) -> RouteAnnouncer {
        let links = links().unwrap_or_default();
        let id = router_id(name, &links);
        let peer = |neighbour: Neighbour| Peer {
            session: Session::new(asn, id, neighbour.asn, neighbour.communities.clone(), 0),
            neighbour,
            connection: None,
            path: None,
            path_problem: None,
            since_ms: None,
            left_out: None,
        };
        RouteAnnouncer {
            peers: neighbours.into_iter().map(peer).collect(),
            permission,
            ports,
            receivers: PathReceivers::default(),
            links,
            loopback: LoopbackAddresses::default(),
            began: Instant::now(),
        }
    }

    /// Runs until the node has stopped announcing, or ends.
    pub fn run(mut self) {
        let (mut next_order, mut next_look) = (self.began, self.began);
        loop {
            std::thread::sleep(TICK);
            let offer = self.ports.offer.borrow().clone();
            let Some(offer) = offer.filter(|_| self.ports.offer.has_changed().is_ok()) else { break };
            if Instant::now() >= next_look {
                next_look = Instant::now() + LOOK_EVERY;
                self.links = links().unwrap_or_default();
                self.open_paths();
            }
            if Instant::now() >= next_order {
                next_order = Instant::now() + ORDER_EVERY;
                self.set_addresses();
            }
            self.hear_paths();
            let now_ms = self.now_ms();
            for peer in &mut self.peers {
                let routes = peer.routes(offer.standing, &offer.addresses & &self.loopback.set, &self.links);
                peer.event(SessionEvent::Routes(routes), now_ms);
                peer.look(now_ms);
            }
            self.tell();
        }
        let now_ms = self.now_ms();
        for peer in &mut self.peers {
            peer.event(SessionEvent::Stop, now_ms);
            if let Some((watch, socket)) = &mut peer.path {
                let _ = socket.send(&watch.end());
            }
        }
        self.ports.sessions.send_replace(Vec::new());
    }

    fn now_ms(&self) -> u64 {
        self.began.elapsed().as_millis() as u64
    }

    /// Keeps the addresses on the loopback interface, also while they are not announced: packets can be on their way.
    fn set_addresses(&mut self) {
        let wanted = self.ports.addresses.borrow().clone();
        if let Some(changed) = self.permission.hold_on_loopback(&wanted) {
            self.loopback = changed;
        }
        self.ports.failures.send_if_modified(|known| {
            let is_new = *known != self.loopback.failures;
            known.clone_from(&self.loopback.failures);
            is_new
        });
    }

    /// Opens the sockets for BFD. If that fails, it is tried again.
    fn open_paths(&mut self) {
        let now_ms = self.now_ms();
        for (index, peer) in self.peers.iter_mut().enumerate() {
            if !peer.neighbour.has_bfd || peer.path.is_some() {
                continue;
            }
            // Each start has other numbers, so the router does not take the new process for the old one.
            let number = (wall_ms() as u32).wrapping_mul(2654435761).wrapping_add(index as u32).max(1);
            let opened = self.receivers.open_for(&peer.neighbour).and_then(|()| sender(&peer.neighbour, number));
            match opened {
                Ok(socket) => (peer.path, peer.path_problem) = (Some((PathWatch::new(number, now_ms), socket)), None),
                Err(error) => peer.path_problem = Some(format!("BFD does not work: {error}")),
            }
        }
    }

    fn hear_paths(&mut self) {
        let now_ms = self.now_ms();
        while let Some((from, packet)) = self.receivers.receive() {
            let peer = self.peers.iter_mut().find(|peer| peer.neighbour.address == from);
            let Some(peer) = peer else { continue };
            let Some((watch, socket)) = &mut peer.path else { continue };
            let (answer, event) = watch.receive(&packet, now_ms);
            // A lost packet is followed by the next one.
            let _ = answer.map(|answer| socket.send(&answer));
            if event == Some(PathEvent::Down) {
                peer.event(SessionEvent::PathDown, now_ms);
            }
        }
    }

    fn tell(&mut self) {
        let sessions: Vec<RouterSession> = self.peers.iter().map(|peer| peer.report(&self.links)).collect();
        self.ports.sessions.send_if_modified(|known| {
            let is_new = *known != sessions;
            *known = sessions;
            is_new
        });
    }
}

impl Peer {
    /// What this router is to be told.
    fn routes(&mut self, standing: Standing, ready: BTreeSet<IpAddr>, links: &[Link]) -> BTreeMap<IpAddr, Route> {
        let preference = match standing {
            Standing::Withdrawn => return BTreeMap::new(),
            Standing::Leaving => Preference::Leaving,
            Standing::Announced if self.neighbour.is_backup => Preference::Backup,
            Standing::Announced => Preference::Usual,
        };
        let Some(own) = self.connection.as_ref().and_then(Connection::own_address) else { return BTreeMap::new() };
        let route = |address: &IpAddr| {
            let next_hop = next_hop(address.is_ipv4(), own, links)?;
            Some((*address, Route { next_hop, preference }))
        };
        let routes: BTreeMap<IpAddr, Route> = ready.iter().filter_map(route).collect();
        self.left_out = ready.iter().copied().find(|address| !routes.contains_key(address));
        routes
    }

    fn look(&mut self, now_ms: u64) {
        if let Some((watch, socket)) = &mut self.path {
            let (packet, event) = watch.tick(now_ms);
            let _ = packet.map(|packet| socket.send(&packet));
            if event == Some(PathEvent::Down) {
                self.event(SessionEvent::PathDown, now_ms);
            }
        }
        let news = self.connection.as_mut().map_or(News::Nothing, |connection| connection.look(&self.neighbour));
        match news {
            News::Nothing => {}
            News::Opened => self.event(SessionEvent::Connected, now_ms),
            News::Received(bytes) => self.event(SessionEvent::Received(&bytes), now_ms),
            News::Ended(reason) => self.event(SessionEvent::Disconnected(reason), now_ms),
        }
        // A router that still watches the path to the last process would end a new session with the old path.
        let waits = self.path.as_ref().is_some_and(|(watch, _)| !watch.is_up()) && now_ms < PATH_TIME_MS;
        if !waits {
            self.event(SessionEvent::Tick, now_ms);
        }
    }

    fn event(&mut self, event: SessionEvent<'_>, now_ms: u64) {
        let was_established = self.session.since_ms().is_some();
        let is_stop = matches!(event, SessionEvent::Stop);
        for effect in self.session.handle(event, now_ms) {
            match effect {
                SessionEffect::Connect => match Connection::start(&self.neighbour) {
                    Ok(connection) => self.connection = Some(connection),
                    Err(reason) => self.event(SessionEvent::Disconnected(reason), now_ms),
                },
                SessionEffect::Send(bytes) => {
                    if let Some(connection) = &mut self.connection {
                        connection.send(&bytes);
                    }
                }
                SessionEffect::Close => {
                    if let Some(connection) = self.connection.take() {
                        connection.close();
                    }
                }
            }
        }
        let router = self.neighbour.address;
        match (was_established, self.session.since_ms().is_some()) {
            (false, true) => {
                self.since_ms = Some(wall_ms());
                tracing::info!(%router, "the session with the router is established");
            }
            (true, false) if is_stop => {
                self.since_ms = None;
                tracing::info!(%router, "the session with the router has ended, because this node stops");
            }
            (true, false) => {
                self.since_ms = None;
                let reason = self.session.problem().unwrap_or_default();
                tracing::warn!(%router, reason, "the session with the router has ended");
            }
            _ => {}
        }
    }

    fn report(&self, links: &[Link]) -> RouterSession {
        let router = self.neighbour.address;
        let is_far = !self.neighbour.is_distant && !links.iter().any(|link| link.reaches(router));
        let problem = match (self.since_ms, self.left_out) {
            (None, _) if is_far => {
                Some("it is in no network of this machine; if routers are in between, add the word multihop".to_owned())
            }
            (Some(_), Some(address)) => {
                Some(format!("this machine has no address of the family of {address} in the router's network"))
            }
            _ => self.session.problem(),
        };
        RouterSession {
            router,
            asn: self.neighbour.asn,
            since_ms: self.since_ms,
            announced: self.session.announced().collect(),
            has_bfd: self.path.as_ref().is_some_and(|(watch, _)| watch.is_up()),
            problem: problem.or_else(|| self.path_problem.clone()),
        }
    }
}
