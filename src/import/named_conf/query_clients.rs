//! Converts `allow-query` to the rules of a private zone. The rules never allow a client that BIND refuses.

use std::collections::{BTreeMap, BTreeSet};

use grapevine_configuration::access::{AccessRule, ClientAction};
use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::Statement;
use ipnet::IpNet;

use super::clients::Acls;
use super::match_clients::{MatchClients, are_all_addresses, common, first_matched};
use super::view_reach::ViewReach;

/// The clients that may query a zone.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct QueryClients {
    /// The networks from which queries are allowed without a key, and with each key that makes a difference.
    networks: BTreeMap<Option<Name>, Vec<IpNet>>,
    /// The parts of the configuration that allow further clients, which no rule can describe.
    pub left_out: BTreeSet<String>,
}

impl QueryClients {
    /// The clients in an `allow-query` statement, or all without one.
    pub(super) fn of(statement: Option<&Statement>, acls: &Acls<'_>) -> QueryClients {
        let all = || (MatchClients::all(), BTreeSet::new());
        let read = |key| statement.map_or_else(all, |it| MatchClients::at_least(it.block(), acls, key));
        let (unsigned, left_out) = read(None);
        let signed = unsigned.included_keys().map(|key| (Some(key.clone()), first_matched(&read(Some(key)).0, &[])));
        QueryClients { networks: signed.chain([(None, first_matched(&unsigned, &[]))]).collect(), left_out }
    }

    /// No client, because of a part of the configuration that cannot be converted.
    pub(super) fn unknown(part: &str) -> QueryClients {
        QueryClients { left_out: BTreeSet::from([part.to_owned()]), ..QueryClients::default() }
    }

    /// Those whose queries reach the only view. `keys` are those that select it.
    pub(super) fn within<'k>(
        mut self,
        reach: &mut ViewReach<'_>,
        keys: impl Iterator<Item = &'k Name>,
    ) -> QueryClients {
        let unsigned = self.unsigned().to_vec();
        for key in keys {
            self.networks.entry(Some(key.clone())).or_insert_with(|| unsigned.clone());
        }
        for (key, networks) in &mut self.networks {
            *networks = common(networks, reach.networks(key.as_ref()));
        }
        self
    }

    /// Those whose queries reach one of several views. On a node the address selects the view of a query, so a key must not apply
    /// at the addresses of other views.
    pub(super) fn among_views(self, reach: &mut ViewReach<'_>) -> QueryClients {
        let mut clients = self.within(reach, std::iter::empty());
        for (key, networks) in &mut clients.networks {
            let own = common(networks, reach.networks(None));
            let lost = key.as_ref().filter(|_| own != *networks);
            clients.left_out.extend(lost.map(|key| format!("the key {key} from the networks of other views")));
            *networks = own;
        }
        clients
    }

    /// A rule of the zone, for those of its clients that BIND permits. It refuses the updates of a client that may not query.
    pub(super) fn limit(&self, rule: AccessRule) -> Vec<AccessRule> {
        let permitted =
            |networks: &[IpNet]| rule.network().map_or_else(|| networks.to_vec(), |own| common(&[own], networks));
        let with_key = |key: &Name, networks: &[IpNet]| match are_all_addresses(networks) {
            true => vec![rule.for_key(key, rule.network())],
            false => permitted(networks).into_iter().map(|network| rule.for_key(key, Some(network))).collect(),
        };
        match rule.key() {
            _ if rule.action() != ClientAction::Update => vec![rule],
            Some(key) => with_key(key, self.networks.get(&Some(key.clone())).map_or(self.unsigned(), Vec::as_slice)),
            None => {
                let unsigned = permitted(self.unsigned());
                let keys = self.networks.iter().filter(|(_, networks)| permitted(networks) != unsigned);
                let signed = keys.filter_map(|(key, networks)| Some(with_key(key.as_ref()?, networks))).flatten();
                unsigned.iter().filter_map(|network| rule.for_view(Some(*network), None)).chain(signed).collect()
            }
        }
    }

    fn unsigned(&self) -> &[IpNet] {
        self.networks.get(&None).map_or(&[], Vec::as_slice)
    }

    /// Whether the clients include all addresses.
    pub(super) fn are_all(&self) -> bool {
        are_all_addresses(self.unsigned())
    }

    /// Adds the clients of the same zone in another view.
    pub(super) fn extend(&mut self, other: QueryClients) {
        for (key, networks) in other.networks {
            let all = self.networks.entry(key).or_default();
            all.extend(networks);
            *all = IpNet::aggregate(all);
        }
        self.left_out.extend(other.left_out);
    }

    /// The rules for a zone.
    pub fn rules(&self, origin: &Name) -> Vec<AccessRule> {
        let is_new = |network: &&IpNet| !self.unsigned().iter().any(|allowed| allowed.contains(*network));
        let clients = self.networks.iter().flat_map(|(key, networks)| match key {
            None => Vec::from_iter(networks.iter().map(IpNet::to_string)),
            Some(key) if are_all_addresses(networks) => vec![key.to_string()],
            Some(key) => networks.iter().filter(is_new).map(|network| format!("{network}#{key}")).collect(),
        });
        clients.filter_map(|client| format!("{client} query {}", origin.without_view()).parse().ok()).collect()
    }
}
