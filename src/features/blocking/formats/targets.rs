//! The rules for CNAME targets in a list with `$dnstype=~CNAME`, which limits a rule to the queried name.
//!
//! The zone has all rules as usual, so secondaries still block the queried names. Its part `rpz-cname`
//! replaces them for CNAME targets, but only in the domains where that makes a difference:
//!
//! ```text
//! *.cloud.example.rpz-cname    TXT "none"              no rule applies to these targets
//! ads.cloud.example.rpz-cname  CNAME .                 the copy of an ordinary rule in that domain
//! 4f.rpz-pattern.rpz-cname     TXT "block" "^cdn[.]"   this regular expression does not apply to targets
//! ```

use std::collections::{BTreeSet, HashSet};

use grapevine_configuration::blocking::NamePattern;

use super::disabled::domains_of;
use super::rules::{Covers, ListAction, NameRule, Rules};

/// The rules for names in the part, grouped by name. Most lists need none.
pub(super) fn rules_for_targets(list: &Rules) -> Vec<NameRule> {
    let (limited, name) =
        (list.names.iter().filter(|rule| rule.is_qname_only), |rule: &NameRule| rule.name(&list.text));
    let limited: HashSet<&str> = limited.map(name).collect();
    if limited.is_empty() {
        return Vec::new();
    }
    // An ordinary rule for a domain above a limited one still applies. Its copy would hide the rules below it without theirs.
    let above: HashSet<&str> = limited.iter().copied().flat_map(domains_of).collect();
    let ordinary = list.names.iter().filter(|rule| !rule.is_qname_only && rule.covers != Covers::Name);
    let covering: HashSet<&str> = ordinary.map(name).filter(|name| above.contains(name)).collect();
    let for_targets = |rule: &NameRule| match rule.is_qname_only {
        true if domains_of(name(rule)).skip(1).any(|domain| covering.contains(domain)) => None,
        true => Some(rule.with_action(ListAction::Skip)),
        false => {
            domains_of(name(rule)).any(|domain| limited.contains(domain) || covering.contains(domain)).then_some(*rule)
        }
    };
    list.names.iter().filter_map(for_targets).collect()
}

/// The regular expressions that apply only to the queried name.
pub(super) fn patterns_without_targets(list: &Rules) -> BTreeSet<&NamePattern> {
    let [limited, ordinary] = [true, false].map(|is_limited| {
        let indexes = (0..list.patterns.len()).filter(|index| list.qname_patterns.contains(index) == is_limited);
        BTreeSet::from_iter(indexes.map(|index| &list.patterns[index]))
    });
    &limited - &ordinary
}
