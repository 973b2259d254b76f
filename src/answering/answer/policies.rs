//! Which policy zones count for a client.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use domain::base::iana::OptRcode;
use grapevine_configuration::blocking::{CompiledRules, DeviceRule, PolicyZone, RulesOfGroup};
use grapevine_configuration::cluster_state::ClusterState;
use grapevine_configuration::devices::ClientDevice;
use grapevine_configuration::policy::{Hours, LocalMinute, TimeZone};
use grapevine_dns::zone::{Name, RecordType};
use smallvec::SmallVec;

/// The policy zones of the configuration. They count for all clients, before the lists of the cluster.
#[derive(Clone, Debug, Default)]
pub struct Policies {
    configured: Vec<Name>,
    /// The time zone of the rules' schedules.
    time_zone: TimeZone,
}

/// The policy zones for one client.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClientZones<'a> {
    state: &'a ClusterState,
    configured: &'a [Name],
    rules: &'a RulesOfGroup,
    pub(super) client: IpAddr,
    device: Option<&'a ClientDevice>,
    /// The local time, if some of them count only in some hours.
    now: Option<LocalMinute>,
    /// Whether blocking is paused for the client. Canary domains still apply.
    pub(super) is_paused: bool,
    /// Whether the name is a CNAME target, and not the queried one.
    pub(super) is_target: bool,
    /// Whether the query is for DS or DNSKEY records. Validating clients need those of all zones above a name.
    pub(super) is_for_keys: bool,
}

/// A policy zone, with its regular expressions if it can have some.
#[derive(Clone, Copy, Debug)]
pub(super) struct Consulted<'a> {
    pub(super) name: &'a Name,
    pub(super) expressions: Option<&'a CompiledRules>,
    pub(super) hours: Option<Hours>,
    /// The labels below which its names are, see [`PolicyZone::part`].
    pub(super) part: &'a [u8],
}

impl<'a> From<&'a PolicyZone> for Consulted<'a> {
    fn from(zone: &'a PolicyZone) -> Consulted<'a> {
        Consulted { name: &zone.name, expressions: zone.expressions.as_deref(), hours: zone.hours, part: &zone.part }
    }
}

impl<'a> ClientZones<'a> {
    /// Those that users edit. The first one that has a name counts.
    pub(super) fn zones(&self) -> impl Iterator<Item = Consulted<'a>> + use<'a> {
        let now = self.now;
        self.edited().filter(move |zone| counts(zone.hours, now))
    }

    /// The same, with those that do not count now.
    fn edited(&self) -> impl Iterator<Item = Consulted<'a>> + use<'a> {
        let parts = self.state.policy_parts();
        let configured = self.configured.iter().flat_map(move |name| {
            let is_common = parts.first().is_some_and(|part| part.name == *name);
            let other = (!is_common).then_some(Consulted { name, expressions: None, hours: None, part: &[] });
            let common = if is_common { parts } else { &[] };
            common.iter().map(Consulted::from).chain(other)
        });
        self.rules.own.iter().map(Consulted::from).chain(configured)
    }

    /// The blocklists, which come after them. An exception in any list counts for all.
    pub(super) fn lists(&self) -> impl Iterator<Item = &'a PolicyZone> + use<'a> {
        let now = self.now;
        self.subscribed().filter(move |list| counts(list.hours, now))
    }

    /// The same, with those that do not count now.
    fn subscribed(&self) -> impl Iterator<Item = &'a PolicyZone> + use<'a> {
        let is_target = self.is_target;
        self.rules.lists.iter().filter(move |list| list.has_targets || !is_target)
    }

    /// Those with a schedule.
    pub(super) fn scheduled(&self) -> impl Iterator<Item = (Consulted<'a>, Hours)> + use<'a> {
        self.edited().chain(self.subscribed().map(Consulted::from)).filter_map(|zone| Some((zone, zone.hours?)))
    }

    pub(super) fn is_active(&self, hours: Hours) -> bool {
        self.now.is_none_or(|now| hours.include(now))
    }

    pub(super) fn depends_on_time(&self) -> bool {
        self.now.is_some() || self.is_paused
    }

    pub(super) fn paused_until_s(&self) -> u64 {
        self.rules.paused_until_s
    }

    /// The cluster's policy zone, which also stores the rules of devices.
    pub(super) fn main_zone(&self) -> &'a Name {
        &self.state.policy_zone().name
    }

    /// The client's own rules for a name, in order of precedence.
    #[cold]
    pub(super) fn device_rules(&self, name: &[u8]) -> Vec<&'a DeviceRule> {
        self.state.clients().device_rules.matching(self.client, self.device, name)
    }

    /// Those of them that apply now.
    #[inline]
    pub(super) fn active_device_rules(&self, name: &[u8]) -> Vec<&'a DeviceRule> {
        if self.state.clients().device_rules.is_empty() {
            return Vec::new();
        }
        let mut rules = self.device_rules(name);
        rules.retain(|rule| counts(rule.hours, self.now));
        rules
    }
}

/// Whether something with these hours counts at this time.
fn counts(hours: Option<Hours>, now: Option<LocalMinute>) -> bool {
    hours.is_none_or(|hours| now.is_none_or(|now| hours.include(now)))
}

impl Policies {
    /// These zones, in the order in which they count.
    pub fn new(configured: Vec<Name>) -> Policies {
        Policies { configured, time_zone: TimeZone::default() }
    }

    /// The same with the hours of rules in this time zone.
    pub fn in_time_zone(self, time_zone: TimeZone) -> Policies {
        Policies { time_zone, ..self }
    }

    /// The policy zones for a client at this time, for a CNAME target or for the queried name.
    pub(super) fn of<'a>(
        &'a self,
        state: &'a ClusterState,
        client: IpAddr,
        device: Option<&'a ClientDevice>,
        now_s: u64,
        is_target: bool,
        rtype: RecordType,
    ) -> ClientZones<'a> {
        let rules = state.clients().of(client, device);
        let configured = if rules.is_exempt { &[][..] } else { &self.configured[..] };
        let has_hours = state.clients().has_hours || state.policy_parts().len() > 1;
        let now = if has_hours { Some(self.time_zone.minute_at(now_s)) } else { None };
        let is_paused = now_s < rules.paused_until_s;
        let is_for_keys = matches!(rtype, RecordType::DS | RecordType::DNSKEY);
        ClientZones { state, configured, rules, client, device, now, is_paused, is_target, is_for_keys }
    }

    /// The seconds until these hours begin.
    pub(super) fn seconds_until(&self, hours: Hours, now_s: u64) -> u64 {
        self.time_zone.seconds_until(hours, now_s)
    }

    /// The configured zone with this origin in wire form.
    pub fn configured(&self, origin: &[u8]) -> Option<&Name> {
        self.configured.iter().find(|zone| zone.as_wire() == origin)
    }
}

/// The reply to clients about a blocked name.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum BlockedReply {
    /// The name does not exist.
    #[default]
    NoName,
    /// It exists without data.
    NoData,
    /// The response code REFUSED.
    Refused,
    /// These addresses. Other types have no data.
    Addresses {
        /// For A.
        v4: Option<Ipv4Addr>,
        /// For AAAA.
        v6: Option<Ipv6Addr>,
    },
}

impl BlockedReply {
    /// How long clients may remember what a policy zone answers, in seconds. After `pause`, `allow` and `unblock` they get
    /// the real answer this soon.
    pub const MAX_TTL: u32 = 10;

    /// The response code.
    pub fn rcode(self) -> OptRcode {
        match self {
            BlockedReply::NoName => OptRcode::NXDOMAIN,
            BlockedReply::Refused => OptRcode::REFUSED,
            BlockedReply::NoData | BlockedReply::Addresses { .. } => OptRcode::NOERROR,
        }
    }

    /// The address for this type as rdata, if there is one.
    pub fn address(self, rtype: RecordType) -> Option<SmallVec<u8, 16>> {
        match self {
            BlockedReply::Addresses { v4: Some(v4), .. } if rtype == RecordType::A => Some(v4.octets()[..].into()),
            BlockedReply::Addresses { v6: Some(v6), .. } if rtype == RecordType::AAAA => Some(v6.octets()[..].into()),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::fixture::{content, zones};

    #[test]
    fn the_smallest_network_decides_which_lists_count() {
        let records = "ads.rpz-list.rpz. TXT https://ads.example
            adult.rpz-list.rpz. TXT https://adult.example
            adult.rpz-scope.rpz. TXT kids
            adult.rpz-scope.rpz. TXT guests
            kids.rpz-group.rpz. TXT 192.0.2.17
            kids.rpz-group.rpz. TXT 2001:db8::17
            office.rpz-group.rpz. TXT 192.0.2.0/24
            office.rpz-group.rpz. TXT exempt
            guests.rpz-group.rpz. TXT 198.51.100.0/24
            guests.rpz-pause.rpz. TXT 1970-01-01T00:01:40Z";
        let shown = |records: &str, client: &str, now_s| {
            let zones = zones([content("rpz.", records)]);
            let policies = Policies::new(vec!["rpz.".parse().expect("a name")]);
            let zones =
                policies.of(zones.state(), client.parse().expect("an address"), None, now_s, false, RecordType::A);
            if zones.is_paused {
                return "paused".to_owned();
            }
            let names = zones.zones().map(|zone| zone.name).chain(zones.lists().map(|list| &list.name));
            names.map(Name::to_string).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(shown(records, "203.0.113.1", 0), "rpz. ads.list.");
        assert_eq!(shown(records, "2001:db8::1", 0), "rpz. ads.list.");
        for child in ["192.0.2.17", "2001:db8::17"] {
            assert_eq!(shown(records, child, 0), "kids.group. rpz. adult.list. ads.list.");
        }
        assert_eq!(shown(records, "192.0.2.18", 0), "office.group.");
        assert_eq!(shown(records, "198.51.100.7", 99), "paused");
        assert_eq!(shown(records, "198.51.100.7", 100), "guests.group. rpz. adult.list. ads.list.");
        let paused = format!("{records}\nrpz-pause.rpz. TXT 1970-01-01T00:03:20Z");
        for client in ["192.0.2.1", "192.0.2.17", "203.0.113.1"] {
            assert_eq!(shown(&paused, client, 199), "paused", "{client}");
        }
    }
}
