//! Finds this node's role for each service address, and stores the kinds of the addresses for the cluster.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use grapevine_configuration::cluster_state::EntryChange;
use grapevine_configuration::service_address::{AddressKind, NodeLans, Role, ServicePlan};
use grapevine_configuration::tables::RowChange;
use grapevine_io::netlink::{Link, links};
use grapevine_membership::readiness::ReadinessState;
use grapevine_node::node::Command;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::members::Members;
use super::part::ServicePart;

/// How often the machine's interfaces are read, and kinds are stored.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// How long a node waits for the members' reports about a new address.
const REPORT_TIME: Duration = Duration::from_secs(3);

pub(super) struct Roles<'p> {
    part: &'p ServicePart,
    /// The addresses that have been in the plan, each with the time of its addition.
    added: BTreeMap<IpAddr, Instant>,
    /// The virtual IPs that an earlier release knew, until their kinds are stored.
    legacy: BTreeMap<IpAddr, String>,
    storing: JoinSet<()>,
    links: Vec<Link>,
    next_look: Instant,
}

impl Roles<'_> {
    pub(super) fn new(part: &ServicePart) -> Roles<'_> {
        let (added, storing, links) = Default::default();
        Roles { part, added, legacy: part.handle.files.lan_addresses(), storing, links, next_look: Instant::now() }
    }

    /// The role for each address of the plan.
    pub(super) fn update(&mut self, plan: &ServicePlan, members: &Members) -> BTreeMap<IpAddr, Role> {
        if Instant::now() >= self.next_look {
            (self.links, self.next_look) = (links().unwrap_or_default(), Instant::now() + LOOK_EVERY);
        }
        let ServicePart { name, site, routes, cluster, handle, .. } = self.part;
        let is_on_link = |address: &IpAddr| self.links.iter().any(|link| link.reaches(*address));
        let in_lan = plan.addresses.iter().copied().filter(|it| is_on_link(it) && plan.allows(*it, site)).collect();
        let own = NodeLans { name: name.clone(), known: None, in_lan, announced: routes.announced() };
        let nodes = [&[own], &members.lans[..]].concat();
        let (zones, mut roles, mut changes) = (cluster.zones.load(), BTreeMap::new(), Vec::new());
        let stored =
            |address: &IpAddr| Some(zones.state().tables().get::<AddressKind>(&address.to_string())?.value.clone());
        for &address in &plan.addresses {
            let has_waited = self.added.entry(address).or_insert_with(Instant::now).elapsed() >= REPORT_TIME;
            let legacy = self.legacy.get(&address).map(|node| AddressKind { address, lan_of: vec![node.clone()] });
            let kind = stored(&address).or(legacy.clone()).or_else(|| AddressKind::infer(address, &nodes, has_waited));
            let is_witness = |kind: &&AddressKind| {
                kind.lan_of.contains(name) || nodes[0].announced.contains(&address) || legacy.is_some()
            };
            changes.extend(kind.as_ref().filter(is_witness).filter(|_| stored(&address).is_none()).map(RowChange::put));
            let role = match (members.readiness.state, &members.readiness.reason) {
                (ReadinessState::Rejected, Some(reason)) => Role::Excluded(reason.clone()),
                _ => plan.role(address, site, kind.as_ref(), is_on_link(&address), routes.has_routers()),
            };
            roles.insert(address, role);
        }
        let has_legacy = !self.legacy.is_empty();
        self.legacy.retain(|address, _| plan.addresses.contains(address) && stored(address).is_none());
        if has_legacy && self.legacy.is_empty() {
            handle.files.remove_lan_addresses();
        }
        self.storing.try_join_next();
        if self.storing.is_empty() {
            let removed = self.added.extract_if(.., |address, _| !plan.addresses.contains(address));
            changes.extend(removed.map(|(address, _)| RowChange::discard::<AddressKind>(&address.to_string())));
            self.store(changes, members);
        }
        roles
    }

    /// After a failure, the kinds are inferred again.
    fn store(&mut self, changes: Vec<RowChange>, members: &Members) {
        if !changes.is_empty() && members.readiness.state.runs_jobs() {
            let command = Command::system(EntryChange::Rows(changes), "kinds of service addresses".to_owned());
            let cluster = self.part.cluster.clone();
            self.storing.spawn(async move {
                if cluster.execute(command).await.is_err() {
                    sleep(LOOK_EVERY).await;
                }
            });
        }
    }
}
