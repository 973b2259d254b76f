//! The state of a node's announcements that requests can read, and the decisions that other members can bind.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use grapevine_configuration::service_address::{BgpSettings, Impairment, RouterState};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::bgp::Announcer;

/// The interfaces to the routers, by their numbers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct RouterLinks {
    /// Those of unnumbered sessions.
    pub unnumbered: BTreeSet<u32>,
    /// Those of established sessions that allow probes.
    pub probed: BTreeSet<u32>,
}

/// A handle to that state.
#[derive(Clone, Debug)]
pub struct RouteState {
    /// The settings in use.
    pub settings: watch::Sender<BgpSettings>,
    /// The sessions with the routers.
    pub sessions: watch::Sender<Vec<RouterState>>,
    /// Their interfaces.
    pub links: watch::Sender<RouterLinks>,
    announcer: Arc<Mutex<Announcer>>,
    began: Instant,
}

impl Default for RouteState {
    fn default() -> RouteState {
        let (settings, sessions, links, announcer) = Default::default();
        RouteState { settings, sessions, links, announcer, began: Instant::now() }
    }
}

impl RouteState {
    /// Whether the node has BGP neighbours.
    pub fn has_routers(&self) -> bool {
        !self.settings.borrow().neighbours.is_empty()
    }

    /// The addresses that the sessions carry. One that several carry is repeated.
    pub fn announced<T: FromIterator<IpAddr>>(&self) -> T {
        self.sessions.borrow().iter().flat_map(|it| it.session.announced.iter().copied()).collect()
    }

    /// Calls the announcer with the present time on its clock.
    pub fn with<T>(&self, call: impl FnOnce(&mut Announcer, u64) -> T) -> T {
        let mut announcer = self.announcer.lock();
        call(&mut announcer, self.now_ms())
    }

    /// The time on that clock.
    pub fn now_ms(&self) -> u64 {
        self.began.elapsed().as_millis() as u64
    }

    /// Whether this node promises to keep announcing these addresses, to a node with this impairment.
    pub fn stays(&self, addresses: &[IpAddr], to: Impairment) -> bool {
        self.with(|announcer, now_ms| announcer.promise(addresses, to, now_ms))
    }
}
