//! The thread with the BGP and BFD sessions.
//!
//! It is a thread of its own, so that nothing else that the node does delays it. If the process dies, its connections end, and
//! the routers remove the routes at once.

use std::collections::BTreeSet;
use std::io;
use std::net::Ipv4Addr;
use std::time::Duration;

use grapevine_configuration::service_address::BgpSettings;
use grapevine_io::ports::publish;
use ipnet::IpNet;
use tokio::sync::watch;
use tokio::time::Instant;

use super::next_hop::{own_interfaces, router_id};
use super::path_link::PathReceivers;
use super::peer::{Offers, Peer};
use super::route_state::{RouteState, RouterLinks};
use crate::bgp::SessionEnd;

/// How often the thread polls its sockets, and how often it looks for settings while it has no neighbour.
const TICK: Duration = Duration::from_millis(10);
const IDLE: Duration = Duration::from_millis(250);
/// How often it reads the machine's addresses and routes.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// The most BFD packets that are read in one tick.
const MAX_PACKETS: usize = 1024;

/// The state of the thread.
#[derive(Debug)]
pub struct RouteAnnouncer {
    name: String,
    peers: Vec<Peer>,
    routes: RouteState,
    settings: watch::Receiver<BgpSettings>,
    receivers: PathReceivers,
    /// The BGP identifier if none is set. It is chosen once, because a change resets all sessions.
    default_id: Option<u32>,
}

impl RouteAnnouncer {
    /// Starts the thread of the node with this name. Returns the sender of the decisions. With `None`, or without the
    /// sender, the thread ends.
    pub fn start(name: String, routes: RouteState) -> io::Result<watch::Sender<Option<Offers>>> {
        let (sender, decisions) = watch::channel(Some(Offers::default()));
        let mut settings = routes.settings.subscribe();
        settings.mark_changed();
        let (peers, receivers, default_id) = Default::default();
        let thread = RouteAnnouncer { name, peers, routes, settings, receivers, default_id };
        std::thread::Builder::new().name("routes".to_owned()).spawn(move || thread.run(&decisions))?;
        Ok(sender)
    }

    fn run(mut self, decisions: &watch::Receiver<Option<Offers>>) {
        let mut next_look = Instant::now();
        while decisions.has_changed().is_ok() {
            let Some(offers) = decisions.borrow().clone() else { break };
            let now_ms = self.routes.now_ms();
            if self.settings.has_changed().unwrap_or(false) {
                self.configure(&offers, now_ms);
                next_look = Instant::now();
            }
            if Instant::now() >= next_look && !self.peers.is_empty() {
                next_look = Instant::now() + LOOK_EVERY;
                let interfaces = own_interfaces(&offers.shared);
                self.peers.iter_mut().for_each(|peer| peer.follow_machine(&interfaces, &mut self.receivers, now_ms));
            }
            for (from, packet) in std::iter::from_fn(|| self.receivers.receive()).take(MAX_PACKETS) {
                self.peers.iter_mut().for_each(|peer| peer.receive_bfd(from, &packet, now_ms));
            }
            self.peers.iter_mut().enumerate().for_each(|(position, peer)| peer.tick(&offers, position, now_ms));
            self.report(&offers, now_ms);
            std::thread::sleep(if self.peers.is_empty() { IDLE } else { TICK });
        }
        let now_ms = self.routes.now_ms();
        self.peers.drain(..).for_each(|peer| peer.end(SessionEnd::Shutdown, now_ms));
        self.routes.sessions.send_replace(Vec::new());
    }

    /// Applies new settings. Only the sessions whose own settings have changed are reset.
    fn configure(&mut self, offers: &Offers, now_ms: u64) {
        let BgpSettings { asn, router_id: id, neighbours } = self.settings.borrow_and_update().clone();
        let mut before = std::mem::take(&mut self.peers);
        for neighbour in neighbours {
            let default = || router_id(&self.name, &own_interfaces(&offers.shared));
            let id = id.map_or_else(|| *self.default_id.get_or_insert_with(default), Ipv4Addr::to_bits);
            let known = before.iter().position(|peer| peer.neighbour.router == neighbour.router);
            self.peers.push(match known {
                Some(at) => before.swap_remove(at).reconfigured(neighbour, asn, id, now_ms),
                None => Peer::new(neighbour, asn, id, now_ms),
            });
        }
        before.into_iter().for_each(|peer| peer.end(SessionEnd::Removed, now_ms));
        if self.peers.iter().all(|peer| peer.neighbour.bfd.is_none()) {
            // Another program may need the port.
            self.receivers = PathReceivers::default();
        }
    }

    fn report(&self, offers: &Offers, now_ms: u64) {
        let carried: BTreeSet<IpNet> = self.peers.iter().flat_map(Peer::announced).collect();
        let sessions = self.peers.iter().map(|peer| peer.report(offers, &carried, now_ms)).collect();
        publish(&self.routes.sessions, sessions);
        let links = RouterLinks {
            unnumbered: self.peers.iter().filter_map(Peer::unnumbered_link).collect(),
            probed: self.peers.iter().filter_map(Peer::probed_link).collect(),
        };
        publish(&self.routes.links, links);
    }
}
