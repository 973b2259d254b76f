//! The requests of anycast to the process that sets addresses. The holder's thread passes them on with its own.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use grapevine_io::netlink::LOOPBACK;
use grapevine_io::ports::publish;
use tokio::sync::{mpsc, watch};

use super::orders::{HeldAddress, OrderOutcome, Orders, RouteProbe};
use crate::bgp::Reached;

/// The most probes, and the most results, that wait. A lost one is followed by the next.
const MAX_WAITING: usize = 256;

/// The state that anycast needs on the machine.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct AnycastOrders {
    /// The addresses for the loopback interface.
    pub addresses: Vec<IpAddr>,
    /// The interfaces with unnumbered sessions.
    pub unnumbered: BTreeSet<u32>,
}

/// The service addresses on the loopback interface.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct LoopbackAddresses {
    /// The addresses that the machine has.
    pub set: BTreeSet<IpAddr>,
    /// The addresses that cannot be set, with the reasons.
    pub failures: BTreeMap<IpAddr, String>,
}

/// The end of the node.
#[derive(Debug)]
pub struct AnycastHandle {
    /// The wanted state.
    pub orders: watch::Sender<AnycastOrders>,
    /// The result.
    pub loopback: watch::Receiver<LoopbackAddresses>,
    /// The probes to send.
    pub probes: mpsc::Sender<RouteProbe>,
    /// Their results.
    pub reached: mpsc::Receiver<(IpAddr, Reached)>,
}

/// The end of the holder's thread.
#[derive(Debug)]
pub(super) struct AnycastPorts {
    orders: watch::Receiver<AnycastOrders>,
    loopback: watch::Sender<LoopbackAddresses>,
    probes: mpsc::Receiver<RouteProbe>,
    reached: mpsc::Sender<(IpAddr, Reached)>,
}

impl AnycastPorts {
    pub(super) fn new() -> (AnycastPorts, AnycastHandle) {
        let ((orders_in, orders), (loopback_in, loopback)) =
            (watch::channel(AnycastOrders::default()), watch::channel(LoopbackAddresses::default()));
        let ((probes_in, probes), (reached_in, reached)) = (mpsc::channel(MAX_WAITING), mpsc::channel(MAX_WAITING));
        (
            AnycastPorts { orders, loopback: loopback_in, probes, reached: reached_in },
            AnycastHandle { orders: orders_in, loopback, probes: probes_in, reached },
        )
    }

    pub(super) fn is_idle(&self) -> bool {
        self.orders.borrow().addresses.is_empty()
    }

    /// Whether new orders should be sent at once.
    pub(super) fn has_news(&self) -> bool {
        self.orders.has_changed().unwrap_or(false) || !self.probes.is_empty()
    }

    pub(super) fn add_to(&mut self, orders: &mut Orders) {
        let wanted = self.orders.borrow_and_update();
        let free =
            Vec::from_iter(wanted.addresses.iter().filter(|it| orders.hold.iter().all(|held| held.address != **it)));
        orders.hold.extend(free.into_iter().map(|&address| HeldAddress { address, link: LOOPBACK }));
        orders.unnumbered.clone_from(&wanted.unnumbered);
        orders.route_probes.extend(std::iter::from_fn(|| self.probes.try_recv().ok()));
    }

    /// Passes on the results for anycast, and removes their failures from the outcome.
    pub(super) fn take_from(&self, outcome: &mut OrderOutcome) {
        let wanted = self.orders.borrow().addresses.clone();
        let now = LoopbackAddresses {
            set: outcome.set.iter().filter(|held| held.link == LOOPBACK).map(|held| held.address).collect(),
            failures: outcome.failures.extract_if(.., |(address, _)| wanted.contains(address)).collect(),
        };
        publish(&self.loopback, now);
        for result in outcome.reached.drain(..) {
            let _ = self.reached.try_send(result);
        }
    }
}
