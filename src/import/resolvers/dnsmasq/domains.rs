//! dnsmasq's rules for whole domains: `server`, `local`, `address` and `rev-server`.
//!
//! The longest domain applies. For one domain, an address comes first, then `#`, then a server, and then `local`.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use grapevine_dns::net::{network, reverse_zones};
use grapevine_dns::zone::Name;

use super::syntax::Line;
use crate::resolvers::imported::{BLOCKED, Imported, above, address_data, at_or_above, with_wildcard};
use crate::resolvers::report::{NAMES_EXIST, NO_CATCH_ALL, OptionId};
use crate::resolvers::settings::{DEFAULT_UPSTREAMS, endpoint};

const WHOLE_DOMAIN: &str =
    "here it applies to the domain itself and its subdomains; give other names rules of their own";
const NULL: [IpAddr; 2] = [IpAddr::V4(Ipv4Addr::UNSPECIFIED), IpAddr::V6(Ipv6Addr::UNSPECIFIED)];

/// The rules by domain. `*.DOMAIN` has those for only its subdomains.
#[derive(Default)]
pub(super) struct Domains(BTreeMap<Name, Vec<(Action, OptionId)>>);

#[derive(Clone, PartialEq)]
enum Action {
    Address(IpAddr),
    /// 0.0.0.0 and `::`.
    Null,
    Server(String),
    /// NXDOMAIN, written as `local`.
    Local,
    /// The same, written as `address`. That is usually meant as a block.
    Denied,
}

impl Domains {
    /// Reads a line. Returns whether it is such a rule.
    pub(super) fn read(&mut self, line: &Line, imported: &mut Imported) -> bool {
        let (domains, target) =
            line.part(0).strip_prefix('/').and_then(|rest| rest.rsplit_once('/')).unwrap_or(("#", line.part(0)));
        let action = match (line.key.as_str(), target) {
            ("server" | "local", _) => server(target, imported),
            ("address", "") => Some(Action::Denied),
            ("address", "#") => Some(Action::Null),
            ("address", _) => {
                target.parse().map(Action::Address).map_err(|_| imported.report.lose("its address is invalid")).ok()
            }
            ("rev-server", _) => {
                self.reverse(line.part(0), line.part(1), imported);
                None
            }
            ("domain", _) if line.part(2) == "local" => {
                self.add(line.part(0), Action::Local, imported);
                self.reverse(line.part(1), "", imported);
                None
            }
            ("domain", _) => None,
            _ => return false,
        };
        if let Some(action) = action {
            domains.split('/').for_each(|domain| self.add(domain, action.clone(), imported));
        }
        true
    }

    fn reverse(&mut self, clients: &str, target: &str, imported: &mut Imported) {
        match (network(clients), server(target, imported)) {
            (None, _) => imported.report.lose("its network is invalid"),
            (Some(network), Some(Action::Server(upstream))) => imported.route(&network.trunc(), [upstream]),
            (Some(network), Some(action)) => {
                reverse_zones(network).iter().for_each(|zone| self.add(&zone.to_string(), action.clone(), imported))
            }
            (_, None) => {}
        }
    }

    fn add(&mut self, domain: &str, action: Action, imported: &mut Imported) {
        match (domain, action) {
            ("" | "." | "#" | "*", Action::Server(upstream)) if upstream == DEFAULT_UPSTREAMS => {
                imported.report.without_effect()
            }
            ("." | "#" | "*", Action::Server(upstream)) => imported.add_to("resolver.upstreams", [upstream]),
            ("", Action::Server(upstream)) => imported.add_to("resolver.single-label", [upstream]),
            ("", Action::Local | Action::Denied) => imported.set("resolver.domain-needed", true),
            ("" | "." | "#" | "*", _) => imported.report.lose(NO_CATCH_ALL),
            (_, action) => {
                let bare = domain.trim_start_matches('*').trim_start_matches('.');
                let Some(name) = imported.domain_name(bare).filter(|it| !it.is_root()) else { return };
                let is_wildcard = domain.starts_with("*.") && !matches!(action, Action::Server(_) | Action::Local);
                if domain.starts_with('*') && !is_wildcard {
                    imported.report.note(WHOLE_DOMAIN);
                }
                let name = name.child(b"*").ok().filter(|_| is_wildcard).unwrap_or(name);
                self.0.entry(name).or_default().push((action, imported.report.current));
            }
        }
    }

    /// Imports the rules. Records come before them, so those must be there.
    pub(super) fn finish(mut self, ttl: Option<u32>, imported: &mut Imported) {
        self.widen_nested_denials(imported);
        for (domain, actions) in &self.0 {
            for (action, option) in actions {
                imported.report.at(*option);
                match action {
                    Action::Server(upstream)
                        if upstream != DEFAULT_UPSTREAMS || imported.is_routed(domain) || actions.len() > 1 =>
                    {
                        imported.route(domain, [upstream.clone()])
                    }
                    Action::Server(_) => _ = imported.forwarded.insert(domain.clone()),
                    _ => {}
                }
            }
            let has = |is_meant: fn(&Action) -> bool| actions.iter().any(|(action, _)| is_meant(action));
            let has_addresses = has(|it| matches!(it, Action::Address(_) | Action::Null));
            if domain.is_wildcard() && !has_addresses {
                imported.answer(&domain.to_string(), BLOCKED);
            } else if !domain.is_wildcard()
                && !has(|it| matches!(it, Action::Server(_)))
                && has(|it| matches!(it, Action::Local | Action::Denied))
            {
                imported.closed.insert(domain.clone());
                imported.local_only.extend(
                    (has_addresses || has(|it| *it == Action::Local) || imported.has_names_in(domain))
                        .then(|| domain.clone()),
                );
                imported.origins.entry(domain.clone()).or_insert(imported.report.current);
            }
            let wildcard = domain.child(b"*").ok().filter(|it| !domain.is_wildcard() && !self.0.contains_key(it));
            for owner in wildcard.iter().chain([domain]).filter(|_| has_addresses) {
                self.add_addresses(owner, ttl, imported);
            }
        }
        // A record hides only its own address family.
        let has_address =
            |answers: &[String]| answers.iter().any(|data| data.starts_with("A ") || data.starts_with("AAAA "));
        let hosts =
            Vec::from_iter(imported.names.iter().filter(|(_, it)| has_address(it)).map(|(name, _)| name.clone()));
        hosts.iter().for_each(|name| self.add_addresses(name, ttl, imported));
        let denies_subdomains = |domain: Name| {
            let rules = domain.child(b"*").ok().and_then(|wildcard| self.0.get(&wildcard));
            imported.closed.contains(&domain) || rules.into_iter().flatten().any(|(it, _)| *it == Action::Denied)
        };
        for (_, actions) in self.0.iter().filter(|(it, _)| above(it).any(denies_subdomains)) {
            for (_, option) in actions.iter().filter(|(it, _)| matches!(it, Action::Address(_) | Action::Null)) {
                imported.report.at(*option).note(NAMES_EXIST);
            }
        }
    }

    /// Local rules come before blocking, and only a rule for a whole domain can end them.
    fn widen_nested_denials(&mut self, imported: &mut Imported) {
        for wildcard in Vec::from_iter(self.0.keys().filter(|it| it.is_wildcard()).cloned()) {
            let Some(domain) = wildcard.parent() else { continue };
            let mut above = at_or_above(&domain).flat_map(with_wildcard);
            let has_others = self.0[&wildcard].iter().any(|(it, _)| *it != Action::Denied);
            if !has_others
                && !above.any(|it| it != wildcard && self.0.contains_key(&it))
                && !imported.has_names_in(&domain)
            {
                continue;
            }
            let (denials, others): (Vec<_>, Vec<_>) =
                self.0.remove(&wildcard).into_iter().flatten().partition(|(it, _)| *it == Action::Denied);
            self.0.extend(has_others.then_some((wildcard, others)));
            for (denial, option) in denials {
                imported.report.at(option).note(WHOLE_DOMAIN);
                self.0.entry(domain.clone()).or_default().push((denial, option));
            }
        }
    }

    /// Adds the addresses that the rules give a name, in the families in which it has none.
    fn add_addresses(&self, name: &Name, ttl: Option<u32>, imported: &mut Imported) {
        for (null, rtype) in NULL.into_iter().zip(["A ", "AAAA "]) {
            if imported.has_answer(name, rtype) {
                continue;
            }
            let above = above(name).flat_map(with_wildcard);
            let mut rules = [name.clone()].into_iter().chain(above).filter_map(|domain| self.0.get(&domain));
            let applies =
                |(action, _): &(Action, _)| !matches!(action, Action::Address(it) if it.is_ipv4() != null.is_ipv4());
            let Some(actions) = rules.find(|actions| actions.iter().any(applies)) else { continue };
            let has_literal = actions.iter().any(|it| applies(it) && matches!(it.0, Action::Address(_)));
            for (action, option) in actions.iter().filter(|it| applies(it)) {
                let address = match action {
                    Action::Address(address) => *address,
                    Action::Null if !has_literal => null,
                    _ => continue,
                };
                imported.report.at(*option);
                imported.record(&name.to_string(), &address_data(address), ttl);
            }
        }
    }
}

/// `ADDRESS#PORT@SOURCE`, `#` for the default servers, or nothing for none.
fn server(text: &str, imported: &mut Imported) -> Option<Action> {
    let (address, source) = text.split_once('@').unwrap_or((text, ""));
    if !source.is_empty() {
        imported
            .report
            .lose("the routing table chooses the interface and source address; add a host route for this server");
    }
    match address {
        "" | "0.0.0.0" => Some(Action::Local),
        "#" => Some(Action::Server(DEFAULT_UPSTREAMS.to_owned())),
        _ => imported.upstream(&endpoint(address, '#')).map(Action::Server),
    }
}
