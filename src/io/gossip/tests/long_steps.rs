//! SWIM goes on while the driver is in a long step.

use std::net::SocketAddr;
use std::sync::{Arc, mpsc as std_mpsc};
use std::time::Duration;

use grapevine_configuration::access::Revocations;
use grapevine_configuration::encryption::KeySealer;
use grapevine_configuration::tables::CredentialId;
use grapevine_dns::clock::Now;
use grapevine_membership::swim::MemberState;
use grapevine_node::inquiry::{Inquiry, Reply};
use grapevine_node::node::{Effect, Event, Node, NodeConfig, NodeStatus, WAITING_BYTES};
use grapevine_replication::StoredState;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::{Core, DEADLINE, any_port, secrets};
use crate::gossip::{Driver, DriverOptions, Endpoint, Ports, SystemClock};

/// A node whose step with the zone files lasts until the test ends it.
struct Slow {
    node: Node,
    began: mpsc::UnboundedSender<()>,
    end: std_mpsc::Receiver<()>,
}

impl Core for Slow {
    fn handle(&mut self, event: Event, now: Now) -> Vec<Effect> {
        if matches!(event, Event::Files(_)) {
            self.began.send(()).expect("the test waits");
            let _ = self.end.recv();
        }
        self.node.handle(event, now)
    }

    fn next_deadline(&self) -> Option<Duration> {
        self.node.next_deadline()
    }

    fn node_status(&self, now: Now) -> NodeStatus {
        self.node.node_status(now)
    }

    fn node(&self) -> &Node {
        &self.node
    }
}

/// A driver with a thread and a runtime of its own, which its core can block.
fn start<C: Core + 'static>(
    name: &str,
    seeds: Vec<SocketAddr>,
    shutdown: &CancellationToken,
    core: impl FnOnce(Node) -> C + Send + 'static,
) -> (SocketAddr, Ports) {
    let (name, shutdown, (started, ports)) = (name.to_owned(), shutdown.clone(), std_mpsc::channel());
    let run = async move {
        let endpoint = Endpoint::bind(any_port(), secrets("home", &[1]), Arc::default()).await.expect("a free port");
        let (gossip, clock) = (endpoint.local_addr(), SystemClock::start());
        let config = NodeConfig {
            name,
            cluster: "home".to_owned(),
            gossip,
            id: grapevine_membership::swim::process_id(gossip.port().into()),
            joins: !seeds.is_empty(),
            seeds,
            settings: Default::default(),
            seed: 1,
            waiting_bytes: WAITING_BYTES,
            history_bytes: 1 << 20,
            sealer: Arc::new(KeySealer::new(Vec::new())),
        };
        let node = Node::new(config, StoredState::default(), clock.now());
        let options = DriverOptions { clock, zones: Arc::default(), history: mpsc::channel(1).0, shutdown };
        let (driver, ports) = Driver::new(Box::new(core(node)), crate::gossip::Network::Real(endpoint), options);
        started.send((gossip, ports)).expect("the test waits");
        // It ends with an error when the test drops its ports.
        let _ = driver.run().await;
    };
    std::thread::spawn(|| {
        tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime").block_on(run)
    });
    ports.recv().expect("the driver starts")
}

#[tokio::test]
async fn a_node_in_a_long_step_answers_probes_confirms_revocations_and_detects_a_failure() {
    let (stop, (began, mut has_begun), (end, ends)) =
        (CancellationToken::new(), mpsc::unbounded_channel(), std_mpsc::channel());
    let (seed, busy) = start("busy", Vec::new(), &stop, |node| Slow { node, began, end: ends });
    busy.files.send(Vec::new()).await.expect("the driver runs");
    has_begun.recv().await.expect("the step begins");

    // Only the busy node can tell these two of each other.
    let [(_, watcher), (_, failing)] = ["watcher", "failing"].map(|name| start(name, vec![seed], &stop, |node| node));
    let state = |node_status: &NodeStatus, name: &str| {
        node_status.members.iter().find(|member| member.name == name).map(|member| member.state)
    };
    let sees = async |node: &Ports, name: &str, wanted: MemberState| {
        let seen =
            timeout(DEADLINE, node.status_handle.wait_for(|node_status| state(node_status, name) == Some(wanted)))
                .await;
        seen.unwrap_or_else(|_| panic!("{name} is not {wanted:?}"));
    };
    sees(&watcher, "failing", MemberState::Alive).await;
    drop(failing);
    // That takes as long as it would take to declare the busy node down.
    sees(&watcher, "failing", MemberState::Down).await;
    assert_ne!(state(&watcher.status_handle.last(), "busy"), Some(MemberState::Down));

    let revocations = Revocations { credentials: [CredentialId([7; 16])].into(), ..Revocations::default() };
    let (reply, answer) = oneshot::channel();
    let (other, mut members) = (watcher.status_handle.last().gossip, watcher.asked);
    busy.urgent_inquiries.send((other, Inquiry::Revoke(revocations.clone()), reply)).await.expect("the thread runs");
    let (inquiry, confirmation) = timeout(DEADLINE, members.recv()).await.ok().flatten().expect("an inquiry in time");
    assert_eq!(inquiry, Inquiry::Revoke(revocations.clone()));
    confirmation.send(Reply::Revoked).expect("the driver waits");
    assert_eq!(timeout(DEADLINE, answer).await.expect("an answer in time"), Ok(Ok(Reply::Revoked)));
    let (reply, answer) = oneshot::channel();
    watcher.inquiries.send((seed, Inquiry::Revoke(revocations), reply)).await.expect("the driver runs");
    assert_eq!(timeout(DEADLINE, answer).await.expect("an answer in time"), Ok(Ok(Reply::Revoked)));

    end.send(()).expect("the step waits");
    sees(&busy, "failing", MemberState::Down).await;
    sees(&busy, "watcher", MemberState::Alive).await;
    stop.cancel();
}
