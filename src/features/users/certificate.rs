//! Exports the console's certificate authority, constrained to the names and addresses of all members.

use std::net::IpAddr;

use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use grapevine_control::api::ApiError;
use grapevine_control::api::api_request::{ApiRequest, get};
use grapevine_io::netlink;
use grapevine_node::inquiry::ConsoleHostNames;

use super::state::{Ctx, UsersFeature};
use crate::settings::{SERVICE, addresses};

pub(crate) const CERTIFICATE: ApiRequest<(), String> =
    get("/v1/certificate", "The CA that signs the certificates of nodes without their own, in PEM");

/// The CA that signs the certificates of nodes without their own.
pub(crate) async fn authority(State(shared): Ctx) -> Result<Json<String>, ApiError> {
    let node_status = shared.cluster.node_status().await;
    let (mut hosts, mut answered) = (shared.console_hosts(), Vec::new());
    for (node, theirs) in shared.cluster.members.ask_all(&node_status, ConsoleHostNames).await.replies {
        hosts.extend(theirs);
        answered.push(node);
    }
    // These members did not answer. Most consoles are at the gossip address.
    let others = node_status.members.iter().filter(|member| !member.this_node && !member.is_forgotten());
    for member in others.filter(|member| !answered.contains(&member.name)) {
        hosts.extend([member.name.clone(), member.gossip.ip().to_string()]);
    }
    let none =
        || ApiError::new(StatusCode::NOT_FOUND, "the cluster has no key; `grapevine key generate` generates one");
    shared.certificates.authority(hosts.iter().map(String::as_str)).map(Json).ok_or_else(none)
}

impl UsersFeature {
    /// The host names and addresses of this node's console.
    pub(crate) fn console_hosts(&self) -> Vec<String> {
        let mut addresses: Vec<IpAddr> = self.process.http.iter().map(|socket| socket.ip()).collect();
        if addresses.iter().any(IpAddr::is_unspecified) {
            // A socket on `::` accepts IPv4 too.
            let has_ipv6 = addresses.iter().any(|address| address.is_unspecified() && address.is_ipv6());
            let links = netlink::links().inspect_err(|error| {
                tracing::warn!(%error, "cannot list this machine's addresses for the certificate authority; add them to http.hosts");
            });
            let own = links.into_iter().flatten().flat_map(|link| link.networks).map(|network| network.addr());
            let shared = self.process.dns.iter().chain(&self.process.service).map(|socket| socket.ip());
            addresses.extend(own.chain(shared).filter(|address| address.is_ipv4() || has_ipv6));
        }
        addresses.extend(self.service_addresses_in_use());
        // URLs cannot have link-local IPv6 addresses.
        let is_link_local =
            |address: &IpAddr| matches!(address, IpAddr::V6(address) if address.is_unicast_link_local());
        addresses.retain(|address| !address.is_unspecified() && !is_link_local(address));
        self.certificates.hosts().iter().cloned().chain(addresses.iter().map(ToString::to_string)).collect()
    }

    /// The service addresses in this node's settings, also those that no node holds yet.
    fn service_addresses_in_use(&self) -> Vec<IpAddr> {
        let settings = self.settings.own();
        let value = settings.iter().find(|setting| setting.key == SERVICE).and_then(|setting| setting.value.as_deref());
        addresses(value)
    }
}
