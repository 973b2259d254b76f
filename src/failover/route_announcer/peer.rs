//! One neighbour: its BGP session and its BFD session, with their sockets.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr, UdpSocket};

use grapevine_configuration::service_address::{Neighbour, RouterAddress, RouterSession, RouterState};
use grapevine_io::host::{random, wall_ms};
use grapevine_io::netlink::Link;
use ipnet::IpNet;

use super::connection::Connection;
use super::next_hop::next_hops;
use super::path_link::{PathReceivers, default_source, sender};
use super::target::{Target, TargetError};
use crate::bgp::{
    Advertisement, NextHops, PathEvent, PathWatch, RouteOffer, Session, SessionEffect, SessionEnd, SessionEvent,
    SessionSettings, Stagger, Standing,
};

/// How long a new session waits for BFD. A router that still runs BFD with the last process would end the session otherwise.
const BFD_WAIT_MS: u64 = 2500;
/// After this time in an established session, BFD that is not up is a problem.
const BFD_LATE_MS: u64 = 5000;
/// FRR restarts BFD when a session is established. In this time, the state Down from the router is no failure.
const BFD_RESTART_MS: u64 = 500;
/// The most different failures that are logged until a session is established.
const MAX_LOGGED: usize = 16;
/// How often AdminDown is sent. If all are lost, the router takes the end of BFD for a failure.
const ADMIN_DOWNS: usize = 3;

/// The decisions for the routers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Offers {
    /// The routes.
    pub routes: BTreeMap<IpNet, RouteOffer>,
    /// The addresses that other nodes have too. They are no next hops.
    pub shared: Vec<IpAddr>,
}

#[derive(Debug)]
pub(super) struct Peer {
    pub(super) neighbour: Neighbour,
    settings: SessionSettings,
    session: Session,
    stagger: Stagger,
    target: Result<Target, TargetError>,
    interfaces: Vec<Link>,
    connection: Option<Connection>,
    next_hops: NextHops,
    bfd: Option<Bfd>,
    /// Why the sockets of BFD cannot be opened.
    bfd_error: Option<String>,
    /// The last time at which BFD was up, or not needed.
    bfd_fine_ms: u64,
    began_ms: u64,
    /// When the session was established, on the wall clock.
    since_ms: Option<u64>,
    /// The failures in the log since the last established session.
    logged_failures: BTreeSet<String>,
    /// The routes in the log, each with whether it is demoted.
    logged: BTreeMap<IpNet, bool>,
}

#[derive(Debug)]
struct Bfd {
    watch: PathWatch,
    socket: UdpSocket,
    /// The router, this machine's address, and whether the session is multihop.
    path: (Target, IpAddr, bool),
}

impl Peer {
    pub(super) fn new(neighbour: Neighbour, own_asn: u32, router_id: u32, now_ms: u64) -> Peer {
        let settings = session_settings(&neighbour, own_asn, router_id);
        Peer {
            neighbour,
            settings,
            session: Session::new(settings, now_ms),
            stagger: Stagger::default(),
            target: Err(TargetError::NoAddress),
            interfaces: Vec::new(),
            connection: None,
            next_hops: NextHops::default(),
            bfd: None,
            bfd_error: None,
            bfd_fine_ms: now_ms,
            began_ms: now_ms,
            since_ms: None,
            logged_failures: BTreeSet::new(),
            logged: BTreeMap::new(),
        }
    }

    /// The same neighbour with new settings. The BGP session is reset only if they concern the connection or the OPEN.
    pub(super) fn reconfigured(mut self, neighbour: Neighbour, own_asn: u32, router_id: u32, now_ms: u64) -> Peer {
        let settings = session_settings(&neighbour, own_asn, router_id);
        let has_old_password = self.connection.as_ref().is_some_and(|it| it.has_other_password(&neighbour));
        if settings != self.settings || has_old_password || !self.neighbour.has_same_session(&neighbour) {
            self.event(SessionEvent::End(SessionEnd::Reconfigured), now_ms);
            (self.settings, self.session) = (settings, Session::new(settings, now_ms));
        }
        match (neighbour.bfd, &mut self.bfd) {
            (Some(timers), Some(bfd)) => bfd.watch.set_timers(timers),
            (Some(_), None) => {}
            (None, _) => self.end_bfd(),
        }
        Peer { neighbour, ..self }
    }

    pub(super) fn end(mut self, end: SessionEnd, now_ms: u64) {
        self.event(SessionEvent::End(end), now_ms);
        self.end_bfd();
    }

    fn end_bfd(&mut self) {
        self.bfd_error = None;
        if let Some(mut bfd) = self.bfd.take() {
            (0..ADMIN_DOWNS).for_each(|_| drop(bfd.socket.send(&bfd.watch.end())));
        }
    }

    /// Follows the interfaces, addresses and routes of the machine.
    pub(super) fn follow_machine(&mut self, interfaces: &[Link], receivers: &mut PathReceivers, now_ms: u64) {
        let found = self.target.as_ref().ok().filter(|_| self.since_ms.is_some()).map(|target| target.ip);
        self.target = Target::find(&self.neighbour.router, interfaces, found);
        self.interfaces = interfaces.to_vec();
        self.choose_next_hops();
        self.bfd_error = self.open_bfd(receivers, now_ms).err().map(|error| format!("BFD does not work: {error}"));
    }

    fn own_address(&self) -> Option<IpAddr> {
        self.connection.as_ref()?.own_address()
    }

    fn choose_next_hops(&mut self) {
        if let (Some(own), Ok(target)) = (self.own_address(), &self.target) {
            self.next_hops = next_hops(&self.neighbour, own, target.link(), &self.interfaces);
        }
    }

    /// Opens the sockets of BFD, and replaces the sender if the addresses have changed.
    fn open_bfd(&mut self, receivers: &mut PathReceivers, now_ms: u64) -> io::Result<()> {
        let (Some(timers), Ok(target)) = (self.neighbour.bfd, self.target.clone()) else { return Ok(()) };
        receivers.open_for(&self.neighbour, target)?;
        // The router expects the address of the BGP session.
        let source = self.own_address().or(self.neighbour.source).map_or_else(|| default_source(target), Ok)?;
        let path = (target, source, self.neighbour.is_distant);
        if self.bfd.as_ref().is_none_or(|bfd| bfd.path != path) {
            // A random discriminator keeps the router from taking a new process for the old one (RFC 5880 §6.8.1).
            let number = random::<u32>().max(1);
            let socket = sender(&self.neighbour, target, source, number)?;
            let watch = self.bfd.take().map_or_else(|| PathWatch::new(number, timers, now_ms), |bfd| bfd.watch);
            self.bfd = Some(Bfd { watch, socket, path });
        }
        Ok(())
    }

    /// Handles a BFD packet if it is from this router.
    pub(super) fn receive_bfd(&mut self, from: SocketAddr, packet: &[u8], now_ms: u64) {
        let is_sender = |bfd: &&mut Bfd| bfd.path.0.socket(bfd.path.0.ip, from.port()) == from;
        let result = self.bfd.as_mut().filter(is_sender).map(|bfd| bfd.watch.receive(packet, now_ms));
        let is_new = self.session.since_ms().is_some_and(|since_ms| now_ms < since_ms + BFD_RESTART_MS);
        self.follow_bfd(result.map(|(packet, event)| (packet, event.filter(|_| !is_new))), now_ms);
    }

    fn follow_bfd(&mut self, result: Option<(Option<impl AsRef<[u8]>>, Option<PathEvent>)>, now_ms: u64) {
        let (Some((packet, event)), Some(bfd)) = (result, &self.bfd) else { return };
        // A lost packet is followed by the next one.
        let _ = packet.map(|packet| bfd.socket.send(packet.as_ref()));
        if let Some(event) = event {
            self.event(SessionEvent::Path(event), now_ms);
        }
    }

    /// `position` is that of the neighbour in the settings.
    pub(super) fn tick(&mut self, offers: &Offers, position: usize, now_ms: u64) {
        let result = self.bfd.as_mut().map(|bfd| bfd.watch.tick(now_ms));
        self.follow_bfd(result, now_ms);
        let lacks_bfd = self.neighbour.bfd.is_some() && !self.has_bfd();
        if !lacks_bfd || self.since_ms.is_none() {
            self.bfd_fine_ms = now_ms;
        }
        let routes = offers.routes.iter().filter(|(_, offer)| offer.standing != Standing::Withdrawn);
        let advertisement = Advertisement {
            prefixes: routes
                .map(|(prefix, offer)| (*prefix, self.stagger.demotion(*prefix, offer.demotion, position, now_ms)))
                .collect(),
            next_hops: self.next_hops,
            is_backup: self.neighbour.is_backup,
            communities: self.neighbour.communities.clone(),
        };
        self.event(SessionEvent::Routes(advertisement), now_ms);
        if let Some(event) = self.connection.as_mut().and_then(|connection| connection.look(&self.neighbour)) {
            if event == SessionEvent::Connected {
                self.choose_next_hops();
            }
            self.event(event, now_ms);
        }
        if !lacks_bfd || now_ms >= self.began_ms + BFD_WAIT_MS {
            self.event(SessionEvent::Tick, now_ms);
        }
        self.log_routes(offers);
    }

    fn event(&mut self, event: SessionEvent, now_ms: u64) {
        let is_planned = matches!(event, SessionEvent::End(_));
        for effect in self.session.handle(event, now_ms) {
            match effect {
                SessionEffect::Connect => {
                    match self.target.clone().map_err(|error| error.to_string()).and_then(|target| {
                        Connection::start(&self.neighbour, target).map_err(|error| error.to_string())
                    }) {
                        Ok(connection) => self.connection = Some(connection),
                        Err(reason) => self.event(SessionEvent::Disconnected(reason), now_ms),
                    }
                }
                SessionEffect::Send(bytes) => self.connection.iter_mut().for_each(|connection| connection.send(&bytes)),
                SessionEffect::Close => self.connection.take().into_iter().for_each(Connection::close),
            }
        }
        let (router, reason) = (&self.neighbour.router, self.session.problem().unwrap_or_default());
        let is_news =
            !reason.is_empty() && self.logged_failures.len() < MAX_LOGGED && !self.logged_failures.contains(reason);
        match (self.since_ms, self.session.hold_s()) {
            (None, Some(hold_time_s)) => {
                self.since_ms = Some(wall_ms());
                self.logged_failures.clear();
                tracing::info!(%router, hold_time_s, "the session with the router is established");
            }
            (Some(_), None) => {
                self.since_ms = None;
                self.logged_failures.insert(reason.to_owned());
                match is_planned {
                    true => tracing::info!(%router, reason, "the session with the router has ended"),
                    false => tracing::warn!(%router, reason, "the session with the router has ended"),
                }
                for prefix in std::mem::take(&mut self.logged).keys() {
                    tracing::info!(%prefix, %router, reason, "the route is withdrawn");
                }
            }
            (None, None) if is_news && !is_planned => {
                self.logged_failures.insert(reason.to_owned());
                tracing::warn!(%router, reason, "there is no session with the router");
            }
            _ => {}
        }
    }

    /// Logs each change of the routes that the router has, with its reason.
    fn log_routes(&mut self, offers: &Offers) {
        let router = &self.neighbour.router;
        let preference = |prefix| Some((prefix, offers.routes.get(&prefix)?.demotion.is_some()));
        let now: BTreeMap<IpNet, bool> = self.session.announced().filter_map(preference).collect();
        let problem = |prefix: &IpNet| offers.routes.get(prefix).and_then(|offer| offer.problem.as_deref());
        for (prefix, is_last_resort) in now.iter().filter(|(prefix, it)| self.logged.get(prefix) != Some(it)) {
            let reason = problem(prefix).unwrap_or("the node can serve it");
            match is_last_resort {
                true => {
                    tracing::info!(%prefix, %router, reason, "the route is announced with a low preference")
                }
                false => tracing::info!(%prefix, %router, reason, "the route is announced"),
            }
        }
        for prefix in self.logged.keys().filter(|prefix| !now.contains_key(prefix)) {
            let reason = match offers.routes.contains_key(prefix) {
                true => problem(prefix).unwrap_or("the machine has lost its next hop"),
                false => "the node no longer has this route; `grapevine service list` shows its addresses",
            };
            tracing::info!(%prefix, %router, reason, "the route is withdrawn");
        }
        self.logged = now;
    }

    fn has_bfd(&self) -> bool {
        self.bfd.as_ref().is_some_and(|bfd| bfd.watch.is_up())
    }

    pub(super) fn announced(&self) -> impl Iterator<Item = IpNet> {
        self.session.announced()
    }

    pub(super) fn unnumbered_link(&self) -> Option<u32> {
        let RouterAddress::Interface(name) = &self.neighbour.router else { return None };
        self.interfaces.iter().find(|link| link.name == *name).map(|link| link.index)
    }

    pub(super) fn probed_link(&self) -> Option<u32> {
        self.target.as_ref().ok().filter(|_| self.neighbour.is_probed && self.since_ms.is_some())?.link()
    }

    /// The state of the sessions. `carried` are the prefixes in all sessions of the node.
    pub(super) fn report(&self, offers: &Offers, carried: &BTreeSet<IpNet>, now_ms: u64) -> RouterState {
        let router = self.target.as_ref().ok().map(|target| target.ip).or(self.neighbour.router.ip());
        let routes = self.announced().filter_map(|prefix| offers.routes.get(&prefix));
        let session = RouterSession {
            router: router.unwrap_or(Ipv6Addr::UNSPECIFIED.into()),
            asn: self.neighbour.asn,
            since_ms: self.since_ms,
            announced: routes.flat_map(|offer| offer.addresses.iter().copied()).collect(),
            has_bfd: self.has_bfd(),
            problem: self.problem(carried, now_ms),
        };
        let prefixes = self.announced().filter(|prefix| prefix.prefix_len() < prefix.max_prefix_len()).collect();
        RouterState { session, interface: self.neighbour.router.interface().map(str::to_owned), prefixes }
    }

    fn problem(&self, carried: &BTreeSet<IpNet>, now_ms: u64) -> Option<String> {
        let is_far = |target: &Target| !self.neighbour.is_distant && target.egress.is_some_and(|it| it.has_gateway);
        let is_lost = |(prefix, _): &(IpNet, String)| !carried.contains(prefix);
        let of_bgp = match &self.target {
            // Routers often have one session for each address family.
            _ if self.since_ms.is_some() => self.session.left_out().into_iter().find(is_lost).map(|(_, reason)| reason),
            Err(error) => Some(error.to_string()),
            Ok(target) if is_far(target) => {
                Some("it is in no network of this machine; if routers are in between, add the word multihop".to_owned())
            }
            Ok(_) => self.session.problem().map(str::to_owned),
        };
        let late_bfd = || match &self.bfd {
            _ if now_ms < self.bfd_fine_ms + BFD_LATE_MS => None,
            Some(bfd) if bfd.watch.is_shut_down() => Some("BFD is shut down on the router"),
            _ if self.neighbour.is_direct_only => Some(
                "BFD is not up; enable it on the router. FRR with ttl-security sends multihop BFD, so remove gtsm or bfd",
            ),
            _ => Some("BFD is not up; enable it on the router, or remove the word bfd"),
        };
        of_bgp.or_else(|| self.bfd_error.clone()).or_else(|| late_bfd().map(str::to_owned))
    }
}

fn session_settings(neighbour: &Neighbour, own_asn: u32, router_id: u32) -> SessionSettings {
    let is_v6 = neighbour.router.ip().is_none_or(|ip| ip.is_ipv6());
    SessionSettings { own_asn, router_id, neighbour_asn: neighbour.asn, hold_s: neighbour.hold_s, is_v6 }
}
