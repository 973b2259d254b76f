//! Exchanges device sightings with the other members, so that every node knows every device.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::devices::{AddressEnd, Sighting};
use grapevine_configuration::local::Lease;
use grapevine_control::cluster::{MemberClient, others};
use grapevine_io::host::random;
use grapevine_io::pace::polls;
use grapevine_io::ports::{RecentStatus, StatusScope};
use grapevine_node::inquiry::{ListDevices, NamedRequest, ShareDevices};
use grapevine_node::node::REQUEST_TIMEOUT;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, MissedTickBehavior, sleep, sleep_until, timeout};

use super::known_devices::{DeviceNews, KnownDevices};
use super::state::DevicesFeature;

/// The maximum number of devices per message.
const MAX_TOLD: usize = 1000;
/// The maximum number of unanswered messages. Further sightings wait.
const MAX_WAITING: usize = 512;
/// How often a node requests all sightings from another, in case it has missed a message.
const ASK_EVERY: Duration = Duration::from_mins(5);
/// The pause before it looks for another member that answers, or that lacks its sightings.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// How often a restarted node looks for its first member. Until it has one, it does not know the devices of the others.
const MEMBER_POLL: Duration = Duration::from_millis(5);

/// Reports addresses that devices no longer use.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct ShareEnds(pub(super) Vec<(Sighting, AddressEnd)>);

impl NamedRequest for ShareEnds {
    const WIRE_NAME: &'static str = "devices.share-ends";
    type Answer = ();
}

/// Lists all such addresses.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct ListEnds;

impl NamedRequest for ListEnds {
    const WIRE_NAME: &'static str = "devices.list-ends";
    type Answer = Vec<(Sighting, AddressEnd)>;
}

impl DevicesFeature {
    /// Learns the devices from the stored leases and from one member. After a restart, it waits a moment for the first member.
    pub async fn catch_up(&self) {
        let (mut status, deadline) = (self.cluster.status_handle.members().await, Instant::now() + ASK_AGAIN);
        self.recall_holders();
        self.known.learn(&leases_of_others(&self.cluster.zones.load(), &status.name));
        while status.rejoining && others(&status).next().is_none() && Instant::now() < deadline {
            sleep(MEMBER_POLL).await;
            status = self.cluster.status_handle.members().await;
        }
        if let Some(member) = others(&status).max_by_key(|member| member.in_sync) {
            let _ =
                timeout(ASK_AGAIN, fetch_all(self.cluster.members.clone(), member.gossip, self.known.clone())).await;
        }
    }

    /// Sends this node's sightings to the other members, and requests theirs.
    pub(super) async fn share_sightings(self: Arc<Self>, mut sightings: mpsc::Receiver<DeviceNews>) {
        self.catch_up().await;
        let mut node_status = RecentStatus::new(self.cluster.status_handle.clone(), StatusScope::Members);
        let (mut told, mut asked) = (JoinSet::new(), JoinSet::new());
        let (mut batch, mut ask_at) = (Vec::new(), Instant::now());
        // The members that have all sightings of this node, each with the time since when it is live.
        let (mut informed, mut retries) = (BTreeSet::new(), polls(ASK_AGAIN));
        let mut known = BTreeSet::new();
        retries.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                Some(shared) = told.join_next() => {
                    if let Ok(Err(member)) = shared {
                        informed.retain(|(other, _)| *other != member);
                    }
                }
                _ = retries.tick(), if told.len() < MAX_WAITING => {
                    let live = BTreeSet::from_iter(others(&*node_status.get().await).map(|it| (it.gossip, it.since_ms)));
                    let news = LazyCell::new(|| self.known.own_news());
                    for (member, _) in live.difference(&informed) {
                        told.spawn(share(self.cluster.members.clone(), *member, news.clone()));
                    }
                    // A member has returned, or this node has. The one that saw a device meanwhile may be down now.
                    if !live.is_subset(&known) {
                        ask_at = Instant::now();
                    }
                    known.clone_from(&live);
                    informed = live;
                }
                Some(answered) = asked.join_next() => {
                    ask_at = Instant::now() + if answered.unwrap_or(false) { ASK_EVERY } else { ASK_AGAIN };
                }
                () = sleep_until(ask_at), if asked.is_empty() => {
                    ask_at = Instant::now() + ASK_AGAIN;
                    let node_status = node_status.get().await;
                    if let Some(member) = others(&node_status).map(|member| member.gossip).min_by_key(|_| random::<u32>()) {
                        asked.spawn(fetch_all(self.cluster.members.clone(), member, self.known.clone()));
                    }
                }
                count = sightings.recv_many(&mut batch, MAX_TOLD), if told.len() < MAX_WAITING => {
                    if count == 0 {
                        return;
                    }
                    let node_status = node_status.get().await;
                    for member in others(&node_status).map(|member| member.gossip) {
                        told.spawn(share(self.cluster.members.clone(), member, batch.clone()));
                    }
                    batch.clear();
                }
            }
        }
    }
}

/// The replicated leases. They identify clients after a restart, even if the node that has read them is down.
fn leases_of_others(zones: &ClusterSnapshot, own: &str) -> Vec<Sighting> {
    let leases = zones.state().tables().all::<Lease>().filter(|lease| lease.node != own);
    leases
        .map(|lease| Sighting {
            address: lease.address,
            hardware: lease.hardware.parse().ok(),
            host: Some(lease.host.clone()).filter(|host| !host.is_empty()),
            seen_s: lease.granted_s,
        })
        .collect()
}

/// Learns all that a member knows. Returns whether it responded.
async fn fetch_all(members: MemberClient, member: SocketAddr, devices: Arc<KnownDevices>) -> bool {
    let Ok((seen, _)) = members.ask(member, ListDevices, REQUEST_TIMEOUT).await else { return false };
    devices.learn(&seen);
    devices.learn_ends(&members.ask(member, ListEnds, REQUEST_TIMEOUT).await.unwrap_or_default());
    true
}

/// Sends news in their order. The error is the member, if it has missed some.
async fn share(members: MemberClient, member: SocketAddr, news: Vec<DeviceNews>) -> Result<(), SocketAddr> {
    for run in
        news.chunk_by(|a, b| a.1.is_some() == b.1.is_some()).flat_map(|run| run.chunks(MAX_TOLD)).collect::<Vec<_>>()
    {
        let seen = run.iter().map(|(seen, _)| seen.clone());
        let sent = match run[0].1 {
            None => members.ask(member, ShareDevices(seen.collect()), REQUEST_TIMEOUT).await,
            Some(_) => {
                members
                    .ask(member, ShareEnds(seen.zip(run.iter().filter_map(|it| it.1)).collect()), REQUEST_TIMEOUT)
                    .await
            }
        };
        sent.map_err(|_| member)?;
    }
    Ok(())
}
