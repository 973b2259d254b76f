//! Separates the local names of an import from its blocking rules. Other products write both in the same way.

use std::collections::BTreeSet;
use std::iter::successors;
use std::net::IpAddr;

use super::imported::{BLOCKED, Imported, REAL_ANSWER};
use crate::features::local::{LocalRequest, MAX_RECORDS};
use crate::local::{DomainMode, LocalDomain, LocalRecord, is_local_type};
use crate::zone::Name;

/// More closed domains or loopback names than this are a blocklist.
const MAX_BY_HAND: usize = 100;

impl Imported {
    /// Moves the local names and the local-only domains into a request. Each RRset replaces an existing one.
    pub(super) fn take_local_names(&mut self) -> Option<LocalRequest> {
        let names = self.local_names();
        let domains = self.domain_rules(&names);
        if domains.len() + names.iter().map(|name| self.names[name].len()).sum::<usize>() > MAX_RECORDS {
            let why = "they are in the policy zone `imported` instead, and hide the public records of all types";
            self.leave_out(format!("more than {MAX_RECORDS} records as local names"), why);
            return None;
        }
        let ruled: BTreeSet<&Name> = domains.iter().map(|rule| &rule.name).collect();
        self.closed.retain(|domain| !domain.parse().is_ok_and(|domain: Name| ruled.contains(&domain)));
        let mut lines = String::new();
        for name in names {
            let (mut removals, mut additions) = (String::new(), String::new());
            for data in self.names.remove(&name).unwrap_or_default() {
                let record = LocalRecord { name: name.clone(), data: data.clone(), ttl: 0 }.record();
                match record.map(|record| record.rtype).filter(|rtype| is_local_type(*rtype)) {
                    None => {
                        self.leave_out(format!("{name} {data}"), "it is invalid, or its type needs a zone");
                        continue;
                    }
                    Some(_) if data.starts_with("CNAME ") => removals += &format!("remove {name}\n"),
                    Some(rtype) => removals += &format!("remove {name} CNAME\nremove {name} {rtype}\n"),
                }
                additions += &format!("add {name} {data}\n");
            }
            lines.extend([removals, additions]);
        }
        Some(LocalRequest { lines, domains, ..LocalRequest::default() }).filter(|it| *it != LocalRequest::default())
    }

    fn local_names(&self) -> BTreeSet<Name> {
        let address = |data: &str| data.split_once(' ')?.1.parse::<IpAddr>().ok();
        let is_loopback = |data: &String| address(data).is_some_and(|address| address.is_loopback());
        let has_list = self.names.values().filter(|all| all.iter().any(is_loopback)).count() > MAX_BY_HAND;
        let blocks = |data: &String| {
            [BLOCKED, REAL_ANSWER, "CNAME *."].contains(&data.as_str())
                || address(data).is_some_and(|address| address.is_unspecified() || has_list && address.is_loopback())
        };
        let is_catch_all = |name: &Name| name.is_wildcard() && name.label_count() == 1;
        let local = self.names.iter().filter(|(name, all)| !all.iter().all(blocks) && !is_catch_all(name));
        local.map(|(name, _)| name.clone()).collect()
    }

    fn domain_rules(&self, names: &BTreeSet<Name>) -> Vec<LocalDomain> {
        let has_names = |domain: &Name| names.range(domain..).next().is_some_and(|name| name.is_at_or_below(domain));
        let is_by_hand = self.local_only.len() <= MAX_BY_HAND;
        let only = parsed(&self.local_only).filter(|it| is_by_hand || it.label_count() == 1 || has_names(it));
        let only: BTreeSet<Name> = only.collect();
        let is_covered = |name: &Name| {
            above(name).any(|it| only.contains(&it) || it.child(b"*").is_ok_and(|wildcard| names.contains(&wildcard)))
        };
        // A closer rule that blocks a name must reach the blocking.
        let blocked = self.names.iter().filter(|(name, all)| !names.contains(name) && **all != [REAL_ANSWER]);
        let blocked = blocked.map(|(name, _)| name.clone()).filter(|name| !name.is_wildcard());
        let closer = parsed(&self.forwarded).chain(parsed(&self.closed)).filter(is_covered);
        let is_below_wildcard = |name: &Name| is_covered(name) && !above(name).any(|it| only.contains(&it));
        let forward: BTreeSet<Name> = closer.chain(blocked.filter(is_below_wildcard)).collect();
        let forward = forward.difference(&only).map(|name| (name, DomainMode::Forward));
        let rules = only.iter().map(|name| (name, DomainMode::LocalOnly)).chain(forward);
        rules.map(|(name, mode)| LocalDomain { name: name.clone(), mode }).collect()
    }

    /// Allows the forwarded and the routed domains below a blocked one: the closest rule wins in dnsmasq and Unbound.
    pub(super) fn open_forwarded_domains(&mut self) {
        let routes = self.added.get("resolver.routes").into_iter().flatten();
        let routed: BTreeSet<String> = routes.filter_map(|route| Some(route.split_once('=')?.0.to_owned())).collect();
        let has_rule = |domain: Name| domain.child(b"*").is_ok_and(|wildcard| self.names.contains_key(&wildcard));
        let open = parsed(&self.forwarded).chain(parsed(&routed)).filter(|domain| above(domain).any(has_rule));
        let owners: Vec<Name> = open.flat_map(|domain| domain.child(b"*").into_iter().chain([domain])).collect();
        for owner in owners {
            self.names.entry(owner).or_insert_with(|| vec![REAL_ANSWER.to_owned()]);
        }
    }
}

fn parsed(domains: &BTreeSet<String>) -> impl Iterator<Item = Name> {
    domains.iter().filter_map(|domain| domain.parse().ok()).filter(|it: &Name| !it.is_root() && !it.is_wildcard())
}

fn above(name: &Name) -> impl Iterator<Item = Name> + use<> {
    successors(name.parent(), Name::parent)
}
