//! The jobs that replicate this node's DHCP leases, and derive the names of devices from those of all nodes.

use std::sync::Arc;
use std::time::Duration;

use grapevine_answering::answer::device_name_obstacle;
use grapevine_configuration::cluster_state::{ClusterSnapshot, EntryChange};
use grapevine_configuration::devices::{AddressEnd, Sighting};
use grapevine_configuration::local::{Lease, assign_device_names, device_records, lease_changes};
use grapevine_configuration::tables::RowChange;
use grapevine_control::api::ApiError;
use grapevine_control::cluster::blocking;
use grapevine_control::cluster::jobs::Job;
use grapevine_io::host::wall_ms;
use grapevine_io::pace::pause_after;
use grapevine_io::ports::DeviceLookup;
use grapevine_node::node::{Command, NodeStatus};
use tokio::time::Instant;

use super::state::LocalFeature;

/// The shortest pause between two runs.
const PAUSE: Duration = Duration::from_secs(1);
/// The most leases in one edit. Other edits wait for it.
const LEASES_PER_EDIT: usize = 500;

/// Replicates this node's leases while `devices.domain` is set.
pub(super) struct LeaseJob(pub(super) Arc<LocalFeature>);

impl Job for LeaseJob {
    type Key = ();
    type State = ();
    type Error = ApiError;
    const NAME: &'static str = "DHCP lease replication";

    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, ApiError> {
        if self.0.domain.borrow().is_none() && self.0.cluster.configuration().tables().all::<Lease>().next().is_none() {
            return Ok(PAUSE);
        }
        let (feature, began) = (Arc::clone(&self.0), Instant::now());
        let status = feature.cluster.node_status().await;
        let changes = blocking(move || feature.due_leases(&status)).await?.unwrap_or_default();
        let pause = pause_after(began.elapsed(), PAUSE);
        for rows in changes.chunks(LEASES_PER_EDIT) {
            self.0.cluster.submit(Command::system(EntryChange::Rows(rows.to_vec()), String::new())).await?;
        }
        Ok(pause)
    }
}

/// Keeps the device names of this node's DNS servers current.
pub(super) struct DeviceNamesJob(pub(super) Arc<LocalFeature>);

impl Job for DeviceNamesJob {
    type Key = ();
    type State = ();
    type Error = ApiError;
    const NAME: &'static str = "device names";

    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, ApiError> {
        let (feature, began) = (Arc::clone(&self.0), Instant::now());
        blocking(move || feature.assign_names()).await?;
        Ok(pause_after(began.elapsed(), PAUSE))
    }
}

impl LocalFeature {
    /// `None` until the node knows its members and has read its lease files.
    fn due_leases(&self, status: &NodeStatus) -> Option<Vec<RowChange>> {
        if !status.readiness.state.runs_jobs() || status.rejoining {
            return None;
        }
        let current =
            if self.domain.borrow().is_some() { self.devices.leases.borrow().clone()? } else { Arc::default() };
        // Many DHCPv6 leases have no MAC address, or that of another interface. The neighbour table has the right one.
        let mut current = current.to_vec();
        for lease in current.iter_mut().map(|it| &mut it.seen).filter(|lease| lease.address.is_ipv6()) {
            lease.hardware = self.devices.known(lease.address).map(|device| device.hardware).or(lease.hardware);
        }
        let members = status.members.iter().filter(|member| !member.is_forgotten());
        // After a restart, this node knows only the addresses of members that are down.
        let has_unnamed = members.clone().any(|member| member.name == member.gossip.to_string());
        let is_member = |node: &str| has_unnamed || members.clone().any(|member| member.name == node);
        let zones = Arc::clone(&self.cluster.zones.load());
        Some(lease_changes(&stored_leases(&zones), (&status.name, &current), is_member, wall_ms() / 1000))
    }

    /// Derives the names of devices, and serves them.
    pub fn assign_names(&self) {
        // The borrow makes a new domain wait, so that the names in the old one cannot replace its names.
        let (zones, domain) = (Arc::clone(&self.served.0.load()), self.domain.borrow());
        let now_s = wall_ms() / 1000;
        let (expired, valid): (Vec<_>, Vec<_>) = stored_leases(&zones).into_iter().partition(|it| it.is_expired(now_s));
        let end = |it: &&Lease| {
            let seen =
                Sighting { address: it.address, hardware: it.hardware.parse().ok(), host: None, seen_s: it.expires_s };
            (seen, AddressEnd::Released)
        };
        self.devices.learn_ends(&Vec::from_iter(expired.iter().map(end)));
        let assigned = domain.clone().map(|domain| {
            let devices = (&zones.state().blocking().devices[..], &valid[..]);
            let server = self.answers.server_without_devices();
            let seen = |hardware| self.devices.latest_addresses(hardware);
            let names = assign_device_names(&domain, devices, seen, |name, is_given| {
                device_name_obstacle(&zones, &server, name, is_given)
            });
            (domain, names)
        });
        if *self.assigned.borrow() != assigned {
            self.answers
                .use_device_names(assigned.as_ref().map(|(domain, names)| Arc::new(device_records(domain, names))));
            self.assigned.send_replace(assigned);
        }
    }
}

fn stored_leases(zones: &ClusterSnapshot) -> Vec<&Lease> {
    zones.state().tables().all::<Lease>().map(|row| row.value).collect()
}
