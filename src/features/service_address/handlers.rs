//! Handlers that report the holder and the successor of each service address.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use futures_util::future::join_all;
use grapevine_configuration::service_address::{
    Absence, AbsentNode, AddressHolder, Drain, NodeSession, OtherMachine, RouterState, ServiceAddress, ServiceReport,
    absences,
};
use grapevine_control::api::api_request::{ApiRequest, get, post_body};
use grapevine_control::api::{ApiError, read};
use grapevine_control::cluster::{ClusterFacts, MemberReply, Notice, Problem, Refresh, others};
use grapevine_failover::address_holder::{UnusableAddress, refusal};
use grapevine_io::host::spawn_blocking;
use grapevine_node::inquiry::{SetDrained, StartDrain, ValidateAddresses};
use grapevine_node::node::{NodeStatus, REQUEST_TIMEOUT};
use serde::{Deserialize, Serialize};

use super::conflicts::about_conflicts;
use super::state::{Ctx, ServiceAddressFeature};

/// How long a member may take to check new addresses, and the maximum number that it checks.
const TRIAL_TIME: Duration = Duration::from_secs(3);
const MAX_TRIED: usize = 32;

pub(crate) const SERVICE_ADDRESSES: ApiRequest<(), Vec<ServiceAddress>> =
    get("/v1/service", "The holders of the service addresses, and their successors");

pub(crate) async fn service(State(shared): Ctx) -> Json<Vec<ServiceAddress>> {
    let node_status = shared.cluster.node_status().await;
    // Commands wait on this for a handover.
    let refresh =
        if shared.service.report.borrow().addresses.is_empty() { Refresh::Nobody } else { Refresh::Everybody };
    let facts = shared.reports.cluster_facts(&node_status, refresh).await;
    Json(shared.addresses(&node_status, &facts))
}

/// The start or the end of a drain.
#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(untagged, expecting = "true, false, or an object with `persist` and `force`")]
pub(crate) enum DrainRequest {
    /// `true` starts a drain, and `false` ends it.
    Switch(bool),
    /// Starts a drain with options.
    Start(Drain),
}

pub(crate) const DRAIN: ApiRequest<DrainRequest, ()> =
    post_body("/v1/drain", "Drain the service addresses from this node, or end its drain");

pub(crate) const DRAIN_MEMBER: ApiRequest<DrainRequest, ()> =
    post_body("/v1/members/{name}/drain", "Drain the service addresses from a member, or end its drain");

/// Drains the member with this name, or else this node, or ends its drain.
pub(crate) async fn drain(State(shared): Ctx, member: Option<Path<String>>, body: Bytes) -> Result<Json<()>, ApiError> {
    let drain = match read(&body)? {
        DrainRequest::Switch(is_on) => is_on.then(Drain::default),
        DrainRequest::Start(drain) => Some(drain),
    };
    shared.drain(member, drain).await
}

impl ServiceAddressFeature {
    /// The state of each address, from the reports of all live nodes.
    pub(crate) fn addresses(&self, node_status: &NodeStatus, facts: &ClusterFacts) -> Vec<ServiceAddress> {
        let (own, others): (Vec<_>, Vec<_>) = facts.details().partition(|(node, _)| **node == node_status.name);
        if own.iter().all(|(_, details)| details.service.addresses.is_empty()) {
            return Vec::new();
        }
        let nodes = own.iter().chain(&others);
        let reports = nodes.clone().map(|(node, details)| ((*node).clone(), details.service.clone()));
        let mut addresses = joined(reports, nodes.flat_map(|(_, details)| details.other_machines.iter().cloned()));
        let sessions =
            facts.details().flat_map(|(node, details)| details.routers.iter().map(move |state| (node, state)));
        let mut sessions: Vec<(&String, &RouterState)> = sessions.collect();
        sessions.sort_by_key(|(node, state)| (*node, state.session.router, &state.interface));
        let plan = self.service.plan.borrow();
        for address in &mut addresses {
            let of_address = |&(node, state): &(&String, &RouterState)| NodeSession {
                node: node.clone(),
                is_announced: state.session.announced.contains(&address.address),
                interface: state.interface.clone(),
                prefixes: state.prefixes.iter().map(ToString::to_string).collect(),
                session: state.session.clone(),
            };
            address.routers = sessions.iter().map(of_address).collect();
            address.holders.sort_by(|a, b| a.node.cmp(&b.node));
            address.sites = plan.sites(address.address).into_iter().map(str::to_owned).collect();
            address.prefix = plan.prefix(address.address).map(|prefix| prefix.to_string());
            let mut reports =
                node_status.members.iter().filter(|it| !it.is_forgotten()).filter_map(|it| it.report.as_ref());
            address.is_virtual_ip = reports.any(|report| report.in_lan.contains(&address.address));
        }
        addresses
    }

    /// Drains a member or this node. `None` ends the drain.
    async fn drain(&self, member: Option<Path<String>>, drain: Option<Drain>) -> Result<Json<()>, ApiError> {
        let node_status = self.cluster.node_status().await;
        let Some(Path(name)) = member.filter(|Path(name)| *name != node_status.name) else {
            let drained = self.service.drain(drain).await;
            return drained.map(Json).map_err(|error| ApiError::new(StatusCode::CONFLICT, error.to_string()));
        };
        let Some(member) = others(&node_status).find(|member| member.name == name) else {
            let message = format!("no running member is named {name:?}");
            return Err(ApiError::new(StatusCode::NOT_FOUND, message));
        };
        let options = drain.filter(|drain| *drain != Drain::default());
        let drained = match options {
            Some(options) => self.cluster.members.ask(member.gossip, StartDrain(options), REQUEST_TIMEOUT).await,
            None => self.cluster.members.ask(member.gossip, SetDrained(drain.is_some()), REQUEST_TIMEOUT).await,
        };
        let (status, reason) = match drained {
            Ok(Ok(())) => return Ok(Json(())),
            Ok(Err(reason)) => (StatusCode::CONFLICT, reason),
            Err(error) => (StatusCode::BAD_GATEWAY, error.to_string()),
        };
        Err(ApiError::new(status, format!("{name}: {reason}")))
    }

    /// Checks new service addresses. An error says why one of them cannot be used.
    pub(crate) async fn try_service_addresses(&self, new: Vec<IpAddr>) -> Result<(), TrialError> {
        let node_status = self.cluster.node_status().await;
        let (announces, plan) = (self.routes.has_routers(), self.service.plan.borrow().clone());
        let checks = new.iter().map(|address| (*address, announces || plan.prefix(*address).is_some()));
        try_here(checks, &node_status).await?;
        if new.is_empty() {
            return Ok(());
        }
        // An address can be in the LAN of another site.
        let replies = self.cluster.members.ask_each(&node_status, |_| ValidateAddresses(new.clone()), TRIAL_TIME).await;
        for MemberReply { node, reply, .. } in replies {
            if let Ok(Err(reason)) = reply {
                return Err(TrialError::Member { node, reason });
            }
        }
        Ok(())
    }

    /// Checks the addresses that another member wants to add, as far as this node would hold them as virtual IPs.
    pub(crate) async fn try_for_member(&self, mut addresses: Vec<IpAddr>) -> Result<(), TrialError> {
        let plan = self.service.plan.borrow().clone();
        addresses.retain(|address| !plan.addresses.contains(address) && plan.prefix(*address).is_none());
        let checks = addresses.into_iter().take(MAX_TRIED).map(|address| (address, true));
        try_here(checks, &*self.cluster.node_status().await).await
    }
}

/// Why new service addresses are refused.
#[derive(Debug, thiserror::Error)]
pub(crate) enum TrialError {
    #[error(transparent)]
    Here(#[from] UnusableAddress),
    /// Another member has refused one, and sent this reason.
    #[error("on {node}: {reason}")]
    Member { node: String, reason: String },
    #[error(transparent)]
    Task(#[from] tokio::task::JoinError),
}

/// Checks addresses on this machine, each with whether it may be outside the machine's LANs.
async fn try_here(addresses: impl Iterator<Item = (IpAddr, bool)>, status: &NodeStatus) -> Result<(), TrialError> {
    let members = Vec::from_iter(status.members.iter().map(|member| (member.name.clone(), member.gossip.ip())));
    // Each check of a LAN address waits a second for another machine to answer.
    let checks = addresses.map(|(address, may_be_routed)| {
        let members = members.clone();
        spawn_blocking(move || refusal(address, &members, may_be_routed))
    });
    join_all(checks).await.into_iter().try_for_each(|refused| refused?.map_or(Ok(()), |reason| Err(reason.into())))
}

/// One state for each address, from the reports of the nodes, and the other machines that they have noticed.
fn joined(
    reports: impl Iterator<Item = (String, ServiceReport)>,
    machines: impl Iterator<Item = OtherMachine>,
) -> Vec<ServiceAddress> {
    let mut found: BTreeMap<IpAddr, ServiceAddress> = BTreeMap::new();
    for (node, report) in reports {
        for state in report.addresses {
            let new = || ServiceAddress::new(state.address);
            let address = found.entry(state.address).or_insert_with(new);
            if let Some(since_ms) = state.held_since_ms {
                address.holders.push(AddressHolder { node: node.clone(), since_ms });
                address.next.clone_from(&state.next);
            } else if address.holders.is_empty() && address.next.is_none() {
                address.next.clone_from(&state.next);
            }
            if let Some(problem) = state.problem {
                address.absent.push(AbsentNode { node: node.clone(), is_near: state.is_near, problem });
            }
        }
    }
    for machine in machines {
        // If the network has just been cut, two nodes can hold the address and see the same machine.
        if let Some(address) = found.get_mut(&machine.address)
            && address.others.iter().all(|known| known.hardware != machine.hardware)
        {
            address.others.push(machine);
        }
    }
    found.into_values().collect()
}

/// Notices about the service addresses.
pub(crate) fn notices(addresses: &[ServiceAddress], is_drained: impl Fn(&str) -> bool) -> Vec<Notice> {
    let unheld = |&ServiceAddress { address, .. }: &ServiceAddress| {
        Problem::AddressUnheld { address }.says(format!("no node holds the service address {address}"))
    };
    let mut notices = Vec::from_iter(addresses.iter().filter(|address| address.holders.is_empty()).map(unheld));
    notices.extend(addresses.iter().flat_map(about_conflicts));
    for address in addresses.iter().filter(|address| address.is_virtual_ip) {
        notices.extend(address.routers.iter().filter(|it| it.is_announced).map(|NodeSession { node, .. }| {
            Problem::Cluster
                .says(format!("{node} announces the virtual IP {} by BGP; compare its bgp.prefixes", address.address))
        }));
    }
    let describe = |absence: Absence<'_>| {
        let which = absence.addresses.unwrap_or_else(|| "service addresses".to_owned());
        let what = if absence.holds {
            format!("holds {which} only because no other can")
        } else {
            format!("does not hold {which}")
        };
        let is_planned = !absence.holds && is_drained(absence.node);
        let problem = if is_planned { Problem::Drained { node: absence.node.to_owned() } } else { Problem::Cluster };
        problem.says(format!("{} {what}: {}", absence.node, absence.problem))
    };
    let mut problems = Vec::from_iter(absences(addresses).into_iter().filter(|it| it.is_near).map(describe));
    let sessions = addresses.iter().flat_map(|address| &address.routers);
    problems.extend(Problem::Cluster.says_all(sessions.filter_map(NodeSession::trouble)));
    problems.sort_by(|a, b| a.text.cmp(&b.text));
    problems.dedup();
    notices.extend(problems);
    notices
}

#[cfg(test)]
mod tests {
    use grapevine_configuration::service_address::ServiceState;

    use super::*;

    fn notices(addresses: &[ServiceAddress]) -> Vec<String> {
        super::notices(addresses, |_| false).into_iter().map(|notice| notice.text).collect()
    }

    #[test]
    fn the_reports_of_all_nodes_say_who_holds_an_address_and_who_cannot() {
        let address = IpAddr::from([192, 0, 2, 53]);
        let report = |held_since_ms, next: Option<&str>, problem: Option<&str>| ServiceReport {
            heartbeats: Vec::new(),
            addresses: vec![ServiceState {
                address,
                held_since_ms,
                next: next.map(str::to_owned),
                is_near: true,
                problem: problem.map(str::to_owned),
            }],
        };
        let reports = [
            ("ns1", report(None, Some("ns3"), None)),
            ("ns2", report(Some(5_000), Some("ns1"), None)),
            ("ns3", report(None, None, Some("it was drained"))),
        ];
        let found = joined(reports.into_iter().map(|(node, report)| (node.to_owned(), report)), std::iter::empty());
        let [only] = &found[..] else { panic!("{found:?}") };
        assert_eq!((only.holders[0].node.as_str(), only.next.as_deref()), ("ns2", Some("ns1")));
        assert_eq!(notices(&found), ["ns3 does not hold service addresses: it was drained"]);
        let none = joined([("ns1".to_owned(), report(None, None, None))].into_iter(), std::iter::empty());
        assert_eq!(notices(&none), ["no node holds the service address 192.0.2.53"]);
    }

    #[test]
    fn each_kind_of_machine_with_a_service_address_has_its_way_out() {
        let address = IpAddr::from([192, 0, 2, 53]);
        let machine = |node: Option<&str>, is_copy| OtherMachine {
            address,
            hardware: "00:00:5e:00:53:01".to_owned(),
            since_ms: 0,
            node: node.map(str::to_owned),
            cluster: node.map(|_| "lab".to_owned()),
            is_copy,
        };
        let held = |node: &str| {
            let state = ServiceState { address, held_since_ms: Some(0), next: None, is_near: true, problem: None };
            (node.to_owned(), ServiceReport { heartbeats: Vec::new(), addresses: vec![state] })
        };
        for (holders, node, is_copy, advice) in [
            (&["ns1"][..], None, false, "give it another address"),
            (&["ns1"], Some("far"), false, "far of cluster lab (00:00:5e:00:53:01); stop it, or take the address"),
            (&["ns1"], Some("ns1"), false, "a node outside this cluster"),
            (&["ns1", "ns2"], Some("ns2"), false, "let UDP through"),
            (&["ns1"], Some("ns1"), true, "stop the copy"),
        ] {
            // Two nodes have noticed the same machine.
            let seen = [machine(node, is_copy), machine(node, is_copy)];
            let found = notices(&joined(holders.iter().map(|name| held(name)), seen.into_iter()));
            assert!(found.len() == 1 && found[0].contains(advice), "{advice}: {found:?}");
        }
    }
}
