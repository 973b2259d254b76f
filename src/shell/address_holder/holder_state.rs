//! The node's part in holding the service addresses, for requests.

use std::net::SocketAddr;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::timeout;

use super::condition::NodeCondition;
use crate::netlink::links;
use crate::vocabulary::{OtherMachine, ServiceReport};

/// The holder reads the node's condition several times in this time.
const REPORT_TIME: Duration = Duration::from_millis(600);

/// Tells the node's part, and changes its condition.
#[derive(Clone, Debug, Default)]
pub struct HolderState {
    /// The part in the addresses of the cluster.
    pub report: watch::Sender<ServiceReport>,
    /// The machines outside the cluster that have an address which this node holds.
    pub others: watch::Sender<Vec<OtherMachine>>,
    /// The port for heartbeats, once it is open.
    pub port: watch::Sender<Option<u16>>,
    /// The node's condition.
    pub condition: watch::Sender<NodeCondition>,
}

impl HolderState {
    /// Hands over all addresses, or lets the node take some again. Returns when the report shows it.
    pub async fn drain(&self, is_drained: bool) {
        let mut report = self.report.subscribe();
        let is_new =
            self.condition.send_if_modified(|it| std::mem::replace(&mut it.is_drained, is_drained) != is_drained);
        if is_new && !report.borrow().addresses.is_empty() {
            // Another problem can hide the change.
            let _ = timeout(REPORT_TIME, report.changed()).await;
        }
    }

    /// The node's part, and where other nodes reach it.
    pub fn report(&self) -> ServiceReport {
        let networks = self.port.borrow().map(|port| (port, links().unwrap_or_default()));
        let heartbeats = networks.into_iter().flat_map(|(port, links)| {
            let addresses = links.into_iter().flat_map(|link| link.networks);
            addresses.map(move |network| SocketAddr::new(network.addr(), port))
        });
        ServiceReport { heartbeats: heartbeats.collect(), ..self.report.borrow().clone() }
    }
}
