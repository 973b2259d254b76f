//! Finds the device rules for a query.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::iter::successors;
use std::net::IpAddr;
use std::sync::Arc;

use grapevine_dns::zone::{Zone, wire_parent};
use ipnet::IpNet;

use super::compiled::CompiledRules;
use super::config::Blocking;
use super::device_rule::{DeviceRule, device_rules};
use super::name_pattern::{NamePattern, PatternAction};
use super::subject::Subject;
use crate::devices::ClientDevice;
use crate::policy::GroupMember;

/// The compiled rules, by the client as the rules name it.
pub(super) type RulesByClient = BTreeMap<GroupMember, Arc<RulesOfClient>>;

/// The compiled rules of one client.
#[derive(Debug, Default)]
pub(super) struct RulesOfClient {
    /// Scheduled rules first. Of a block and an allow rule from concurrent changes, the block is first.
    rules: Vec<DeviceRule>,
    domains: HashMap<Box<[u8]>, Vec<usize>>,
    patterns: BTreeMap<NamePattern, usize>,
    compiled: CompiledRules,
}

impl PartialEq for RulesOfClient {
    fn eq(&self, other: &RulesOfClient) -> bool {
        self.rules == other.rules
    }
}

impl RulesOfClient {
    /// The rules in a zone. `before` are those of an earlier version.
    pub(super) fn all_in(zone: &Zone, before: Option<&RulesByClient>) -> RulesByClient {
        let (mut rules, mut by_client) = (device_rules(zone), BTreeMap::<_, Vec<_>>::new());
        rules.sort_by_key(|rule| (rule.hours.is_none(), rule.is_allowed));
        for rule in rules {
            by_client.entry(rule.client.clone()).or_default().push(rule);
        }
        let compile = |(client, rules)| match before.and_then(|before| before.get(&client)) {
            Some(known) if known.rules == rules => (client, Arc::clone(known)),
            known => (client, Arc::new(known.cloned().unwrap_or_default().replaced_by(rules))),
        };
        by_client.into_iter().map(compile).collect()
    }

    fn replaced_by(&self, rules: Vec<DeviceRule>) -> RulesOfClient {
        let (mut domains, mut patterns) = (HashMap::<_, Vec<_>>::new(), BTreeMap::new());
        for (index, rule) in rules.iter().enumerate() {
            let action = if rule.is_allowed { PatternAction::Allow } else { PatternAction::Block };
            match &rule.subject {
                Subject::Domain(name) => domains.entry(name.as_wire().into()).or_default().push(index),
                Subject::Matching(text) => {
                    patterns.insert(NamePattern { action, expression: text.clone() }, index);
                }
            }
        }
        let compiled = self.compiled.after(&Vec::from_iter(patterns.keys().cloned()));
        RulesOfClient { rules, domains, patterns, compiled }
    }

    /// As in a policy zone: scheduled rules, then the closest domain, then regular expressions.
    fn matching(&self, name: &[u8]) -> Vec<&DeviceRule> {
        let domains = successors(Some(name), |name| wire_parent(name)).filter_map(|domain| self.domains.get(domain));
        let pattern = self.compiled.find(name).and_then(|pattern| self.patterns.get(pattern));
        let all = self.domains.get(Subject::ALL).into_iter().flatten();
        let mut found = Vec::from_iter(domains.flatten().chain(pattern).chain(all).map(|index| &self.rules[*index]));
        found.sort_by_key(|rule| rule.hours.is_none());
        found
    }
}

/// The rules by MAC address and network.
#[derive(Clone, Debug, Default)]
pub struct DeviceRuleIndex {
    by_mark: HashMap<GroupMember, Vec<Arc<RulesOfClient>>>,
    prefixes: BTreeSet<u8>,
}

impl DeviceRuleIndex {
    pub(super) fn new(blocking: &Blocking, rules: &RulesByClient) -> DeviceRuleIndex {
        let mut index = DeviceRuleIndex::default();
        for (client, rules) in rules.iter().rev() {
            for mark in blocking.marks_of(client) {
                if let (GroupMember::Network(network), false) = (&mark, mark.is_single()) {
                    index.prefixes.insert(network.prefix_len());
                }
                index.by_mark.entry(mark).or_default().push(Arc::clone(rules));
            }
        }
        index
    }

    /// Whether no client has rules of its own.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.by_mark.is_empty()
    }

    pub(super) fn has_hours(&self) -> bool {
        self.by_mark.values().flatten().any(|of_client| of_client.rules.iter().any(|rule| rule.hours.is_some()))
    }

    /// A function that finds the MAC addresses and networks whose own rules may match a subject. It visits no others.
    pub fn candidates<'i>(&'i self) -> impl Fn(&Subject) -> BTreeSet<&'i GroupMember> {
        // Regular expressions and `*` may match any name, like a rule for the root.
        fn domain_of(subject: &Subject) -> &[u8] {
            match subject {
                Subject::Domain(name) if !subject.is_all() => name.as_wire(),
                _ => &[0],
            }
        }
        let mut by_domain = HashMap::<_, Vec<_>>::new();
        for (mark, clients) in &self.by_mark {
            let domains = clients.iter().flat_map(|it| &it.rules).map(|rule| domain_of(&rule.subject));
            BTreeSet::from_iter(domains).into_iter().for_each(|it| by_domain.entry(it).or_default().push(mark));
        }
        move |subject| {
            let domains = successors(Some(domain_of(subject)), |name| wire_parent(name));
            domains.filter_map(|domain| by_domain.get(domain)).flatten().copied().collect()
        }
    }

    /// The rules for a subject that apply to all clients with a MAC address or in a network, in order of precedence.
    pub fn of_mark(&self, mark: &GroupMember, subject: &Subject) -> Vec<&DeviceRule> {
        let around = self.prefixes.iter().rev().filter_map(|prefix| match mark {
            GroupMember::Network(own) if *prefix < own.prefix_len() => IpNet::new(own.addr(), *prefix).ok(),
            _ => None,
        });
        let marks = [mark.clone()].into_iter().chain(around.map(|network| GroupMember::Network(network.trunc())));
        let clients = marks.filter_map(|mark| self.by_mark.get(&mark)).flatten();
        match subject {
            Subject::Domain(name) => clients.flat_map(|client| client.matching(name.as_wire())).collect(),
            Subject::Matching(_) => clients.flat_map(|it| &it.rules).filter(|rule| rule.subject == *subject).collect(),
        }
    }

    /// The rules for a name in wire form and lower case. As for groups, the order is: the device, a single address that
    /// it has or had, then the smallest network.
    pub fn matching(&self, client: IpAddr, device: Option<&ClientDevice>, name: &[u8]) -> Vec<&DeviceRule> {
        let current =
            || [&client].into_iter().chain(device.into_iter().flat_map(|it| &it.addresses).filter(|it| **it != client));
        let own = current().filter(|address| device.is_none_or(|it| it.forwarder != Some(**address)));
        let singles = own.chain(device.into_iter().flat_map(|it| &it.former)).map(|it| IpNet::from(*it));
        let around = self.prefixes.iter().rev().flat_map(|prefix| current().flat_map(|it| IpNet::new(*it, *prefix)));
        let networks = singles.chain(around).map(|network| GroupMember::Network(network.trunc()));
        let marks = device.map(|it| GroupMember::Hardware(it.hardware)).into_iter().chain(networks);
        marks.filter_map(|mark| self.by_mark.get(&mark)).flatten().flat_map(|rules| rules.matching(name)).collect()
    }
}
