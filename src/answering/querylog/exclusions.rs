//! The clients and names that the query log and the statistics omit.

use std::collections::HashSet;
use std::iter::successors;
use std::net::IpAddr;

use grapevine_configuration::blocking::{Blocking, CompiledRules, NamePattern, PatternAction, Subject};
use grapevine_configuration::devices::ClientDevice;
use grapevine_configuration::policy::GroupMember;
use grapevine_dns::zone::wire_parent;
use ipnet::IpNet;

/// The settings `queries.ignore-clients` and `queries.ignore-names`, prepared for lookups.
#[derive(Debug, Default)]
pub struct Exclusions {
    clients: Vec<GroupMember>,
    domains: HashSet<Box<[u8]>>,
    expressions: Option<CompiledRules>,
}

impl Exclusions {
    /// Compiles the settings.
    pub fn new(clients: &[GroupMember], names: &[Subject]) -> Exclusions {
        let (mut domains, mut patterns) = (HashSet::new(), Vec::new());
        for subject in names {
            match subject {
                Subject::Domain(name) => drop(domains.insert(name.as_wire().into())),
                Subject::Matching(text) => {
                    patterns.push(NamePattern { action: PatternAction::Block, expression: text.clone() })
                }
            }
        }
        patterns.sort();
        let expressions = (!patterns.is_empty()).then(|| CompiledRules::default().after(&patterns));
        Exclusions { clients: clients.to_vec(), domains, expressions }
    }

    /// Whether all queries are logged.
    pub fn is_empty(&self) -> bool {
        self.clients.is_empty() && self.domains.is_empty() && self.expressions.is_none()
    }

    /// Whether a name in wire form and lower case is omitted.
    pub fn has_name(&self, name: &[u8]) -> bool {
        successors(Some(name), |name| wire_parent(name)).any(|domain| self.domains.contains(domain))
            || self.expressions.as_ref().is_some_and(|expressions| expressions.find(name).is_some())
    }

    /// Whether a client is omitted. An address stands for all addresses of its device.
    pub fn has_client(&self, blocking: &Blocking, client: IpAddr, device: Option<&ClientDevice>) -> bool {
        let is_in =
            |network: IpNet| device.iter().flat_map(|it| &it.addresses).chain([&client]).any(|it| network.contains(it));
        self.clients.iter().flat_map(|member| blocking.marks_of(member)).any(|mark| match mark {
            GroupMember::Network(network) => {
                is_in(network) || device.iter().flat_map(|it| &it.former).any(|it| network == IpNet::from(*it))
            }
            GroupMember::Hardware(hardware) => device.is_some_and(|device| device.hardware == hardware),
            GroupMember::Device(_) | GroupMember::New => false,
        })
    }
}
