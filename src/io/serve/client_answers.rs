//! Finds the answer that a client would get, for a user who wants to know it.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use domain::base::{Message, ParsedName, ToName};
use domain::rdata::Ptr;
use grapevine_answering::answer::{Context, FindsDevices, Outcome, PolicyRule, Server, Trace, TraceStep, Transport};
use grapevine_answering::querylog::Modification;
use grapevine_configuration::local::DeviceRecords;
use grapevine_dns::net::reverse_name;
use grapevine_dns::zone::{Name, RecordType, ViewName};
use tokio::time::Instant;

use super::outside::OwnSources;
use super::responder::Responder;
use crate::ports::DevicesAtRest;
use crate::resolver::is_special_use;

/// The answers of the node's own servers, without a query over the network. They are neither counted nor logged.
#[derive(Clone, Debug)]
pub struct ClientAnswers(pub(super) Arc<Responder>);

/// An answer with the record of its lookup.
#[derive(Debug, Default)]
pub struct TracedAnswer {
    /// The message. `None` if the client would get none.
    pub response: Option<Vec<u8>>,
    /// The steps of the lookup.
    pub steps: Vec<TraceStep>,
    /// Why it differs from the upstream's answer.
    pub modification: Option<Modification>,
}

impl ClientAnswers {
    /// A query with the RD flag.
    pub fn query(name: &Name, rtype: RecordType) -> Vec<u8> {
        let mut query = vec![0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1];
        query.extend_from_slice(name.as_wire());
        query.extend_from_slice(&rtype.0.to_be_bytes());
        query.extend_from_slice(&[0, 1]);
        // With an OPT record, the answer says why a name is blocked (RFC 8914).
        query.extend_from_slice(&[0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]);
        query
    }

    /// The response that this client would get over TCP, with its lookup. Without a client, the user may resolve all names
    /// and query all private zones, and else counts as a client on this machine.
    pub async fn answer(&self, query: &[u8], client: Option<IpAddr>) -> TracedAnswer {
        let (trace, mut response) = (Trace::default(), Vec::new());
        let (response, modification) = match self.look_up(query, client, &trace, &mut response) {
            Outcome::Respond | Outcome::Blocked(_) => (Some(response), None),
            Outcome::Modified(modification) => (Some(response), Some(modification)),
            Outcome::Deferred(question) => {
                let source = self.0.resolve(&mut response, &question, Instant::now(), Some(&trace)).await;
                (Some(response), Modification::of(&source))
            }
            Outcome::Drop(_) | Outcome::Transfer(_) | Outcome::Message | Outcome::Unidentified => (None, None),
        };
        TracedAnswer { response, steps: trace.into_steps(), modification }
    }

    /// The name in the PTR record of a client. No upstream learns of the address, except by a route.
    pub async fn host_name(&self, address: IpAddr) -> Option<Name> {
        let reverse = (!address.is_loopback()).then(|| reverse_name(address))?;
        if !is_special_use(&reverse) && !self.0.now().sources().server.local.is_routed(reverse.as_wire()) {
            return None;
        }
        let response = self.answer(&ClientAnswers::query(&reverse, RecordType::PTR), None).await.response?;
        let message = Message::from_octets(&response[..]).ok()?;
        let record = message.answer().ok()?.limit_to::<Ptr<ParsedName<_>>>().next()?.ok()?;
        Name::from_wire(record.data().ptrdname().to_vec().as_slice()).ok()
    }

    /// The steps of that lookup until it needs an upstream.
    pub fn own_steps(&self, query: &[u8], client: Option<IpAddr>) -> Vec<TraceStep> {
        let trace = Trace::default();
        self.look_up(query, client, &trace, &mut Vec::new());
        trace.into_steps()
    }

    fn look_up(&self, query: &[u8], client: Option<IpAddr>, trace: &Trace, response: &mut Vec<u8>) -> Outcome {
        let now = self.0.now();
        let usual = now.context(Transport::Tcp, client.unwrap_or(Ipv4Addr::LOCALHOST.into()));
        // The query is simulated, so it must not count as a use of the client's device.
        let devices = now.policy.devices.as_deref().map(DevicesAtRest);
        let context = Context {
            may_resolve: usual.may_resolve || client.is_none() && now.policy.resolver.is_some(),
            may_query_all: client.is_none(),
            devices: devices.as_ref().map(|devices| devices as &dyn FindsDevices),
            trace: Some(trace),
            ..usual
        };
        self.0.look_up(&now, query, &context, response)
    }

    /// Uses these records of devices in all answers.
    pub fn use_device_names(&self, names: Option<Arc<DeviceRecords>>) {
        self.0.change_server(|server| server.local.devices.clone_from(&names));
    }

    /// Whether a name is in a local-only domain for the clients of a view, or for the others.
    pub fn is_local_only(&self, view: Option<&ViewName>, name: &Name) -> bool {
        let now = self.0.now();
        let OwnSources { zones, server } = now.sources();
        zones
            .state()
            .configuration()
            .local()
            .find(&server.local, view, name.as_wire(), RecordType::A)
            .only_from
            .is_some()
    }

    /// The node's settings for answers, without the names of devices.
    pub fn server_without_devices(&self) -> Server {
        let mut server = self.0.now().sources().server.clone();
        server.local.devices = None;
        server
    }

    /// Whether the policy zones of the configuration have this one.
    pub fn is_configured_policy(&self, zone: &Name) -> bool {
        self.0.policy.load().server.policies.configured(zone.as_wire()).is_some()
    }

    /// The rule of a policy zone that decides about such a name for this client, as a CNAME target or as the queried name.
    pub fn policy_rule(&self, name: &Name, is_target: bool, client: IpAddr) -> Option<PolicyRule> {
        let now = self.0.now();
        let OwnSources { zones, server } = now.sources();
        let device = now.policy.devices.as_ref().and_then(|devices| devices.known(client));
        server.policies.rule(zones.of_client(client), (name, is_target), client, device.as_deref(), now.unix_s)
    }
}
