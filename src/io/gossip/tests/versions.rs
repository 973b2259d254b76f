//! A real node with its driver and its store finds versions of a zone, as the rest of the daemon requests them.

use std::path::Path;
use std::sync::Arc;

use grapevine_dns::zone::{Change, Name, Rdata, Record, RecordType, Soa, Zone, ZoneContent};
use grapevine_node::node::{Command, Edit, NoVersion, Node, NodeConfig, WAITING_BYTES};
use grapevine_replication::{
    EditOrigin, EditSource, FoundVersion, HistoryError, HistoryPage, HistoryQuery, VersionName,
};
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{DEADLINE, any_port, eventually, secrets};
use crate::gossip::{Driver, DriverError, DriverOptions, Endpoint, Ports, SystemClock};
use crate::ports::{Published, VersionRequest};
use crate::store::{Store, Writer};

fn origin() -> Name {
    "corp.example.".parse().unwrap()
}

fn content() -> Zone {
    let host = Rdata::new(origin().as_wire());
    let (mname, rname) = (host.clone(), host.clone());
    let soa = Soa { ttl: 60, mname, rname, serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1 };
    let mut content = ZoneContent::new(origin(), soa);
    content.add(Record { owner: origin(), rtype: RecordType::NS, ttl: 60, rdata: host });
    content.into()
}

struct Running {
    commands: mpsc::Sender<(
        Command,
        oneshot::Sender<Result<grapevine_node::node::Applied, grapevine_node::node::CommandError>>,
    )>,
    versions: mpsc::Sender<VersionRequest>,
    zones: Arc<Published>,
    shutdown: CancellationToken,
    driver: JoinHandle<Result<(), DriverError>>,
    store: JoinHandle<()>,
}

impl Running {
    async fn start(data: &Path, files: Vec<Zone>) -> Running {
        let endpoint = Endpoint::bind(any_port(), secrets("home", &[1]), Arc::default()).await.unwrap();
        let (store, saved) = Store::open(data).unwrap();
        let (clock, shutdown, zones) = (SystemClock::start(), CancellationToken::new(), Arc::new(Published::default()));
        let config = NodeConfig {
            name: "ns1".to_owned(),
            cluster: "home".to_owned(),
            gossip: endpoint.local_addr(),
            id: grapevine_membership::swim::process_id(1),
            seeds: Vec::new(),
            joins: false,
            settings: Default::default(),
            seed: 1,
            waiting_bytes: WAITING_BYTES,
            history_bytes: 1 << 20,
            sealer: Default::default(),
        };
        let node = Node::new(config, saved, clock.now());
        let (history, questions) = mpsc::channel(1);
        let options = DriverOptions { clock, zones: zones.clone(), history, shutdown: shutdown.clone() };
        let (driver, ports) = Driver::new(Box::new(node), crate::gossip::Network::Real(endpoint), options);
        let Ports { commands, versions, writes, written, files: offer, .. } = ports;
        let writer = Writer::start(store, writes, written, Default::default()).unwrap();
        let driver = tokio::spawn(driver.run());
        offer.send(files).await.unwrap();
        let served = zones.clone();
        eventually("the zone is served", || served.load().get(&origin()).is_some()).await;
        Running { commands, versions, zones, shutdown, driver, store: tokio::spawn(keep(writer, questions)) }
    }

    fn served(&self) -> Arc<Zone> {
        self.zones.load().get(&origin()).unwrap().clone()
    }

    async fn add(&self, label: &str) {
        let owner = origin().child(label.as_bytes()).unwrap();
        let rdata = Rdata::new([192, 0, 2, 1].as_slice());
        let changes = vec![Change::Add(Record { owner, rtype: RecordType::A, ttl: 60, rdata })];
        let edit = Edit { zone: origin(), changes, serial: None, source: EditSource::new(EditOrigin::Api) };
        let (reply, done) = oneshot::channel();
        self.commands.send((Command::Edit(edit), reply)).await.unwrap();
        done.await.unwrap().unwrap();
    }

    async fn find(&self, version: VersionName) -> Result<Arc<FoundVersion>, NoVersion> {
        let (reply, found) = oneshot::channel();
        self.versions.send((origin(), version, reply)).await.unwrap();
        timeout(DEADLINE, found).await.expect("it is answered in time").unwrap()
    }

    async fn stop(self) {
        self.shutdown.cancel();
        timeout(DEADLINE, self.driver).await.unwrap().unwrap().unwrap();
        timeout(DEADLINE, self.store).await.unwrap().unwrap();
    }
}

/// Passes requests about the history to the store's thread, as the daemon does.
async fn keep(
    writer: Writer,
    mut questions: mpsc::Receiver<(HistoryQuery, oneshot::Sender<Result<HistoryPage, HistoryError>>)>,
) {
    loop {
        tokio::select! {
            () = writer.ended() => break,
            Some((query, reply)) = questions.recv() => writer.read(move |store| store.history(&query), reply).await,
        }
    }
    tokio::task::spawn_blocking(move || writer.close()).await.unwrap();
}

#[tokio::test]
async fn a_version_is_found_right_after_an_edit_and_after_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let node = Running::start(directory.path(), vec![content()]).await;
    // A provisional zone has no version yet.
    let first = timeout(DEADLINE, async {
        loop {
            let served = node.served();
            if served.version() != [0; 8] {
                return served;
            }
            tokio::task::yield_now().await;
        }
    });
    let first = first.await.unwrap();
    for label in ["a", "b", "c"] {
        node.add(label).await;
    }
    let found = node.find(VersionName::of(&first)).await.unwrap();
    assert_eq!((&found.zone, found.added_since.len()), (&*first, 3));
    node.stop().await;

    let node = Running::start(directory.path(), Vec::new()).await;
    assert_eq!(node.find(VersionName::of(&first)).await.unwrap().zone, *first);
    let unknown = node.find(VersionName { serial: 1, hash: [9; 8] }).await;
    assert_eq!(unknown.unwrap_err(), NoVersion::Unknown { zone: origin(), serial: 1 });
    node.stop().await;
}
