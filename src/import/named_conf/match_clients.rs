//! The clients that an address match list selects, with its exclusions: those of a view, or of `allow-query`.

use std::collections::{BTreeMap, BTreeSet};
use std::iter::successors;

use grapevine_dns::zone::Name;
use grapevine_features::bind_syntax::{Statement, is_yes, last};
use ipnet::IpNet;

use super::clients::{Acls, MAX_DEPTH, clients, network};

pub(super) const ANY: &[&str] = &["0.0.0.0/0", "::/0"];

/// An address match list without nesting.
#[derive(Clone, Debug, Default)]
pub(super) struct MatchClients {
    /// Each network with its position, and whether it is included. The first one that contains a client counts.
    pub(super) networks: BTreeMap<IpNet, (usize, bool)>,
    /// Each key with whether it is included.
    pub(super) keys: BTreeMap<Name, bool>,
    /// The key of the requests that `networks` is about. Where the list names it, it matches any address.
    signer: Option<Name>,
}

impl MatchClients {
    /// The clients of a view, or of a configuration without views. The error is a part that cannot be converted.
    pub(super) fn of_view(view: &[Statement], acls: &Acls<'_>) -> Result<MatchClients, String> {
        MatchClients::of_signed(view, acls, None)
    }

    /// The same, with the networks from which a request with this key matches.
    pub(super) fn of_signed(view: &[Statement], acls: &Acls<'_>, key: Option<&Name>) -> Result<MatchClients, String> {
        let restricts = |it: &&Statement| match it.name() {
            "match-destinations" => it.block().first().is_none_or(|first| first.name() != "any"),
            "match-recursive-only" => it.word(1).is_some_and(is_yes),
            _ => false,
        };
        if let Some(other) = view.iter().find(restricts) {
            return Err(other.name().to_owned());
        }
        let Some(list) = last(view, &["match-clients"]) else { return Ok(MatchClients::all()) };
        let mut clients = MatchClients { signer: key.cloned(), ..MatchClients::default() };
        clients.add_list(list.block(), acls, 0).map_err(|it| format!("{it} in match-clients"))?;
        Ok(clients)
    }

    pub(super) fn all() -> MatchClients {
        let mut clients = MatchClients::default();
        clients.add(ANY, true);
        clients
    }

    /// The clients that a list certainly includes if they sign with this key, and its elements that cannot be converted.
    pub(super) fn at_least(
        list: &[Statement],
        acls: &Acls<'_>,
        key: Option<&Name>,
    ) -> (MatchClients, BTreeSet<String>) {
        let (mut found, mut unknown) =
            (MatchClients { signer: key.cloned(), ..MatchClients::default() }, BTreeSet::new());
        for element in list.chunks(1) {
            let Err(what) = found.add_list(element, acls, 0) else { continue };
            unknown.insert(what);
            // An unknown exclusion can take any client from the later elements.
            if element[0].name().starts_with('!') {
                break;
            }
            let certain = clients(element, acls).allowed;
            found.add(&Vec::from_iter(certain.iter().map(String::as_str)), true);
        }
        (found, unknown)
    }

    /// Whether a list certainly admits all these clients.
    pub(super) fn are_admitted_by(&self, list: &[Statement], acls: &Acls<'_>) -> bool {
        let mut admitted = MatchClients::default();
        // `any` can follow an element that cannot be converted.
        ANY.iter().all(|all| clients(list, acls).allowed.iter().any(|it| it == all))
            || admitted.add_list(list, acls, 0).is_ok() && self.are_within(&admitted)
    }

    /// Whether another list includes all addresses that this one includes.
    pub(super) fn are_within(&self, other: &MatchClients) -> bool {
        let listed = self.networks.keys().chain(other.networks.keys()).copied().collect();
        all_parts(&listed).all(|part| !self.include(part) || other.include(part))
    }

    pub(super) fn include(&self, network: IpNet) -> bool {
        let matching = successors(Some(network), IpNet::supernet).filter_map(|it| self.networks.get(&it));
        matching.min().is_some_and(|(_, is_included)| *is_included)
    }

    pub(super) fn included_keys(&self) -> impl Iterator<Item = &Name> {
        self.keys.iter().filter(|(_, is_included)| **is_included).map(|(key, _)| key)
    }

    fn add(&mut self, networks: &[&str], is_included: bool) {
        for network in networks.iter().filter_map(|text| network(text)) {
            let position = self.networks.len();
            self.networks.entry(network).or_insert((position, is_included));
        }
    }

    /// The error is an element that cannot be converted.
    fn add_list(&mut self, list: &[Statement], acls: &Acls<'_>, depth: usize) -> Result<(), String> {
        for element in list {
            let is_included = !element.name().starts_with('!');
            let words = Vec::from_iter(
                element.words().map(|word| word.trim_start_matches('!')).filter(|word| !word.is_empty()),
            );
            let nested = if element.has_block() {
                Some(element.block())
            } else {
                words.first().and_then(|name| acls.get(name).copied())
            };
            match (&words[..], nested) {
                (_, Some(list)) if depth < MAX_DEPTH => {
                    let mut inner = MatchClients { signer: self.signer.clone(), ..MatchClients::default() };
                    inner.add_list(list, acls, depth + 1)?;
                    self.add_nested(&inner, is_included);
                }
                (["none"], _) => self.add(ANY, !is_included),
                (["any"], _) => self.add(ANY, is_included),
                (["localhost"], _) => self.add(&["127.0.0.1", "::1"], is_included),
                (["key", name], _) => {
                    let name: Name = name.parse().map_err(|_| words.join(" "))?;
                    if self.signer.as_ref() == Some(&name) {
                        self.add(ANY, is_included);
                    }
                    self.keys.entry(name).or_insert(is_included);
                }
                ([word], _) if network(word).is_some() => self.add(&[word], is_included),
                _ => return Err(words.join(" ")),
            }
        }
        Ok(())
    }

    /// A nested list matches only the clients that it includes. Those that it excludes go on to the next element.
    fn add_nested(&mut self, inner: &MatchClients, is_included: bool) {
        let listed = inner.networks.keys().copied().collect();
        for part in all_parts(&listed) {
            if inner.include(part) {
                self.add(&[&part.to_string()], is_included);
            }
        }
        for key in inner.included_keys() {
            self.keys.entry(key.clone()).or_insert(is_included);
        }
    }
}

/// The networks that one list includes, and none of the earlier ones.
pub(super) fn first_matched(own: &MatchClients, earlier: &[MatchClients]) -> Vec<IpNet> {
    let listed = earlier.iter().chain([own]).flat_map(|list| list.networks.keys()).copied().collect();
    let parts = all_parts(&listed).filter(|part| own.include(*part) && !earlier.iter().any(|it| it.include(*part)));
    IpNet::aggregate(&parts.collect())
}

/// The addresses that are in both lists of networks.
pub(super) fn common(some: &[IpNet], others: &[IpNet]) -> Vec<IpNet> {
    let within = |part: &&IpNet, list: &[IpNet]| list.iter().any(|whole| whole.contains(*part));
    let parts = some.iter().filter(|it| within(it, others)).chain(others.iter().filter(|it| within(it, some)));
    IpNet::aggregate(&parts.copied().collect())
}

/// Whether aggregated networks are all addresses.
pub(super) fn are_all_addresses(networks: &[IpNet]) -> bool {
    networks.len() == ANY.len() && networks.iter().all(|network| network.prefix_len() == 0)
}

/// The [`uniform_parts`] of all addresses.
fn all_parts(listed: &BTreeSet<IpNet>) -> impl Iterator<Item = IpNet> {
    ANY.iter().filter_map(|text| network(text)).flat_map(|all| uniform_parts(all, listed))
}

/// Splits a network until no part contains a narrower one of `listed`.
pub(super) fn uniform_parts(whole: IpNet, listed: &BTreeSet<IpNet>) -> Vec<IpNet> {
    let (mut open, mut parts) = (vec![whole.trunc()], Vec::new());
    while let Some(network) = open.pop() {
        if listed.range(network..).find(|it| **it != network).is_some_and(|it| network.contains(it)) {
            open.extend(network.subnets(network.prefix_len() + 1).into_iter().flatten());
        } else {
            parts.push(network);
        }
    }
    parts
}
