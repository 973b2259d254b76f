//! Remembers the device that last had each address which a group or a rule names, so that these still apply to it at another
//! address after all nodes have restarted. The holders are shared facts: `ADDRESS MAC`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use grapevine_configuration::blocking::device_rules;
use grapevine_configuration::cluster_state::ClusterSnapshot;
use grapevine_configuration::policy::{GroupMember, policy_zone};
use grapevine_control::cluster::CommandFailed;
use grapevine_control::cluster::jobs::{Job, Owner};
use grapevine_dns::net::HardwareAddress;
use grapevine_dns::zone::metazone_name;
use grapevine_io::pace::pause_after;
use grapevine_node::node::Command;
use grapevine_replication::{SharedFactKind, shared_facts};
use tokio::time::Instant;

use super::state::DevicesFeature;

/// The shortest pause between two runs.
const PAUSE: Duration = Duration::from_secs(1);
/// The pause after a change. Two devices that use one address in turns must not fill the metazone's log.
const PAUSE_AFTER_CHANGE: Duration = Duration::from_secs(2);

/// Keeps the facts current when addresses change hands.
pub(super) struct HolderJob(pub(super) Arc<DevicesFeature>);

/// The addresses that groups, named devices and rules name, with the versions of the metazone and of `rpz` that they are from.
#[derive(Default)]
pub(super) struct NamedAddresses {
    versions: [Option<[u8; 8]>; 2],
    addresses: Vec<IpAddr>,
}

impl Job for HolderJob {
    type Key = ();
    type State = ();
    type Error = CommandFailed;
    const NAME: &'static str = "record of device addresses";

    fn keys(&self, _: &ClusterSnapshot) -> Vec<()> {
        vec![()]
    }

    fn owner(&self, (): &()) -> Owner {
        Owner::hashed(&"holders")
    }

    async fn run(&self, (): &(), (): &mut ()) -> Result<Duration, CommandFailed> {
        let began = Instant::now();
        let has_changed = self.0.note_holders().await?;
        Ok(if has_changed { PAUSE_AFTER_CHANGE } else { pause_after(began.elapsed(), PAUSE) })
    }
}

impl NamedAddresses {
    fn update(&mut self, zones: &ClusterSnapshot) {
        let versions = [metazone_name(), policy_zone()].map(|origin| zones.get(&origin).map(|zone| zone.version()));
        if std::mem::replace(&mut self.versions, versions) == versions {
            return;
        }
        let blocking = zones.state().blocking();
        let rules = zones.get(&policy_zone()).map_or_default(|zone| device_rules(zone));
        let clients =
            blocking.groups.iter().flat_map(|group| &group.clients).chain(rules.iter().map(|rule| &rule.client));
        let of_devices = blocking.devices.iter().flat_map(|device| &device.addresses).copied();
        self.addresses = clients.filter_map(GroupMember::address).chain(of_devices).collect();
    }
}

impl DevicesFeature {
    /// Makes the facts equal to the devices that this node knows. Returns whether they have changed.
    pub(super) async fn note_holders(&self) -> Result<bool, CommandFailed> {
        // The job and a client's change take turns, so that only one of them writes a fact.
        let mut named = self.named.lock().await;
        let zones = Arc::clone(&self.cluster.zones.load());
        named.update(&zones);
        let facts = BTreeSet::from_iter(shared_facts(&zones, SharedFactKind::Holder));
        let noted = BTreeMap::from_iter(facts.iter().filter_map(|fact| parse(fact)));
        let unlogged = Vec::from_iter(self.unlogged.borrow().iter().filter_map(GroupMember::address));
        let fact = |address: &IpAddr| {
            let holder = self.known.holder_of(*address, noted.get(address).copied())?;
            Some(format!("{address} {holder}"))
        };
        let wanted = BTreeSet::from_iter(named.addresses.iter().chain(&unlogged).filter_map(fact));
        if wanted != facts {
            let [remove, add] = [&facts - &wanted, &wanted - &facts].map(Vec::from_iter);
            self.cluster.execute(Command::facts(SharedFactKind::Holder, remove, add)).await?;
        }
        Ok(wanted != facts)
    }

    /// Learns the noted holders of the addresses that this node has not seen a device at.
    pub(super) fn recall_holders(&self) {
        let facts = shared_facts(&self.cluster.zones.load(), SharedFactKind::Holder);
        facts.iter().filter_map(|fact| parse(fact)).for_each(|(address, holder)| self.known.recall(address, holder));
    }
}

fn parse(fact: &str) -> Option<(IpAddr, HardwareAddress)> {
    let (address, holder) = fact.split_once(' ')?;
    Some((address.parse().ok()?, holder.parse().ok()?))
}
