//! The addresses from which requests reach a view of BIND. The view's access rules count only for those.

use std::collections::BTreeMap;

use grapevine_configuration::access::AccessRule;
use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::Statement;
use ipnet::IpNet;

use super::clients::acls_of;
use super::match_clients::{MatchClients, are_all_addresses, common, first_matched};

/// See the module.
pub(super) struct ViewReach<'s> {
    statements: &'s [Statement],
    view: &'s Statement,
    /// The views that take their clients first.
    earlier: Vec<&'s Statement>,
    /// The networks for unsigned requests, and for each key so far.
    known: BTreeMap<Option<Name>, Vec<IpNet>>,
}

impl<'s> ViewReach<'s> {
    pub(super) fn new(statements: &'s [Statement], view: &'s Statement, earlier: Vec<&'s Statement>) -> ViewReach<'s> {
        ViewReach { statements, view, earlier, known: BTreeMap::new() }
    }

    /// The networks from which a request with this key reaches the view. There are none if a list cannot be converted.
    pub(super) fn networks(&mut self, key: Option<&Name>) -> &[IpNet] {
        let clients =
            |view: &Statement| MatchClients::of_signed(view.block(), &acls_of(self.statements, view.block()), key).ok();
        let matched = || {
            let earlier: Option<Vec<_>> = self.earlier.iter().copied().map(clients).collect();
            Some(first_matched(&clients(self.view)?, &earlier?))
        };
        self.known.entry(key.cloned()).or_insert_with(|| matched().unwrap_or_default())
    }

    /// A rule of the view, for those of its clients that reach the view with this key or without one.
    pub(super) fn restrict(&mut self, rule: &AccessRule, key: Option<&Name>) -> Vec<AccessRule> {
        let reach = self.networks(key);
        let networks = match rule.network() {
            any if are_all_addresses(reach) => vec![any],
            Some(allowed) => common(&[allowed], reach).into_iter().map(Some).collect(),
            None => Vec::from_iter(reach.iter().copied().map(Some)),
        };
        let restricted = |network| match key {
            Some(key) => Some(rule.for_key(key, network)),
            None => rule.for_view(network, None),
        };
        networks.into_iter().filter_map(restricted).collect()
    }
}
