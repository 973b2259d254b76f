//! Separates the local names of an import from its blocking rules. Other products write both in the same way.

use std::cmp::min_by_key;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use grapevine_configuration::local::{DomainMode, LocalDomain, LocalRecord, MAX_ADDED_RECORDS};
use grapevine_dns::net::reverse_zones;
use grapevine_dns::zone::Name;
use grapevine_features::local::LocalRequest;

use super::imported::{BLOCKED, Imported, NO_DATA, REAL_ANSWER, above, at_or_above, wildcards_above, with_wildcard};
use super::report::OptionId;

/// More closed domains or loopback names than this are a blocklist.
const MAX_BY_HAND: usize = 100;

impl Imported {
    /// Moves the local names and the local-only domains into requests. Each RRset replaces an existing one, and so does
    /// a rule that blocks its name. The names stay without answers, so that they are removed from the policy zone.
    pub(super) fn take_local_names(&mut self, existing: &[LocalRecord]) -> Vec<(LocalRequest, OptionId)> {
        let mut names = self.local_names();
        let generated = self.generated_ptrs(&names);
        names.retain(|name| !generated.contains(name));
        let all_names = names.iter().chain(existing.iter().map(|record| &record.name)).cloned().collect();
        let domains = self.domain_rules(&all_names);
        // Local rules come before blocking, so a closer rule that blocks needs a local form.
        let only: BTreeSet<&Name> =
            domains.iter().filter(|it| it.mode == DomainMode::LocalOnly).map(|it| &it.name).collect();
        let (mut nulls, mut exceptions) = (Vec::new(), Vec::new());
        for (name, answers) in self.names.iter().filter(|(name, _)| !names.contains(name) && !generated.contains(name))
        {
            let (is_null, is_covered) = (!answers[0].starts_with("CNAME"), is_below_wildcard(name, &all_names));
            if is_null && (is_covered || at_or_above(name).any(|it| only.contains(&it))) {
                nulls.push(name.clone());
            } else if is_covered && !name.is_wildcard() && answers[0] != REAL_ANSWER {
                exceptions.push(name.clone());
            }
        }
        names.extend(nulls);
        exceptions.extend(
            self.excepted.iter().filter(|it| !names.contains(it) && is_below_wildcard(it, &all_names)).cloned(),
        );
        if domains.len() + exceptions.len() + names.iter().map(|name| self.names[name].len()).sum::<usize>()
            > MAX_ADDED_RECORDS
        {
            self.report.begin_key(&format!("more than {MAX_ADDED_RECORDS} local records"));
            self.report.lose("one change cannot add so many local names; split the file, or put them into a zone");
            self.names.retain(|name, _| !names.contains(name) && !generated.contains(name));
            return Vec::new();
        }
        let blocked = self.local_only.iter().filter(|domain| !only.contains(domain)).count();
        if blocked > 0 {
            self.report.begin_key(&format!("{blocked} local-only domains without names"));
            self.report.note(
                "so many count as a blocklist and become block rules, whose names go upstream during a pause; \
                 see `grapevine local --help` to keep one local",
            );
        }
        self.closed.retain(|domain| !only.contains(domain));
        let is_blocked =
            |name: &&Name| !names.contains(name) && self.names.get(name).is_some_and(|it| *it != [REAL_ANSWER]);
        let blocked = existing.iter().map(|record| &record.name).filter(is_blocked);
        let mut lines = Vec::from_iter(blocked.map(|name| (name, format!("remove {name}\n"))));
        for (name, option) in lines.iter().filter_map(|(name, _)| self.origins.get_key_value(name)) {
            self.report
                .at(*option)
                .lose(format!("it replaces the local name {name}; `grapevine local add` restores that"));
        }
        lines.extend(exceptions.iter().map(|name| (name, format!("remove {name}\nadd {name} CNAME {name}\n"))));
        self.names.extend(generated.into_iter().map(|name| (name, Vec::new())));
        for LocalRecord { name, data, .. } in existing.iter().filter(|record| names.contains(&record.name)) {
            let rtype = |data: &str| data.split(' ').next().unwrap_or_default().to_owned();
            let (new, old) = (&self.names[name], rtype(data));
            let replaces =
                |other: &String| [rtype(other), old.clone()].contains(&"CNAME".to_owned()) || rtype(other) == old;
            if new.iter().any(replaces) && !new.iter().any(|other| other.eq_ignore_ascii_case(data)) {
                let option = self.origins.get(name).copied().unwrap_or_default();
                self.report
                    .at(option)
                    .lose_part(format!("the local name {name} {data}"), "the imported one replaces it");
            }
        }
        lines.extend(names.iter().map(|name| (name, self.take_lines(name))));
        // Earlier releases imported local-only domains as rules that block.
        for owner in only.into_iter().cloned().flat_map(with_wildcard) {
            self.names.entry(owner).or_default();
        }
        let origin = |name: &Name| self.origins.get(name).copied().unwrap_or_default();
        let records =
            lines.into_iter().map(|(name, lines)| (LocalRequest { lines, ..LocalRequest::default() }, origin(name)));
        let request = |domain: &LocalDomain| LocalRequest { domains: vec![domain.clone()], ..LocalRequest::default() };
        records.chain(domains.iter().map(|domain| (request(domain), origin(&domain.name)))).collect()
    }

    /// Takes the answers of a name, as the lines of a batch that replaces its RRsets.
    fn take_lines(&mut self, name: &Name) -> String {
        let (mut removals, mut additions) = (String::new(), String::new());
        for data in self.names.insert(name.clone(), Vec::new()).unwrap_or_default() {
            let rtype = data.split(' ').next().unwrap_or_default();
            let ttl = self.ttls.get(&(name.clone(), rtype.to_owned())).map_or_default(|ttl| format!("{ttl} "));
            removals += &match rtype {
                "CNAME" => format!("remove {name}\n"),
                rtype => format!("remove {name} CNAME\nremove {name} {rtype}\n"),
            };
            additions += &format!("add {name} {ttl}{data}\n");
        }
        removals + &additions
    }

    /// The names that become local names. The others become rules.
    pub(super) fn local_names(&self) -> BTreeSet<Name> {
        let is_loopback = |data: &String| address(data).is_some_and(|address| address.is_loopback());
        let has_list = self.names.values().filter(|all| all.iter().any(is_loopback)).count() > MAX_BY_HAND;
        let blocks = |data: &String| {
            [BLOCKED, REAL_ANSWER, NO_DATA].contains(&data.as_str())
                || address(data).is_some_and(|address| address.is_unspecified() || has_list && address.is_loopback())
        };
        // The target of a local CNAME is not blocked, so such an alias stays a rule.
        let leads_to_block = |data: &String| {
            let Some(target) = data.strip_prefix("CNAME ").and_then(|it| it.parse::<Name>().ok()) else { return false };
            match self.answers_of(&target) {
                Some(all) => all.iter().all(|data| blocks(data) && data != REAL_ANSWER),
                None => [&self.closed, &self.local_only].map(|it| it.contains(&target)) == [true, false],
            }
        };
        let is_catch_all = |name: &Name| name.is_wildcard() && name.label_count() == 1;
        let is_rule = |answers: &[String]| answers.iter().all(|data| blocks(data) || leads_to_block(data));
        let local = self.names.iter().filter(|(name, answers)| !is_rule(answers) && !is_catch_all(name));
        local.map(|(name, _)| name.clone()).collect()
    }

    /// The owners of the PTR records that the nodes generate anyway. Written ones would outlast a change of the address.
    fn generated_ptrs(&self, names: &BTreeSet<Name>) -> BTreeSet<Name> {
        let mut first = BTreeMap::new();
        for name in names.iter().filter(|name| !name.is_wildcard()) {
            for address in self.names[name].iter().filter_map(|data| address(data)).filter(|it| !it.is_loopback()) {
                let known = first.entry(address).or_insert(name);
                *known = min_by_key(*known, name, |name| name.label_count() == 1);
            }
        }
        let ptrs = first.into_iter().filter_map(|(address, name)| Some((reverse_zones(address.into()).pop()?, name)));
        let is_same =
            |(owner, name): &(Name, &Name)| self.names.get(owner).is_some_and(|it| *it == [format!("PTR {name}")]);
        ptrs.filter(is_same).map(|(owner, _)| owner).collect()
    }

    fn domain_rules(&self, names: &BTreeSet<Name>) -> Vec<LocalDomain> {
        let has_names = |domain: &Name| names.range(domain..).next().is_some_and(|name| name.is_at_or_below(domain));
        let is_by_hand = self.local_only.len() <= MAX_BY_HAND;
        let only = self.local_only.iter().filter(|it| is_by_hand || it.label_count() == 1 || has_names(it));
        let only: BTreeSet<Name> = only.cloned().collect();
        let is_covered = |name: &Name| above(name).any(|it| only.contains(&it)) || is_below_wildcard(name, names);
        let forward: BTreeSet<Name> = self.forwarded.union(&self.closed).filter(|it| is_covered(it)).cloned().collect();
        let forward = forward.difference(&only).map(|name| (name, DomainMode::Forward));
        let rules = only.iter().map(|name| (name, DomainMode::LocalOnly)).chain(forward);
        rules.map(|(name, mode)| LocalDomain { name: name.clone(), mode }).collect()
    }

    pub(super) fn has_names_in(&self, domain: &Name) -> bool {
        self.names.range(domain..).next().is_some_and(|(name, _)| name.is_at_or_below(domain))
    }

    /// Whether the closest rule for a name keeps it from the upstreams.
    pub(super) fn is_closed(&self, name: &Name) -> bool {
        let is_open = |it: &Name| self.forwarded.contains(it) || self.settings.routes.contains_key(&it.to_string());
        at_or_above(name).take_while(|it| !is_open(it)).any(|it| self.closed.contains(&it))
    }

    /// Reports where local names differ from those of both dnsmasq and Unbound.
    pub(super) fn note_local_differences(&mut self) {
        let local = self.local_names();
        for (name, answers) in self.names.iter().filter(|(name, _)| !name.is_wildcard()) {
            let report = self.report.at(self.origins[name]);
            if answers[0].starts_with("CNAME") && ![BLOCKED, REAL_ANSWER, NO_DATA].contains(&answers[0].as_str()) {
                report
                    .note("nodes always resolve the target of a local CNAME; the old server may return only the CNAME");
                if !local.contains(name) {
                    report.note(
                        "its target is blocked, so it becomes a block rule, and does not make the names above it exist",
                    );
                }
            }
            let addresses =
                answers.iter().filter_map(|data| address(data)).filter(|it| !it.is_unspecified() && !it.is_loopback());
            if addresses.flat_map(|it| reverse_zones(it.into())).any(|reverse| !self.names.contains_key(&reverse)) {
                report.note("the address also gets a PTR record; `grapevine local add` can set another one");
            }
        }
        for domain in Vec::from_iter(self.local_only.iter().filter(|it| !self.has_names_in(it))) {
            self.report
                .at(self.origins[domain])
                .note("the domain itself gets NODATA instead of NXDOMAIN, as every local-only domain does");
        }
    }

    /// Allows the forwarded and the routed domains below a blocked one: the closest rule wins in dnsmasq and Unbound.
    pub(super) fn open_forwarded_domains(&mut self) {
        let routed = self.settings.routes.keys().filter_map(|domain| domain.parse().ok());
        let has_rule = |wildcard: Name| self.names.get(&wildcard).is_some_and(|it| !it.is_empty());
        let open = self.forwarded.iter().cloned().chain(routed).filter(|domain| wildcards_above(domain).any(has_rule));
        let owners: Vec<Name> = open.flat_map(with_wildcard).collect();
        for owner in owners {
            // A local name has no answers left here, and needs the rule for its other record types.
            let answers = self.names.entry(owner.clone()).or_default();
            if answers.is_empty() {
                answers.push(REAL_ANSWER.to_owned());
                self.lifted.insert(owner);
            }
        }
    }
}

fn address(data: &str) -> Option<IpAddr> {
    data.strip_prefix("A ").or(data.strip_prefix("AAAA "))?.parse().ok()
}

fn is_below_wildcard(name: &Name, names: &BTreeSet<Name>) -> bool {
    wildcards_above(name).any(|wildcard| wildcard != *name && names.contains(&wildcard))
}
