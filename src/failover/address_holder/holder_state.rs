//! The node's part in holding the service addresses, for requests.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::service_address::{Drain, OtherMachine, ServicePlan, ServiceReport};
use grapevine_io::host::spawn_blocking;
use grapevine_io::netlink::{is_link_local, links};
use tokio::sync::{Mutex, watch};
use tokio::time::timeout;

use super::state_files::StateFiles;
use crate::election::NodeCondition;

/// The report follows the node's condition within this time.
const REPORT_TIME: Duration = Duration::from_millis(600);

/// Reports the node's part, and changes its condition.
#[derive(Clone, Debug, Default)]
pub struct HolderState {
    /// The settings in use.
    pub plan: watch::Sender<ServicePlan>,
    /// The setting `dns.drain-file`.
    pub drain_file: watch::Sender<Option<PathBuf>>,
    /// The part in the addresses of the cluster.
    pub report: watch::Sender<ServiceReport>,
    /// The service addresses in the node's LANs. They change before `report` does.
    pub in_lan: watch::Sender<Vec<IpAddr>>,
    /// The machines outside the cluster that have an address which this node holds.
    pub others: watch::Sender<Vec<OtherMachine>>,
    /// The port for heartbeats, once it is open.
    pub port: watch::Sender<Option<u16>>,
    /// The node's condition.
    pub condition: watch::Sender<NodeCondition>,
    /// Why the node cannot check its drain file.
    pub drain_file_problem: watch::Sender<Option<String>>,
    /// The files in the data directory.
    pub files: StateFiles,
    /// The lock keeps the file and the condition of concurrent drains consistent.
    draining: Arc<Mutex<()>>,
}

/// Why a drain could not be started or ended. Nothing was changed.
#[derive(Debug, thiserror::Error)]
pub enum DrainError {
    /// This drain file exists.
    #[error("nothing was changed: the node stays drained while the file {0} exists; remove it first")]
    DrainFile(String),
    /// The file that persists the drain cannot be changed.
    #[error("cannot {verb} {}: {error}", .path.display())]
    Marker {
        /// `create` or `remove`.
        verb: &'static str,
        /// The file.
        path: PathBuf,
        /// The cause.
        error: io::Error,
    },
    /// The task that changes the file has failed.
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
}

impl HolderState {
    /// The state of a node that starts: it is drained if its last drain was persistent.
    pub fn new(data: PathBuf) -> HolderState {
        let files = StateFiles(data);
        let drain = files.is_drained().then_some(Drain { persist: true, force: false });
        if drain.is_some() {
            tracing::warn!("this node is still drained, and serves no service address until `grapevine drain --end`");
        }
        let condition = watch::Sender::new(NodeCondition { drain, ..NodeCondition::default() });
        HolderState { condition, files, ..HolderState::default() }
    }

    /// Drains the node, or ends its drain. The options of an earlier drain stay in effect. Returns when the report shows it.
    pub async fn drain(&self, drain: Option<Drain>) -> Result<(), DrainError> {
        if let Some(file) = self.condition.borrow().drain_file.as_ref().filter(|_| drain.is_none()) {
            return Err(DrainError::DrainFile(file.to_string()));
        }
        let (draining, mut report) = (self.draining.lock().await, self.report.subscribe());
        if drain.is_none_or(|drain| drain.persist) {
            let files = self.files.clone();
            spawn_blocking(move || files.set_drained(drain.is_some())).await??;
        }
        let before = self.condition.borrow().drain;
        let Drain { persist, force } = before.unwrap_or_default();
        let drain = drain.map(|new| Drain { persist: new.persist || persist, force: new.force || force });
        self.condition.send_modify(|it| (it.drain, it.drains) = (drain, it.drains.wrapping_add(1)));
        drop(draining);
        match drain {
            _ if drain == before => {}
            Some(Drain { persist, force }) => tracing::info!(persist, force, "this node is drained"),
            None => tracing::info!("the drain of this node has ended"),
        }
        if drain != before && !report.borrow().addresses.is_empty() {
            // Another problem can hide the change.
            let _ = timeout(REPORT_TIME, report.changed()).await;
        }
        Ok(())
    }

    /// The node's part, and where other nodes reach it.
    pub fn report(&self) -> ServiceReport {
        let heartbeats = self.port.borrow().into_iter().flat_map(|port| {
            let own = links().unwrap_or_default().into_iter().flat_map(|link| link.networks).map(|it| it.addr());
            own.filter(|ip| !is_link_local(*ip)).map(move |ip| SocketAddr::new(ip, port))
        });
        ServiceReport { heartbeats: heartbeats.collect(), ..self.report.borrow().clone() }
    }
}
