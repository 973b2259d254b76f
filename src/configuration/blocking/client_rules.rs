//! The policy zones that apply to each client, in order.

use std::net::IpAddr;
use std::sync::Arc;

use grapevine_dns::net::HardwareAddress;
use grapevine_dns::zone::{Name, NameMap};
use hashbrown::{HashMap, HashSet};
use ipnet::IpNet;

use super::compiled::CompiledRules;
use super::config::{Blocking, Blocklist, ListPurpose};
use super::content_filter::{is_service, rank};
use super::device_rule_index::DeviceRuleIndex;
use super::zone_rules::{TIMED, ZoneRules};
use crate::devices::{ClientDevice, NamedDevice};
use crate::policy::{GroupMember, Hours, policy_zone};

/// The rules for all clients.
#[derive(Clone, Debug, Default)]
pub struct ClientRules {
    /// The rules for clients without a group.
    everybody: RulesOfGroup,
    groups: Vec<RulesOfGroup>,
    /// The group of each device.
    devices: HashMap<HardwareAddress, usize>,
    /// The group of each network.
    networks: HashMap<IpNet, usize>,
    /// The lengths of the networks' prefixes, the longest first.
    prefixes: [Vec<u8>; 2],
    /// The group of devices without a name or a group, if there is one.
    newcomers: Option<usize>,
    /// The devices that users have named.
    named: HashSet<GroupMember>,
    /// Whether any rule has a schedule.
    pub has_hours: bool,
    /// The rules of single devices, which come before those of their groups.
    pub device_rules: DeviceRuleIndex,
}

/// A policy zone with its regular expressions, or the part of one that has a schedule.
#[derive(Clone, Debug)]
pub struct PolicyZone {
    /// The zone.
    pub name: Name,
    /// The schedule. `None` means always.
    pub hours: Option<Hours>,
    /// The labels in wire form below which the names of this part are, without the root. Empty for the whole zone.
    pub part: Box<[u8]>,
    /// Whether the zone's rules apply to CNAME targets at all.
    pub has_targets: bool,
    /// Whether the zone is an allowlist.
    pub is_allowlist: bool,
    /// The compiled regular expressions and patterns of the zone.
    pub expressions: Option<Arc<CompiledRules>>,
    /// The regular expressions that apply to CNAME targets, if the list has a part for them.
    pub for_targets: Option<Arc<CompiledRules>>,
}

impl PolicyZone {
    /// A zone with its current rules.
    pub(super) fn new(name: &Name, zones: &NameMap<Arc<ZoneRules>>) -> PolicyZone {
        let expressions = zones.get(name).and_then(|rules| rules.expressions.clone());
        let for_targets = zones.get(name).and_then(|rules| rules.for_targets.clone());
        PolicyZone {
            name: name.clone(),
            hours: None,
            part: Box::default(),
            has_targets: true,
            is_allowlist: false,
            expressions,
            for_targets,
        }
    }

    /// The scheduled parts of a zone, then the whole zone: a scheduled rule overrides a permanent one.
    pub(crate) fn with_parts(name: &Name, zones: &NameMap<Arc<ZoneRules>>) -> Vec<PolicyZone> {
        let hours = zones.get(name).into_iter().flat_map(|rules| &rules.hours);
        let part = |hours: &Hours| {
            let labels = [&hours.to_label()[..], TIMED].map(|label| [&[label.len() as u8], label.as_bytes()].concat());
            PolicyZone {
                hours: Some(*hours),
                part: labels.concat().into(),
                expressions: None,
                ..PolicyZone::new(name, zones)
            }
        };
        hours.map(part).chain([PolicyZone::new(name, zones)]).collect()
    }
}

/// The rules for the clients of one group, or for those without one.
#[derive(Clone, Debug, Default)]
pub struct RulesOfGroup {
    /// The zone with the names that users block and allow for the group, and its parts. It takes precedence over all
    /// others.
    pub own: Vec<PolicyZone>,
    /// Whether the group is exempt from the policy zones for all clients.
    pub is_exempt: bool,
    /// The lists. An exception in any of them applies to all.
    pub lists: Arc<[PolicyZone]>,
    /// The end of the pause, in seconds since 1970.
    pub paused_until_s: u64,
}

impl ClientRules {
    /// The rules that follow from this configuration and from the zones' own rules.
    pub(crate) fn new(blocking: &Blocking, zones: &NameMap<Arc<ZoneRules>>) -> ClientRules {
        let ready = |name: &Name| PolicyZone::new(name, zones);
        // A service shares its hosting with unrelated sites, whose CNAMEs lead there.
        let ready_list = |list: &Blocklist| PolicyZone {
            hours: list.hours,
            has_targets: !is_service(list),
            is_allowlist: list.purpose == ListPurpose::Allow,
            ..ready(&list.zone)
        };
        let enabled = blocking.lists.iter().filter(|list| !list.is_off);
        let ranks = HashMap::<_, _>::from_iter(enabled.clone().map(|list| (&list.zone, rank(list))));
        let mut lists: Vec<_> = enabled.map(|list| (ready_list(list), &list.groups)).collect();
        let has_answers = |list: &PolicyZone| zones.get(&list.name).is_some_and(|rules| rules.has_answers);
        lists.sort_by_key(|(list, _)| (ranks[&list.name], !has_answers(list)));
        let is_common = |(list, groups): &(PolicyZone, &Vec<String>)| groups.is_empty().then(|| list.clone());
        let common: Vec<PolicyZone> = lists.iter().filter_map(is_common).collect();
        let mut by_group = HashMap::<&str, Vec<&PolicyZone>>::new();
        for (list, groups) in &lists {
            groups.iter().for_each(|group| by_group.entry(group).or_default().push(list));
        }
        let shared: Arc<[PolicyZone]> = common.clone().into();
        let mut rules = ClientRules::default();
        for (index, group) in blocking.groups.iter().enumerate() {
            let lists = match (by_group.remove(&group.name[..]), group.is_exempt) {
                (None, false) => Arc::clone(&shared),
                (own, true) => own.into_iter().flatten().cloned().collect(),
                (Some(own), false) => {
                    let mut all = Vec::from_iter(own.into_iter().chain(&common).cloned());
                    all.sort_by_key(|list| ranks[&list.name]);
                    all.into()
                }
            };
            rules.groups.push(RulesOfGroup {
                own: PolicyZone::with_parts(&group.zone, zones),
                is_exempt: group.is_exempt,
                lists,
                paused_until_s: group.paused_until_s.max(blocking.paused_until_s),
            });
            // A client that is in two groups belongs to the first one.
            for mark in group.clients.iter().flat_map(|client| blocking.marks_of(client)) {
                match mark {
                    GroupMember::Hardware(hardware) => drop(rules.devices.entry(hardware).or_insert(index)),
                    GroupMember::Network(network) => drop(rules.networks.entry(network).or_insert(index)),
                    GroupMember::New => drop(rules.newcomers.get_or_insert(index)),
                    GroupMember::Device(_) => {}
                }
            }
        }
        rules.named = blocking.devices.iter().flat_map(NamedDevice::marks).collect();
        for network in rules.networks.keys() {
            rules.prefixes[family(network.addr())].push(network.prefix_len());
        }
        for prefixes in &mut rules.prefixes {
            prefixes.sort_unstable_by(|a, b| b.cmp(a));
            prefixes.dedup();
        }
        let paused_until_s = blocking.paused_until_s.max(blocking.ungrouped_until_s());
        let is_timed = |rules: &RulesOfGroup| rules.own.iter().any(|zone| zone.hours.is_some());
        rules.has_hours = lists.iter().any(|(list, _)| list.hours.is_some()) || rules.groups.iter().any(is_timed);
        if let Some(main) = zones.get(&policy_zone()) {
            rules.device_rules = DeviceRuleIndex::new(blocking, &main.of_devices);
            rules.has_hours |= rules.device_rules.has_hours();
        }
        rules.everybody = RulesOfGroup { own: Vec::new(), is_exempt: false, lists: shared, paused_until_s };
        rules
    }

    /// The zones with the rules of groups, and their parts.
    pub fn group_zones(&self) -> impl Iterator<Item = &PolicyZone> {
        self.groups.iter().flat_map(|group| &group.own)
    }

    /// Whether there are groups or device rules, so that clients must be identified.
    pub fn differ_by_client(&self) -> bool {
        !self.groups.is_empty() || !self.device_rules.is_empty()
    }

    /// The rules for a client. Its device takes precedence over its address, so that changing the address evades
    /// nothing. The order is: the device, a single address that it has or had, then the smallest network.
    pub fn of(&self, client: IpAddr, device: Option<&ClientDevice>) -> &RulesOfGroup {
        if self.groups.is_empty() {
            return &self.everybody;
        }
        self.group_of(client, device).map_or(&self.everybody, |group| &self.groups[group])
    }

    fn group_of(&self, client: IpAddr, device: Option<&ClientDevice>) -> Option<usize> {
        if let Some(group) = device.and_then(|device| self.devices.get(&device.hardware)) {
            return Some(*group);
        }
        let others = || device.into_iter().flat_map(|device| &device.addresses).filter(|other| **other != client);
        let own = self.network_of(client);
        let is_single = |(prefix, _): &(u8, usize)| *prefix >= 32 && *prefix == IpNet::from(client).prefix_len();
        if let Some((_, group)) = own.filter(is_single) {
            return Some(group);
        }
        let single = |other: &IpAddr| self.networks.get(&IpNet::from(*other)).copied();
        let former = device.into_iter().flat_map(|device| &device.former);
        let group = others().chain(former).find_map(single).or(own.map(|(_, group)| group));
        let group = group.or_else(|| others().find_map(|other| self.network_of(*other)).map(|(_, group)| group));
        group.or_else(|| self.newcomers.filter(|_| !client.is_loopback() && !self.is_named(client, device)))
    }

    /// The group of the smallest network with an address, and the length of its prefix.
    fn network_of(&self, client: IpAddr) -> Option<(u8, usize)> {
        self.prefixes[family(client)].iter().find_map(|&prefix| {
            let network = IpNet::new(client, prefix).ok()?.trunc();
            Some((prefix, *self.networks.get(&network)?))
        })
    }

    fn is_named(&self, client: IpAddr, device: Option<&ClientDevice>) -> bool {
        let hardware = device.map(|device| GroupMember::Hardware(device.hardware));
        let has = |mark: GroupMember| self.named.contains(&mark);
        hardware.is_some_and(has) || has(GroupMember::Network(client.into()))
    }
}

fn family(address: IpAddr) -> usize {
    usize::from(address.is_ipv6())
}
