//! Finds the answer that a client would get, for a person who wants to know it.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use tokio::time::Instant;

use super::outside::OwnSources;
use super::responder::Responder;
use crate::answer::{Outcome, PolicyRule, Server, Transport, local_match};
use crate::local::LocalMatch;
use crate::zone::{Name, RecordType, ViewName, Zone};

/// The answers of the node's own servers, without a query over the network. They are neither counted nor logged.
#[derive(Clone, Debug)]
pub struct ClientAnswers(pub(super) Arc<Responder>);

impl ClientAnswers {
    /// The response that this client would get over TCP. `None` if it would get none. Without a client, the person who asks
    /// may resolve all names, and else counts as a client on this machine.
    pub async fn answer(&self, query: &[u8], client: Option<IpAddr>) -> Option<Vec<u8>> {
        let may_resolve = client.is_none() && self.0.has_resolver();
        let mut client = self.0.stream_client(Transport::Tcp, client.unwrap_or(Ipv4Addr::LOCALHOST.into()));
        client.rights.may_resolve |= may_resolve;
        client.is_trial = true;
        let mut response = Vec::new();
        match self.0.look_up(&self.0.now(), query, client, &mut response) {
            Outcome::Respond | Outcome::Blocked(_) | Outcome::Modified(_) => {}
            Outcome::Deferred(question) => drop(self.0.resolve(&mut response, &question, Instant::now()).await),
            Outcome::Drop | Outcome::Transfer(_) | Outcome::Message | Outcome::Unidentified => return None,
        }
        Some(response)
    }

    /// Whether names outside the node's zones are resolved for this client.
    pub fn may_resolve(&self, client: IpAddr) -> bool {
        self.0.rights(client).may_resolve
    }

    /// Uses these records of devices in all answers.
    pub fn use_device_names(&self, names: Option<Arc<Zone>>) {
        self.0.use_device_names(names);
    }

    /// Visits the local rules for a name. `None` if this client gets no local names.
    pub fn local_rules<T>(
        &self,
        (name, rtype): (&Name, RecordType),
        client: Option<IpAddr>,
        visit: impl FnOnce(LocalMatch<'_>) -> Option<T>,
    ) -> Option<T> {
        let now = self.0.now();
        let OwnSources { zones, server } = now.sources();
        let zones = zones.of_client(client.unwrap_or(Ipv4Addr::LOCALHOST.into()));
        let is_allowed = client.is_none_or(|client| server.local.allows(client));
        is_allowed.then(|| local_match(zones, zones.state(), server, name.as_wire(), rtype)).and_then(visit)
    }

    /// Whether a name is in a local-only domain for the clients of a view, or for the others.
    pub fn is_local_only(&self, view: Option<&ViewName>, name: &Name) -> bool {
        let now = self.0.now();
        let OwnSources { zones, server } = now.sources();
        zones.state().decisions().local().find(&server.local, view, name.as_wire(), RecordType::A).only_from.is_some()
    }

    /// The node's settings for answers, without the names of devices.
    pub fn server_without_devices(&self) -> Server {
        let mut server = self.0.now().sources().server.clone();
        server.local.devices = None;
        server
    }

    /// Whether nothing is blocked for this client now.
    pub fn is_paused(&self, client: IpAddr) -> bool {
        self.0.now().is_paused(client)
    }

    /// Whether the policy zones of the configuration have this one.
    pub fn is_configured_policy(&self, zone: &Name) -> bool {
        self.0.policies().is_configured(zone)
    }

    /// The rule of a policy zone that decides about such a name for this client, as a CNAME target or as the queried name.
    pub fn policy_rule(&self, name: &Name, is_target: bool, client: IpAddr) -> Option<PolicyRule> {
        self.0.now().policy_rule((name, is_target), client)
    }
}
