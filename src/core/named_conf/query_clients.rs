//! Converts `allow-query` to the rules of a private zone. The rules never allow a client that BIND refuses.

use std::collections::BTreeSet;

use ipnet::IpNet;

use super::clients::Acls;
use super::match_clients::{MatchClients, all_parts, uniform_parts};
use super::syntax::Statement;
use crate::access::AccessRule;
use crate::zone::Name;

/// The clients that may query a zone.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct QueryClients {
    networks: Vec<IpNet>,
    keys: BTreeSet<Name>,
    /// The parts of the configuration that allow further clients, which no rule can describe.
    pub left_out: BTreeSet<String>,
}

impl QueryClients {
    /// The clients in an `allow-query` statement, or all without one.
    pub(super) fn of(statement: Option<&Statement>, acls: &Acls<'_>) -> QueryClients {
        let all = || (MatchClients::all(), BTreeSet::new());
        let (list, left_out) = statement.map_or_else(all, |it| MatchClients::at_least(it.block(), acls));
        let listed = list.networks.keys().copied().collect();
        let networks = all_parts(&listed).filter(|part| list.include(*part)).collect();
        let keys = list.keys.iter().filter(|(_, is_included)| **is_included).map(|(key, _)| key.clone()).collect();
        let mut clients = QueryClients { networks, keys, left_out };
        if list.excludes_before_keys {
            clients.drop_keys();
        }
        clients
    }

    /// No client, because of a part of the configuration that cannot be converted.
    pub(super) fn unknown(part: &str) -> QueryClients {
        QueryClients { left_out: BTreeSet::from([part.to_owned()]), ..QueryClients::default() }
    }

    /// Those that BIND sends to the last of these views: the first view that matches a client applies.
    pub(super) fn in_last_of(mut self, views: &[&MatchClients]) -> QueryClients {
        let listed = views.iter().flat_map(|view| view.networks.keys()).copied().collect();
        let is_in_last = |part: &IpNet| views.iter().position(|view| view.include(*part)) == Some(views.len() - 1);
        self.networks = self.networks.iter().flat_map(|it| uniform_parts(*it, &listed)).filter(is_in_last).collect();
        if !all_parts(&listed).all(|part| is_in_last(&part)) {
            self.drop_keys();
        }
        self
    }

    /// Whether the clients include all addresses.
    pub(super) fn are_all(&self) -> bool {
        IpNet::aggregate(&self.networks).iter().filter(|network| network.prefix_len() == 0).count() == 2
    }

    /// Adds the clients of the same zone in another view.
    pub(super) fn extend(&mut self, other: QueryClients) {
        self.networks.extend(other.networks);
        self.keys.extend(other.keys);
        self.left_out.extend(other.left_out);
    }

    /// A rule for a key would apply at any address.
    fn drop_keys(&mut self) {
        let keys = std::mem::take(&mut self.keys);
        self.left_out.extend(keys.iter().map(|key| format!("the key {key} from some addresses")));
    }

    /// The rules for a zone.
    pub fn rules(&self, origin: &Name) -> Vec<AccessRule> {
        let networks = IpNet::aggregate(&self.networks).into_iter().map(|network| network.to_string());
        let clients = networks.chain(self.keys.iter().map(Name::to_string));
        clients.filter_map(|client| format!("{client} query {}", origin.without_view()).parse().ok()).collect()
    }
}
