//! Policy zones: what clients get instead of the answer about a name of another zone.
//!
//! The format is RPZ, which Unbound, BIND, Knot Resolver and PowerDNS read and public blocklists use. The name that a
//! client asks for is looked up below the origin of the policy zone. Special CNAME targets mean actions, and other
//! records are the answer. Names below `rpz-client-ip` stand for networks of clients: `24.0.2.0.192.rpz-client-ip` for
//! 192.0.2.0/24. Other triggers are not supported.

use std::fmt::Write;
use std::net::IpAddr;

use grapevine_configuration::blocking::{DeviceRule, NamePattern, PatternAction, PolicyZone};
use grapevine_configuration::local::is_exception;
use grapevine_dns::zone::{
    Labels, MAX_NAME, Name, NameEntry, NameHash, PackedRule, RecordType, WILDCARD, Zone, ZoneSet, is_wire_at_or_below,
    label_at, wire_parent,
};
use smallvec::SmallVec;

use super::canary::is_canary;
use super::policies::{ClientZones, Consulted, Policies};

/// The label below which a blocklist repeats its important rules. They count more than exceptions in other lists.
const IMPORTANT: &[u8] = b"\x0drpz-important";
/// The label below which a blocklist has its rules for CNAME targets, where they differ. A TXT record there means no rule.
const TARGETS: &[u8] = b"\x09rpz-cname";

/// The label below which a zone repeats the allow rules that only lift its own blocks. Later zones and lists still apply.
const LIFTED: &[u8] = b"\x0arpz-lifted";

/// The rule that decides about a name.
#[derive(Clone, Copy)]
pub(super) struct Decision<'z, 'p> {
    pub(super) zone: &'z Zone,
    pub(super) action: PolicyAction<'z>,
    pub(super) rule: MatchedRule<'z, 'p>,
}

/// The form of such a rule, with the part of its zone.
#[derive(Clone, Copy)]
pub(super) enum MatchedRule<'z, 'p> {
    Device(&'p DeviceRule),
    Named(Consulted<'p>, NamedRule<'z>),
    Pattern(Consulted<'p>, &'p NamePattern),
    Canary,
}

impl Decision<'_, '_> {
    fn allows(&self) -> bool {
        matches!(self.action, PolicyAction::Pass)
    }

    /// Whether the matching rule is `*`, which blocks the names that no other rule allows.
    pub(super) fn blocks_all(&self) -> bool {
        match self.rule {
            _ if !matches!(self.action, PolicyAction::NoName) => false,
            MatchedRule::Device(rule) => rule.subject.is_all(),
            // Like every rule of a command, it has a second record for its subdomains. A wildcard in a zone file does not.
            MatchedRule::Named(policy, NamedRule::Records(entry)) => {
                entry.owner().len() == WILDCARD.len() + policy.part.len() + self.zone.origin().as_wire().len()
                    && entry.owner().starts_with(WILDCARD)
                    && entry.has_children()
            }
            _ => false,
        }
    }
}

/// The action of a policy zone for a name.
#[derive(Clone, Copy)]
pub(super) enum PolicyAction<'z> {
    /// The name does not exist.
    NoName,
    /// The name does not exist, whatever the reply about blocked names is.
    Canary,
    /// The name exists without data.
    NoData,
    /// No response.
    Drop,
    /// Answer over streams only.
    Truncate,
    /// The real answer, whatever the policy zones after this one say.
    Pass,
    /// These records.
    Data(NameEntry<'z>),
}

/// The rule for a name in lower case.
pub(super) fn find<'z, 'p>(zones: &'z ZoneSet, policies: ClientZones<'p>, name: &[u8]) -> Option<Decision<'z, 'p>> {
    if is_canary(name) {
        return find_for_canary(zones, policies, name);
    }
    if policies.is_paused { None } else { find_rule(zones, policies, name) }
}

/// The action for a canary domain. It does not exist for clients for whom any name is blocked, unless it is allowed. A pause
/// does not change that, because browsers remember the answer for longer.
#[cold]
fn find_for_canary<'z, 'p>(zones: &'z ZoneSet, policies: ClientZones<'p>, name: &[u8]) -> Option<Decision<'z, 'p>> {
    let found = find_rule(zones, policies, name);
    if found.is_some_and(|it| matches!(it.action, PolicyAction::Pass | PolicyAction::Truncate)) {
        return found;
    }
    let has_rules = |name: &Name| zones.get(name).filter(|zone| zone.name_count() > 1);
    let names = policies.zones().map(|zone| zone.name).chain(policies.lists().map(|list| &list.name));
    let mut with_rules = names.filter_map(has_rules);
    let zone = found.map(|it| it.zone).or_else(|| with_rules.next().map(|zone| &**zone))?;
    Some(Decision { zone, action: PolicyAction::Canary, rule: MatchedRule::Canary })
}

/// The first rule of the device, of the edited zones and of the lists, in this order.
fn find_rule<'z, 'p>(zones: &'z ZoneSet, policies: ClientZones<'p>, name: &[u8]) -> Option<Decision<'z, 'p>> {
    let of_zone = |policy| rules_in(zones, policy, name, Some(policies.client));
    let of_device = policies.active_device_rules(name).into_iter().filter_map(|rule| {
        let action = if rule.is_allowed { PolicyAction::Pass } else { PolicyAction::NoName };
        Some(Decision { zone: zones.get(policies.main_zone())?, action, rule: MatchedRule::Device(rule) })
    });
    // These are no sites. Many of them are answered on the node or by the router.
    let is_infrastructure = || [&b"\x04arpa\0"[..], b"\x09localhost\0"].iter().any(|it| is_wire_at_or_below(name, it));
    let edited = of_device.chain(policies.zones().flat_map(of_zone));
    let mut edited = edited.filter(|it| !it.blocks_all() || !policies.is_for_keys && !is_infrastructure());
    let lists = |only_allowlists: bool| {
        let lists = policies.lists().filter(move |list| list.is_allowlist || !only_allowlists);
        lists.map(|list| consulted(zones, list, name, policies.is_target))
    };
    if let Some(first) = edited.next() {
        if !first.blocks_all() {
            return Some(first);
        }
        let next = edited.find(|it| !it.blocks_all()).or_else(|| lists(true).flat_map(of_zone).next());
        return Some(next.filter(Decision::allows).unwrap_or(first));
    }
    let mut found = lists(false).flat_map(of_zone);
    let first = found.next()?;
    let Some(other) = found.find(|other| other.allows() != first.allows()) else { return Some(first) };
    let exception = if first.allows() { first } else { other };
    Some(important(zones, lists(false), name).unwrap_or(exception))
}

/// The rules of one policy zone for a name: that for the client or the name, and then a regular expression.
#[inline]
pub(super) fn rules_in<'z, 'p>(
    zones: &'z ZoneSet,
    policy: Consulted<'p>,
    name: &[u8],
    client: Option<IpAddr>,
) -> impl Iterator<Item = Decision<'z, 'p>> {
    let zone = zones.get(policy.name).map(|zone| &**zone);
    let by_name = zone.and_then(|zone| {
        let of_client = client.filter(|_| policy.part.is_empty()).and_then(|client| client_trigger(zone, client));
        let rule = of_client.map(NamedRule::Records).or_else(|| rule_for_name(zone, policy.part, name))?;
        let decision = Decision { zone, action: rule.action(), rule: MatchedRule::Named(policy, rule) };
        (!is_void(zone, rule, name)).then_some(decision)
    });
    let by_pattern = move || {
        let (zone, pattern) = (zone?, policy.expressions?.find(name)?);
        Some(Decision { zone, action: action_of_pattern(pattern.action), rule: MatchedRule::Pattern(policy, pattern) })
    };
    by_name.into_iter().chain(std::iter::once_with(by_pattern).flatten())
}

/// Whether a rule only keeps the zone's other rules from a name: it rewrites the name to itself, or it lifts a block.
fn is_void(zone: &Zone, rule: NamedRule<'_>, name: &[u8]) -> bool {
    let NamedRule::Records(entry) = rule else { return false };
    let (relative, origin) = entry.owner().split_at(entry.owner().len() - zone.origin().as_wire().len());
    match action(entry) {
        PolicyAction::Data(_) => is_exception(entry, name),
        PolicyAction::Pass => zone.get(&[relative, LIFTED, origin].concat()).is_some_and(|it| has_data(&it)),
        _ => false,
    }
}

/// The rules of a list that apply to a name.
#[inline]
fn consulted<'l>(zones: &ZoneSet, list: &'l PolicyZone, name: &[u8], is_target: bool) -> Consulted<'l> {
    let Some(expressions) = list.for_targets.as_deref().filter(|_| is_target) else { return list.into() };
    let differs = zones.get(&list.name).is_some_and(|zone| trigger(zone, &below(name, TARGETS)).is_some());
    Consulted { expressions: Some(expressions), part: if differs { TARGETS } else { &[] }, ..list.into() }
}

/// The rule of a policy zone for a client or a name.
#[derive(Clone, Copy)]
pub(super) enum NamedRule<'z> {
    Records(NameEntry<'z>),
    Packed(PackedRule),
}

impl<'z> NamedRule<'z> {
    pub(super) fn action(self) -> PolicyAction<'z> {
        match self {
            NamedRule::Records(entry) => action(entry),
            NamedRule::Packed(_) => PolicyAction::NoName,
        }
    }
}

/// The more specific one of the records and the packed rule for a name.
#[inline]
pub(super) fn rule_for_name<'z>(zone: &'z Zone, part: &[u8], name: &[u8]) -> Option<NamedRule<'z>> {
    if !part.is_empty() {
        let is_rule = |entry: &NameEntry<'_>| part != TARGETS || entry.get(RecordType::TXT).is_none();
        return trigger(zone, &below(name, part)).filter(is_rule).map(NamedRule::Records);
    }
    let (records, relative) = (trigger(zone, name), &name[..name.len() - 1]);
    let Some(packed) = zone.packed_rule(relative) else { return records.map(NamedRule::Records) };
    let start_of = |entry: &NameEntry<'_>| {
        let owner = entry.owner().strip_prefix(WILDCARD).unwrap_or(entry.owner());
        (relative.len() + zone.origin().as_wire().len()).saturating_sub(owner.len())
    };
    Some(records.filter(|entry| start_of(entry) <= packed.start).map_or(NamedRule::Packed(packed), NamedRule::Records))
}

/// The highest TTL for the real answer: the seconds until a schedule for the name starts or ends, or a pause ends.
#[inline]
pub(super) fn max_ttl(
    zones: &ZoneSet,
    policies: &Policies,
    of_client: ClientZones<'_>,
    name: &[u8],
    now_s: u64,
) -> u32 {
    let seconds = of_client.depends_on_time().then(|| seconds_until_change(zones, policies, of_client, name, now_s));
    seconds.flatten().and_then(|seconds| seconds.try_into().ok()).unwrap_or(u32::MAX)
}

#[cold]
fn seconds_until_change(
    zones: &ZoneSet,
    policies: &Policies,
    of_client: ClientZones<'_>,
    name: &[u8],
    now_s: u64,
) -> Option<u64> {
    let allows = |policy| rules_in(zones, policy, name, None).next().map(|it| it.allows());
    let of_zones = of_client.scheduled().filter_map(|(policy, hours)| Some((hours, allows(policy)?)));
    let of_device = of_client.device_rules(name).into_iter().filter_map(|rule| Some((rule.hours?, rule.is_allowed)));
    let changes = of_zones.chain(of_device).filter_map(|(hours, allows)| match (allows, of_client.is_active(hours)) {
        (true, true) => Some(policies.seconds_until(hours.end(), now_s)),
        (false, false) => Some(policies.seconds_until(hours, now_s)),
        _ => None,
    });
    let is_blocked = || find_rule(zones, of_client, name).is_some_and(|it| !it.allows());
    changes.chain((of_client.is_paused && is_blocked()).then(|| of_client.paused_until_s() - now_s)).min()
}

/// The name below these labels, both in wire form.
fn below(name: &[u8], labels: &[u8]) -> SmallVec<u8, MAX_NAME> {
    let mut long = SmallVec::from(&name[..name.len() - 1]);
    long.extend_from_slice_copy(labels);
    long.push(0);
    long
}

/// The strongest of the important rules for a name. They count more than exceptions.
fn important<'z, 'p>(
    zones: &'z ZoneSet,
    lists: impl Iterator<Item = Consulted<'p>>,
    name: &[u8],
) -> Option<Decision<'z, 'p>> {
    let of_list = |list: Consulted<'p>| {
        let (zone, marked) = (&**zones.get(list.name)?, below(&below(name, IMPORTANT), list.part));
        let by_name = trigger(zone, &marked).map(|it| (action(it), MatchedRule::Named(list, NamedRule::Records(it))));
        let pattern =
            list.expressions.and_then(|it| it.find(name)).filter(|it| it.action <= PatternAction::BlockAlways);
        let by_pattern = pattern.map(|it| (action_of_pattern(it.action), MatchedRule::Pattern(list, it)));
        Some([by_name, by_pattern].map(|found| found.map(|(action, rule)| Decision { zone, action, rule })))
    };
    lists.filter_map(of_list).flatten().flatten().min_by_key(|it| !it.allows())
}

fn action_of_pattern<'z>(action: PatternAction) -> PolicyAction<'z> {
    match action {
        PatternAction::AllowAlways | PatternAction::Allow => PolicyAction::Pass,
        PatternAction::BlockAlways | PatternAction::Block => PolicyAction::NoName,
    }
}

fn has_data(node: &NameEntry<'_>) -> bool {
    node.rrsets().next().is_some()
}

/// A name relative to the origin of a policy zone, as an absolute one.
struct InZone {
    buffer: [u8; MAX_NAME],
    length: usize,
}

impl InZone {
    /// `None` if the name is too long.
    fn new(relative: &[u8], zone: &Zone) -> Option<InZone> {
        let origin = zone.origin().as_wire();
        let mut name = InZone { buffer: [0; MAX_NAME], length: relative.len() + origin.len() };
        name.buffer.get_mut(..relative.len())?.copy_from_slice(relative);
        name.buffer.get_mut(relative.len()..name.length)?.copy_from_slice(origin);
        name.buffer[..relative.len()].make_ascii_lowercase();
        Some(name)
    }

    fn wire(&self) -> &[u8] {
        &self.buffer[..self.length]
    }
}

/// The data of the smallest network with the client.
fn client_trigger<'z>(zone: &'z Zone, client: IpAddr) -> Option<NameEntry<'z>> {
    let networks = InZone::new(b"\x0drpz-client-ip", zone)?;
    let hash = NameHash::of(networks.wire());
    zone.find(hash, networks.wire())?;
    let longest = if client.is_ipv4() { 32 } else { 128 };
    (0..=longest).rev().find_map(|prefix| {
        let name = InZone::new(&network_labels(client, prefix), zone)?;
        zone.find(NameHash::of(name.wire()), name.wire()).filter(has_data)
    })
}

/// The name of a client's network in a policy zone: the length of its prefix, and its bytes or 16-bit words from the last
/// to the first. The longest run of zero words is written as `zz`.
fn network_labels(client: IpAddr, prefix: u8) -> SmallVec<u8, 64> {
    let (mut labels, mut label) = (SmallVec::new(), String::new());
    let mut push = |arguments: std::fmt::Arguments<'_>| {
        label.clear();
        label.write_fmt(arguments).expect("writing to a string does not fail");
        labels.push(label.len() as u8);
        labels.extend_from_slice_copy(label.as_bytes());
    };
    push(format_args!("{prefix}"));
    match client {
        IpAddr::V4(client) => {
            let network = u32::from(client) & u32::MAX.checked_shl(32 - u32::from(prefix)).unwrap_or(0);
            network.to_le_bytes().iter().for_each(|byte| push(format_args!("{byte}")));
        }
        IpAddr::V6(client) => {
            let network = u128::from(client) & u128::MAX.checked_shl(128 - u32::from(prefix)).unwrap_or(0);
            let words: Vec<u16> = (0..8).map(|index| (network >> (16 * index)) as u16).collect();
            let run = |start: &usize| words[*start..].iter().take_while(|word| **word == 0).count();
            // Of runs with the same length, the one that is first in the address counts.
            let start = (0..8).max_by_key(run).unwrap_or(0);
            let zeros = start..start + run(&start);
            for (index, word) in words.iter().enumerate() {
                match zeros.len() > 1 && zeros.contains(&index) {
                    true if index == start => push(format_args!("zz")),
                    true => {}
                    false => push(format_args!("{word:x}")),
                }
            }
        }
    }
    push(format_args!("rpz-client-ip"));
    labels
}

/// The data at the name below the zone's origin, or else that of the closest wildcard above it. It goes down from the
/// origin and ends at the first name that does not exist, because few lists have anything near a name.
pub(super) fn trigger<'z>(zone: &'z Zone, name: &[u8]) -> Option<NameEntry<'z>> {
    // A name that is too long for the zone can still match the wildcards above it.
    let fits = |name: &&[u8]| name.len() - 1 + zone.origin().as_wire().len() <= MAX_NAME;
    let fitting = std::iter::successors(Some(name), |name| wire_parent(name)).find(fits)?;
    let (relative, is_whole) = (fitting.len() - 1, fitting.len() == name.len());
    let name = InZone::new(&fitting[..relative], zone)?;
    let (name, mut labels) = (name.wire(), Labels::NONE);
    labels.read_before(name, relative);
    let (mut hash, mut above, mut closest) = (zone.origin_hash(), relative, None);
    for start in labels.rev() {
        closest = zone.wildcard_below(hash, &name[above..]).filter(has_data).or(closest);
        hash = hash.child(label_at(name, start));
        let Some(node) = zone.find(hash, &name[start..]) else { return closest };
        if start == 0 && is_whole && has_data(&node) {
            return Some(node);
        }
        above = start;
    }
    if is_whole { closest } else { zone.wildcard_below(hash, name).filter(has_data).or(closest) }
}

pub(super) fn action(node: NameEntry<'_>) -> PolicyAction<'_> {
    let target = node.get(RecordType::CNAME).and_then(|cname| cname.rdatas().next());
    match target.map(<[u8]>::to_ascii_lowercase).as_deref() {
        Some(b"\0") => PolicyAction::NoName,
        Some(b"\x01*\0") => PolicyAction::NoData,
        Some(b"\x08rpz-drop\0") => PolicyAction::Drop,
        Some(b"\x0crpz-tcp-only\0") => PolicyAction::Truncate,
        Some(b"\x0crpz-passthru\0") => PolicyAction::Pass,
        _ => PolicyAction::Data(node),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn networks_are_written_as_in_rpz() {
        for (client, prefix, expected) in [
            ("192.0.2.77", 32, "32.77.2.0.192.rpz-client-ip"),
            ("192.0.2.77", 24, "24.0.2.0.192.rpz-client-ip"),
            ("192.0.2.77", 0, "0.0.0.0.0.rpz-client-ip"),
            ("2001:db8::1", 128, "128.1.zz.db8.2001.rpz-client-ip"),
            ("2001:db8:7::1", 48, "48.zz.7.db8.2001.rpz-client-ip"),
            ("2001:db8:0:1:0:5:0:7", 128, "128.7.0.5.0.1.0.db8.2001.rpz-client-ip"),
        ] {
            let mut wire = network_labels(client.parse().expect("an address"), prefix).to_vec();
            wire.push(0);
            let expected: Name = expected.parse().expect("a name");
            assert_eq!(wire, expected.as_wire(), "{client}/{prefix}");
        }
    }
}
