//! Exchanges device sightings with the other members, so that every node knows every device.

use std::sync::Arc;
use std::time::Duration;

use rand::seq::IteratorRandom;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

use super::known_devices::KnownDevices;
use crate::cluster::{Cluster, Ended, others};
use crate::devices::Sighting;
use crate::inquiry::{ListDevices, ShareDevices};
use crate::node::REQUEST_TIMEOUT;
use crate::ports::RecentStatus;

/// The maximum number of devices per message.
const MAX_TOLD: usize = 1000;
/// The maximum number of unanswered messages. Further sightings wait.
const MAX_WAITING: usize = 512;
/// How often a node requests all sightings from another, in case it has missed a message.
const ASK_EVERY: Duration = Duration::from_secs(300);
/// The pause before it looks for another member that answers.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// Sends this node's sightings to the other members.
pub(crate) struct DeviceSharing {
    pub(crate) cluster: Cluster,
    pub(crate) news: mpsc::Receiver<Sighting>,
    pub(crate) devices: Arc<KnownDevices>,
}

impl DeviceSharing {
    pub(super) async fn run(mut self, stop: CancellationToken) -> Ended {
        let mut node_status = RecentStatus::new(self.cluster.status_handle);
        let (mut told, mut asked) = (JoinSet::new(), JoinSet::new());
        let (mut batch, mut ask_at) = (Vec::new(), Instant::now());
        loop {
            tokio::select! {
                () = stop.cancelled() => return Ok("the devices of clients"),
                Some(_) = told.join_next() => {}
                Some(answered) = asked.join_next() => {
                    let all: Option<Vec<Sighting>> = answered.ok().flatten();
                    ask_at = Instant::now() + if all.is_some() { ASK_EVERY } else { ASK_AGAIN };
                    self.devices.learn(&all.unwrap_or_default());
                }
                () = sleep_until(ask_at), if asked.is_empty() => {
                    ask_at = Instant::now() + ASK_AGAIN;
                    let node_status = node_status.get().await;
                    if let Some(member) = others(&node_status).map(|member| member.gossip).choose(&mut rand::rng()) {
                        let members = self.cluster.members.clone();
                        asked.spawn(async move {
                            members.ask(member, ListDevices, REQUEST_TIMEOUT).await.ok().map(|(seen, _)| seen)
                        });
                    }
                }
                count = self.news.recv_many(&mut batch, MAX_TOLD), if told.len() < MAX_WAITING => {
                    if count == 0 {
                        return Ok("the devices of clients");
                    }
                    let node_status = node_status.get().await;
                    for member in others(&node_status).map(|member| member.gossip) {
                        let (members, seen) = (self.cluster.members.clone(), ShareDevices(batch.clone()));
                        // A member that misses it asks for everything later.
                        told.spawn(async move { members.ask(member, seen, REQUEST_TIMEOUT).await.is_ok() });
                    }
                    batch.clear();
                }
            }
        }
    }
}
